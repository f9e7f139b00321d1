//go:build !wasip1

package guest

import "ticketing/sim/adapter/wasm/internal/abi"

// These stubs let a guest be built and vetted with the rest of its module.

const noHost = "guest: this program runs only inside the simulator: ticketsim sweep --client PACKAGE"

func hostPause() int64                     { panic(noHost) }
func hostChoose(string, int32) int32       { panic(noHost) }
func hostMaybeInject(string, uint64) int64 { panic(noHost) }
func receive() []byte                      { panic(noHost) }
func send(abi.Kind, []byte)                { panic(noHost) }
func awaitIdle() bool                      { panic(noHost) }
func seedRuntime(uint64)                   { panic(noHost) }
func allowPreemption(*Env)                 { panic(noHost) }
