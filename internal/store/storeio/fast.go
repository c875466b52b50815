package storeio

import (
	"bytes"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"paxos/internal/http/http1"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
)

// The same parameters as elsewhere, read from requests of internal/http/http1. Each function
// reports false if there is the least doubt; then net/http has the request, and the other
// functions of this package say what is wrong with it.

var keyPath = []byte("/kv/")

// IsKey reports whether a path is that of a key.
func IsKey(path []byte) bool { return bytes.HasPrefix(path, keyPath) && len(path) > len(keyPath) }

// FastKey is the key in the path.
func (e *Endpoint) FastKey(r *http1.Request) (string, bool) {
	raw := string(r.Path[len(keyPath):])
	if strings.IndexByte(raw, '%') < 0 {
		return raw, e.CheckKey(raw) == nil
	}
	key, err := pathBytes(raw, "key")
	return key, err == nil && key != "" && e.CheckKey(key) == nil
}

// fastQuery has the parameters that fast routes take.
type fastQuery struct {
	timeout            time.Duration // 0 if it is not given
	consistency, token string
}

// readQuery reads plain parameters, each at most once.
func readQuery(query []byte) (q fastQuery, ok bool) {
	for rest := query; len(rest) > 0; {
		var one []byte
		one, rest, _ = bytes.Cut(rest, []byte{'&'})
		name, value, given := bytes.Cut(one, []byte{'='})
		if !given || !isPlainWord(value) {
			return q, false
		}
		text, field := string(value), (*string)(nil)
		switch string(name) {
		case "timeout":
			var err error
			if q.timeout != 0 {
				return q, false
			}
			if q.timeout, err = httpio.TimeoutOf(text); err != nil {
				return q, false
			}
			continue
		case "consistency":
			field = &q.consistency
		case "session_token":
			field = &q.token
		}
		if field == nil || *field != "" {
			return q, false
		}
		*field = text
	}
	return q, len(query) == 0 || query[len(query)-1] != '&'
}

// isPlainWord reports whether a text is the same before and after it is unescaped.
func isPlainWord(b []byte) bool {
	for _, c := range b {
		if !(c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '.') {
			return false
		}
	}
	return len(b) > 0
}

// FastCall reads what a write has, on a route without parameters but ?timeout=.
func (e *Endpoint) FastCall(r *http1.Request) (store.Call, bool) {
	q, ok := readQuery(r.Query)
	if !ok || q.consistency != "" || q.token != "" {
		return store.Call{}, false
	}
	by, ok := e.FastCaller(r)
	return store.Call{Caller: by, Key: string(r.Header(http1.IdempotencyKey)), Timeout: q.timeout}, ok
}

// IsJSON reports whether a body is JSON. It is, whatever it is called, but for two names.
// A name with capitals, which mean nothing in it, is left to those who read all names.
func IsJSON(r *http1.Request) bool {
	kind := r.Header(http1.ContentType)
	return !bytes.ContainsFunc(kind, unicode.IsUpper) && !bytes.Contains(kind, []byte("x-paxos")) &&
		!bytes.Contains(kind, []byte("ndjson"))
}

// IsPlainText reports whether a text stands in a JSON string as it is.
func IsPlainText(b []byte) bool {
	for _, c := range b {
		if c < ' ' || c == '"' || c == '\\' {
			return false
		}
	}
	return utf8.Valid(b)
}

// FastRead reads how fresh a read must be.
func (e *Endpoint) FastRead(r *http1.Request) (read store.Read, ok bool) {
	q, ok := readQuery(r.Query)
	if !ok {
		return read, false
	}
	if read.Caller, ok = e.FastCaller(r); !ok {
		return read, false
	}
	read.Timeout, read.Consistency = q.timeout, store.Linearizable
	switch c := store.Consistency(q.consistency); c {
	case "", store.Linearizable:
	case store.Stale, store.Session:
		read.Consistency = c
	default:
		return read, false
	}
	text := q.token
	if header := r.Header(http1.SessionToken); header != nil {
		if text != "" && text != string(header) {
			return read, false
		}
		if text = string(header); text == "" {
			return read, false
		}
	}
	if text == "" {
		return read, true
	}
	seen, err := parseToken(text)
	if read.Consistency == store.Session {
		read.Seen = seen
	}
	return read, err == nil
}
