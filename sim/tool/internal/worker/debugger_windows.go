package worker

import "golang.org/x/sys/windows"

// hasTracer reports whether a debugger is attached to this process.
func hasTracer() bool {
	present, _, _ := windows.NewLazySystemDLL("kernel32.dll").NewProc("IsDebuggerPresent").Call()
	return present != 0
}
