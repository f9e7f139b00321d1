// Package interop tests ticketd and our client against the vendor's published clients. Run .ci/interop to install those
// clients and run the tests. Each test is skipped unless a flag points to an installed client.
package interop
