// Handling of writes to stdout and stderr. The amount a program logs must not affect the run.
#include "preload.h"

#include <fcntl.h>
#include <sys/uio.h>

static bool starts_with_word(const char *text, const char *end, const char *word) {
    size_t size = strlen(word);
    if ((size_t)(end - text) < size || memcmp(text, word, size) != 0) return false;
    return text + size == end || text[size] == ' ';
}

// has_protocol reports whether a write contains a protocol line rather than just log output; see package lines.
static bool has_protocol(const struct iovec *part) {
    const char *line = part->iov_base, *end = line + part->iov_len;
    while (line < end) {
        if (starts_with_word(line, end, "ret") || starts_with_word(line, end, "ready")) return true;
        const char *newline = memchr(line, '\n', end - line);
        line = newline ? newline + 1 : end;
    }
    return false;
}

// console_prepare is called before every write. It ignores descriptors other than stdout and stderr.
void console_prepare(int fd, const struct iovec *parts, int count) {
    if (!self || (fd != STDOUT_FILENO && fd != STDERR_FILENO) || sock_of(fd)) return;

    // Node.js makes stdout and stderr non-blocking, so restore blocking mode. A non-blocking write could fail depending
    // on how quickly the host drains the pipe, and nothing would wake the program to retry it. Blocking is safe because
    // the host keeps reading throughout the step.
    int flags = fcntl(fd, F_GETFL);
    if (flags >= 0 && flags & O_NONBLOCK) fcntl(fd, F_SETFL, flags & ~O_NONBLOCK);

    // Completing a call counts as progress. Logging does not, because a busy loop may log too.
    for (int i = 0; fd == STDOUT_FILENO && i < count; i++) {
        if (has_protocol(&parts[i])) spin_end();
    }
}
