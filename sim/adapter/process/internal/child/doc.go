// Package child runs an unmodified program in virtual time on the simulated network.
//
// A C library preloaded into the program replaces glibc's clocks, random numbers, blocking calls and TCP sockets; see
// preload/preload.h. The library runs one thread at a time and reports when all threads are blocked, so results do not
// depend on the machine's speed or load. Threads switch only when they block, yield or spin, so data races go
// undetected.
//
// The package requires 64-bit Linux, glibc 2.31 or later, and a C23 compiler. It has these limitations:
//
//   - Programs that bypass glibc, such as static binaries and Go binaries, cannot be simulated.
//   - Subprocesses and their signals, name resolution, UDP, listening sockets and TCP keep-alives are not simulated.
//   - A half-close is treated as a full close.
//   - The program sees a single CPU and no support for timerfd or io_uring.
package child
