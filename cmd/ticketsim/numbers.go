package main

import (
	"cmp"
	"fmt"
	"reflect"
	"runtime"
	"strings"

	"ticketing/sim/spec"

	"github.com/alecthomas/kong"
)

// numberMappers let integer flags accept any format supported by spec.ParseNumber, such as 10,000 or 1e6.
var numberMappers = []kong.Option{
	kong.KindMapper(reflect.Int, kong.MapperFunc(decodeNumber)),
	kong.KindMapper(reflect.Int64, kong.MapperFunc(decodeNumber)),
	kong.KindMapper(reflect.Uint32, kong.MapperFunc(decodeNumber)),
	kong.KindMapper(reflect.Uint64, kong.MapperFunc(decodeNumber)),
}

func decodeNumber(ctx *kong.DecodeContext, target reflect.Value) error {
	var text string
	if err := ctx.Scan.PopValueInto("number", &text); err != nil {
		return err
	}

	digits, negative := strings.CutPrefix(text, "-")
	n, err := spec.ParseNumber(digits)
	switch {
	case err != nil:
		return err
	case target.CanInt() && n < 1<<63 && !target.OverflowInt(int64(n)):
		target.SetInt(int64(n))
		if negative {
			target.SetInt(-int64(n))
		}
		return nil
	case target.CanUint() && !target.OverflowUint(n) && !negative:
		target.SetUint(n)
		return nil
	}
	return fmt.Errorf("%s is out of range", text)
}

// A jobsFlag is the value of --jobs: the number of parallel workers, or 0 for the default.
type jobsFlag int

// Validate is the kong hook that checks the value.
func (n jobsFlag) Validate() error {
	if n < 0 || n > 1024 {
		return fmt.Errorf("%d is not in 0..1024", n)
	}
	return nil
}

// workers returns the number of workers to use, defaulting to the number of CPUs.
func (n jobsFlag) workers() int { return cmp.Or(int(n), runtime.GOMAXPROCS(0)) }

// checkRange returns an error unless the flag's value is between low and high, inclusive.
func checkRange(flag string, value, low, high int) error {
	if value < low || value > high {
		return fmt.Errorf("%s: %d is not in %d..%d", flag, value, low, high)
	}
	return nil
}
