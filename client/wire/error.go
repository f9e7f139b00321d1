package wire

// Kind classifies an invalid frame. Every kind is fatal to the connection (rule fatal).
type Kind uint8

// The kinds of invalid frames.
const (
	// KindMalformed is a line that violates the grammar.
	KindMalformed Kind = iota + 1 // malformed
	// KindOversized is a run of MaxFrame bytes without a newline.
	KindOversized // oversized
	// KindUnknown is an upper-case op letter that is not defined for this direction.
	KindUnknown // unknown
)

// Error reports an invalid frame. It never contains bytes of the frame, so it is safe to log (rule redact).
type Error struct {
	Kind Kind
	What string // which part is invalid, such as "token"
}

// Error returns a message such as "wire: malformed frame: token".
func (e *Error) Error() string { return "wire: " + e.Kind.String() + " frame: " + e.What }

// The errors are preallocated so that parsing never allocates.
var (
	errOversized  = &Error{Kind: KindOversized, What: "no newline in 1024 bytes"}
	errUnknown    = &Error{Kind: KindUnknown, What: "op"}
	errOp         = &Error{Kind: KindMalformed, What: "op"}
	errVersion    = &Error{Kind: KindMalformed, What: "version"}
	errCredential = &Error{Kind: KindMalformed, What: "credential"}
	errKey        = &Error{Kind: KindMalformed, What: "key"}
	errOwner      = &Error{Kind: KindMalformed, What: "owner"}
	errToken      = &Error{Kind: KindMalformed, What: "token"}
	errWait       = &Error{Kind: KindMalformed, What: "wait"}
	errLease      = &Error{Kind: KindMalformed, What: "lease"}
	errAddr       = &Error{Kind: KindMalformed, What: "addr"}
	errCode       = &Error{Kind: KindMalformed, What: "code"}
	errText       = &Error{Kind: KindMalformed, What: "text"}
	errExtra      = &Error{Kind: KindMalformed, What: "extra bytes"}
)
