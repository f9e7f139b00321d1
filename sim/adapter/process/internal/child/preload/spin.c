// Busy-loop handling. Computation takes no virtual time, so a loop that polls the clock or waits for a sleeping thread
// would never finish. To prevent this, a thread that repeatedly reads the clock or makes zero-length waits is
// periodically put to sleep. These pauses work like any other sleep: the host advances time, and other threads run.
#include "preload.h"

// Effort is measured in clock reads.
enum {
    ORDINARY_EFFORT = 20000, // allowed per step, across all threads, before any pause; far more than startup needs
    EFFORT_PER_PAUSE = 100,  // effort between a spinning thread's pauses
};

// COUNTED_MAX limits how much of a single pause counts toward SPIN_MAX. A pause can last much longer than requested if
// the host wakes the thread late or freezes the process. Without the limit, one such pause could make a short loop look
// infinite.
#define COUNTED_MAX (100 * MILLISECOND)

#define SPIN_LONG (20 * MILLISECOND)

// A loop that spins this long is considered infinite. It is no longer paused, so the host reports a hang.
#define SPIN_MAX (5 * SECOND)

static int64_t step_effort;

// spin_step resets the effort count at the start of a step.
void spin_step(void) { step_effort = 0; }

// spin_end records that the calling thread is not in a busy loop, because it either blocked or made progress.
void spin_end(void) {
    struct pace *pace = thread_pace(self);
    pace->effort = 0;
    pace->spun = 0;
}

// pause_after returns how long to pause a busy loop, given how long it has been spinning.
//
// Pauses grow quickly up to a millisecond, the smallest delay the checkers measure, and slowly after that. A long pause
// could make the client react too late and exceed its default slack.
static int64_t pause_after(int64_t spun) { return MAX(MIN(10 * MICROSECOND + spun / 4, MILLISECOND), spun / 64); }

// spin charges effort to the calling thread and pauses the thread if it appears to be in a busy loop.
void spin(int effort) {
    struct pace *pace = thread_pace(self);
    step_effort += effort;
    // Each yield may cost a thread switch, so speed up long-running loops by pausing on every yield.
    pace->effort += effort == YIELD_EFFORT && pace->spun > SPIN_LONG ? EFFORT_PER_PAUSE : effort;
    if (pace->spun == 0 && step_effort < ORDINARY_EFFORT) return;
    if (pace->effort < EFFORT_PER_PAUSE || pace->spun >= SPIN_MAX) return;

    int64_t before = now;
    wait_busy(pause_after(pace->spun));
    pace->effort = 0;
    pace->spun += MIN(now - before, COUNTED_MAX);
}
