// Package silence says in plain words why an address gave no answer. The Go client, paxosctl and a client service that
// asks learners share these words.
package silence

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

// Error is the error of an address that did not answer. Why completes a sentence that begins with Address.
type Error struct {
	Address string
	Why     string
	Err     error
}

func (s *Error) Error() string { return s.Address + " " + s.Why }

func (s *Error) Unwrap() error { return s.Err }

// Describe describes err, with which a request to address (a host:port or a URL) failed after waited.
func Describe(address string, waited time.Duration, err error) *Error {
	if _, bare, ok := strings.Cut(address, "://"); ok {
		address = bare
	}
	var number syscall.Errno
	var lookup *net.DNSError
	var timed net.Error
	why := TLSFailure(err)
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
	return &Error{address, why, err}
}
