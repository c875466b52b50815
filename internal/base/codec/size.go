package codec

import (
	"fmt"
)

// SizeError says what is too large.
type SizeError string

// Error implements error.
func (e SizeError) Error() string { return string(e) }

// Oversize returns a SizeError.
func Oversize(format string, args ...any) error { return SizeError(fmt.Sprintf(format, args...)) }
