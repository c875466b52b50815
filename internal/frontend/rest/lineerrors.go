package rest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"unicode/utf8"

	"paxos/client/api"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
)

// An NDJSON request may have thousands of lines, so the error (a problem+json object) for a refused line names the
// line's number and its key.

// maxKeyRunesInProblem bounds how much of a key a problem quotes. The key may have been refused for being too long.
const maxKeyRunesInProblem = 256

// problem converts an error of the command to a REST problem that names the line and its key.
func (c *pendingCommand) problem(err error) *httpio.ProblemDetails {
	p := *storeio.Problem(err)
	if c.isRecord && p.Kind() == string(store.NoLease) {
		p.Hint = endedLeaseHint
	}
	if c.line == 0 {
		return &p
	}
	location := fmt.Sprintf("line %d", c.line)
	switch {
	case utf8.RuneCountInString(c.lineKey) > maxKeyRunesInProblem:
		location += fmt.Sprintf(", key %.*q…", maxKeyRunesInProblem, c.lineKey)
	case c.lineKey != "":
		location += fmt.Sprintf(", key %q", c.lineKey)
	}
	p.Detail = location + ": " + p.Detail
	return &p
}

// namedKey returns the key that the command changes. For a command that appends to the log of values, it returns the
// idempotency key.
func (c *pendingCommand) namedKey() string {
	if c.write == nil {
		return c.Key
	}
	return c.write.Key()
}

// keyNamedIn is namedKey for an invalid line. It returns "" if it finds no key.
func keyNamedIn(line []byte) string {
	type operation struct {
		Key       string    `json:"key"`
		KeyBase64 api.Bytes `json:"key_base64"`
	}
	var named struct {
		operation
		Put       operation `json:"put"`
		Delete    operation `json:"delete"`
		Increment operation `json:"increment"`
	}
	_ = json.Unmarshal(line, &named) // a field of a wrong type leaves the others readable
	for _, op := range []operation{named.Put, named.Delete, named.Increment, named.operation} {
		if key := cmp.Or(op.Key, string(op.KeyBase64)); key != "" {
			return key
		}
	}
	return ""
}
