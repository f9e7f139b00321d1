// Package interop tests ticketd and our client against the clients that Ticketing's vendor publishes. It contains only
// tests, which are skipped unless a flag names an installed client. The script .ci/interop installs and runs them.
package interop
