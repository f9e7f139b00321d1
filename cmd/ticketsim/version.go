package main

import (
	"fmt"
	"runtime"
	"runtime/debug"

	"ticketing/sim/tool/session"

	"github.com/alecthomas/kong"
)

// versionFlag prints the version instead of running a command.
type versionFlag bool

// BeforeReset is the kong hook that prints the version and ends parsing.
func (versionFlag) BeforeReset(k *kong.Kong, t *tool) error {
	version := "unknown version"
	if build, ok := debug.ReadBuildInfo(); ok {
		version = build.Main.Version // includes the commit if the build had VCS information
	}
	fmt.Fprintf(k.Stdout, "ticketsim %s, build %v, %s %s/%s\n",
		version, session.New(t.core).Build(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
	k.Exit(0)
	return nil
}
