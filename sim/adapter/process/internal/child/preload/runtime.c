// Workarounds that make specific language runtimes deterministic. Settings are applied here rather than by the host so
// that a launcher script cannot drop them. The user's own settings take precedence.
#include "preload.h"

#include <dlfcn.h>
#include <limits.h>
#include <link.h>
#include <stdio.h>
#include <sys/random.h>

// A WEAK function's address is nullptr unless the function is linked into the program.
#define WEAK extern __attribute__((weak, visibility("default")))

WEAK void JLI_Launch(void);
WEAK void ruby_init(void);
WEAK void v8_set_flags(const char *flags) __asm__("_ZN2v82V818SetFlagsFromStringEPKc");
WEAK const char *v8_version(void) __asm__("_ZN2v82V810GetVersionEv");
WEAK void __tsan_init(void);
WEAK int RAND_set_rand_method(const void *method);

// runtime_is_java reports whether the program is the Java launcher.
bool runtime_is_java(void) { return JLI_Launch; }

// runtime_lateness returns the extra delay, in nanoseconds, to add when a wait times out. Ruby retries a sleep until
// the clock is strictly past the deadline, so waking exactly on time would cause a busy loop.
int64_t runtime_lateness(void) { return ruby_init ? 1 : 0; }

// runtime_exit_rounds returns the number of thread-local destructor rounds in which it is safe to call glibc. The last
// round is unsafe under ThreadSanitizer: the sanitizer discards the thread's state, and calls such as realloc then
// crash.
int runtime_exit_rounds(void) { return PTHREAD_DESTRUCTOR_ITERATIONS - (__tsan_init ? 1 : 0); }

// JVM options for deterministic runs:
//
//   - Disable the JIT compiler, whose background threads run at unpredictable times. Loop counts trigger compilation,
//     and even the length of a file path can change those counts.
//   - Ignore container limits, so that the JVM configures itself for the CPUs and memory reported by machine.c.
//   - Disable UsePerfData, which would leave files in /tmp.
//   - Disable the safepoint timer, which would restart after every garbage collection.
#define JAVA_OPTIONS \
    "-Xint -XX:-UseContainerSupport -XX:-UsePerfData -XX:+UnlockDiagnosticVMOptions -XX:GuaranteedSafepointInterval=0"

// put_first prepends our options to an environment variable, so that the user's options override them.
static void put_first(const char *variable, const char *ours) {
    const char *theirs = getenv(variable);
    if (theirs && strstr(theirs, ours)) return; // inherited from the shell
    char *options;
    if (asprintf(&options, "%s %s", ours, theirs ?: "") < 0) die("no memory for the environment");
    setenv(variable, options, true);
    free(options);
}

// AddressSanitizer normally insists on being the first library loaded, so that no other library can intercept calls
// meant for it. This library is loaded earlier but forwards those calls, so the check is safe to disable.
#define ASAN_OPTIONS "verify_asan_link_order=0"

// ThreadSanitizer cannot see the scheduler's synchronization. Without this option, it would report a race whenever two
// threads pass the same internal buffer to glibc, even though they take turns.
#define TSAN_OPTIONS "ignore_interceptors_accesses=1"

// Sanitizers read their options before this library initializes, so it is too late to call setenv in the same process.
// We pass the options in two other ways, since neither always works:
//
//   - Through the environment of the parent shell. This fails if the command overwrites the variables.
//   - Through the functions below. This fails if the program defines its own versions.

HOOK const char *__asan_default_options(void) { return ASAN_OPTIONS; }

HOOK const char *__tsan_default_options(void) { return TSAN_OPTIONS; }

static void set_up_dotnet(void) {
    setenv("DOTNET_EnableDiagnostics", "0", false); // The debugger thread would block opening a FIFO.
    setenv("DOTNET_TieredCompilation", "0", false); // Disable background compilation, as for Java.
    setenv("DOTNET_gcConcurrent", "0", false);
    setenv("DOTNET_GCgen0size", "4000000", false); // 64 MiB, in hex. The default depends on the CPU's cache size.
}

// set_up_node disables V8's background and timer-driven compilation and garbage collection. That work is not
// reproducible because it depends on heap usage, which can vary with something as minor as a path length.
//
// V8 also starts a timer after each full collection, and no flag turns that timer off. As a workaround, full
// collections are postponed until the heap reaches 1 GiB.
//
// The flags are set through V8's API because NODE_OPTIONS does not accept them.
static void set_up_node(void) {
    v8_set_flags("--single-threaded --no-memory-reducer --no-incremental-marking --initial-old-space-size=1024");
    v8_set_flags("--no-minor-gc-task"); // The task would wake the event loop and change the schedule.
    if (atoi(v8_version()) >= 14) v8_set_flags("--no-memory-pool --memory-pool-timeout=0");
}

