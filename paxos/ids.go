package paxos

import (
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"paxos/internal/base/codec"
)

// NodeID names a node, such as "acceptor1". It survives restarts and changes of address.
type NodeID string

// CheckNodeID returns an error unless id has 1 to 63 letters, digits or hyphens, so that it can
// serve as a DNS label and a file name.
func CheckNodeID(id NodeID) error {
	if len(id) < 1 || len(id) > 63 {
		return fmt.Errorf("node id %q: 1 to 63 characters are allowed", string(id))
	}
	for _, c := range []byte(id) {
		if !(c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-') {
			return fmt.Errorf("node id %q: only letters, digits and hyphens are allowed", string(id))
		}
	}
	return nil
}

// ClusterID identifies a cluster. It is drawn at random when the cluster is initialised, apart from a mark in some of
// its bytes (see Marked). Zero means unknown.
type ClusterID [16]byte

func (c ClusterID) IsZero() bool { return c == ClusterID{} }

// String returns 32 hexadecimal digits, or "" for the zero value.
func (c ClusterID) String() string {
	if c.IsZero() {
		return ""
	}
	return hex.EncodeToString(c[:])
}

func (c ClusterID) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

func (c *ClusterID) UnmarshalText(text []byte) error {
	*c = ClusterID{}
	if len(text) == 0 {
		return nil
	}
	if len(text) != 32 {
		return fmt.Errorf("cluster id %q: 32 hexadecimal digits are needed", text)
	}
	if _, err := hex.Decode(c[:], text); err != nil {
		return fmt.Errorf("cluster id %q: 32 hexadecimal digits are needed", text)
	}
	return nil
}

// StoreID identifies an acceptor's disk. It is drawn at random when the disk joins a cluster. Zero
// means none.
type StoreID uint64

// StartID is drawn at random at every start of a process. Two proposers often have the same node id on Kubernetes, and
// StartID keeps their ballots distinct. It also distinguishes two acceptors that started from the same disk state (see
// Life).
type StartID uint64

// SessionID is the random id of a client session.
type SessionID uint64

// Slot is an index in the replicated log. The first slot is 1; 0 means none.
type Slot uint64

// Sequence numbers the commands of a session; the first is 1.
type Sequence uint64

// LogTime is the log's own time in milliseconds, unrelated to any wall clock. Leaders stamp values
// with it, continuing from the last stamp, so it never goes back.
type LogTime uint64

// Number is a 64-bit count. Like Slot, Sequence and LogTime it is a string in JSON, because
// JavaScript loses digits above 2^53. A JSON number is also accepted.
type Number uint64

// Store, start and session ids are written as 16 hexadecimal digits.

func (s StoreID) String() string { return fmt.Sprintf("%016x", uint64(s)) }

func (s StartID) String() string { return fmt.Sprintf("%016x", uint64(s)) }

func (s SessionID) String() string { return string(codec.AppendHex(make([]byte, 0, 16), uint64(s))) }

func (s StoreID) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

func (s StartID) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

func (s SessionID) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

func (s *StoreID) UnmarshalText(text []byte) error { return parseHex(text, (*uint64)(s), "store") }

func (s *StartID) UnmarshalText(text []byte) error { return parseHex(text, (*uint64)(s), "start") }

func (s *SessionID) UnmarshalText(text []byte) error {
	return parseHex(text, (*uint64)(s), "session")
}

func parseHex(text []byte, to *uint64, what string) error {
	n, err := strconv.ParseUint(string(text), 16, 64)
	if err != nil || len(text) != 16 {
		return fmt.Errorf("%s id %q: 16 hexadecimal digits are needed", what, text)
	}
	*to = n
	return nil
}

func (s Slot) MarshalJSON() ([]byte, error) { return quoted(uint64(s)), nil }

func (s Sequence) MarshalJSON() ([]byte, error) { return quoted(uint64(s)), nil }

func (t LogTime) MarshalJSON() ([]byte, error) { return quoted(uint64(t)), nil }

func (n Number) MarshalJSON() ([]byte, error) { return quoted(uint64(n)), nil }

func (s *Slot) UnmarshalJSON(b []byte) error { return parseQuoted(b, (*uint64)(s)) }

func (s *Sequence) UnmarshalJSON(b []byte) error { return parseQuoted(b, (*uint64)(s)) }

func (t *LogTime) UnmarshalJSON(b []byte) error { return parseQuoted(b, (*uint64)(t)) }

func (n *Number) UnmarshalJSON(b []byte) error { return parseQuoted(b, (*uint64)(n)) }

func quoted(n uint64) []byte {
	return append(strconv.AppendUint(append(make([]byte, 0, 16), '"'), n, 10), '"')
}

func parseQuoted(b []byte, to *uint64) error {
	text := string(b)
	if len(text) >= 2 && text[0] == '"' && text[len(text)-1] == '"' {
		text = text[1 : len(text)-1]
	}
	n, err := ParseUint(text)
	if err != nil {
		return err
	}
	*to = n
	return nil
}

// ParseUint parses a decimal number from 0 to 2^64-1. Its errors are meant for users.
func ParseUint(text string) (uint64, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	switch {
	case err == nil:
		return n, nil
	case strings.HasPrefix(text, "-"):
		return 0, fmt.Errorf("%s is negative: a whole number from 0 to 18446744073709551615 is needed", clip(text))
	case errors.Is(err, strconv.ErrRange):
		return 0, fmt.Errorf("%s is too large: the largest number here is 18446744073709551615", clip(text))
	default:
		return 0, fmt.Errorf("%s is not a number: a whole number from 0 to 18446744073709551615 is needed", clip(text))
	}
}

func clip(text string) string {
	if len(text) > 40 {
		text = text[:40] + "…"
	}
	return strconv.Quote(text)
}
