// Package auditlog records who did what, as lines of JSON (--audit-log). internal/store records commands, and
// internal/frontend/rest records all other requests.
//
// The log is not durable: lines are written asynchronously and are not synced. It is unrelated to package audit, which
// checks the protocol.
package auditlog

import (
	"bytes"
	"encoding/json"
	"time"
	"unicode/utf8"

	"paxos/internal/kv"
	"paxos/paxos"
)

// Verdict is the outcome of a request.
type Verdict string

// The verdicts.
const (
	OK              Verdict = "ok"
	Unauthenticated Verdict = "unauthenticated"
	Denied          Verdict = "denied"
	Failed          Verdict = "failed"  // not for lack of rights; nothing was changed
	Unknown         Verdict = "unknown" // the command may take effect
)

// Entry is one line. It has no field for a value, a password or a token, nor for the text of an error, which may quote
// them.
type Entry struct {
	Time     time.Time    `json:"time"`
	Node     paxos.NodeID `json:"node"`
	Caller   string       `json:"caller"` // the user, or "" if anonymous
	Operator string       `json:"operator,omitempty"`
	Address  string       `json:"address"`
	Verb     string       `json:"verb"`
	Subject  string       `json:"subject,omitempty"`
	Keys     []Key        `json:"keys,omitempty"`
	Verdict  Verdict      `json:"verdict"`
	Reason   string       `json:"reason,omitempty"` // the code of a command's error
	Status   int          `json:"status,omitempty"` // the HTTP status of a request that is not a command
	Revision paxos.Number `json:"revision,omitempty"`
	Outcome  string       `json:"outcome,omitempty"` // the path at which to look up an Unknown command
	*Trace
}

// Trace holds the headers by which a caller names a request.
type Trace struct {
	RequestID   string `json:"request_id,omitempty"`
	Traceparent string `json:"traceparent,omitempty"`
}

// The names of these headers, in the canonical form of net/http.
const (
	HeaderRequestID   = "X-Request-Id"
	HeaderTraceparent = "Traceparent"
)

// NewTrace returns the values of these headers, cut to a bound, or nil if both are empty.
func NewTrace(requestID, traceparent string) *Trace {
	const maxBytes = 200
	if requestID == "" && traceparent == "" {
		return nil
	}
	return &Trace{requestID[:min(len(requestID), maxBytes)], traceparent[:min(len(traceparent), maxBytes)]}
}

// Key is a key, a range or a prefix. Key and End may hold any bytes.
type Key struct {
	Verb   string `json:"verb,omitempty"`
	Key    string `json:"key"`
	End    string `json:"end,omitempty"`
	Prefix bool   `json:"prefix,omitempty"`
}

// MarshalJSON implements json.Marshaler. A Key or End that is not UTF-8 is written as key_base64 or end_base64.
func (k Key) MarshalJSON() ([]byte, error) {
	line := struct {
		Verb      string  `json:"verb,omitempty"`
		Key       *string `json:"key,omitempty"`
		KeyBase64 []byte  `json:"key_base64,omitempty"`
		End       string  `json:"end,omitempty"`
		EndBase64 []byte  `json:"end_base64,omitempty"`
		Prefix    bool    `json:"prefix,omitempty"`
	}{Verb: k.Verb, Key: &k.Key, End: k.End, Prefix: k.Prefix}
	if !utf8.ValidString(k.Key) {
		line.Key, line.KeyBase64 = nil, []byte(k.Key)
	}
	if !utf8.ValidString(k.End) {
		line.End, line.EndBase64 = "", []byte(k.End)
	}
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false) // leave escaping to the encoder of the whole line
	err := enc.Encode(line)
	return b.Bytes(), err
}

// KeyOf converts a span to its form in the log. Keys of etcd's and Consul's APIs get the names that their callers used.
func KeyOf(s kv.Span) Key {
	switch s = kv.FlatNames(s); s {
	case kv.Prefix(""):
		return Key{Prefix: true}
	case kv.Prefix(s.Key):
		return Key{Key: s.Key, Prefix: true}
	}
	return Key{Key: s.Key, End: s.End}
}
