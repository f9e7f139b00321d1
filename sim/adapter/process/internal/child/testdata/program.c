// A test program whose argument selects its behavior.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <sys/uio.h>
#include <unistd.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t cond = PTHREAD_COND_INITIALIZER;
static int started;
static sem_t *collection; // two semaphores, to request a collection and to signal its end; may be NULL

static void report(const char *call, long result) {
    if (result >= 0) printf("%s %ld\n", call, result);
    else printf("%s: %m\n", call);
}

static struct timespec *in_a_second(clockid_t clock) {
    static struct timespec t;
    clock_gettime(clock, &t);
    t.tv_sec++;
    return &t;
}

static void waits(void) {
    time_t start = time(NULL);
    sem_t sem;
    sem_init(&sem, 0, 0);
    pthread_mutex_lock(&mutex);
    report("sleep", sleep(1));
    report("poll", poll(NULL, 0, 1000));
    report("select", select(0, NULL, NULL, NULL, &(struct timeval){1, 0}));
    report("epoll", epoll_wait(epoll_create1(0), &(struct epoll_event){0}, 1, 1000));
    report("futex", syscall(SYS_futex, &started, FUTEX_WAIT_BITSET, 0, in_a_second(CLOCK_MONOTONIC), NULL, ~0));
    report("sem", sem_timedwait(&sem, in_a_second(CLOCK_REALTIME)));
    errno = pthread_cond_timedwait(&cond, &mutex, in_a_second(CLOCK_REALTIME));
    report("cond", -1);
    report("seconds", time(NULL) - start);
}

// time_bases prints whether each time base reads the simulated clock. Older headers lack the names of 2 to 4.
static void time_bases(void) {
    for (int base = 0; base <= 5; base++) {
        struct timespec t;
        time_t want = in_a_second(base == TIME_UTC ? CLOCK_REALTIME : CLOCK_MONOTONIC)->tv_sec - 1;
        printf("%d\n", timespec_get(&t, base) == base && base && t.tv_sec == want);
    }
}

static void randomness(void) {
    unsigned n[8];
    getrandom(&n[0], sizeof *n, 0);
    syscall(SYS_getrandom, &n[1], sizeof *n, 0);
    read(open("/dev/urandom", O_RDONLY), &n[2], sizeof *n);
    pread(open("/dev/random", O_RDONLY), &n[3], sizeof *n, 0);
    readv(open("/dev/urandom", O_RDONLY), &(struct iovec){&n[4], sizeof *n}, 1);
    fread(&n[5], sizeof *n, 1, fopen("/dev/urandom", "r"));
    read(fileno(fopen("/dev/random", "r")), &n[6], sizeof *n);
    fscanf(fopen("/proc/sys/kernel/random/uuid", "r"), "%x", &n[7]);
    for (int i = 0; i < 8; i++) printf("%u\n", n[i]);
    report("auxv", *(unsigned *)getauxval(AT_RANDOM));
    report("pid", getpid());
    report("tid", syscall(SYS_gettid));
    report("time", in_a_second(CLOCK_MONOTONIC)->tv_sec);
}

static void machine(void) {
    cpu_set_t set;
    char text[100];
    sched_getaffinity(0, sizeof set, &set);
    report("affinity", CPU_COUNT(&set));
    report("sysconf", sysconf(_SC_NPROCESSORS_ONLN));
    report("nprocs", get_nprocs());
    printf("online %s", fgets(text, sizeof text, fopen("/sys/devices/system/cpu/online", "r")));
    report("kill", kill(getpid(), 0));
    sprintf(text, "/proc/%d/exe", getpid());
    report("stat", stat(text, &(struct stat){0}));
    printf("%p\n", &set);
}

