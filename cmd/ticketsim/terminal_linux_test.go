package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// inTerminal starts a script in a shell with job control, and returns what appears on its terminal.
func inTerminal(t *testing.T, script string) *bufio.Reader {
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Skip("no pseudoterminal:", err)
	}
	require.NoError(t, unix.IoctlSetPointerInt(int(screen.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetUint32(int(screen.Fd()), unix.TIOCGPTN)
	require.NoError(t, err)
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	require.NoError(t, err)
	defer tty.Close()

	shell := exec.Command("sh", "-c", "set -m; "+script)
	shell.Env = append(os.Environ(), "TERM=xterm", "PROGRESS=1")
	shell.Stdin, shell.Stdout, shell.Stderr = tty, tty, tty
	shell.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	require.NoError(t, shell.Start())
	t.Cleanup(func() {
		_, _ = screen.WriteString("\x03") // Ctrl-C
		_, _ = io.Copy(io.Discard, screen)
		_ = shell.Wait()
		screen.Close()
	})
	return bufio.NewReader(screen)
}

func TestOnlyAForegroundJobRedrawsItsProgress(t *testing.T) {
	const sweep, escape = "ticketsim sweep --scenario calm --jobs 1", '\x1b'
	text, err := inTerminal(t, sweep+" --for 1h").ReadString(escape)
	require.NoError(t, err, text)

	text, err = inTerminal(t, sweep+" --for 500ms & wait").ReadString(escape)
	require.Error(t, err, "the job wrote an escape code after %q", text)
	require.Contains(t, text, "of calm")
}
