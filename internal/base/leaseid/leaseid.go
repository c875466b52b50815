// Package leaseid defines the id of a lease. The state machine and the API's JSON types both need it, and neither may
// import the other.
package leaseid

import (
	"fmt"
	"strconv"
)

// ID names a lease. It is written as 16 hexadecimal digits; 0 is none.
type ID uint64

// String returns 16 hexadecimal digits.
func (l ID) String() string { return fmt.Sprintf("%016x", uint64(l)) }

// MarshalText implements encoding.TextMarshaler.
func (l ID) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (l *ID) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(string(text), 16, 64)
	if err != nil || len(text) != 16 {
		return fmt.Errorf("lease %.40q: 16 hexadecimal digits are needed", text)
	}
	*l = ID(n)
	return nil
}
