// Package child runs an unmodified program in virtual time, on the simulated network.
//
// A C library, preloaded into the program, replaces glibc's clocks, random numbers, waits and TCP sockets; see
// preload/preload.h. It lets one thread run at a time and reports when all of them wait, so no result depends on the
// speed or load of the machine. Threads switch only where they wait, yield or spin: data races are not found.
//
// This needs 64-bit Linux with glibc 2.31 or later, and a C compiler. Programs that bypass glibc, such as static and Go
// binaries, cannot be simulated. Nor are subprocesses, signals from them, name resolution, UDP, listening sockets and
// TCP keep-alive. A half-close counts as a close. The program is told that it has one CPU, and that timerfd and
// io_uring do not exist.
package child
