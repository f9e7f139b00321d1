package display

import "strings"

// shellSafe lists the characters that need no quoting.
const shellSafe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-,=:"

// ShellCommand appends args to line, quoting them as needed for a POSIX shell. If line is empty, args[0] is the
// program.
func ShellCommand(line string, args ...string) string {
	for _, a := range args {
		mayAssign := line == "" && strings.Contains(a, "=")
		if a == "" || mayAssign || strings.Trim(a, shellSafe) != "" {
			a = "'" + strings.ReplaceAll(a, "'", `'\''`) + "'"
		}
		line += " " + a
	}
	return strings.TrimPrefix(line, " ")
}
