package worker

import (
	"os"
	"sync"
)

// debuggerEnv overrides what the operating system says about a debugger: 0 means that there is none, and any other
// value that there is one.
const debuggerEnv = "TICKETING_DEBUGGER"

// Debugged reports whether this process was started by a debugger. It asks the operating system, which cannot tell a
// debugger from another tracer, such as strace. On systems other than Linux, macOS and Windows it reports false. The
// environment variable TICKETING_DEBUGGER, set to 1 or 0, corrects both.
func Debugged() bool { return debugged() }

var debugged = sync.OnceValue(func() bool {
	if value := os.Getenv(debuggerEnv); value != "" {
		return value != "0"
	}
	return hasTracer()
})
