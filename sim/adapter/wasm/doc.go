// Package wasm runs a Go client, with its goroutines, timers and random numbers, as a deterministic sim.Client.
//
// [Build] takes a main package that uses package guest and compiles it to WebAssembly. Under WebAssembly, the Go
// runtime is single-threaded, never preempts goroutines on its own, and receives all external input from the host:
//
//   - Each client process is an instance with its own clock, which is frozen during a step. The step ends when the
//     runtime would sleep, and the sleep duration determines the client's deadline.
//   - Random numbers are derived from the process's seed.
//   - The simulator randomly preempts goroutines around network operations. With the client.switch fault, it also
//     preempts them at function entries and synchronization operations. A preempted goroutine either yields or sleeps.
//   - Each process starts from a memory snapshot, so runs are independent of each other.
//
// The simulator can record and shrink goroutine schedules. It does not detect data races; use the race detector for
// that.
//
// A client fails if it panics, exits, deadlocks, loops forever, grows its memory by more than 128 MiB, or prints more
// than 16 MiB in one step. A guest's output goes to its log, and failures quote the tail of the log.
//
// A seed reproduces a run only with the same compiled guest, identified by the adapter's Build field. Even an edit that
// preserves behavior can change a run, for example by adding a preemption point. Moving code can be enough: the Go
// runtime draws a random number when its cache of code addresses misses, and select uses the same generator.
package wasm
