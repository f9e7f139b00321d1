// Hooks for polling and reading descriptors. Each hook waits in the scheduler until the real call can proceed without
// blocking, then makes the call. Signal mask arguments are ignored.
#include "preload.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>

// may_block reports whether a call on fd with the given MSG_ flags can block.
bool may_block(int fd, int flags) { return !(flags & MSG_DONTWAIT) && !(fcntl(fd, F_GETFL) & O_NONBLOCK); }

// wait_fd blocks until fd is ready for the given events. On failure, it returns false and sets errno as a blocking read
// or write would: to EAGAIN if the deadline passed, or to EINTR if a signal arrived.
bool wait_fd(int fd, short events, int64_t deadline) {
    int ready;
    do {
        ready = wait_poll(&(struct pollfd){.fd = fd, .events = events}, 1, deadline);
    } while (ready < 0 && errno == EINTR && !interrupted(deadline == NEVER));
    if (ready == 0) errno = EAGAIN;
    return ready > 0;
}

HOOK int poll(struct pollfd *fds, nfds_t count, int ms) {
    PASS_THROUGH(poll, fds, count, ms);
    return wait_poll(fds, count, deadline_in_ms(ms));
}

HOOK int ppoll(struct pollfd *fds, nfds_t count, const struct timespec *timeout, const sigset_t *mask) {
    PASS_THROUGH(ppoll, fds, count, timeout, mask);
    return wait_poll(fds, count, deadline_in(timeout));
}

static int epoll_until(int fd, struct epoll_event *events, int count, int64_t deadline) {
    int ready = wait_poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, deadline);
    return ready > 0 ? REAL(epoll_wait)(fd, events, count, 0) : ready;
}

HOOK int epoll_wait(int fd, struct epoll_event *events, int count, int ms) {
    PASS_THROUGH(epoll_wait, fd, events, count, ms);
    return epoll_until(fd, events, count, deadline_in_ms(ms));
}

HOOK int epoll_pwait(int fd, struct epoll_event *events, int count, int ms, const sigset_t *mask) {
    PASS_THROUGH(epoll_pwait, fd, events, count, ms, mask);
    return epoll_until(fd, events, count, deadline_in_ms(ms));
}

HOOK int epoll_pwait2(int fd, struct epoll_event *events, int count, const struct timespec *timeout,
                      const sigset_t *mask) {
    PASS_THROUGH(epoll_pwait2, fd, events, count, timeout, mask);
    return epoll_until(fd, events, count, deadline_in(timeout));
}

static int select_until(int limit, fd_set *in, fd_set *out, fd_set *urgent, int64_t deadline) {
    struct pollfd fds[FD_SETSIZE];
    nfds_t count = 0;
    for (int fd = 0; fd < MIN(limit, FD_SETSIZE); fd++) {
        short events = 0;
        if (in && FD_ISSET(fd, in)) events |= POLLIN;
        if (out && FD_ISSET(fd, out)) events |= POLLOUT;
        if (urgent && FD_ISSET(fd, urgent)) events |= POLLPRI;
        if (events) fds[count++] = (struct pollfd){.fd = fd, .events = events};
    }
    if (wait_poll(fds, count, deadline) < 0) return -1;
    return REAL(select)(limit, in, out, urgent, &(struct timeval){0});
}

HOOK int select(int limit, fd_set *in, fd_set *out, fd_set *urgent, struct timeval *timeout) {
    PASS_THROUGH(select, limit, in, out, urgent, timeout);
    int64_t deadline = deadline_in_timeval(timeout);
    int ready = select_until(limit, in, out, urgent, deadline);
    if (deadline != NEVER) {
        int64_t left = MAX(0, deadline - now);
        *timeout = (struct timeval){left / SECOND, left % SECOND / MICROSECOND};
    }
    return ready;
}

HOOK int pselect(int limit, fd_set *in, fd_set *out, fd_set *urgent, const struct timespec *timeout,
                 const sigset_t *mask) {
    PASS_THROUGH(pselect, limit, in, out, urgent, timeout, mask);
    return select_until(limit, in, out, urgent, deadline_in(timeout));
}

static bool is_file(int fd) {
    struct stat st;
    return fstat(fd, &st) == 0 && S_ISREG(st.st_mode);
}

static struct thread *stdin_reader;

// reads_stdin reports whether the calling thread was the last to read from stdin.
bool reads_stdin(void) { return self == stdin_reader; }

// await_input waits until fd is readable or its receive timeout expires. It reports failure as wait_fd does.
static bool await_input(int fd, int flags) {
    if (self && fd == STDIN_FILENO) stdin_reader = self;
    if (!self || !may_block(fd, flags)) return true;
    struct sock *s = sock_of(fd);
    if (s) return wait_fd(fd, POLLIN, sock_read_deadline(s));

    // Reading a regular file must not affect the schedule, because runtimes read different files on different machines.
    if (is_file(fd)) return true;
    // If the program has only one thread, the data must come from another process, as when a shell reads a command's
    // output. That process is not simulated, so let the read block in real time.
    if (fd != STDIN_FILENO && thread_alone()) return true;
    return wait_fd(fd, POLLIN, NEVER);
}

