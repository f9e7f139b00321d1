// The preload library runs a program in virtual time by overriding glibc functions.
//
// One thread runs at a time, until it blocks. When all threads are blocked, the library notifies the host (the
// simulator), which replies with the next event and the new time. The program therefore never observes real time or a
// real race.
//
//   host.c     startup and communication with the host
//   thread.c   the scheduler, and signals between threads
//   sync.c     futexes, mutexes, condition variables and semaphores
//   clock.c    clocks and sleeps
//   timer.c    signal-based timers
//   spin.c     busy loops
//   console.c  writes to stdout and stderr
//   random.c   random numbers
//   machine.c  process IDs, CPUs and memory
//   file.c     opening files
//   poll.c     polling and reading descriptors
//   socket.c   TCP
//   option.c   TCP socket options and statistics
//   runtime.c  workarounds for Java, .NET, Node.js, Ruby, OpenSSL and the sanitizers
//
// The library needs no locks because only the running thread touches its state.
#pragma once

#define _GNU_SOURCE
// Otherwise glibc's headers define getchar and getline inline, and Clang then does not export our versions.
#define __NO_INLINE__ 1
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#if !defined(__GLIBC__) || !defined(__LP64__)
#error "virtual time needs a 64-bit system with glibc"
#endif

// HOOK marks a function that overrides its glibc counterpart. Only hooks are exported.
#define HOOK __attribute__((visibility("default")))

// ALIAS exports an existing hook under another name.
#define ALIAS(name, hook) HOOK typeof(hook) name __attribute__((alias(#hook)))

// REAL(f) is glibc's original implementation of f.
#define REAL(f)                            \
    ({                                     \
        static typeof(f) *real;        \
        if (!real) real = find_real(#f);   \
        real;                              \
    })

// PASS_THROUGH goes at the top of a hook. It forwards the call to glibc if the calling thread is not simulated.
#define PASS_THROUGH(f, ...) \
    if (!simulated()) return REAL(f)(__VA_ARGS__)

// fail sets errno and returns -1, like a failed system call.
static inline int fail(int error) {
    errno = error;
    return -1;
}

// host.c

// Message kinds. Keep these and the constants below in sync with message.go.
enum kind {
    // To the host.
    HELLO = 1, // a process joined the simulation; value is its ID
    IDLE,      // all threads are blocked; value is the earliest deadline; the host answers with an event
    CHOOSE,    // the host answers with a number in [0, value)
    DIAL,      // connect conn to the host:port in data
    SEND,      // send data on conn; the host answers with the number of bytes accepted, or -1 if conn is broken
    CLOSE,     // conn was closed; value is an enum closing
    READ,      // the program read from conn while one of its threads was preempted
    BLOCK,     // the thread that reads stdin is about to block in a send on conn
    USED,      // the program opened or examined a file; data is its path
    EXHAUSTED, // the machine is out of a resource; value is an errno, and data says what it was needed for
    FULL,      // the program cannot have more threads, sockets or descriptors; value is how many, data which

    // From the host. All except ANSWER are events and carry the current time in value.
    ANSWER,   // reply to CHOOSE or SEND; span is how long to preempt the requesting thread
    TICK,     // time passed, a line arrived on stdin, or the wall clock jumped by span
    OPENED,   // conn's dial succeeded
    RECEIVED, // data arrived on conn
    WRITABLE, // a SEND on conn can be retried
    ENDED,    // the peer closed conn
    RESET,    // conn was reset, or its dial was refused
};

// The ways to close a connection. After a shutdown, the program still holds the socket.
enum closing { SOCKET_CLOSED, SHUT_SENDING, SHUT_BOTH };

enum { HOST_FD = 60, DATA_MAX = 1 << 15 };

bool simulated(void);
void *find_real(const char *name);
[[noreturn]] void die(const char *why);
void host_tell(enum kind kind, uint32_t conn, int64_t value, const void *data, size_t size);
[[noreturn]] void host_give_up(enum kind kind, int64_t value, const char *what);
void host_check_memory(void);
ssize_t host_check_write(ssize_t result);
int64_t host_answer(void);
void host_preempt(void);
void host_note_read(int fd);
void host_idle(int64_t deadline);
void host_file_used(const char *path);

// thread.c

// self is the calling thread, or nullptr if it is not simulated.
extern thread_local struct thread *self __attribute__((tls_model("initial-exec")));

void thread_init(void);
bool thread_alone(void);
int thread_number(void);
struct thread *thread_with_id(pthread_t id);
struct pace *thread_pace(struct thread *t);
void thread_make_service(struct thread *t);
void thread_signal_main(int signal);
bool interrupted(bool restartable);
bool wait_on(const void *object, int64_t deadline);
void wait_busy(int64_t pause);
bool wait_interruptibly(const void *object, int64_t deadline);
int wake(const void *object, int count);
int wait_poll(struct pollfd *fds, nfds_t count, int64_t deadline);

// clock.c. Times are nanoseconds since the start of the process.

#define MICROSECOND 1000L
#define MILLISECOND 1000000L
#define SECOND 1000000000L
#define NEVER INT64_MAX

extern int64_t now;

void clock_init(uint64_t random);
void clock_advance(int64_t to);
void clock_jump(int64_t by);
int64_t due(int64_t deadline);
bool has_expired(int64_t deadline);
int64_t deadline_at(const struct timespec *reading);
int64_t deadline_in(const struct timespec *duration);
int64_t deadline_in_timeval(const struct timeval *duration);
int64_t deadline_in_ms(int ms);

// timer.c

int64_t timer_fire(void);

// spin.c

// A pace tracks how much virtual time to charge a thread for computation.
struct pace {
    int64_t reading_cost; // time consumed by each clock read; 0 unless set by runtime.c
    int64_t effort;       // work done since the thread last waited or paused, in clock reads
    int64_t spun;         // total time paused in the current busy loop
};

// The effort charged for a clock read, and for a yield or other zero-length wait.
enum { READING_EFFORT = 1, YIELD_EFFORT = 10 };

void spin_step(void);
void spin_end(void);
void spin(int effort);

// console.c

struct iovec;
void console_prepare(int fd, const struct iovec *parts, int count);

// random.c

void random_init(uint64_t seed);
uint64_t random_next(void);
size_t random_fill(void *buffer, size_t size);
bool is_random_device(int fd);

// machine.c

void machine_init(uint64_t random);
void machine_leave(void);

// runtime.c

void runtime_init(void);
void runtime_notice_openssl(void);
int64_t runtime_lateness(void);
int runtime_exit_rounds(void);
bool runtime_is_java(void);
bool runtime_is_dotnet(void);

// poll.c

bool reads_stdin(void);
bool may_block(int fd, int flags);
bool wait_fd(int fd, short events, int64_t deadline);

// socket.c

struct sock *sock_of(int fd);
int64_t sock_read_deadline(const struct sock *s);
ssize_t sock_read_result(int fd, ssize_t result);
void sock_event(enum kind kind, uint32_t conn, const char *data, size_t size);
void sock_deliver(void);

// These declarations are missing from the glibc 2.31 and Linux 5.4 headers.
HOOK int close_range(unsigned first, unsigned last, int flags);
#ifndef SYS_close_range
#define SYS_close_range 436
#endif
