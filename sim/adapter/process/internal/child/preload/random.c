// Random numbers, all derived from the seed. poll.c and file.c redirect reads of /dev/urandom here.
#include "preload.h"

#include <sys/auxv.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

static uint64_t state;
static uint8_t auxiliary[16]; // replaces the kernel's AT_RANDOM bytes

void random_init(uint64_t seed) {
    state = seed;
    random_fill(auxiliary, sizeof auxiliary);
}

// random_next returns the next value from a SplitMix64 generator.
uint64_t random_next(void) {
    uint64_t z = state += 0x9e3779b97f4a7c15;
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
    z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
    return z ^ (z >> 31);
}

// random_fill fills buffer with random bytes and returns size.
size_t random_fill(void *buffer, size_t size) {
    for (size_t i = 0; i < size; i++) ((uint8_t *)buffer)[i] = random_next();
    return size;
}

// is_random_device reports whether fd is /dev/random or /dev/urandom, and the calling thread is simulated.
bool is_random_device(int fd) {
    struct stat st;
    if (!simulated() || fstat(fd, &st) < 0 || !S_ISCHR(st.st_mode)) return false;
    return st.st_rdev == makedev(1, 8) || st.st_rdev == makedev(1, 9);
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
    return random_next();
}

HOOK uint32_t arc4random_uniform(uint32_t bound) {
    PASS_THROUGH(arc4random_uniform, bound);
    return bound ? random_next() % bound : 0;
}

HOOK void arc4random_buf(void *buffer, size_t size) {
    PASS_THROUGH(arc4random_buf, buffer, size);
    random_fill(buffer, size);
}

HOOK unsigned long getauxval(unsigned long type) {
    return type == AT_RANDOM && simulated() ? (unsigned long)auxiliary : REAL(getauxval)(type);
}

// Override libstdc++'s std::random_device::_M_getval, which would use the CPU's hardware generator.
HOOK unsigned _ZNSt13random_device9_M_getvalEv(void *device) {
    unsigned n;
    if (getentropy(&n, sizeof n) < 0) die("no entropy for std::random_device");
    return n;
}
