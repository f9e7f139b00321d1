package wire

import (
	"errors"
	"fmt"
)

// CheckName returns an error unless s is a valid key or owner: 1 to MaxName bytes of '!'..'~'.
func CheckName(s string) error { return checkWord("name", s, MaxName) }

// CheckAddr returns an error unless s is a valid address: 1 to MaxAddr bytes of '!'..'~'.
func CheckAddr(s string) error { return checkWord("addr", s, MaxAddr) }

var errCheckCredential = errors.New("wire: credential is not 1..800 bytes of '!'..'~'")

// CheckCredential returns an error unless s is a valid credential: 1 to MaxCredential bytes of '!'..'~'. The error
// reveals nothing about s (rule redact).
func CheckCredential(s string) error {
	if checkWord("credential", s, MaxCredential) != nil {
		return errCheckCredential
	}
	return nil
}

// CheckToken returns an error unless token is a valid fencing token: 1 or more.
func CheckToken(token uint64) error {
	if token == 0 {
		return errors.New("wire: token is 0")
	}
	return nil
}

// CheckWait returns an error unless ms is a valid wait: at most MaxWait milliseconds.
func CheckWait(ms uint32) error {
	if ms > MaxWait {
		return fmt.Errorf("wire: wait is %d ms, not 0..%d", ms, uint32(MaxWait))
	}
	return nil
}

// CheckLease returns an error unless ms is a valid lease: 1 to MaxLease milliseconds.
func CheckLease(ms uint32) error {
	if ms < 1 || ms > MaxLease {
		return fmt.Errorf("wire: lease is %d ms, not 1..%d", ms, uint32(MaxLease))
	}
	return nil
}

func checkWord(what, s string, limit int) error {
	if len(s) < 1 || len(s) > limit {
		return fmt.Errorf("wire: %s has %d bytes, not 1..%d", what, len(s), limit)
	}
	for i := range len(s) {
		if !visible(s[i]) {
			return fmt.Errorf("wire: %s has byte 0x%02x at %d, not '!'..'~'", what, s[i], i)
		}
	}
	return nil
}

func visible(b byte) bool { return '!' <= b && b <= '~' }
