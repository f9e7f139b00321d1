// Command fullguest compiles the client named full to sim/adapter/wasm/full.wasm, which a build with the tag guest
// embeds. Run it in the module root.
package main

import (
	"context"
	"log"

	"ticketing/sim/adapter/wasm"
)

func main() {
	if err := wasm.Compile(context.Background(), wasm.Full, "sim/adapter/wasm/full.wasm"); err != nil {
		log.Fatal(err)
	}
}
