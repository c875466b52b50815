package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"strings"
	"syscall"
	"time"
)

// Silence is the error of an address that did not answer. Why completes a sentence that begins with Address.
type Silence struct {
	Address string
	Why     string
	Err     error
}

func (s *Silence) Error() string { return s.Address + " " + s.Why }

func (s *Silence) Unwrap() error { return s.Err }

// NoAnswer describes err, with which a request to address (a host:port or a URL) failed after waited.
func NoAnswer(address string, waited time.Duration, err error) *Silence {
	if _, bare, ok := strings.Cut(address, "://"); ok {
		address = bare
	}
	var number syscall.Errno
	var lookup *net.DNSError
	var timed net.Error
	why := tlsFailure(err)
	switch {
	case why != "":
	case errors.Is(err, context.Canceled):
		why = "had not answered when the call was cancelled"
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &timed) && timed.Timeout():
		why = fmt.Sprintf("gave no answer within %v", waited.Round(10*time.Millisecond))
	case errors.As(err, &number):
		why = "does not answer: " + number.Error()
	case errors.As(err, &lookup):
		why = "does not answer: " + lookup.Err
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		why = "does not answer: it closed the connection"
	default:
		if whole, ok := errors.AsType[*url.Error](err); ok {
			err = whole.Err
		}
		why = "does not answer: " + err.Error()
	}
	return &Silence{address, why, err}
}

// silences is the error of a call that several addresses did not answer.
type silences []*Silence

func (s silences) Error() string {
	texts := make([]string, len(s))
	for i, one := range s {
		texts[i] = one.Error()
	}
	return strings.Join(texts, "; ")
}

func (s silences) Unwrap() []error {
	list := make([]error, len(s))
	for i, one := range s {
		list[i] = one
	}
	return list
}
