//go:build !linux

package child

import "time"

// A link is a stub on this platform, where openLink always fails.
type link struct{}

func openLink(*Config, *console) (*link, error) { return nil, &Error{Kind: ErrUnsupported} }

func (*link) limit(time.Duration)       {}
func (*link) send(message)              {}
func (*link) receive() (message, error) { return message{}, ErrUnsupported }
func (*link) writeStdin(string) error   { return ErrUnsupported }
func (*link) close()                    {}

func publish([]byte) (string, error) { return "", ErrUnsupported }
