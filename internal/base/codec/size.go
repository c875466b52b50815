package codec

import (
	"fmt"
)

// SizeError reports that something is too large. Its value is the message.
type SizeError string

// Error implements error.
func (e SizeError) Error() string { return string(e) }

// Oversize returns a SizeError.
func Oversize(format string, args ...any) error { return SizeError(fmt.Sprintf(format, args...)) }
