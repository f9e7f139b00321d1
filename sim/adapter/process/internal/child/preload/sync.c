// Futexes, mutexes, condition variables and semaphores.
//
// The running thread must never block in the kernel, because no other thread could then run. The hooks therefore
// acquire locks only through glibc's non-blocking trylock functions. If a lock is busy, the thread waits in the
// scheduler until the lock is released.
#include "preload.h"

#include <limits.h>
#include <linux/futex.h>
#include <semaphore.h>
#include <signal.h>
#include <stdarg.h>

// futex ignores bitsets. At worst this causes spurious wakeups, which callers must handle anyway.
static long futex(const uint32_t *word, int operation, uint32_t value, const struct timespec *timeout) {
    switch (operation) {
    case FUTEX_WAIT:
    case FUTEX_WAIT_BITSET:
        if (*word != value) return fail(EAGAIN);
        int64_t deadline = operation == FUTEX_WAIT ? deadline_in(timeout) : deadline_at(timeout);
        return wait_on(word, deadline) ? 0 : fail(ETIMEDOUT);
    case FUTEX_WAKE:
        return wake(word, MIN(value, INT_MAX));
    case FUTEX_WAKE_BITSET:
        return wake(word, INT_MAX);
    default:
        return fail(ENOSYS);
    }
}

// Rust and C++ call futex through syscall.
HOOK long syscall(long number, ...) {
    long a[6];
    va_list list;
    va_start(list, number);
    for (int i = 0; i < 6; i++) a[i] = va_arg(list, long);
    va_end(list);

    if (simulated()) {
        switch (number) {
        case SYS_futex:
            return futex((uint32_t *)a[0], a[1] & FUTEX_CMD_MASK, a[2], (struct timespec *)a[3]);
        case SYS_getrandom:
            return random_fill((void *)a[0], a[1]);
        case SYS_clock_gettime:
            return clock_gettime(a[0], (struct timespec *)a[1]);
        case SYS_getpid:
            return getpid();
        case SYS_gettid:
            return gettid();
        case SYS_tgkill:
            return tgkill(a[0], a[1], a[2]);
        case SYS_sched_getaffinity: // The result is the size of the mask.
            sched_getaffinity(a[0], a[1], (cpu_set_t *)a[2]);
            return sizeof(long);
        case SYS_sched_yield:
            return sched_yield();
        case SYS_close_range:
            return close_range(a[0], a[1], a[2]);
        case SYS_close:
            return close(a[0]);
        case SYS_io_uring_setup: // runtimes fall back to epoll
            return fail(ENOSYS);
        }
    }
    return REAL(syscall)(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}

static int lock_until(pthread_mutex_t *mutex, int64_t deadline) {
    int error;
    while ((error = pthread_mutex_trylock(mutex)) == EBUSY) {
        if (!wait_on(mutex, deadline)) return ETIMEDOUT;
    }
    return error;
}

HOOK int pthread_mutex_lock(pthread_mutex_t *mutex) {
    PASS_THROUGH(pthread_mutex_lock, mutex);
    return lock_until(mutex, NEVER);
}

HOOK int pthread_mutex_timedlock(pthread_mutex_t *mutex, const struct timespec *at) {
    PASS_THROUGH(pthread_mutex_timedlock, mutex, at);
    return lock_until(mutex, deadline_at(at));
}

HOOK int pthread_mutex_clocklock(pthread_mutex_t *mutex, clockid_t clock, const struct timespec *at) {
    PASS_THROUGH(pthread_mutex_clocklock, mutex, clock, at);
    return lock_until(mutex, deadline_at(at));
}

HOOK int pthread_mutex_unlock(pthread_mutex_t *mutex) {
    PASS_THROUGH(pthread_mutex_unlock, mutex);
    wake(mutex, INT_MAX);
    return REAL(pthread_mutex_unlock)(mutex);
}

HOOK int pthread_rwlock_rdlock(pthread_rwlock_t *lock) {
    PASS_THROUGH(pthread_rwlock_rdlock, lock);
    runtime_notice_openssl();
    int error;
    while ((error = pthread_rwlock_tryrdlock(lock)) == EBUSY) wait_on(lock, NEVER);
    return error;
}

HOOK int pthread_rwlock_wrlock(pthread_rwlock_t *lock) {
    PASS_THROUGH(pthread_rwlock_wrlock, lock);
    runtime_notice_openssl();
    int error;
    while ((error = pthread_rwlock_trywrlock(lock)) == EBUSY) wait_on(lock, NEVER);
    return error;
}

HOOK int pthread_rwlock_unlock(pthread_rwlock_t *lock) {
    PASS_THROUGH(pthread_rwlock_unlock, lock);
    wake(lock, INT_MAX);
    return REAL(pthread_rwlock_unlock)(lock);
}

// A wakeup cannot be lost between the unlock and the wait, because no other thread runs in between.
static int cond_wait_until(pthread_cond_t *cond, pthread_mutex_t *mutex, int64_t deadline) {
    int error = pthread_mutex_unlock(mutex);
    if (error) return error;
    bool woken = wait_on(cond, deadline);
    lock_until(mutex, NEVER);
    return woken ? 0 : ETIMEDOUT;
}

HOOK int pthread_cond_wait(pthread_cond_t *cond, pthread_mutex_t *mutex) {
    PASS_THROUGH(pthread_cond_wait, cond, mutex);
    return cond_wait_until(cond, mutex, NEVER);
}

HOOK int pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex, const struct timespec *at) {
    PASS_THROUGH(pthread_cond_timedwait, cond, mutex, at);
    return cond_wait_until(cond, mutex, deadline_at(at));
}

HOOK int pthread_cond_clockwait(pthread_cond_t *cond, pthread_mutex_t *mutex, clockid_t clock,
                                const struct timespec *at) {
    PASS_THROUGH(pthread_cond_clockwait, cond, mutex, clock, at);
    return cond_wait_until(cond, mutex, deadline_at(at));
}

HOOK int pthread_cond_signal(pthread_cond_t *cond) {
    PASS_THROUGH(pthread_cond_signal, cond);
    wake(cond, 1);
    return 0;
}

HOOK int pthread_cond_broadcast(pthread_cond_t *cond) {
    PASS_THROUGH(pthread_cond_broadcast, cond);
    wake(cond, INT_MAX);
    return 0;
}

static int sem_wait_until(sem_t *sem, int64_t deadline) {
    while (sem_trywait(sem) < 0) {
        if (wait_interruptibly(sem, deadline)) continue;
        if (has_expired(deadline)) return fail(ETIMEDOUT);
        if (interrupted(deadline == NEVER)) return fail(EINTR);
    }
    return 0;
}

HOOK int sem_wait(sem_t *sem) {
    PASS_THROUGH(sem_wait, sem);
    return sem_wait_until(sem, NEVER);
}

HOOK int sem_timedwait(sem_t *sem, const struct timespec *at) {
    PASS_THROUGH(sem_timedwait, sem, at);
    return sem_wait_until(sem, deadline_at(at));
}

HOOK int sem_clockwait(sem_t *sem, clockid_t clock, const struct timespec *at) {
    PASS_THROUGH(sem_clockwait, sem, clock, at);
    return sem_wait_until(sem, deadline_at(at));
}

HOOK int sem_post(sem_t *sem) {
    PASS_THROUGH(sem_post, sem);
    wake(sem, INT_MAX);
    return REAL(sem_post)(sem);
}
