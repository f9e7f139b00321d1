// What particular runtimes need in order to repeat a run. The settings are made here, and not by the host, so that a
// script that starts the runtime cannot lose them. What the user has set takes precedence.
#include "preload.h"

#include <dlfcn.h>
#include <limits.h>
#include <link.h>
#include <stdio.h>
#include <sys/random.h>

// The address of a WEAK function is NULL unless the program has it.
#define WEAK extern __attribute__((weak, visibility("default")))

WEAK void JLI_Launch(void);
WEAK void ruby_init(void);
WEAK void v8_set_flags(const char *flags) __asm__("_ZN2v82V818SetFlagsFromStringEPKc");
WEAK const char *v8_version(void) __asm__("_ZN2v82V810GetVersionEv");
WEAK void __tsan_init(void);
WEAK int RAND_set_rand_method(const void *method);

// runtime_is_java reports whether the program is the launcher of Java.
bool runtime_is_java(void) { return JLI_Launch; }

// runtime_lateness returns how long after its deadline a wait times out. Ruby sleeps until it is strictly past the
// deadline, so every sleep would otherwise end in a busy loop.
int64_t runtime_lateness(void) { return ruby_init ? 1 : 0; }

// runtime_exit_rounds returns in how many rounds of its thread-local destructors an exiting thread can call glibc.
// ThreadSanitizer discards its state of the thread in the last round, and would then crash in such a call as realloc.
int runtime_exit_rounds(void) { return PTHREAD_DESTRUCTOR_ITERATIONS - (__tsan_init ? 1 : 0); }

// A compiler in the background takes turns with the program's threads. When it does depends on how often some loop has
// run, and so on such things as the length of a path. Without the limits of a container, machine.c decides on the
// garbage collector and the size of the heap. The counters of UsePerfData would be left behind in /tmp. The
// timer for safepoints would restart with every collection.
#define JAVA_OPTIONS \
    "-Xint -XX:-UseContainerSupport -XX:-UsePerfData -XX:+UnlockDiagnosticVMOptions -XX:GuaranteedSafepointInterval=0"

// put_first puts options before those in an environment variable, where a later option overrides an earlier one.
static void put_first(const char *variable, const char *ours) {
    const char *theirs = getenv(variable);
    if (theirs && strstr(theirs, ours)) return; // inherited from the shell
    char *options;
    if (asprintf(&options, "%s %s", ours, theirs ?: "") < 0) die("no memory for the environment");
    setenv(variable, options, true);
    free(options);
}

// AddressSanitizer refuses to start if its shared library is not the first one, because another might hide its hooks.
// This library comes first, but passes calls on to those hooks.
#define ASAN_OPTIONS "verify_asan_link_order=0"

// ThreadSanitizer does not see the baton. It would report a race whenever two threads in turn pass a buffer of this
// library to a function of glibc.
#define TSAN_OPTIONS "ignore_interceptors_accesses=1"

// A sanitizer reads its options before this library starts, so its variable helps only as the driver's shell passes it
// on. These functions cover a command that sets the variable anew. The variable covers a program that has its own such
// function, which hides ours.

HOOK const char *__asan_default_options(void) { return ASAN_OPTIONS; }

HOOK const char *__tsan_default_options(void) { return TSAN_OPTIONS; }

static void set_up_dotnet(void) {
    setenv("DOTNET_EnableDiagnostics", "0", false); // The debugger's thread would block in the open of a FIFO.
    setenv("DOTNET_TieredCompilation", "0", false); // This is a compiler in the background, as in Java.
    setenv("DOTNET_gcConcurrent", "0", false);
    setenv("DOTNET_GCgen0size", "4000000", false); // This is 64 MiB. The default follows the size of the CPU's cache.
}

// V8 would compile and collect garbage in the background and on timers, whenever its heap has some size. Paths are on
// that heap. No flag turns off the timer that follows a full collection, so the first of those is put off until 1 GiB.
// NODE_OPTIONS does not admit these flags.
static void set_up_node(void) {
    v8_set_flags("--single-threaded --no-memory-reducer --no-incremental-marking --initial-old-space-size=1024");
    v8_set_flags("--no-minor-gc-task"); // Such a task wakes the event loop, which then takes a turn.
    if (atoi(v8_version()) >= 14) v8_set_flags("--no-memory-pool --memory-pool-timeout=0");
}

static bool is_dotnet;

