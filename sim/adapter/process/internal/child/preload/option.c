// TCP socket options and statistics.
//
// Queries never reach the kernel, which would describe the underlying Unix socket and expose machine-specific settings.
// Instead, the results mimic a default Linux configuration on Ethernet. Only the send and receive timeouts have any
// effect; other options are just stored so they can be read back.
#include "socket.h"

#include <limits.h>
#include <linux/sockios.h>
#include <linux/tcp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/ioctl.h>

enum {
    MTU = 1500,
    MSS = 1448,
    MSS_UNCONNECTED = 536,
    WINDOW = 64240,
    INITIAL_CWND = 10,
    BUFFER_MAX = 212992, // net.core.wmem_max and rmem_max
    OPTION_NAME_MAX = 127,
};

// TCP_INFO states. They are redefined here because netinet/tcp.h conflicts with linux/tcp.h, which is needed for the
// full struct tcp_info.
enum { ESTABLISHED = 1, SYN_SENT = 2, FIN_WAIT2 = 5, CLOSED = 7, CLOSE_WAIT = 8 };

// The size of struct tcp_info in Linux 5.4. Pinning it keeps results the same with newer headers, which add fields.
#define INFO_SIZE (offsetof(struct tcp_info, tcpi_snd_wnd) + sizeof(uint32_t))

// Integer options with special behavior. All others default to 0 and read back exactly as set.
static const struct rule {
    int level, name;
    enum {
        FLAG,      // reads back as 0 or 1
        RANGE,     // rejects values outside min..max; -1 restores the initial value
        BUFFER,    // reads back as twice the value set, but at least min
        READ_ONLY, // cannot be set
    } kind;
    int initial, min, max;
} rules[] = {
    {SOL_SOCKET, SO_TYPE, READ_ONLY, SOCK_STREAM},
    {SOL_SOCKET, SO_PROTOCOL, READ_ONLY, IPPROTO_TCP},
    {SOL_SOCKET, SO_DOMAIN, READ_ONLY},
    {SOL_SOCKET, SO_ERROR, READ_ONLY},
    {SOL_SOCKET, SO_ACCEPTCONN, READ_ONLY},
    {SOL_SOCKET, SO_SNDLOWAT, READ_ONLY, 1},
    {SOL_SOCKET, SO_RCVLOWAT, RANGE, 1, INT_MIN, INT_MAX},
    {SOL_SOCKET, SO_SNDBUF, BUFFER, 87040, 4608},
    {SOL_SOCKET, SO_RCVBUF, BUFFER, 131072, 2304},
    {SOL_SOCKET, SO_KEEPALIVE, FLAG},
    {SOL_SOCKET, SO_REUSEADDR, FLAG},
    {SOL_SOCKET, SO_REUSEPORT, FLAG},
    {SOL_SOCKET, SO_OOBINLINE, FLAG},
    {SOL_SOCKET, SO_DONTROUTE, FLAG},
    {SOL_SOCKET, SO_BROADCAST, FLAG},
    {IPPROTO_TCP, TCP_NODELAY, FLAG},
    {IPPROTO_TCP, TCP_CORK, FLAG},
    {IPPROTO_TCP, TCP_QUICKACK, FLAG, 1},
    {IPPROTO_TCP, TCP_KEEPIDLE, RANGE, 7200, 1, 32767},
    {IPPROTO_TCP, TCP_KEEPINTVL, RANGE, 75, 1, 32767},
    {IPPROTO_TCP, TCP_KEEPCNT, RANGE, 9, 1, 127},
    {IPPROTO_TCP, TCP_SYNCNT, RANGE, 6, 1, 127},
    {IPPROTO_TCP, TCP_LINGER2, RANGE, 60, INT_MIN, INT_MAX},
    {IPPROTO_TCP, TCP_USER_TIMEOUT, RANGE, 0, 0, INT_MAX},
    {IPPROTO_TCP, TCP_INFO, READ_ONLY},
    {IPPROTO_IP, IP_TTL, RANGE, 64, -1, 255},
    {IPPROTO_IP, IP_MTU_DISCOVER, RANGE, IP_PMTUDISC_WANT, 0, IP_PMTUDISC_OMIT},
    {IPPROTO_IP, IP_MTU, READ_ONLY, MTU},
    {IPPROTO_IPV6, IPV6_V6ONLY, FLAG},
    {IPPROTO_IPV6, IPV6_UNICAST_HOPS, RANGE, 64, -1, 255},
    {IPPROTO_IPV6, IPV6_MTU_DISCOVER, RANGE, IPV6_PMTUDISC_WANT, 0, IPV6_PMTUDISC_OMIT},
    {IPPROTO_IPV6, IPV6_MTU, READ_ONLY, MTU},
};

// OPTION combines a level and a name into one number for a switch. The name must be at most OPTION_NAME_MAX.
#define OPTION(level, name) ((level) * (OPTION_NAME_MAX + 1) + (name))

