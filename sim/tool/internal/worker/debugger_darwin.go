package worker

import (
	"os"

	"golang.org/x/sys/unix"
)

// hasTracer reports whether another process controls this one through ptrace, as in Apple's Technical Q&A QA1361.
func hasTracer() bool {
	const traced = 0x800 // P_TRACED in <sys/proc.h>
	info, err := unix.SysctlKinfoProc("kern.proc.pid", os.Getpid())
	return err == nil && info.Proc.P_flag&traced != 0
}
