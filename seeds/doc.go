// Package seeds is the regression corpus: replay files of bugs that have been fixed, and of rare interleavings. Its
// test runs each with the client that it names, from the root of the module. Every file must pass.
//
// To add one, see "When a seed fails" in .github/CONTRIBUTING.md.
//
// A file can also have an entry in situations_test.go, with the coverage probes or the pattern of events that the run
// must keep reaching. When the simulator comes to draw differently, this command searches for each situation again:
//
//	go test ./seeds -update
package seeds
