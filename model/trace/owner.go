package trace

import "strconv"

// Owner names one acquire: the client that made it, and its number there. The high 32 bits of the number are the life
// of the client, so that no number is used twice. Client is None for an owner that no client of the world can have
// made.
type Owner struct {
	Client int16
	N      uint64
}

// OwnerOf is the owner with a number in one life of a client.
func OwnerOf(client int16, life uint8, n uint64) Owner { return Owner{client, uint64(life)<<32 + n} }

// Incarnation is in which of its lives the client made the owner.
func (o Owner) Incarnation() uint8 { return uint8(o.N >> 32) }

// Number is the number of the owner in its life.
func (o Owner) Number() uint64 { return o.N & (1<<32 - 1) }

// String is the owner as it is on the wire, without the padding that some worlds add.
func (o Owner) String() string {
	if o.Client == None {
		return "unknown"
	}
	return "c" + strconv.Itoa(int(o.Client)) + string(rune('a'+o.Incarnation())) + "-" + strconv.FormatUint(o.Number(), 10)
}

const (
	MaxNodes        = 5
	MaxClients      = 4
	MaxIncarnations = 8 // of a client
)

// Owners says how the owners of a world look on the wire.
type Owners struct {
	*Prefixes
	First uint64 // the number on the wire is so much greater
}

// Prefixes are the owner prefixes of a world. They have one length, so that none is the start of another.
type Prefixes struct {
	of [MaxClients][MaxIncarnations]string // by client and life
	at int                                 // where they differ: in the digit of the client and the letter of the life
}

// NewPrefixes returns the prefixes that begin and end with these bytes.
func NewPrefixes(start, end string) *Prefixes {
	p := &Prefixes{at: len(start) + 1}
	for c := range p.of {
		for life := range p.of[c] {
			p.of[c][life] = start + string([]byte{'c', '0' + byte(c), 'a' + byte(life)}) + end
		}
	}
	return p
}

// Of is the prefix of a client in one of its lives.
func (p *Prefixes) Of(client int16, life uint8) string { return p.of[client][life] }

// Append appends an owner as it is on the wire.
func (w *Owners) Append(dst []byte, o Owner) []byte {
	if o.Client == None {
		return append(dst, "absent"...)
	}
	return strconv.AppendUint(append(append(dst, w.Of(o.Client, o.Incarnation())...), '-'), w.First+o.Number(), 10)
}

// Parse reads an owner from the wire. lives has the present life of each client. The client of the owner is None if no
// client can have made it by now.
func (w *Owners) Parse(owner []byte, lives []uint8) Owner {
	none, size, at := Owner{Client: None}, len(w.of[0][0]), w.at
	if len(owner) <= size+1 || owner[size] != '-' {
		return none
	}
	c, life := int(owner[at])-'0', int(owner[at+1])-'a'
	if c < 0 || c >= len(lives) || life < 0 || life > int(lives[c]) || string(owner[:size]) != w.of[c][life] {
		return none
	}
	n, err := strconv.ParseUint(string(owner[size+1:]), 10, 64)
	if n -= w.First; err != nil || owner[size+1] == '0' || n == 0 || n >= 1<<30 {
		return none
	}
	return OwnerOf(int16(c), uint8(life), n)
}