static const struct rule *rule_of(int level, int name) {
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
        if (rules[i].level == level && rules[i].name == name) return &rules[i];
    }
    return nullptr;
}

static bool has_level(const struct sock *s, int level) {
    if (level == IPPROTO_IPV6) return s->local.any.sa_family == AF_INET6;
    return level == SOL_SOCKET || level == IPPROTO_TCP || level == IPPROTO_IP;
}

static bool is_name(int name) { return name > 0 && name <= OPTION_NAME_MAX; }

// find_option returns the stored option, or nullptr if the program has not set it.
static struct option *find_option(struct sock *s, int level, int name) {
    for (struct option *o = s->options; o < s->options + s->option_count; o++) {
        if (o->level == level && o->name == name) return o;
    }
    return nullptr;
}

// Setting options.

static int store_option(struct sock *s, int level, int name, const void *value, socklen_t size) {
    struct option *o = find_option(s, level, name);
    if (!o && s->option_count == OPTIONS_MAX) return fail(ENOBUFS);
    if (!o) o = &s->options[s->option_count++];
    *o = (struct option){level, name, MIN(size, OPTION_SIZE_MAX)};
    memcpy(o->value, value, o->size);
    return 0;
}

static int set_number(struct sock *s, const struct rule *r, const void *value, socklen_t size) {
    int number;
    if (size >= sizeof number) {
        memcpy(&number, value, sizeof number);
    } else if (r->level == IPPROTO_IP && size > 0) { // IP-level options also accept a single byte.
        number = *(const uint8_t *)value;
    } else {
        return fail(EINVAL);
    }

    switch (r->kind) {
    case FLAG:
        number = number != 0;
        break;
    case RANGE:
        if (number < r->min || number > r->max) return fail(EINVAL);
        if (number == -1) number = r->initial;
        break;
    case BUFFER:
        number = MAX(2 * (int)MIN((unsigned)number, BUFFER_MAX), r->min);
        break;
    case READ_ONLY:
        return fail(ENOPROTOOPT);
    }
    return store_option(s, r->level, r->name, &number, sizeof number);
}

static int set_timeout(struct timeval *timeout, const void *value, socklen_t size) {
    struct timeval t;
    if (size < sizeof t) return fail(EINVAL);
    memcpy(&t, value, sizeof t);
    if (t.tv_usec < 0 || t.tv_usec >= SECOND / MICROSECOND) return fail(EDOM);
    *timeout = t;
    return 0;
}

HOOK int setsockopt(int fd, int level, int name, const void *value, socklen_t size) {
    struct sock *s = sock_of(fd);
    if (!s) return REAL(setsockopt)(fd, level, name, value, size);
    if (!has_level(s, level) || !is_name(name)) return fail(ENOPROTOOPT);
    if (!value && size > 0) return fail(EFAULT);

    switch (OPTION(level, name)) {
    case OPTION(SOL_SOCKET, SO_RCVTIMEO):
        return set_timeout(&s->read_timeout, value, size);
    case OPTION(SOL_SOCKET, SO_SNDTIMEO):
        return set_timeout(&s->write_timeout, value, size);
    }
    const struct rule *r = rule_of(level, name);
    return r ? set_number(s, r, value, size) : store_option(s, level, name, value, size);
}

// Getting options.

static int copy_out(void *to, socklen_t *capacity, const void *from, socklen_t size) {
    *capacity = MIN(*capacity, size);
    memcpy(to, from, *capacity);
    return 0;
}

static int copy_number(void *to, socklen_t *capacity, int number) {
    return copy_out(to, capacity, &number, sizeof number);
}

static int tcp_state(const struct sock *s) {
    if (s->state == DIALING) return SYN_SENT;
    if (!sock_has_peer(s)) return CLOSED;
    if (s->shut) return FIN_WAIT2;
    return s->ended ? CLOSE_WAIT : ESTABLISHED;
}

// segment_size returns the MSS, which the program may have lowered.
static int segment_size(struct sock *s) {
    int wanted = 0;
    const struct option *o = find_option(s, IPPROTO_TCP, TCP_MAXSEG);
    if (o) memcpy(&wanted, o->value, sizeof wanted);
    if (s->state == CONNECTED) return wanted > 0 ? MIN(wanted, MSS) : MSS;
    return wanted > 0 ? wanted : MSS_UNCONNECTED;
}