static ssize_t random_fill_parts(const struct iovec *parts, int count) {
    ssize_t done = 0;
    for (int i = 0; i < count; i++) done += random_fill(parts[i].iov_base, parts[i].iov_len);
    return done;
}

HOOK ssize_t read(int fd, void *buffer, size_t size) {
    if (is_random_device(fd)) return random_fill(buffer, size);
    if (size == 0) return REAL(read)(fd, buffer, size);
    return await_input(fd, 0) ? sock_read_result(fd, REAL(read)(fd, buffer, size)) : -1;
}

HOOK ssize_t readv(int fd, const struct iovec *parts, int count) {
    if (is_random_device(fd)) return random_fill_parts(parts, count);
    return await_input(fd, 0) ? sock_read_result(fd, REAL(readv)(fd, parts, count)) : -1;
}

HOOK ssize_t pread(int fd, void *buffer, size_t size, off_t offset) {
    return is_random_device(fd) ? (ssize_t)random_fill(buffer, size) : REAL(pread)(fd, buffer, size, offset);
}

HOOK ssize_t preadv(int fd, const struct iovec *parts, int count, off_t offset) {
    return is_random_device(fd) ? random_fill_parts(parts, count) : REAL(preadv)(fd, parts, count, offset);
}

ALIAS(pread64, pread);
ALIAS(preadv64, preadv);

HOOK ssize_t recvmsg(int fd, struct msghdr *message, int flags) {
    return await_input(fd, flags) ? sock_read_result(fd, REAL(recvmsg)(fd, message, flags)) : -1;
}

HOOK ssize_t recvfrom(int fd, void *buffer, size_t size, int flags, __SOCKADDR_ARG from, socklen_t *from_size) {
    PASS_THROUGH(recvfrom, fd, buffer, size, flags, from, from_size);
    bool wants_all = (flags & MSG_WAITALL) && !(flags & MSG_PEEK);
    size_t done = 0;
    do {
        ssize_t n = await_input(fd, flags)
                        ? REAL(recvfrom)(fd, (char *)buffer + done, size - done, flags & ~MSG_WAITALL, from, from_size)
                        : -1;
        if (size == 0) return n;
        if (n <= 0) return done ? (ssize_t)done : sock_read_result(fd, n);
        host_note_read(fd);
        done += n;
    } while (wants_all && done < size);
    return done;
}

HOOK ssize_t recv(int fd, void *buffer, size_t size, int flags) {
    return recvfrom(fd, buffer, size, flags, nullptr, nullptr);
}

// await_line waits until a line can be read from stdin without blocking. This must happen before calling into stdio,
// whose internal reads bypass the hooks. The host writes whole lines, so it is enough to wait for the first byte.
static void await_line(FILE *file) {
    if (file != stdin || !self) return;
    spin_end();
    while (file->_IO_read_ptr >= file->_IO_read_end && !await_input(STDIN_FILENO, 0) && errno == EINTR) continue;
}

HOOK char *fgets(char *line, int size, FILE *file) {
    await_line(file);
    return REAL(fgets)(line, size, file);
}

HOOK int getc(FILE *file) {
    await_line(file);
    return REAL(getc)(file);
}

ALIAS(fgetc, getc);

HOOK int getchar(void) { return getc(stdin); }

// In optimized builds, calls to getline compile to __getdelim.
HOOK ssize_t __getdelim(char **line, size_t *size, int delimiter, FILE *file) {
    await_line(file);
    return REAL(__getdelim)(line, size, delimiter, file);
}

HOOK ssize_t getline(char **line, size_t *size, FILE *file) { return __getdelim(line, size, '\n', file); }

// Programs built with _FORTIFY_SOURCE call these variants.

HOOK ssize_t __read_chk(int fd, void *buffer, size_t size, size_t capacity) {
    if (size > capacity) abort();
    return read(fd, buffer, size);
}

HOOK char *__fgets_chk(char *line, size_t capacity, int size, FILE *file) {
    if ((size_t)size > capacity) abort();
    return fgets(line, size, file);
}

HOOK ssize_t __recv_chk(int fd, void *buffer, size_t size, size_t capacity, int flags) {
    if (size > capacity) abort();
    return recv(fd, buffer, size, flags);
}

HOOK int __poll_chk(struct pollfd *fds, nfds_t count, int ms, size_t capacity) {
    if (count > capacity / sizeof *fds) abort();
    return poll(fds, count, ms);
}
