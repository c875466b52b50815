package storeio

import (
	"errors"
	"fmt"
	"net/url"
	"unicode/utf8"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/kvjson"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/paxos"
)

// pathBytes percent-decodes a part of a path. It does not turn a plus into a space.
func pathBytes(raw, what string) (string, error) {
	text, err := url.PathUnescape(raw)
	if err != nil {
		return "", fmt.Errorf("the %s in the path cannot be read: %w", what, err)
	}
	return text, nil
}

// PathText percent-decodes a name in a path, which must be UTF-8.
func PathText(raw, what string) (string, error) {
	text, err := pathBytes(raw, what)
	if err == nil && !utf8.ValidString(text) {
		return "", fmt.Errorf("the %s in the path cannot be read: it is not UTF-8", what)
	}
	return text, err
}

// PathKey returns the key in /kv/…, whose slashes need not be escaped.
func (e *Endpoint) PathKey(c *gin.Context) (string, error) {
	key, err := pathBytes(EscapedKey(c), "key")
	if err != nil {
		return "", err
	}
	return key, e.CheckKey(key)
}

// CheckKey refuses a key that is too long.
func (e *Endpoint) CheckKey(key string) error { return e.keys().CheckKey(key) }

func (e *Endpoint) keys() *kvjson.TxnReader {
	return &kvjson.TxnReader{KeyBytes: e.Node.Settings.MaxKeyBytes}
}

// Span returns the span of one key, of all keys with a prefix, or of the keys from key up to end.
func (e *Endpoint) Span(key string, prefix bool, end string, hasEnd bool) (kv.Span, error) {
	switch {
	case prefix && hasEnd:
		return kv.Span{}, errors.New("prefix and end exclude each other")
	case hasEnd && end == "":
		return kv.Span{}, errors.New("the end of a range cannot be empty; " +
			"%00 stands for all keys from the start of the range")
	}
	return e.keys().Span(api.KeySpan{Key: key, Prefix: prefix, End: end})
}

// SpanHint shows how a span is named.
const SpanHint = "for example /kv/config/color, or /kv/config/?prefix"

// PathSpan returns the span that a path and ?prefix or ?end= name.
func (e *Endpoint) PathSpan(c *gin.Context) (kv.Span, error) {
	key, err := e.PathKey(c)
	if start := c.Query("start"); start != "" { // only GET /kv takes it, for keys that a proxy would rewrite in a path
		key, err = start, e.CheckKey(start)
	}
	if err != nil {
		return kv.Span{}, err
	}
	prefix, err := httpio.Flag(c, "prefix")
	if err != nil {
		return kv.Span{}, err
	}
	end, hasEnd := c.GetQuery("end")
	return e.Span(key, prefix, end, hasEnd)
}

// QueueName returns the name of a lock or an election in the path.
func QueueName(c *gin.Context) (string, error) {
	name, err := PathText(c.Param("name"), "name")
	if err == nil {
		// Validate the name as the state machine would, by checking a dummy command that contains it.
		err = kv.Check(paxos.Command{Session: 1, Sequence: 1, Body: kv.Encode(kv.Release{Name: name, Token: 1})})
	}
	if err == nil {
		return name, nil
	}
	if len(name) > kv.MaxNameBytes {
		err = kv.SizeError(err.Error())
	}
	return "", httpio.BadRequest(err, "for example /lock/printer")
}

// LeaseID returns the lease in the path.
func LeaseID(c *gin.Context) (id kv.LeaseID, err error) {
	err = id.UnmarshalText([]byte(c.Param("id")))
	if err == nil && id == 0 {
		err = fmt.Errorf("lease %v is not valid: an id has 16 hexadecimal digits, not all 0", id)
	}
	if err != nil {
		return 0, httpio.BadRequest(err, "use the id that POST /lease returned")
	}
	return id, nil
}

// CommandKey returns the idempotency key in the path.
func CommandKey(c *gin.Context) (string, error) {
	key, err := url.PathUnescape(c.Param("key"))
	if err == nil {
		// Validate the key by checking a dummy command that contains it.
		_, err = store.CheckCommand(paxos.Command{Session: 1, Sequence: 1, Key: key, Body: kv.BurnKey(key)},
			kv.Limits{})
	}
	if err != nil {
		return "", httpio.BadRequest(err, "")
	}
	return key, nil
}

// CommandName reads a session and a sequence.
func CommandName(session, sequence string) (name paxos.CommandName, err error) {
	if err := name.Session.UnmarshalText([]byte(session)); err != nil {
		return name, httpio.BadRequest(err, "")
	}
	n, err := paxos.ParseUint(sequence)
	if err != nil {
		return name, httpio.BadRequest(fmt.Errorf("sequence: %w", err), "")
	}
	name.Sequence = paxos.Sequence(n)
	return name, nil
}

// Clip shortens a text to about 80 bytes, for an error message.
func Clip(text string) string {
	if len(text) <= 80 {
		return text
	}
	end := 80
	for end > 80-utf8.UTFMax && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + "…"
}
