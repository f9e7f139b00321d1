// Simulated TCP socket state, shared by socket.c and option.c.
#pragma once

#include "preload.h"

#include <netinet/in.h>

enum {
    OPTIONS_MAX = 32,     // maximum options set per socket
    OPTION_SIZE_MAX = 16, // maximum bytes stored per option value
};

// The port is at the same offset in both address families, so v4.sin_port works for either.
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
    ino_t inode; // inode of the program's end, shared by all its descriptors; 0 marks a free entry
    int far;
    uint32_t conn; // the host's ID for the connection; 0 before connect
    enum { FRESH, DIALING, CONNECTED, REFUSED } state;
    bool shut;         // the program has shut down its sending side
    bool ended, reset; // an ENDED or RESET event arrived, respectively
    int error;         // pending SO_ERROR; cleared once reported
    bool plugged;
    union address local, peer;
    struct timeval read_timeout, write_timeout;

    // Incoming data not yet written to the socket pair. If ending is set, EOF follows the data.
    char *backlog;
    size_t backlog_size;
    bool ending;

    // Options set by the program, other than the timeouts.
    struct option options[OPTIONS_MAX];
    int option_count;

    // Statistics for TCP_INFO.
    int64_t dialed;     // when the dial began
    int64_t round_trip; // how long the dial took
    struct {
        uint64_t bytes;
        int64_t at; // time of the latest byte, or when the connection opened if there is none
    } sent, received;
};

int sock_take_error(struct sock *s);
bool sock_has_peer(const struct sock *s);
