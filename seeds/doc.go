// Package seeds is the regression corpus. It contains replay files for fixed bugs and rare interleavings. The package's
// test replays each file from the module root, using the client named in the file. Every file must pass.
//
// To add a file, see "When a seed fails" in .github/CONTRIBUTING.md.
//
// A file recorded with a WebAssembly guest slows the test down, because the guest is compiled on every run. Once the
// bug is fixed, move the file to the "slow" directory, which is tested only in long mode (see package long).
//
// A file can also have a coverage goal in goals_test.go: a set of probes or a pattern of events that its run must
// reach. If a change to the simulator's random draws makes files miss their goals, search for replacements with:
//
//	.ci/regenerate
//
// The command never replaces a file that fails or has no goal.
//
// A client change can also make a run miss its goal. The test then tries similar runs and passes if any of them reaches
// the goal. If the test fails, the client may have a bug that no check detects. Compare the output of "ticketsim run
// FILE --trace" before and after the change. If the new behavior is correct, update or delete the goal.
package seeds
