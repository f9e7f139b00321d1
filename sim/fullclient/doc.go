// Package fullclient simulates the client that ships, with its goroutines, channels, contexts and timers. The other
// worlds run only its core.
//
// A world (package world) has several clients with callers that cancel, use deadlines, retry, release twice and close
// at any moment; the nodes of sim/server, whose leaders change; and a network that fails as real ones do. It runs in
// two ways:
//
//   - As a guest of package sim/wasm, where a seed determines every step. That is what the tool does:
//     ticketsim sweep --scenario full-client.
//   - Natively, in a bubble of testing/synctest. Then the scheduler decides what happens, ten times as fast, and the
//     race detector looks on: go test -race ./sim/fullclient -worlds 5000. Copy the seed of such a failure, and try it
//     some times.
//
// The world reports what happened, and the host judges it:
//
//   - The specification repeats the steps of each client's core. No step comes later than a deadline of the core, and
//     the client has done all that a core demands of its driver.
//   - Callers got what the core has decided and the service has committed, and the judges of the history accept it.
//   - After Close nothing is left, and no text has the secret.
//
// Hooks in the client (clienttest.Hooks) let other goroutines go first where a real machine could interrupt them.
package fullclient
