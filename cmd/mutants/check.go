package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
)

// checkUpToDate verifies, without compiling, that every edit and patch still applies and that every entry in
// survivors.txt names an existing mutant. The error lists one problem per line. patchDir may be empty.
func (m module) checkUpToDate(patchDir string) error {
	builtIn, err := m.loadBuiltIn()
	if err != nil {
		return err
	}
	generic, err := m.generate([]string{"*", "client/*"})
	if err != nil {
		return err
	}
	var patches []*mutant
	if patchDir != "" {
		if patches, err = m.loadPatches(patchDir); err != nil {
			return err
		}
	}
	survivors, err := m.survivors()
	if err != nil {
		return err
	}

	var stale []error
	exists := map[string]bool{}
	for _, x := range slices.Concat(builtIn, generic, patches) {
		stale = append(stale, x.err)
		exists[x.name] = true
	}
	for _, entry := range survivors {
		if !exists[entry.name] {
			stale = append(stale, entry.errorf("no such mutant"))
		}
	}
	if err := errors.Join(stale...); err != nil {
		return fmt.Errorf("out of date; update or delete these (see go doc ./%s):\n%w", packageDir, err)
	}
	return nil
}

// checkCompiles compiles the selected mutants and returns an error listing any that fail.
func (m module) checkCompiles(ctx context.Context, o *options, progress io.Writer) error {
	var failures []error
	fmt.Fprintln(progress, "compiling the mutants that share a build")
	err := m.withProgram(ctx, o, func(p *program, selected map[int]*mutant) {
		for _, id := range slices.Sorted(maps.Keys(selected)) {
			x := selected[id]
			if x.files != nil && ctx.Err() == nil {
				fmt.Fprintln(progress, "compiling", x.name)
				_, x.err = p.compileSeparately(ctx, x)
			}
			if x.err != nil {
				failures = append(failures, x.origin.errorf("%w", x.err))
			}
		}
	})
	if err != nil || failures == nil {
		return err
	}
	return fmt.Errorf("these mutants do not compile:\n%w", errors.Join(failures...))
}
