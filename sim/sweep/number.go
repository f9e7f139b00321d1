package sweep

import (
	"fmt"
	"math/big"
	"regexp"
	"strings"
)

// numberText is a whole number: plain, as FormatNumber writes it, or with an exponent.
var numberText = regexp.MustCompile(`^(\d+|\d{1,3}(,\d{3})+|\d+(\.\d+)?[eE]\d{1,2})$`)

// ParseNumber reads a number as people and FormatNumber write it: 10000, 10,000 or 1e4.
func ParseNumber(text string) (uint64, error) {
	if numberText.MatchString(text) { // so that no exponent makes a huge number
		n, ok := new(big.Rat).SetString(strings.ReplaceAll(text, ",", ""))
		if ok && n.IsInt() && n.Num().IsUint64() {
			return n.Num().Uint64(), nil
		}
	}
	return 0, fmt.Errorf("%.40q is not a whole number below 2^64", text)
}
