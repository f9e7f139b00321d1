package main

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/alecthomas/kong"

	"ticketing/sim/sweep"
)

// numberMappers make integer flags accept the notations of sweep.ParseNumber, such as 10,000 and 1e6.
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
	n, err := sweep.ParseNumber(digits)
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
