// A test program that queries TCP socket options. To run it against a real socket, pass the port as its argument.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <linux/sockios.h>
#include <linux/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

static int fd;

#define GET(level, name) get(#name, level, name)
#define SET(level, name, value) set(#name, level, name, value)
#define IOCTL(request) ask(#request, request)

static void show(const char *name, int result, int value) {
    if (result == 0) printf("%s %d\n", name, value);
    else printf("%s: %m\n", name);
}

static void get(const char *text, int level, int name) {
    int value = -7;
    int result = getsockopt(fd, level, name, &value, &(socklen_t){sizeof value});
    show(text, result, value);
}

// set sets an option and reads it back.
static void set(const char *text, int level, int name, int value) {
    if (setsockopt(fd, level, name, &value, sizeof value) == 0) get(text, level, name);
    else printf("set %s: %m\n", text);
}

static void ask(const char *text, unsigned long request) {
    int value = -7;
    int result = ioctl(fd, request, &value);
    show(text, result, value);
}

static struct tcp_info info(void) {
    struct tcp_info info = {0};
    getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info});
    return info;
}

static void status(void) {
    struct sockaddr_in local, peer;
    getsockname(fd, (struct sockaddr *)&local, &(socklen_t){sizeof local});
    int has_peer = getpeername(fd, (struct sockaddr *)&peer, &(socklen_t){sizeof peer}) == 0;
    printf("state %d, host %s, port %d, peer %d\n", info().tcpi_state, inet_ntoa(local.sin_addr), local.sin_port != 0,
           has_peer);
}

static void options(void) {
    GET(SOL_SOCKET, SO_TYPE);
    GET(SOL_SOCKET, SO_DOMAIN);
    GET(SOL_SOCKET, SO_PROTOCOL);
    GET(SOL_SOCKET, SO_PEERCRED);
    GET(SOL_SOCKET, SO_KEEPALIVE);
    GET(IPPROTO_TCP, TCP_MAXSEG);
    GET(IPPROTO_IP, IP_MTU);
    GET(IPPROTO_IPV6, IPV6_V6ONLY);
    GET(IPPROTO_TCP, 9999);
    SET(SOL_SOCKET, SO_KEEPALIVE, 5);
    SET(SOL_SOCKET, SO_SNDBUF, 10000);
    SET(SOL_SOCKET, SO_RCVBUF, 20000);
    SET(SOL_SOCKET, SO_TYPE, SOCK_DGRAM);
    SET(SOL_SOCKET, SO_RCVTIMEO, 1);
    SET(IPPROTO_TCP, TCP_NODELAY, 1);
    SET(IPPROTO_TCP, TCP_NODELAY, 0);
    SET(IPPROTO_TCP, TCP_KEEPIDLE, 30);
    SET(IPPROTO_TCP, TCP_KEEPCNT, 0);
    SET(IPPROTO_TCP, TCP_USER_TIMEOUT, 5000);
    SET(IPPROTO_IP, IP_TOS, 16);
    SET(IPPROTO_IP, IP_TTL, 256);
    SET(IPPROTO_IPV6, IPV6_V6ONLY, 1);

    struct linger linger[2] = {{1, 5}};
    socklen_t size = sizeof linger;
    setsockopt(fd, SOL_SOCKET, SO_LINGER, linger, sizeof *linger);
    linger[0] = (struct linger){0};
    getsockopt(fd, SOL_SOCKET, SO_LINGER, linger, &size);
    printf("SO_LINGER %d %d in %u bytes\n", linger->l_onoff, linger->l_linger, size);

    unsigned char state[2] = {0, 99};
    size = 1;
    getsockopt(fd, IPPROTO_TCP, TCP_INFO, state, &size);
    printf("TCP_INFO %d %d in %u bytes\n", state[0], state[1], size);
}

// The peer replies to "hello" with "abc" and closes the connection after receiving "!".
int main(int argc, char **argv) {
    setlinebuf(stdout);
    fd = socket(AF_INET, SOCK_STREAM, 0);
    options();
    status();

    struct sockaddr_in to = {AF_INET, htons(atoi(argv[1])), {htonl(INADDR_LOOPBACK)}};
    connect(fd, (struct sockaddr *)&to, sizeof to);
    status();
    write(fd, "hello", 5);
    poll(&(struct pollfd){fd, POLLIN}, 1, -1);
    IOCTL(FIONREAD);
    IOCTL(SIOCOUTQ);
    IOCTL(SIOCOUTQNSD);
    IOCTL(SIOCATMARK);
    printf("acked %llu, received %llu\n", info().tcpi_bytes_acked, info().tcpi_bytes_received);
    fprintf(stderr, "rtt %u, idle %u", info().tcpi_rtt, info().tcpi_last_data_sent);

    write(fd, "!", 1);
    poll(&(struct pollfd){fd, POLLRDHUP}, 1, -1);
    status();
    GET(SOL_SOCKET, SO_ERROR);
    getchar();
}
