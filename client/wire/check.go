package wire

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// CheckKey returns an error unless key is 1 to MaxKey bytes of valid UTF-8 without a space, CR or LF.
func CheckKey(key string) error {
	if !validKey([]byte(key)) {
		return fmt.Errorf("wire: key %.40q (%d bytes) is not 1 to %d bytes of UTF-8 without space, CR or LF",
			key, len(key), MaxKey)
	}
	return nil
}

func validKey(key []byte) bool {
	for _, b := range key {
		if b <= ' ' && (b == ' ' || b == '\r' || b == '\n') { // Most bytes need only the first comparison.
			return false
		}
	}
	return len(key) >= 1 && len(key) <= MaxKey && utf8.Valid(key)
}

// CheckAddr checks that addr can be sent in a frame. An address must be 1 to MaxAddr bytes of valid UTF-8 and must not
// contain a line feed.
func CheckAddr(addr string) error {
	if len(addr) < 1 || len(addr) > MaxAddr || !utf8.ValidString(addr) || strings.Contains(addr, "\n") {
		return fmt.Errorf("wire: address %.40q (%d bytes) is not 1 to %d bytes of UTF-8 without LF",
			addr, len(addr), MaxAddr)
	}
	return nil
}
