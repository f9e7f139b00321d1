package spec

import (
	"fmt"
	"math/big"
	"regexp"
	"strings"
)

// numberSyntax matches the formats ParseNumber accepts. It limits the exponent to keep parsing cheap.
var numberSyntax = regexp.MustCompile(`^(\d+|\d{1,3}(,\d{3})+|\d+(\.\d+)?[eE]\d{1,2})$`)

// ParseNumber parses a whole number below 2^64, written like 10000, 10,000 or 1e4.
func ParseNumber(text string) (uint64, error) {
	if numberSyntax.MatchString(text) {
		n, ok := new(big.Rat).SetString(strings.ReplaceAll(text, ",", ""))
		if ok && n.IsInt() && n.Num().IsUint64() {
			return n.Num().Uint64(), nil
		}
	}
	return 0, fmt.Errorf("%.40q is not a whole number below 2^64", text)
}
