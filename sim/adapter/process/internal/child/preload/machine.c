// Simulation of machine properties that vary between runs or computers: process IDs, CPUs and memory.
#include "preload.h"

#include <sched.h>
#include <signal.h>
#include <sys/sysinfo.h>

// We derive the process ID from the simulation's seed, because programs use the ID in random seeds and file names.
// Simulated IDs start at PID_MIN, above any ID the kernel can assign. The parent process gets PID_MIN itself. Thread
// IDs count up from the process ID.
enum { PID_MIN = 1 << 22 };

#define MEMORY (8L << 30)

static pid_t process_id; // 0 unless the process is simulated

// machine_init assigns the simulated process ID.
void machine_init(uint64_t random) { process_id = PID_MIN + 1 + random % PID_MIN; }

// machine_leave restores the real process ID in a forked child.
void machine_leave(void) { process_id = 0; }

// real_pid translates a process ID as seen by the program to the kernel's ID.
static pid_t real_pid(pid_t pid) {
    if (process_id && pid == process_id) return REAL(getpid)();
    return pid == PID_MIN ? REAL(getppid)() : pid;
}

HOOK pid_t getpid(void) { return simulated() || process_id ? process_id : REAL(getpid)(); }

HOOK pid_t getppid(void) { return simulated() ? PID_MIN : REAL(getppid)(); }

HOOK pid_t gettid(void) { return simulated() ? process_id + thread_number() : REAL(gettid)(); }

HOOK int kill(pid_t pid, int signal) { return REAL(kill)(real_pid(pid), signal); }

// The hooks below report the same CPU count and memory size on every machine, because runtimes use these values to
// choose a garbage collector and to size their pools and heaps. Reporting a single CPU also discourages spinning on
// locks. See file.c for the corresponding files in /proc and /sys.

HOOK int sched_getaffinity(pid_t pid, size_t size, cpu_set_t *set) {
    PASS_THROUGH(sched_getaffinity, pid, size, set);
    CPU_ZERO_S(size, set);
    CPU_SET_S(0, size, set);
    return 0;
}

HOOK int pthread_getaffinity_np(pthread_t id, size_t size, cpu_set_t *set) {
    PASS_THROUGH(pthread_getaffinity_np, id, size, set);
    return sched_getaffinity(0, size, set);
}

// Ignore affinity changes, which would pin every driver to the real CPU 0. That CPU may not even be available.
HOOK int sched_setaffinity(pid_t pid, size_t size, const cpu_set_t *set) {
    return simulated() ? 0 : REAL(sched_setaffinity)(pid, size, set);
}

HOOK int pthread_setaffinity_np(pthread_t id, size_t size, const cpu_set_t *set) {
    return simulated() ? 0 : REAL(pthread_setaffinity_np)(id, size, set);
}

// Fail under .NET, which would otherwise benchmark this call in a loop that doubles in length until the clock advances.
HOOK int sched_getcpu(void) {
    PASS_THROUGH(sched_getcpu);
    return runtime_is_dotnet() ? fail(ENOSYS) : 0;
}

HOOK int get_nprocs(void) { return simulated() ? 1 : REAL(get_nprocs)(); }

HOOK int get_nprocs_conf(void) { return simulated() ? 1 : REAL(get_nprocs_conf)(); }

HOOK long sysconf(int name) {
    PASS_THROUGH(sysconf, name);
    switch (name) {
    case _SC_NPROCESSORS_CONF:
    case _SC_NPROCESSORS_ONLN:
        return 1;
    case _SC_PHYS_PAGES:
    case _SC_AVPHYS_PAGES:
        return MEMORY / getpagesize();
    default:
        return REAL(sysconf)(name);
    }
}
