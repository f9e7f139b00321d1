package client

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// check rejects likely mistakes that the core would accept. The core validates the rest.
func (o *Options) check() error {
	for i, addr := range o.Addrs {
		problem := characterProblem(addr)
		if problem == "" && o.Dial == nil {
			problem = hostPortProblem(addr)
		}
		if problem != "" {
			return fmt.Errorf("client: Options.Addrs[%d] is %q, %s", i, addr, problem)
		}
	}

	return cmp.Or(
		checkTLS(o.TLS),
		checkTimeout("Grace", o.Grace),
		checkTimeout("ReplyStall", o.ReplyStall),
		checkTimeout("ReplyStallMax", o.ReplyStallMax),
		checkTimeout("ConnectTimeout", o.ConnectTimeout),
		checkTimeout("DialTimeout", o.DialTimeout),
		checkTimeout("DialTimeoutMax", o.DialTimeoutMax),
		checkTimeout("WriteStall", o.WriteStall),
		checkTimeout("CancelGrace", o.CancelGrace),
		checkTimeout("CloseGrace", o.CloseGrace))
}

// characterProblem describes the first invalid character in addr, or returns "" if there is none. The check applies
// even with a custom Options.Dial: for redirects to work, addr must exactly match the node's advertised address.
func characterProblem(addr string) string {
	for _, r := range addr {
		switch {
		case r == ',':
			return "which contains a comma: list each address separately"
		case unicode.IsSpace(r):
			return "which contains whitespace"
		case !unicode.IsPrint(r), unicode.In(r, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector):
			return fmt.Sprintf("which contains the invisible character %U", r)
		}
	}
	return ""
}

// hostPortProblem explains why addr is not a well-formed TCP address, or returns "".
func hostPortProblem(addr string) string {
	host, port, _ := net.SplitHostPort(addr) // on error, port is empty and fails to parse
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil || host == "" || n == 0 {
		return "but must be host:port unless Options.Dial is set"
	}
	if _, err := netip.ParseAddr(host); err != nil && !isHostName(host) {
		return "whose host is neither an IP address nor a host name"
	}
	if usual := net.JoinHostPort(host, strconv.FormatUint(n, 10)); addr != usual {
		return fmt.Sprintf("which would not match the leader hint %q", usual)
	}
	return ""
}

// isHostName reports whether host follows DNS syntax. Like Go's resolver, it allows underscores and a trailing dot, and
// rejects all-numeric names, which are mistyped IP addresses.
func isHostName(host string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
	for label := range strings.SplitSeq(strings.TrimSuffix(host, "."), ".") {
		if label == "" || len(label) > 63 || strings.Trim(label, allowed) != "" || strings.Trim(label, "-") != label {
			return false
		}
	}
	return strings.Trim(host, "0123456789.") != ""
}

// checkTLS rejects settings that would fail every handshake. config may be nil.
func checkTLS(config *tls.Config) error {
	if config == nil {
		return nil
	}
	minVersion := cmp.Or(config.MinVersion, tls.VersionTLS12) // the default in crypto/tls
	if config.MaxVersion != 0 && minVersion > config.MaxVersion {
		return fmt.Errorf("client: Options.TLS.MinVersion is %s, but MaxVersion is %s",
			tls.VersionName(minVersion), tls.VersionName(config.MaxVersion))
	}

	_, _, err := net.SplitHostPort(config.ServerName)
	hasPortOrScheme := err == nil || strings.Contains(config.ServerName, "/")
	if !config.InsecureSkipVerify && (hasPortOrScheme || characterProblem(config.ServerName) != "") {
		return fmt.Errorf("client: Options.TLS.ServerName is %q, not a bare host", config.ServerName)
	}
	return nil
}

// checkTimeout validates the named duration in Options. Zero selects the default.
func checkTimeout(name string, d time.Duration) error {
	if d != 0 && (d < time.Millisecond || d > time.Hour) {
		return fmt.Errorf("client: Options.%s is %v, not in 1ms..1h%s", name, d, unitHint(d))
	}
	return nil
}

// unitHint returns a suffix for an error message if d looks like a number without a unit, and otherwise "".
func unitHint(d time.Duration) string {
	if 0 < d && d < time.Millisecond {
		return ": a unit such as time.Second is probably missing"
	}
	return ""
}
