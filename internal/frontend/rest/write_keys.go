package rest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"unicode/utf8"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

func (s *storeWriter) parseKey(c *gin.Context) (string, error) {
	key, err := s.PathKey(c)
	if err == nil && key == "" {
		err = api.ErrNoKey
	}
	return key, err
}

const putHint = "for example PUT /kv/config/color with the value as the body"

// putKV answers PUT /kv/KEY: it sets a key to the body, which may be any bytes.
func (s *storeWriter) putKV(c *gin.Context) error {
	key, err := s.parseKey(c)
	put := &kv.Put{Key: key}
	if err == nil {
		err = readPutParameters(c, put)
	}
	if err != nil {
		return httpio.BadRequest(err, putHint)
	}
	return s.writeKey(c, key, func() (store.Write, error) {
		value, err := s.readValue(c)
		put.Value = string(value)
		return store.Write{Op: kv.Op{Put: put}}, err
	})
}

// writeKey executes a write of one key. It parses the conditions before it reads the body.
func (s *storeWriter) writeKey(c *gin.Context, key string, readBody func() (store.Write, error)) error {
	conditions, err := s.parseConditions(c, key)
	if err != nil {
		return err
	}
	w, err := readBody()
	if err != nil {
		return err
	}
	call, err := s.ParseCall(c)
	if err != nil {
		return err
	}
	w.If, w.Fences = append(conditions.If, w.If...), conditions.Fences
	result, err := s.store.Write(c.Request.Context(), call, w)
	if err != nil {
		return err
	}
	if w.Delete != nil {
		return storeio.Reply(c, http.StatusOK, s.deleteJSON(result))
	}
	if result.Key != nil {
		c.Header("Etag", storeio.Tag{Revision: result.Key.Mod}.String())
	}
	return storeio.Reply(c, http.StatusOK, s.writeJSON(&w, result))
}

func (s *storeWriter) readValue(c *gin.Context) ([]byte, error) {
	limit := s.Settings.MaxValueBytes
	b, err := httpio.ReadBody(c, int64(limit))
	if e, ok := errors.AsType[*serve.Error](err); ok && e.Code == serve.TooLarge {
		e.Detail = fmt.Sprintf("the value exceeds the limit of %d bytes", limit)
		if n := c.Request.ContentLength; n > 0 {
			e.Detail = fmt.Sprintf("the value has %d bytes, at most %d are allowed", n, limit)
		}
	}
	return b, err
}

func readPutParameters(c *gin.Context, put *kv.Put) (err error) {
	if put.KeepLease, err = httpio.Flag(c, "keep_lease"); err != nil {
		return err
	}
	if put.Prev, err = httpio.Flag(c, "prev"); err != nil {
		return err
	}
	text, given := c.GetQuery("lease")
	ttl, expires := c.GetQuery("ttl")
	switch {
	case countTrue(given, put.KeepLease, expires) > 1:
		return errors.New("parameters ttl, lease and keep_lease exclude each other")
	case expires:
		put.TTL, err = parseTTL(ttl)
		return err
	case given:
		if err := put.Lease.UnmarshalText([]byte(text)); err != nil {
			return fmt.Errorf("parameter lease: %w", err)
		}
	}
	return nil
}

// deleteKV answers DELETE /kv/KEY: it removes a key, or a range of keys.
func (s *storeWriter) deleteKV(c *gin.Context) error {
	del, err := s.parseDelete(c)
	if err == nil && del.End != "" {
		err = httpio.RefuseHeaders(c, "If-Match", "If-None-Match")
	}
	if err != nil {
		return httpio.BadRequest(err,
			"for example DELETE /kv/config/color, or /kv/config/?prefix, or /kv/?prefix&all for all keys")
	}
	return s.writeKey(c, del.Key, func() (store.Write, error) { return store.Write{Op: kv.Op{Delete: &del}}, nil })
}

// parseDelete reads the path and the query of a delete, and converts them as if they were an operation in JSON.
func (s *storeWriter) parseDelete(c *gin.Context) (kv.Delete, error) {
	span, spanErr := s.PathSpan(c)
	prev, prevErr := httpio.Flag(c, "prev")
	all, allErr := httpio.Flag(c, "all")
	if err := cmp.Or(spanErr, prevErr, allErr); err != nil {
		return kv.Delete{}, err
	}
	in := api.DeleteOp{KeySpan: api.KeySpan{Key: span.Key, End: span.End}, Prev: prev, All: all}
	return s.txnReader(nil).Delete(&in)
}

const modifyHint = `to set the key to the body, use PUT (curl -X PUT); POST modifies the current value, ` +
	`for example {"increment":"5"}, {"append":"item"}, or {"swap":{"old":"a","new":"b"}}`

