// Command fullguest precompiles the "full" client to WebAssembly for use on machines without Go; see [wasm.Build].
//
//	fullguest FILE
package main

import (
	"context"
	"log"
	"os"

	"ticketing/sim/adapter/wasm"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: fullguest FILE")
	}
	if err := wasm.Compile(context.Background(), wasm.Full, os.Args[1]); err != nil {
		log.Fatal(err)
	}
}
