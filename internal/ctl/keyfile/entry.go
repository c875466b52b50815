package keyfile

import (
	"fmt"

	"paxos/internal/kv"
)

// Format is the format of a file of keys.
type Format string

// The formats.
const (
	JSONLines Format = "jsonl"
	CSV       Format = "csv"
	// Etcd is the JSON of etcdctl get -w json, or an excerpt of it: keys and values are base64.
	Etcd Format = "etcd"
	// Consul is the JSON of consul kv export, or an excerpt of it: values are base64.
	Consul Format = "consul"
)

// Entry is a key with its value.
type Entry struct {
	Key, Value string
	// IsName says that Key is a key as etcd's or Consul's API names it, which may have any bytes. The store keeps such
	// a key under kv.FlatKey(Key).
	IsName   bool
	Flags    uint64 // Consul's flags of the key
	HasFlags bool   // the file has the field flags, even if it is 0
	// Leased says that the key had a lease. Lease is its id if the source also has the lease's time to live, or else 0.
	Leased bool
	Lease  kv.LeaseID
	Line   int // the entry's first line in its file
}

// Error says what is wrong with a file, and what to do.
type Error struct {
	Line   int // from 1; 0 for the file as a whole
	Detail string
	Hint   string
}

// Error implements error.
func (e *Error) Error() string {
	if e.Line == 0 {
		return e.Detail
	}
	return fmt.Sprintf("line %d: %s", e.Line, e.Detail)
}

func newError(line int, hint, format string, args ...any) *Error {
	return &Error{Line: line, Detail: fmt.Sprintf(format, args...), Hint: hint}
}
