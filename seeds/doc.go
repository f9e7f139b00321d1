// Package seeds is the regression corpus: replay files of bugs that have been fixed, and of rare interleavings. Its
// test runs each with the client that it names, from the root of the module. Every file must pass.
//
// The file of a guest makes every run of the test compile that client. Once its bug is fixed, move it to the folder
// slow, which only the long form of the tests runs (package long).
//
// To add one, see "When a seed fails" in .github/CONTRIBUTING.md.
//
// A file can also have an entry in goals_test.go with its coverage goal: the probes or the pattern of events that its
// run must keep reaching. When the simulator comes to draw differently, this command searches for each lost goal again.
// It replaces no file that fails, and none without such an entry:
//
//	.ci/regenerate
//
// A change to the client can also lead a run away from its goal. The test then looks for it in similar runs, and fails
// only if none has it. In that case compare ticketsim run FILE --trace before and after the change: the client may have
// a bug that no check sees. If the new behavior is right, rewrite the goal or delete it.
package seeds