static bool is_dotnet;

// runtime_is_dotnet reports whether the program runs on .NET. Unlike other runtimes, .NET is loaded after the program
// starts, so it is recognized by its thread names rather than its symbols.
bool runtime_is_dotnet(void) { return is_dotnet; }

// Names of the threads involved in garbage collection in Java, .NET and Node.js. The kernel truncates names to 15
// bytes.
static const char *const service_threads[] = {
    "VM Thread", "Reference Handl", "Finalizer", "Common-Cleaner", "Service Thread",
    ".NET Finalizer",
    "V8Worker", "node-V8Worker",
};

static void recognize(struct thread *t, const char *name) {
    for (size_t i = 0; i < sizeof service_threads / sizeof *service_threads; i++) {
        if (strcmp(name, service_threads[i]) == 0) thread_make_service(t);
    }
    if (strcmp(name, ".NET DebugPipe") == 0) die("the .NET debugger is enabled; set DOTNET_EnableDiagnostics=0");
    if (strcmp(name, ".NET Finalizer") == 0) {
        is_dotnet = true;
        // The finalizer thread runs a calibration loop until it measures more than a microsecond. Computation takes no
        // virtual time, so we charge 1.1 microseconds per clock read to let the loop finish.
        thread_pace(t)->reading_cost = 1100;
    }
}

HOOK int pthread_setname_np(pthread_t id, const char *name) {
    struct thread *t = simulated() ? thread_with_id(id) : nullptr;
    if (t) recognize(t, name);
    return REAL(pthread_setname_np)(id, name);
}

// OpenSSL's random numbers are not reproducible, because its generator mixes in memory addresses that vary with the
// length of the program's path. We replace the generator through OpenSSL's API. Hooks would not work: Node.js bundles
// its own OpenSSL, and .NET looks up the functions with dlsym.

static int openssl_bytes(unsigned char *buffer, int size) { return size >= 0 && getrandom(buffer, size, 0) == size; }

static int succeed(void) { return 1; }

// This struct matches the layout of OpenSSL's RAND_METHOD.
static const struct {
    void *seed, *bytes, *cleanup, *add, *pseudorand, *status;
} openssl_method = {succeed, openssl_bytes, nullptr, succeed, openssl_bytes, succeed};

static int count_loads(struct dl_phdr_info *info, size_t size, void *unused) { return info->dlpi_adds; }

// runtime_notice_openssl replaces OpenSSL's random number generator if OpenSSL was loaded since the last call.
//
// We call it just before the program acquires a read-write lock. That is early enough, because OpenSSL takes such a
// lock before choosing a generator. It also cannot deadlock: on the first call after loading, OpenSSL holds no locks.
void runtime_notice_openssl(void) {
    static const char *const names[] = {"libcrypto.so.4", "libcrypto.so.3", "libcrypto.so.1.1"};
    static bool replaced;
    static int known_loads;
    if (replaced || RAND_set_rand_method) return;
    int loads = dl_iterate_phdr(count_loads, nullptr);
    if (loads == known_loads) return;
    known_loads = loads;

    for (size_t i = 0; i < sizeof names / sizeof *names && !replaced; i++) {
        void *library = dlopen(names[i], RTLD_LAZY | RTLD_NOLOAD);
        typeof(RAND_set_rand_method) *set_method = library ? dlsym(library, "RAND_set_rand_method") : nullptr;
        replaced = set_method;
        if (set_method) set_method(&openssl_method);
    }
}

// runtime_init applies the runtime-specific settings. It runs before main in every simulated process.
void runtime_init(void) {
    put_first("JAVA_TOOL_OPTIONS", JAVA_OPTIONS);
    put_first("ASAN_OPTIONS", ASAN_OPTIONS);
    put_first("TSAN_OPTIONS", TSAN_OPTIONS);
    set_up_dotnet();
    if (RAND_set_rand_method) RAND_set_rand_method(&openssl_method);
    if (v8_set_flags && v8_version) set_up_node();
}

// Ruby seeds its random number generator with a stack address, which normally depends on the size of the arguments and
// environment. To make stack addresses reproducible, we align the stack to this size before calling main.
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