// The simulated network has no segments or acknowledgments, so a byte counts as acknowledged once the network accepts
// it, and the dial's duration serves as the round-trip time.
static int copy_info(void *to, socklen_t *capacity, struct sock *s) {
    struct tcp_info info = {
        .tcpi_state = tcp_state(s),
        .tcpi_rto = SECOND / MICROSECOND,
        .tcpi_snd_mss = segment_size(s),
        .tcpi_snd_ssthresh = INT_MAX,
        .tcpi_snd_cwnd = INITIAL_CWND,
        .tcpi_reordering = 3,
    };
    if (s->state == CONNECTED) {
        info.tcpi_rtt = info.tcpi_min_rtt = MAX(s->round_trip / MICROSECOND, 1);
        info.tcpi_rttvar = info.tcpi_rtt / 2;
        info.tcpi_rto = info.tcpi_rtt + MAX(4 * info.tcpi_rttvar, 200 * MILLISECOND / MICROSECOND);
        info.tcpi_pmtu = MTU;
        info.tcpi_rcv_mss = info.tcpi_advmss = MSS;
        info.tcpi_snd_wnd = info.tcpi_rcv_space = info.tcpi_rcv_ssthresh = WINDOW;
        info.tcpi_last_data_sent = (now - s->sent.at) / MILLISECOND;
        info.tcpi_last_data_recv = (now - s->received.at) / MILLISECOND;
        info.tcpi_last_ack_recv = MIN(info.tcpi_last_data_sent, info.tcpi_last_data_recv);
        info.tcpi_bytes_sent = s->sent.bytes;
        info.tcpi_bytes_acked = s->sent.bytes + 1; // Linux counts the SYN.
        info.tcpi_bytes_received = s->received.bytes;
    }
    return copy_out(to, capacity, &info, INFO_SIZE);
}

HOOK int getsockopt(int fd, int level, int name, void *value, socklen_t *size) {
    struct sock *s = sock_of(fd);
    if (!s) return REAL(getsockopt)(fd, level, name, value, size);
    if (!has_level(s, level)) return fail(EOPNOTSUPP);
    if (!is_name(name)) return fail(ENOPROTOOPT);
    if (!size || (!value && *size > 0)) return fail(EFAULT);

    const struct option *o = find_option(s, level, name);
    switch (OPTION(level, name)) {
    case OPTION(SOL_SOCKET, SO_ERROR):
        return copy_number(value, size, sock_take_error(s));
    case OPTION(SOL_SOCKET, SO_DOMAIN):
        return copy_number(value, size, s->local.any.sa_family);
    case OPTION(SOL_SOCKET, SO_RCVTIMEO):
        return copy_out(value, size, &s->read_timeout, sizeof s->read_timeout);
    case OPTION(SOL_SOCKET, SO_SNDTIMEO):
        return copy_out(value, size, &s->write_timeout, sizeof s->write_timeout);
    case OPTION(SOL_SOCKET, SO_LINGER):
        return copy_out(value, size, o ? o->value : (char[sizeof(struct linger)]){0}, sizeof(struct linger));
    case OPTION(SOL_SOCKET, SO_PEERCRED):
        return copy_out(value, size, &(struct ucred){.uid = -1, .gid = -1}, sizeof(struct ucred));
    case OPTION(SOL_SOCKET, SO_PEERNAME):
        return getpeername(fd, (struct sockaddr *)value, size);
    case OPTION(SOL_SOCKET, SO_BINDTODEVICE):
    case OPTION(IPPROTO_IP, IP_OPTIONS):
        return copy_out(value, size, o ? o->value : "", o ? o->size : 0);
    case OPTION(IPPROTO_TCP, TCP_CONGESTION):
        return copy_out(value, size, o ? o->value : (char[OPTION_SIZE_MAX]){"cubic"}, OPTION_SIZE_MAX);
    case OPTION(IPPROTO_TCP, TCP_MAXSEG):
        return copy_number(value, size, segment_size(s));
    case OPTION(IPPROTO_TCP, TCP_INFO):
        return copy_info(value, size, s);
    case OPTION(IPPROTO_IP, IP_MTU):
    case OPTION(IPPROTO_IPV6, IPV6_MTU):
        if (s->state == FRESH) return fail(ENOTCONN);
    }

    if (o) return copy_out(value, size, o->value, MAX(o->size, sizeof(int)));
    const struct rule *r = rule_of(level, name);
    return copy_number(value, size, r ? r->initial : 0);
}

// We forward most ioctl requests, such as FIONREAD and FIONBIO, to the underlying Unix socket. There are three
// exceptions, which always report 0:
//
//   - SIOCOUTQ would count the library's padding (see socket.c) as unsent data.
//   - SIOCOUTQNSD and SIOCATMARK require a real TCP socket.
HOOK int ioctl(int fd, unsigned long request, ...) {
    va_list list;
    va_start(list, request);
    void *argument = va_arg(list, void *);
    va_end(list);

    bool always_zero = request == SIOCOUTQ || request == SIOCOUTQNSD || request == SIOCATMARK;
    if (!always_zero || !sock_of(fd)) return REAL(ioctl)(fd, request, argument);
    if (!argument) return fail(EFAULT);
    *(int *)argument = 0;
    return 0;
}
