// A simulated TCP socket, as socket.c and option.c share it.
#pragma once

#include "preload.h"

#include <netinet/in.h>

enum {
    OPTIONS_MAX = 32,     // that are set on one socket
    OPTION_SIZE_MAX = 16, // bytes of a value that are kept
};

// Both families have the port in the same place, so v4.sin_port serves for either.
union address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

struct option {
    int level, name;
    socklen_t size;
    char value[OPTION_SIZE_MAX];
};

struct sock {
    ino_t inode; // of the near end, which all its descriptors share; 0 marks a free entry
    int far;
    uint32_t conn; // the host's name for the connection; 0 before connect
    enum { FRESH, DIALING, CONNECTED, REFUSED } state;
    bool shut;         // the program has shut down its sending side
    bool ended, reset; // the event of that name has come
    int error;         // SO_ERROR, until a call has reported it
    bool plugged;
    union address local, peer;
    struct timeval read_timeout, write_timeout;

    // What has arrived but is not yet written to the far end: bytes, and then perhaps the end of the stream.
    char *backlog;
    size_t backlog_size;
    bool ending;

    // The options that the program has set, other than the timeouts.
    struct option options[OPTIONS_MAX];
    int option_count;

    // These are for TCP_INFO.
    int64_t dialed;     // when the dial began
    int64_t round_trip; // how long it took
    struct {
        uint64_t bytes;
        int64_t at; // the time of the latest byte, or else that at which the connection opened
    } sent, received;
};

int sock_take_error(struct sock *s);
bool sock_has_peer(const struct sock *s);