static long microseconds(void) {
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

// busy spins for a while. The input line specifies the loop body and the duration.
static void busy(const char *line) {
    char how[20];
    long length;
    if (sscanf(line, "busy %19s %ld", how, &length) != 2) return;
    for (long end = microseconds() + length; microseconds() < end;) {
        if (!strcmp(how, "yield")) sched_yield();
        if (!strcmp(how, "sleep")) usleep(0);
        if (!strcmp(how, "log")) write(STDOUT_FILENO, "retrying\n", 9);
        if (!strcmp(how, "poll")) poll(&(struct pollfd){STDOUT_FILENO, POLLOUT}, 1, 0);
    }
}

static void on_signal(int signal) { puts("handler"); }

static void *interrupt_every_second(void *thread) {
    while (sleep(1) == 0) pthread_kill(*(pthread_t *)thread, SIGUSR1);
    return NULL;
}

static void sleep_with_alarm(void) {
    signal(SIGALRM, on_signal);
    alarm(3);
    report("sleep", sleep(5));
}

static void signals(void) {
    static pthread_t main_thread;
    int ends[2];
    pipe(ends);
    main_thread = pthread_self();
    sigaction(SIGUSR1, &(struct sigaction){.sa_handler = on_signal}, NULL);
    pthread_create(&(pthread_t){0}, NULL, interrupt_every_second, &main_thread);
    report("poll", poll(NULL, 0, -1));
    report("select", select(0, NULL, NULL, NULL, NULL));
    report("epoll", epoll_wait(epoll_create1(0), &(struct epoll_event){0}, 1, -1));
    report("sleep", sleep(5));
    report("read", read(ends[0], &(char){0}, 1));
    sigaction(SIGUSR1, &(struct sigaction){.sa_handler = on_signal, .sa_flags = SA_RESTART}, NULL);
    report("read", read(ends[0], &(char){0}, 1));
}

// worker waits for the other two workers, then prints its name twice while holding the mutex.
static void *worker(void *name) {
    pthread_mutex_lock(&mutex);
    started++;
    pthread_cond_broadcast(&cond);
    while (started < 3) pthread_cond_wait(&cond, &mutex);
    fputs(name, stdout);
    if (collection) {
        sem_post(&collection[0]);
        sem_wait(&collection[1]);
    }
    sched_yield();
    fputs(name, stdout);
    pthread_mutex_unlock(&mutex);
    return NULL;
}

static void threads(void) {
    char *names[] = {"a", "b", "c"};
    pthread_t ids[3];
    for (int i = 0; i < 3; i++) pthread_create(&ids[i], NULL, worker, names[i]);
    for (int i = 0; i < 3; i++) pthread_join(ids[i], NULL);
    puts("");
}

static void *collector(void *sems) {
    pthread_setname_np(pthread_self(), "VM Thread");
    while (sem_wait(sems) == 0) sem_post((sem_t *)sems + 1);
    return NULL;
}

// service is like threads but adds a garbage collector thread. If collect is set, the workers wait for it.
static void service(int collect) {
    static sem_t sems[2];
    for (int i = 0; i < 2; i++) sem_init(&sems[i], 0, 0);
    pthread_create(&(pthread_t){0}, NULL, collector, sems);
    sleep(1);
    collection = collect ? sems : NULL;
    threads();
}

static int dial(int flags) {
    int fd = socket(AF_INET, SOCK_STREAM | flags, 0);
    struct sockaddr_in to = {AF_INET, htons(7000), {htonl(INADDR_LOOPBACK)}};
    report("connect", connect(fd, (struct sockaddr *)&to, sizeof to));
    return fd;
}

static void blocking(void) {
    static char buffer[1 << 20];
    int first = dial(0), fd = dup(first);
    close(first);
    report("write", write(fd, "hello", 5));
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){1, 0}, sizeof(struct timeval));
    report("read", read(fd, buffer, 1));
    sleep(1);
    report("recv", recv(fd, buffer, sizeof buffer, MSG_WAITALL));
    close(fd);
}

static void closes(void) {
    dup2(STDERR_FILENO, dial(SOCK_NONBLOCK));
    dup3(STDERR_FILENO, dial(SOCK_NONBLOCK), 0);
    syscall(436, dial(SOCK_NONBLOCK), ~0U, 0); // close_range
}