// postKV answers POST /kv/KEY: it increments, appends to or swaps the current value.
func (s *storeWriter) postKV(c *gin.Context) error {
	key, err := s.parseKey(c)
	if err != nil {
		return httpio.BadRequest(err, modifyHint)
	}
	b, err := httpio.ReadBody(c, s.JSONBytes())
	if err != nil {
		return err
	}
	return s.writeKey(c, key, func() (store.Write, error) {
		w, err := s.readChange(key, b)
		if err != nil {
			err = httpio.BadRequest(err, modifyHint)
		}
		return w, err
	})
}

// changeJSON is the body of POST /kv/KEY.
type changeJSON struct {
	Increment *integer        `json:"increment"`
	Append    json.RawMessage `json:"append"`
	Swap      *swapJSON       `json:"swap"`
}

// integer is a signed number, written as a JSON number or string.
type integer int64

func (i *integer) UnmarshalJSON(b []byte) error {
	n, err := api.ParseInt(b)
	*i = integer(n)
	return err
}

// swapJSON sets the new value if the current value equals the old one. An old value of null means that the key must not
// exist.
type swapJSON struct {
	Old       json.RawMessage `json:"old"`
	OldBase64 []byte          `json:"old_base64"`
	New       *string         `json:"new"`
	NewBase64 []byte          `json:"new_base64"`
}

// readChange turns the body of POST /kv/KEY into a write. An item to append is arbitrary JSON, which strict parsing
// might refuse. So maskItems first replaces it by an index, and itemAt then looks it up.
func (s *storeWriter) readChange(key string, b []byte) (w store.Write, err error) {
	masked, items := maskItems(b)
	var m changeJSON
	if err := paxos.StrictJSON(masked, &m); err != nil {
		return w, err
	}
	switch {
	case countTrue(m.Increment != nil, m.Append != nil, m.Swap != nil) != 1:
		return w, errors.New("exactly one of increment, append and swap is needed")
	case m.Increment != nil:
		w.Increment = &kv.Increment{Key: key, By: int64(*m.Increment)}
		return w, nil
	case m.Append != nil:
		item, err := items.itemAt(m.Append)
		w.Append = &kv.ListAppend{Key: key, Item: item, Limit: s.Settings.MaxValueBytes}
		return w, err
	}
	put, old, err := m.Swap.read(key)
	if err != nil {
		return w, err
	}
	if n := max(len(put.Value), len(old.Value)); n > s.Settings.MaxValueBytes {
		return w, kv.Oversize("the value has %d bytes, at most %d are allowed", n, s.Settings.MaxValueBytes)
	}
	w.Put, w.If = put, []kv.Compare{old}
	return w, nil
}

func countTrue(all ...bool) (n int) {
	for _, is := range all {
		if is {
			n++
		}
	}
	return n
}

// read returns the put and its condition. The key keeps its lease.
func (w *swapJSON) read(key string) (*kv.Put, kv.Compare, error) {
	old := kv.Compare{Span: kv.Span{Key: key}, Target: kv.TargetValue, Value: string(w.OldBase64)}
	put := &kv.Put{Key: key, Value: string(w.NewBase64), KeepLease: true}
	switch {
	case (w.New != nil) == (w.NewBase64 != nil):
		return nil, old, errors.New("swap: exactly one of new and new_base64 is needed")
	case (w.Old != nil) == (w.OldBase64 != nil):
		return nil, old, errors.New("swap: exactly one of old and old_base64 is needed; null means that the key is " +
			"not there")
	case w.New != nil:
		put.Value = *w.New
	}
	switch {
	case w.Old == nil:
	case string(w.Old) == "null":
		old.Target, put.KeepLease = kv.TargetVersion, false
	default:
		if err := json.Unmarshal(w.Old, &old.Value); err != nil || !utf8.ValidString(old.Value) {
			return nil, old, errors.New("swap: old is a string or null")
		}
	}
	return put, old, nil
}

// compact answers POST /compact: it discards the history below a revision.
func (s *storeWriter) compact(c *gin.Context) error {
	const hint = `for example {"revision": "42"}`
	var request struct {
		Revision *paxos.Number `json:"revision"`
	}
	if err := httpio.ReadJSON(c, httpio.SmallRequestBytes, &request, hint); err != nil {
		return err
	}
	if request.Revision == nil || *request.Revision == 0 {
		return httpio.BadRequest(errors.New(`field "revision" is missing`), hint)
	}
	call, err := s.parseUnconditional(c, hint)
	if err != nil {
		return err
	}
	result, err := s.store.Do(c.Request.Context(), call, kv.Compact{Revision: kv.Revision(*request.Revision)})
	if err != nil {
		return err
	}
	return storeio.Reply(c, http.StatusOK, api.Compacted{Revision: paxos.Number(result.Revision),
		Compacted: *request.Revision, Command: s.commandInfo(result.Command)})
}