// runtime_is_dotnet reports whether the program runs .NET, which is loaded late and known by the names of its threads.
bool runtime_is_dotnet(void) { return is_dotnet; }

// The threads that take part in a garbage collection of Java, .NET or Node.js. The kernel cuts names to 15 bytes.
static const char *const service_threads[] = {
    "VM Thread", "Reference Handl", "Finalizer", "Common-Cleaner", "Service Thread",
    ".NET Finalizer",
    "V8Worker", "node-V8Worker",
};

static void recognize(struct thread *t, const char *name) {
    for (size_t i = 0; i < sizeof service_threads / sizeof *service_threads; i++) {
        if (strcmp(name, service_threads[i]) == 0) thread_make_service(t);
    }
    if (strcmp(name, ".NET DebugPipe") == 0) die("the debugger of .NET is on: set DOTNET_EnableDiagnostics=0");
    if (strcmp(name, ".NET Finalizer") == 0) {
        is_dotnet = true;
        // This thread times a loop, and lengthens it exponentially until two readings differ by over a microsecond.
        thread_pace(t)->reading_cost = 1100;
    }
}

HOOK int pthread_setname_np(pthread_t id, const char *name) {
    struct thread *t = simulated() ? thread_with_id(id) : NULL;
    if (t) recognize(t, name);
    return REAL(pthread_setname_np)(id, name);
}

// OpenSSL mixes addresses into its generator, and those depend on the length of the program's path. So the generator is
// replaced. Hooks cannot do that, because Node.js has its own copy of OpenSSL, and .NET finds its functions with dlsym.

static int openssl_bytes(unsigned char *buffer, int size) { return size >= 0 && getrandom(buffer, size, 0) == size; }

static int succeed(void) { return 1; }

// This has the layout of RAND_METHOD.
static const struct {
    void *seed, *bytes, *cleanup, *add, *pseudorand, *status;
} openssl_method = {succeed, openssl_bytes, NULL, succeed, openssl_bytes, succeed};

static int count_loads(struct dl_phdr_info *info, size_t size, void *unused) { return info->dlpi_adds; }

// runtime_notice_openssl replaces the generator of an OpenSSL that has been loaded since the last call. It is called
// before a read-write lock is taken: OpenSSL takes one before it picks a generator, and holds none before its first.
void runtime_notice_openssl(void) {
    static const char *const names[] = {"libcrypto.so.3", "libcrypto.so.1.1"};
    static bool replaced;
    static int known_loads;
    if (replaced || RAND_set_rand_method) return;
    int loads = dl_iterate_phdr(count_loads, NULL);
    if (loads == known_loads) return;
    known_loads = loads;

    for (size_t i = 0; i < sizeof names / sizeof *names && !replaced; i++) {
        void *library = dlopen(names[i], RTLD_LAZY | RTLD_NOLOAD);
        __typeof__(RAND_set_rand_method) *set_method = library ? dlsym(library, "RAND_set_rand_method") : NULL;
        replaced = set_method;
        if (set_method) set_method(&openssl_method);
    }
}

// runtime_init makes the settings. It runs before main, in every simulated process.
void runtime_init(void) {
    put_first("JAVA_TOOL_OPTIONS", JAVA_OPTIONS);
    put_first("ASAN_OPTIONS", ASAN_OPTIONS);
    put_first("TSAN_OPTIONS", TSAN_OPTIONS);
    set_up_dotnet();
    if (RAND_set_rand_method) RAND_set_rand_method(&openssl_method);
    if (v8_set_flags && v8_version) set_up_node();
}

// The arguments and the environment lie on the stack, and so they shift the addresses of local variables. Ruby seeds
// its generator with one. So main starts at a multiple of this size.
enum { STACK_ALIGNMENT = 1 << 18 };

typedef int main_function(int argc, char **argv, char **env);

static main_function *program_main;

static int aligned_main(int argc, char **argv, char **env) {
    char *volatile gap = alloca((uintptr_t)__builtin_frame_address(0) % STACK_ALIGNMENT);
    (void)gap;
    return program_main(argc, argv, env);
}

HOOK int __libc_start_main(main_function *main, int argc, char **argv, void *init, void *fini, void *loader_fini,
                           void *stack_end) {
    program_main = main;
    return REAL(__libc_start_main)(simulated() ? aligned_main : main, argc, argv, init, fini, loader_fini, stack_end);
}
