package wire

import (
	"bytes"
	"math"
)

// ParseReply parses the server frame at the start of buf into r and returns its length, including the newline. It
// returns 0 and no error if the frame is incomplete. If the frame is invalid, it returns an *Error and leaves r
// undefined.
func ParseReply(buf []byte, r *Reply) (n int, err error) {
	*r = Reply{}
	op, c, n := cutLine(buf)
	if n == 0 {
		return c.end(0)
	}

	switch op {
	case 'A':
		r.Op = OpGranted
		r.Key = c.word(MaxName, errKey)
		r.Owner = c.word(MaxName, errOwner)
		r.Token = c.token()
		r.Lease = uint32(c.number(1, MaxLease, errLease))
	case 'T':
		r.Op = OpTimedOut
		r.Key = c.word(MaxName, errKey)
		r.Owner = c.word(MaxName, errOwner)
	case 'B':
		r.Op = OpBusy
		r.Key = c.word(MaxName, errKey)
		r.Owner = c.word(MaxName, errOwner)
	case 'R':
		r.Op = OpReleased
		r.Key = c.word(MaxName, errKey)
		r.Token = c.token()
	case 'N':
		r.Op = OpNotFound
		r.Key = c.word(MaxName, errKey)
		r.Token = c.token()
	case 'M':
		r.Op = OpMoved
		r.Addr = c.word(MaxAddr, errAddr)
	case 'L':
		r.Op = OpNotice
		r.Addr = c.word(MaxAddr, errAddr)
	case 'E':
		r.Op = OpError
		r.Code = c.word(MaxFrame, errCode)
		r.Text = c.text()
	default:
		return 0, errUnknown
	}
	return c.end(n)
}

// ParseRequest is like [ParseReply] for a frame from a client.
func ParseRequest(buf []byte, r *Request) (n int, err error) {
	*r = Request{}
	op, c, n := cutLine(buf)
	if n == 0 {
		return c.end(0)
	}

	switch op {
	case 'H':
		r.Op = OpHello
		if string(c.word(1, errVersion)) != Version && c.err == nil {
			return 0, errVersion
		}
		r.Credential = c.word(MaxCredential, errCredential)
	case 'A':
		r.Op = OpAcquire
		r.Key = c.word(MaxName, errKey)
		r.Owner = c.word(MaxName, errOwner)
		r.Wait = uint32(c.number(0, MaxWait, errWait))
		r.Lease = uint32(c.number(1, MaxLease, errLease))
	case 'R':
		r.Op = OpRelease
		r.Key = c.word(MaxName, errKey)
		r.Token = c.token()
	default:
		return 0, errUnknown
	}
	return c.end(n)
}

// cutLine splits the first line of buf into its op letter and a cursor over its fields. n is the length of the line
// including the newline, or 0 if the line is incomplete or invalid. In the latter case the cursor holds the error.
func cutLine(buf []byte) (op byte, c cursor, n int) {
	i := bytes.IndexByte(buf[:min(len(buf), MaxFrame)], '\n')
	switch {
	case i < 0 && len(buf) >= MaxFrame:
		return 0, cursor{err: errOversized}, 0
	case i < 0:
		return 0, cursor{}, 0
	case i == 0 || buf[0] < 'A' || buf[0] > 'Z' || i > 1 && buf[1] != ' ':
		return 0, cursor{err: errOp}, 0
	}
	return buf[0], cursor{rest: buf[1:i]}, i + 1
}

// cursor consumes the fields of a line, each with its leading space. It retains the first error.
type cursor struct {
	rest []byte
	err  *Error
}

// word consumes a field of 1 to limit visible bytes, or fails with err.
func (c *cursor) word(limit int, err *Error) []byte {
	if len(c.rest) == 0 || c.rest[0] != ' ' {
		c.fail(err)
		return nil
	}

	i := 1
	for i < len(c.rest) && visible(c.rest[i]) {
		i++
	}
	if i == 1 || i-1 > limit {
		c.fail(err)
		return nil
	}

	w := c.rest[1:i:i]
	// If the scan stopped at a byte other than a space, the next call on the cursor fails.
	c.rest = c.rest[i:]
	return w
}

// number consumes a decimal in [low, high] without a sign or leading zeros, or fails with err.
func (c *cursor) number(low, high uint64, err *Error) uint64 {
	w := c.word(20, err)
	if len(w) == 0 || (w[0] == '0' && len(w) > 1) {
		c.fail(err)
		return 0
	}

	var v uint64
	for _, b := range w {
		d := uint64(b - '0')
		if d > 9 || v > (math.MaxUint64-d)/10 {
			c.fail(err)
			return 0
		}
		v = v*10 + d
	}

	if v < low || v > high {
		c.fail(err)
	}
	return v
}

func (c *cursor) token() uint64 { return c.number(1, math.MaxUint64, errToken) }

// text consumes the optional free text of an E frame.
func (c *cursor) text() []byte {
	if len(c.rest) == 0 {
		return nil
	}

	w := c.rest[1:]
	if c.rest[0] != ' ' || len(w) == 0 {
		c.fail(errText)
		return nil
	}
	for _, b := range w {
		if b != ' ' && !visible(b) {
			c.fail(errText)
			return nil
		}
	}
	c.rest = nil
	return w
}

// end returns the parser's result: n, or an error if a field was invalid or bytes remain.
func (c *cursor) end(n int) (int, error) {
	if len(c.rest) > 0 {
		c.fail(errExtra)
	}
	if c.err != nil {
		return 0, c.err
	}
	return n, nil
}

func (c *cursor) fail(err *Error) {
	if c.err == nil {
		c.err = err
	}
	c.rest = nil
}
