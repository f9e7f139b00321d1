// Package flags parses the command lines of this module's commands.
package flags

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/alecthomas/kong"
)

// Parse is like [kong.Kong.Parse], but its errors name the --help to consult. It also rejects three mistakes that would
// otherwise go unnoticed:
//
//   - Repeating a flag that takes a single value. To make a flag repeatable, declare it as a slice.
//   - Passing an empty string, which usually comes from an unset shell variable.
//   - Passing text that is not UTF-8. Kong would replace the stray bytes, and so would the JSON in results and reports.
//     A path would then name another file.
func Parse(parser *kong.Kong, args []string) (*kong.Context, error) {
	for _, arg := range args {
		if !utf8.ValidString(arg) {
			return nil, fmt.Errorf("the argument %.200q is not valid UTF-8", arg)
		}
	}
	k, err := parser.Parse(args)
	if mistake, ok := errors.AsType[*kong.ParseError](err); ok {
		command := cmp.Or(mistake.Context.Selected(), parser.Model.Node)
		err = fmt.Errorf("%w (see %s --help)", cmp.Or(checkDashes(mistake.Context, args), err), command.FullPath())
	}
	if err != nil {
		return nil, err
	}
	seen := map[*kong.Flag]bool{}
	for _, p := range k.Path {
		switch {
		case p.Positional != nil && isEmpty(p.Positional.Target):
			return nil, fmt.Errorf("<%s>: must not be empty", p.Positional.Name)
		case p.Flag == nil:
		case isEmpty(p.Flag.Target):
			return nil, fmt.Errorf("--%s: must not be empty", p.Flag.Name)
		case seen[p.Flag] && !p.Flag.IsCumulative() && !p.Flag.IsBool():
			return nil, fmt.Errorf("--%s: given more than once, but takes a single value", p.Flag.Name)
		}
		seen[p.Flag] = true
	}
	return k, nil
}

// checkDashes returns an error if a flag is written with one dash, as for go test. Kong would read it as several short
// flags, and complain about the first.
func checkDashes(k *kong.Context, args []string) error {
	for _, arg := range args {
		name, _, _ := strings.Cut(arg, "=")
		if slices.ContainsFunc(k.Flags(), func(f *kong.Flag) bool { return name == "-"+f.Name }) {
			return fmt.Errorf(`unknown flag %s, did you mean "-%s"?`, name, name)
		}
	}
	return nil
}

// isEmpty reports whether v is an empty string, or a slice that is empty or contains an empty string.
func isEmpty(v reflect.Value) bool {
	if v.Kind() != reflect.Slice {
		return v.Kind() == reflect.String && v.Len() == 0
	}
	for _, item := range v.Seq2() {
		if isEmpty(item) {
			return true
		}
	}
	return v.Len() == 0
}
