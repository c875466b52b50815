// Package auditlog writes who did what, as lines of JSON (--audit-log). internal/store records commands, and
// internal/frontend/rest all other requests.
//
// It is no journal: lines are written behind the requests and are not synced. Nor is it package audit, which judges
// the protocol.
package auditlog

import (
	"bytes"
	"encoding/json"
	"time"
	"unicode/utf8"

	"paxos/internal/kv"
	"paxos/paxos"
)

// Verdict is what became of a request.
type Verdict string

// The verdicts.
const (
	OK              Verdict = "ok"
	Unauthenticated Verdict = "unauthenticated"
	Denied          Verdict = "denied"
	Failed          Verdict = "failed"  // for another cause than who asked; nothing was changed
	Unknown         Verdict = "unknown" // the command may take effect
)

// Entry is one line. It has no field for a value, a password or a token, nor for the text of an error, which may quote
// them.
type Entry struct {
	Time     time.Time    `json:"time"`
	Node     paxos.NodeID `json:"node"`
	Caller   string       `json:"caller"` // the user, "" for nobody
	Operator string       `json:"operator,omitempty"`
	Address  string       `json:"address"`
	Verb     string       `json:"verb"`
	Subject  string       `json:"subject,omitempty"`
	Keys     []Key        `json:"keys,omitempty"`
	Verdict  Verdict      `json:"verdict"`
	Reason   string       `json:"reason,omitempty"` // the code of a command's error
	Status   int          `json:"status,omitempty"` // of a request that is no command
	Revision paxos.Number `json:"revision,omitempty"`
	Outcome  string       `json:"outcome,omitempty"` // where to ask what became of an Unknown command
}

// Key is a key, a range or a prefix. Its Key and End are any bytes.
type Key struct {
	Verb   string `json:"verb,omitempty"`
	Key    string `json:"key"`
	End    string `json:"end,omitempty"`
	Prefix bool   `json:"prefix,omitempty"`
}

// MarshalJSON implements json.Marshaler. What is not UTF-8 is written as key_base64 or end_base64.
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
	enc.SetEscapeHTML(false) // the encoder of the line decides
	err := enc.Encode(line)
	return b.Bytes(), err
}

// KeyOf returns a span as a line has it. Keys of etcd's and Consul's APIs get the names that their callers used.
func KeyOf(s kv.Span) Key {
	switch s = kv.FlatNames(s); s {
	case kv.Prefix(""):
		return Key{Prefix: true}
	case kv.Prefix(s.Key):
		return Key{Key: s.Key, Prefix: true}
	}
	return Key{Key: s.Key, End: s.End}
}
