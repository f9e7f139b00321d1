// The preload library runs a program in virtual time by replacing functions of glibc.
//
// One thread runs at a time, until it has to wait. When every thread waits, the library tells the host (the simulator)
// and gets the next event and the new time in return. So the program never observes real time or a real race.
//
//   host.c     start-up, and messages to and from the host
//   thread.c   the scheduler, and signals between threads
//   sync.c     futexes, mutexes, condition variables and semaphores
//   clock.c    clocks and sleeps
//   timer.c    timers that send a signal
//   spin.c     busy loops
//   console.c  writes to stdout and stderr
//   random.c   random numbers
//   machine.c  process IDs, CPUs and memory
//   file.c     opening files
//   poll.c     waiting for descriptors, and reading them
//   socket.c   TCP
//   option.c   the options and statistics of a TCP socket
//   runtime.c  what Java, .NET, Node.js, Ruby, OpenSSL and the sanitizers need
//
// Only the running thread touches the library's state, which therefore needs no locks.
#pragma once

#define _GNU_SOURCE
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdbool.h>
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

// HOOK marks a function that replaces the one of glibc. Nothing else is exported.
#define HOOK __attribute__((visibility("default")))

// ALIAS defines a hook that is the same as another.
#define ALIAS(name, hook) HOOK __typeof__(hook) name __attribute__((alias(#hook)))

// REAL(f) is glibc's own f.
#define REAL(f)                            \
    ({                                     \
        static __typeof__(f) *real;        \
        if (!real) real = find_real(#f);   \
        real;                              \
    })

// PASS_THROUGH starts a hook. It leaves the call to glibc if the calling thread is not simulated.
#define PASS_THROUGH(f, ...) \
    if (!simulated()) return REAL(f)(__VA_ARGS__)

// fail returns from a system call with an error.
static inline int fail(int error) {
    errno = error;
    return -1;
}

// host.c

// The kinds of messages. Keep them and the constants below equal to those of message.go.
enum kind {
    // To the host.
    HELLO = 1, // the process with the ID in value is now the simulated one
    IDLE,      // every thread waits, at most until the time in value; the host answers with an event
    CHOOSE,    // the host answers with a number below value
    DIAL,      // conn connects to the host:port in data
    SEND,      // conn offers data; the host answers with the number of bytes accepted, or -1 if conn is broken
    CLOSE,     // conn is closed; value says how (see enum closing)
    READ,      // the program has read bytes of conn while one of its threads is preempted
    USED,      // the program has opened or examined the file whose path is in data

    // From the host. All but ANSWER are events, whose value is the time.
    ANSWER,   // the thread that has asked is preempted for span
    TICK,     // time has passed, there is a line on stdin, or the wall clock has jumped by span
    OPENED,   // the dial of conn has succeeded
    RECEIVED, // data has arrived on conn
    WRITABLE, // a SEND on conn is worth trying again
    ENDED,    // the peer has closed conn
    RESET,    // conn was reset, or its dial was refused
};

// How a connection is closed. After shutdown, the program still has the socket.
enum closing { SOCKET_CLOSED, SHUT_SENDING, SHUT_BOTH };

enum { HOST_FD = 60, DATA_MAX = 1 << 15 };

bool simulated(void);
void *find_real(const char *name);
_Noreturn void die(const char *why);
void host_tell(enum kind kind, uint32_t conn, int64_t value, const void *data, size_t size);
int64_t host_answer(void);
void host_preempt(void);
void host_note_read(int fd);
void host_idle(int64_t deadline);
void host_file_used(const char *path);

// thread.c

// self is the calling thread, or NULL if it is not simulated.
extern __thread struct thread *self __attribute__((tls_model("initial-exec")));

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
bool has_come(int64_t deadline);
int64_t deadline_at(const struct timespec *reading);
int64_t deadline_in(const struct timespec *duration);
int64_t deadline_in_timeval(const struct timeval *duration);
int64_t deadline_in_ms(int ms);

// timer.c

int64_t timer_fire(void);

// spin.c

// A pace says how time passes for a thread while it computes.
struct pace {
    int64_t reading_cost; // of each reading of the clock; 0 unless runtime.c sets it
    int64_t effort;       // since its last wait or pause
    int64_t spun;         // how long it has paused in the current busy loop
};

// The effort of reading the clock, and that of a yield or another wait of no length.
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

bool may_block(int fd, int flags);
bool wait_fd(int fd, short events, int64_t deadline);

// socket.c

struct sock *sock_of(int fd);
int64_t sock_read_deadline(const struct sock *s);
ssize_t sock_read_result(int fd, ssize_t result);
void sock_event(enum kind kind, uint32_t conn, const char *data, size_t size);
void sock_deliver(void);

// The headers of glibc 2.31 and Linux 5.4 lack these.
HOOK int close_range(unsigned first, unsigned last, int flags);
#ifndef SYS_close_range
#define SYS_close_range 436
#endif
