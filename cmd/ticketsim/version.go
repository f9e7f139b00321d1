package main

import (
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/alecthomas/kong"

	"ticketing/sim"
)

// versionFlag prints the version instead of running a command.
type versionFlag bool

// BeforeReset is called by kong.
func (versionFlag) BeforeReset(k *kong.Kong) error {
	version := "unknown version"
	if build, ok := debug.ReadBuildInfo(); ok {
		version = build.Main.Version // it names the commit, if the go command knows that
	}
	fmt.Fprintf(k.Stdout, "ticketsim %s, build %v, %s %s/%s\n",
		version, sim.Fingerprint(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
	k.Exit(0)
	return nil
}
