// Busy loops. Computing takes no virtual time, so a loop that waits for the clock, or for a thread that sleeps, would
// never end. A thread that keeps reading the clock or making waits of no length is therefore put to sleep now and then.
// Time passes as in any other sleep: the host knows of it, and other threads run.
#include "preload.h"

// Effort is counted in readings of the clock.
enum {
    ORDINARY_EFFORT = 20000, // in one step, by all threads; work such as loading modules takes far less, and so no time
    EFFORT_PER_PAUSE = 100,  // of a thread that spins
};

// The host may end a pause late, or even freeze the process. One such pause must not make a loop look endless.
#define COUNTED_MAX (100 * MILLISECOND)

#define SPIN_LONG (20 * MILLISECOND)

// A loop that has taken this long is endless. Time stops again, so that the host reports a hang.
#define SPIN_MAX (5 * SECOND)

static int64_t step_effort;

// spin_step starts a step.
void spin_step(void) { step_effort = 0; }

// spin_end notes that the calling thread is in no busy loop: it has really waited, or has got something done.
void spin_end(void) {
    struct pace *pace = thread_pace(self);
    pace->effort = 0;
    pace->spun = 0;
}

// pause_after returns the next pause of a loop that has taken the given time. Pauses soon grow to the resolution of the
// checks, and then so slowly that no loop ends later than the default slack allows.
static int64_t pause_after(int64_t spun) { return MAX(MIN(10 * MICROSECOND + spun / 4, MILLISECOND), spun / 64); }

// spin counts effort of the calling thread, and pauses if that is due.
void spin(int effort) {
    struct pace *pace = thread_pace(self);
    step_effort += effort;
    // A yield may cost a thread switch, so a long loop pauses at every one.
    pace->effort += effort == YIELD_EFFORT && pace->spun > SPIN_LONG ? EFFORT_PER_PAUSE : effort;
    if (pace->spun == 0 && step_effort < ORDINARY_EFFORT) return;
    if (pace->effort < EFFORT_PER_PAUSE || pace->spun >= SPIN_MAX) return;

    int64_t before = now;
    wait_busy(pause_after(pace->spun));
    pace->effort = 0;
    pace->spun += MIN(now - before, COUNTED_MAX);
}
