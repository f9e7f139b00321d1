// Random numbers, all from the seed. Reads of /dev/urandom arrive here through poll.c.
#include "preload.h"

#include <sys/random.h>

static uint64_t state;

void random_init(uint64_t seed) { state = seed; }

// next is SplitMix64.
static uint64_t next(void) {
    uint64_t z = state += 0x9e3779b97f4a7c15;
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
    z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
    return z ^ (z >> 31);
}

// random_fill fills buffer and returns its size.
size_t random_fill(void *buffer, size_t size) {
    for (size_t i = 0; i < size; i++) ((uint8_t *)buffer)[i] = next();
    return size;
}

HOOK ssize_t getrandom(void *buffer, size_t size, unsigned flags) {
    PASS_THROUGH(getrandom, buffer, size, flags);
    return random_fill(buffer, size);
}

HOOK int getentropy(void *buffer, size_t size) {
    PASS_THROUGH(getentropy, buffer, size);
    random_fill(buffer, size);
    return 0;
}

HOOK uint32_t arc4random(void) {
    PASS_THROUGH(arc4random);
    return next();
}

HOOK uint32_t arc4random_uniform(uint32_t bound) {
    PASS_THROUGH(arc4random_uniform, bound);
    return bound ? next() % bound : 0;
}

HOOK void arc4random_buf(void *buffer, size_t size) {
    PASS_THROUGH(arc4random_buf, buffer, size);
    random_fill(buffer, size);
}
