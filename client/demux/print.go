package demux

import "fmt"

// Format implements [fmt.Formatter]. Every verb prints the options without the secret (rule redact).
func (o Options) Format(f fmt.State, _ rune) {
	type plain Options // without methods, so that Format does not call itself
	o.Secret = "<redacted>"
	fmt.Fprintf(f, "%+v", plain(o))
}

// Format implements [fmt.Formatter]. Every verb prints a one-line summary without frame data (rule redact).
func (m *Machine) Format(f fmt.State, _ rune) {
	fmt.Fprintf(f, "demux.Machine{dials: %d, sizes: %+v, shutting down: %v}", m.gen, m.Sizes(), m.shuttingDown)
}

// Format implements [fmt.Formatter]. Every verb prints the length of Data instead of its bytes (rule redact).
func (in Input) Format(f fmt.State, _ rune) {
	type plain Input // without methods, so that Format does not call itself
	n := len(in.Data)
	in.Data = nil
	fmt.Fprintf(f, "%+v with %d bytes", plain(in), n)
}

// Format implements [fmt.Formatter]. Data may contain the authentication digest, so only its length is printed,
// regardless of the verb (rule redact).
func (e Effect) Format(f fmt.State, _ rune) {
	type plain Effect // without methods, so that Format does not call itself
	n := len(e.Data)
	e.Data = nil
	fmt.Fprintf(f, "%+v with %d bytes", plain(e), n)
}