// nonblocking sends on every edge-triggered event until a send fails.
static void nonblocking(void) {
    int fd = dial(SOCK_NONBLOCK), epoll = epoll_create1(0);
    struct epoll_event event = {EPOLLOUT | EPOLLET};
    epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event);
    while (epoll_wait(epoll, &event, 1, -1) == 1) {
        long n = getsockopt(fd, SOL_SOCKET, SO_ERROR, &errno, &(socklen_t){sizeof errno});
        if (errno) report("error", -1);
        while (n >= 0) report("send", n = send(fd, "hello", 5, 0));
    }
}

static long read_with(const char *call, int fd) {
    char buffer[8];
    struct iovec part = {buffer, sizeof buffer};
    if (!strcmp(call, "readv")) return readv(fd, &part, 1);
    if (!strcmp(call, "recv")) return recv(fd, buffer, sizeof buffer, 0);
    if (!strcmp(call, "recvmsg")) return recvmsg(fd, &(struct msghdr){.msg_iov = &part, .msg_iovlen = 1}, 0);
    return read(fd, buffer, sizeof buffer);
}

// ending uses a connection that ended while the program was asleep.
static void ending(const char *call) {
    int fd = dial(0);
    sleep(1);
    report("bytes", read_with(call, fd));
    report("end", read_with(call, fd));
    report("again", read_with(call, fd));
    report("send", send(fd, "hello", 5, 0));
}

static void *read_to_the_end(void *fd) {
    while (read(*(int *)fd, &(char){0}, 1) > 0) continue;
    return NULL;
}

static void *nothing(void *unused) { return NULL; }

// sanitized accesses each part of the library's state from two threads, one of which is exiting.
static void sanitized(void) {
    int fd = dial(0);
    pthread_t reader;
    pthread_create(&reader, NULL, read_to_the_end, &fd);
    threads();
    pthread_create(&(pthread_t){0}, NULL, nothing, NULL);
    pthread_join(reader, NULL);
    report("close", close(fd));
}

static void half_close(int closes_too) {
    int fd = dial(0);
    shutdown(fd, SHUT_WR);
    if (closes_too) close(fd);
}

#ifdef OWN_OPTIONS
const char *__asan_default_options(void) { return "exitcode=43"; }
#endif

// obey echoes a line, unless the line is a command to misbehave.
static void obey(const char *line) {
    if (!strcmp(line, "exit\n")) {
        fputs("last words", stderr);
        _exit(3);
    }
    if (!strcmp(line, "chatter\n")) {
        static char text[1 << 20];
        fcntl(STDERR_FILENO, F_SETFL, O_NONBLOCK);
        write(STDERR_FILENO, text, sizeof text);
    }
    while (!strcmp(line, "spin\n")) continue;
    while (!strcmp(line, "pause\n")) pause();
    while (!strcmp(line, "stdout\n")) printf("%4000s\n", "");
    while (!strcmp(line, "stderr\n")) fprintf(stderr, "%4000s\n", "");
    while (!strcmp(line, "dial\n")) close(dial(SOCK_NONBLOCK));
    if (!strcmp(line, "overflow\n")) ((volatile char *)malloc(strlen(line)))[strlen(line)] = 0;
    busy(line);
    fputs(line, stdout);
}

int main(int argc, char **argv) {
    setlinebuf(stdout);
    if (!strcmp(argv[1], "waits")) waits();
    if (!strcmp(argv[1], "randomness")) randomness();
    if (!strcmp(argv[1], "time-bases")) time_bases();
    if (!strcmp(argv[1], "machine")) machine();
    if (!strcmp(argv[1], "signals")) signals();
    if (!strcmp(argv[1], "alarm")) sleep_with_alarm();
    if (!strcmp(argv[1], "service")) service(argc > 2);
    if (!strcmp(argv[1], "closes")) closes();
    if (!strcmp(argv[1], "pause")) pause();
    if (!strcmp(argv[1], "threads")) threads();
    if (!strcmp(argv[1], "blocking")) blocking();
    if (!strcmp(argv[1], "ending")) ending(argv[2]);
    if (!strcmp(argv[1], "nonblocking")) nonblocking();
    if (!strcmp(argv[1], "sanitized")) sanitized();
    if (!strcmp(argv[1], "half-close")) half_close(argc > 2);
    for (char line[100]; fgets(line, sizeof line, stdin);) obey(line);
}
