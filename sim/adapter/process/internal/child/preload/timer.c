// Signal-based timers. Their signals are always delivered to the main thread and carry no value.
#include "preload.h"

#include <signal.h>

enum { TIMERS_MAX = 16 };

// timers[0] is reserved for alarm and setitimer.
static struct timer {
    int signal; // 0 marks a free entry
    int64_t deadline, interval;
} timers[TIMERS_MAX] = {{.signal = SIGALRM, .deadline = NEVER}};

// timer_fire sends the signals for expired timers and returns the next expiration time.
int64_t timer_fire(void) {
    int64_t next = NEVER;
    for (struct timer *t = timers; t < timers + TIMERS_MAX; t++) {
        if (!t->signal) continue;
        if (has_expired(t->deadline)) {
            thread_signal_main(t->signal);
            t->deadline = t->interval ? now + t->interval : NEVER;
        }
        next = MIN(next, due(t->deadline));
    }
    return next;
}

static bool is_simulated(timer_t id) { return id >= (timer_t)timers && id < (timer_t)(timers + TIMERS_MAX); }

static struct timespec timespec_of(int64_t n) { return (struct timespec){n / SECOND, n % SECOND}; }

// Only SIGEV_SIGNAL is supported. Other notification types would need a thread that glibc starts outside the
// scheduler's control.
HOOK int timer_create(clockid_t clock, struct sigevent *event, timer_t *id) {
    PASS_THROUGH(timer_create, clock, event, id);
    if (event && event->sigev_notify != SIGEV_SIGNAL) return fail(ENOTSUP);
    for (struct timer *t = timers; t < timers + TIMERS_MAX; t++) {
        if (t->signal) continue;
        *t = (struct timer){.signal = event ? event->sigev_signo : SIGALRM, .deadline = NEVER};
        *id = t;
        return 0;
    }
    return fail(EAGAIN);
}

HOOK int timer_delete(timer_t id) {
    if (!is_simulated(id)) return REAL(timer_delete)(id);
    *(struct timer *)id = (struct timer){0};
    return 0;
}

HOOK int timer_gettime(timer_t id, struct itimerspec *setting) {
    if (!is_simulated(id)) return REAL(timer_gettime)(id, setting);
    const struct timer *t = id;
    int64_t left = t->deadline == NEVER ? 0 : MAX(1, due(t->deadline) - now);
    *setting = (struct itimerspec){timespec_of(t->interval), timespec_of(left)};
    return 0;
}

HOOK int timer_settime(timer_t id, int flags, const struct itimerspec *setting, struct itimerspec *old) {
    if (!is_simulated(id)) return REAL(timer_settime)(id, flags, setting, old);
    if (old) timer_gettime(id, old);
    struct timer *t = id;
    const struct timespec *value = &setting->it_value;
    t->interval = deadline_in(&setting->it_interval) - now;
    if (!value->tv_sec && !value->tv_nsec) t->deadline = NEVER;
    else t->deadline = flags & TIMER_ABSTIME ? deadline_at(value) : deadline_in(value);
    return 0;
}

HOOK int setitimer(__itimer_which_t which, const struct itimerval *setting, struct itimerval *old) {
    if (!simulated() || which != ITIMER_REAL) return REAL(setitimer)(which, setting, old);
    struct itimerspec next, last;
    TIMEVAL_TO_TIMESPEC(&setting->it_value, &next.it_value);
    TIMEVAL_TO_TIMESPEC(&setting->it_interval, &next.it_interval);
    timer_settime(timers, 0, &next, &last);
    if (old) {
        TIMESPEC_TO_TIMEVAL(&old->it_value, &last.it_value);
        TIMESPEC_TO_TIMEVAL(&old->it_interval, &last.it_interval);
    }
    return 0;
}

HOOK unsigned alarm(unsigned seconds) {
    struct itimerval old;
    setitimer(ITIMER_REAL, &(struct itimerval){.it_value.tv_sec = seconds}, &old);
    return old.it_value.tv_sec + (old.it_value.tv_usec > 0);
}
