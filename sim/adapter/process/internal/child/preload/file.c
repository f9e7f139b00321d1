// Hooks for opening files. Files that describe the machine, such as /proc/cpuinfo, get simulated contents. On request,
// the hooks also tell the host which other files the program reads, so that the host can hash the program's code.
#include "preload.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>

static const struct {
    const char *path, *text;
} fixed_files[] = {
    {"/proc/cpuinfo", "processor\t: 0\nmodel name\t: simulated\ncpu MHz\t\t: 1000.000\n\n"},
    {"/proc/net/if_inet6", "00000000000000000000000000000001 01 80 10 80       lo\n"}, // Java needs this to use IPv6.
    {"/proc/stat", "cpu  0 0 0 0 0 0 0 0 0 0\ncpu0 0 0 0 0 0 0 0 0 0 0\nbtime 0\n"},
    {"/sys/devices/system/cpu/online", "0\n"},
    {"/sys/devices/system/cpu/possible", "0\n"},
    {"/sys/devices/system/cpu/present", "0\n"},
};

// simulated_text returns a file's simulated contents, or nullptr if the file is not simulated.
static const char *simulated_text(const char *path) {
    for (size_t i = 0; i < sizeof fixed_files / sizeof *fixed_files; i++) {
        if (strcmp(path, fixed_files[i].path) == 0) return fixed_files[i].text;
    }
    if (strcmp(path, "/proc/sys/kernel/random/uuid") != 0) return nullptr;

    static char uuid[38];
    uint16_t n[8];
    random_fill(n, sizeof n);
    sprintf(uuid, "%04x%04x-%04x-4%03x-%04x-%04x%04x%04x\n", n[0], n[1], n[2], n[3] >> 4, 0x8000 | n[4] >> 2, n[5],
            n[6], n[7]);
    return uuid;
}

// open_text returns a descriptor from which text can be read.
static int open_text(const char *text) {
    int fd = memfd_create("simulated", MFD_CLOEXEC);
    if (fd >= 0 && pwrite(fd, text, strlen(text), 0) < 0) die("no memory for a simulated file");
    return fd;
}

// real_path replaces a leading /proc/PID with /proc/self if PID is the simulated process ID. It returns other paths
// unchanged. The result is valid until the next call.
static const char *real_path(const char *path) {
    static char real[PATH_MAX];
    if (strncmp(path, "/proc/", 6) != 0) return path;
    char *rest;
    if (strtol(path + 6, &rest, 10) != getpid()) return path;
    snprintf(real, sizeof real, "/proc/self%s", rest);
    return real;
}

HOOK int openat(int dir, const char *path, int flags, ...) {
    va_list list;
    va_start(list, flags);
    mode_t mode = va_arg(list, mode_t); // The kernel ignores mode unless the flags require it.
    va_end(list);

    PASS_THROUGH(openat, dir, path, flags, mode);
    const char *text = simulated_text(path);
    if (text) return open_text(text);
    int fd = REAL(openat)(dir, real_path(path), flags, mode);
    if (fd >= 0 && dir == AT_FDCWD && !(flags & (O_WRONLY | O_RDWR | O_DIRECTORY))) host_file_used(path);
    return fd;
}

HOOK int open(const char *path, int flags, ...) {
    va_list list;
    va_start(list, flags);
    mode_t mode = va_arg(list, mode_t);
    va_end(list);
    return openat(AT_FDCWD, path, flags, mode);
}

HOOK int __open_2(const char *path, int flags) { return open(path, flags, 0); }

static ssize_t read_random(void *file, char *buffer, size_t size) { return random_fill(buffer, size); }

static int close_random(void *file) { return fclose(file); }

// with_simulated_randomness wraps a stream opened on /dev/random or /dev/urandom so that it returns simulated bytes.
// Hooking read() is not enough, because stdio's internal reads bypass the hooks.
static FILE *with_simulated_randomness(FILE *file) {
    if (!file || !is_random_device(fileno(file))) return file;
    FILE *wrapper = fopencookie(file, "r", (cookie_io_functions_t){.read = read_random, .close = close_random});
    if (!wrapper) die("no memory for a simulated file");
    wrapper->_fileno = fileno(file); // C++ streams read the descriptor directly.
    return wrapper;
}

HOOK FILE *fopen(const char *path, const char *mode) {
    PASS_THROUGH(fopen, path, mode);
    const char *text = simulated_text(path);
    if (text) return REAL(fdopen)(open_text(text), mode);
    FILE *file = REAL(fopen)(real_path(path), mode);
    if (*mode != 'r') return file;
    if (file) host_file_used(path);
    return with_simulated_randomness(file);
}

HOOK FILE *fdopen(int fd, const char *mode) {
    FILE *file = REAL(fdopen)(fd, mode);
    return simulated() && *mode == 'r' ? with_simulated_randomness(file) : file;
}

HOOK DIR *opendir(const char *path) { return REAL(opendir)(simulated() ? real_path(path) : path); }

HOOK ssize_t readlink(const char *path, char *target, size_t size) {
    return REAL(readlink)(simulated() ? real_path(path) : path, target, size);
}

// Report stat calls too, because a runtime may depend on a file it has not opened. Python opens a module's bytecode
// instead of its source, and Java does not open class path entries until it needs a class.
HOOK int stat(const char *path, struct stat *st) {
    if (!simulated()) return fstatat(AT_FDCWD, path, st, 0);
    int result = fstatat(AT_FDCWD, real_path(path), st, 0);
    if (result == 0 && (!S_ISDIR(st->st_mode) || runtime_is_java())) host_file_used(path);
    return result;
}

HOOK int stat64(const char *path, struct stat64 *st) { return stat(path, (struct stat *)st); }

// Programs built against glibc versions before 2.33 call this instead of stat.
HOOK int __xstat(int version, const char *path, struct stat *st) { return stat(path, st); }

HOOK int __xstat64(int version, const char *path, struct stat64 *st) { return stat64(path, st); }

HOOK ssize_t pwrite(int fd, const void *data, size_t size, off_t offset) {
    return host_check_write(REAL(pwrite)(fd, data, size, offset));
}

ALIAS(pwrite64, pwrite);
ALIAS(openat64, openat);
ALIAS(open64, open);
ALIAS(__open64_2, __open_2);
ALIAS(fopen64, fopen);
