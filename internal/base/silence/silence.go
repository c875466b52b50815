// Package silence explains in plain words why an address did not answer. The Go client, paxosctl and a client service
// that calls learners all use these messages.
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

// Describe explains err, the failure of a request to address (a host:port or a URL). waited is how long the request
// took.
func Describe(address string, waited time.Duration, err error) *Error {
	if _, bare, ok := strings.Cut(address, "://"); ok {
		address = bare
	}
	var errno syscall.Errno
	var dnsErr *net.DNSError
	var netErr net.Error
	why := TLSFailure(err)
	switch {
	case why != "":
	case errors.Is(err, context.Canceled):
		why = "had not answered when the call was cancelled"
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &netErr) && netErr.Timeout():
		why = fmt.Sprintf("gave no answer within %v", waited.Round(10*time.Millisecond))
	case errors.As(err, &errno):
		why = "does not answer: " + errno.Error()
	case errors.As(err, &dnsErr):
		why = "does not answer: " + dnsErr.Err
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		why = "does not answer: it closed the connection"
	default:
		if urlErr, ok := errors.AsType[*url.Error](err); ok {
			err = urlErr.Err
		}
		why = "does not answer: " + err.Error()
	}
	return &Error{address, why, err}
}
