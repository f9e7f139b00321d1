// Package wasm runs a Go client, with its goroutines, timers and random numbers, as a deterministic sim.Client.
//
// [Build] compiles a main package that uses package guest to WebAssembly. There the Go runtime has one thread, never
// preempts a goroutine by itself, and learns about the world only from the host:
//
//   - Each client process is an instance with its own clock, which stands still during a step. The step ends when the
//     runtime would sleep, and the length of that sleep gives the client's deadline.
//   - Random numbers come from the seed of the process.
//   - The simulator draws at which function entry or synchronizing operation a goroutine is preempted, which is the
//     fault client.switch, and whether it then yields or sleeps. It draws the same around each use of the network.
//     Schedules are therefore recorded and shrunk. Data races are not found: use the race detector for those.
//   - A process starts from a snapshot of the memory, so no run depends on an earlier one.
//
// A panic, an exit, a deadlock, an endless loop, or growing by more than 128 MiB is a failure of the client. So is
// printing more than 16 MiB in one step. What a guest prints is its log, and a failure quotes the end of that.
//
// A seed gives the same run only for the same compiled guest, which the Build field of the adapter identifies. Even an
// edit that changes no behaviour can change the runs, for example by adding a point at which it can be preempted.
package wasm
