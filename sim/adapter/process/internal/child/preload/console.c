// Writes to stdout and stderr. How much a program logs there must not change its run.
#include "preload.h"

#include <fcntl.h>
#include <sys/uio.h>

static bool starts_with_word(const char *text, const char *end, const char *word) {
    size_t size = strlen(word);
    if ((size_t)(end - text) < size || memcmp(text, word, size) != 0) return false;
    return text + size == end || text[size] == ' ';
}

// has_protocol reports whether a write has a line for the host, as opposed to a line of the log; see package lines.
static bool has_protocol(const struct iovec *part) {
    const char *line = part->iov_base, *end = line + part->iov_len;
    while (line < end) {
        if (starts_with_word(line, end, "ret") || starts_with_word(line, end, "ready")) return true;
        const char *newline = memchr(line, '\n', end - line);
        line = newline ? newline + 1 : end;
    }
    return false;
}

// console_prepare comes before every write. It ignores those that go elsewhere.
void console_prepare(int fd, const struct iovec *parts, int count) {
    if (!self || (fd != STDOUT_FILENO && fd != STDERR_FILENO) || sock_of(fd)) return;

    // Node.js makes both pipes non-blocking. Whether one is full depends on how soon the host reads it, and no event
    // would say that it has room again. The host reads during the step, so a write that blocks always ends.
    int flags = fcntl(fd, F_GETFL);
    if (flags >= 0 && flags & O_NONBLOCK) fcntl(fd, F_SETFL, flags & ~O_NONBLOCK);

    // A thread that ends a call has got something done. One that only logs may still be in a busy loop.
    for (int i = 0; fd == STDOUT_FILENO && i < count; i++) {
        if (has_protocol(&parts[i])) spin_end();
    }
}
