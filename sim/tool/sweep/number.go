package sweep

import (
	"fmt"
	"math/big"
	"regexp"
	"strings"
)

// numberSyntax matches the input of ParseNumber. It limits the exponent so that parsing stays cheap.
var numberSyntax = regexp.MustCompile(`^(\d+|\d{1,3}(,\d{3})+|\d+(\.\d+)?[eE]\d{1,2})$`)

// ParseNumber parses a whole number below 2^64 in any of the forms 10000, 10,000 and 1e4.
func ParseNumber(text string) (uint64, error) {
	if numberSyntax.MatchString(text) {
		n, ok := new(big.Rat).SetString(strings.ReplaceAll(text, ",", ""))
		if ok && n.IsInt() && n.Num().IsUint64() {
			return n.Num().Uint64(), nil
		}
	}
	return 0, fmt.Errorf("%.40q is not a whole number below 2^64", text)
}
