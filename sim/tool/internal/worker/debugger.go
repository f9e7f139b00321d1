package worker

import (
	"os"
	"sync"
)

// debuggerEnv is the environment variable that overrides debugger detection. 0 means no debugger is attached; any other
// value means one is.
const debuggerEnv = "TICKETING_DEBUGGER"

// Debugged reports whether this process was started by a debugger or another tracer, such as strace. Detection works on
// Linux, macOS and Windows; elsewhere the result is false. Set the environment variable TICKETING_DEBUGGER to 1 or 0 to
// override it.
func Debugged() bool { return debugged() }

var debugged = sync.OnceValue(func() bool {
	if value := os.Getenv(debuggerEnv); value != "" {
		return value != "0"
	}
	return hasTracer()
})
