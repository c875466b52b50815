package rest

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"unicode/utf8"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/kvjson"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
)

// keyReader answers the reads of keys, and of the store's append-only log of values.
type keyReader struct {
	*storeio.Endpoint
	store   *store.Store
	watches *store.WatchLimit
}

// getKV answers GET /kv: one key raw, or a range as JSON.
func (k *keyReader) getKV(c *gin.Context) error {
	span, err := k.PathSpan(c)
	if err != nil {
		return httpio.BadRequest(err, storeio.SpanHint)
	}
	if span.End != "" {
		return k.replyRange(c, span)
	}
	return k.replyKey(c, span.Key, httpio.WantsJSON(c))
}

// getRead answers GET /read: a key, or a page of the log of values.
func (k *keyReader) getRead(c *gin.Context) error {
	key, given := c.GetQuery("key")
	if !given {
		if err := httpio.RefuseOrphanParameters(c, []string{"revision"}, "key"); err != nil {
			return err
		}
		return k.replyValues(c, true)
	}
	if err := k.CheckReadKey(c, key); err != nil {
		return err
	}
	return k.replyKey(c, key, true)
}

// getWatch answers GET /watch.
func (k *keyReader) getWatch(c *gin.Context) error { return k.ServeWatch(c, k.store, k.watches) }

// replyKey answers with one key, as of ?revision= if that is given.
func (k *keyReader) replyKey(c *gin.Context, key string, asJSON bool) error {
	request, err := storeio.ParseKeyQuery(c)
	if err != nil {
		return err
	}
	read, err := k.ParseRead(c)
	if err != nil {
		return err
	}
	ctx, ticket := c.Request.Context(), httpio.TicketOf(c)
	// WholeAnswer reserves memory for the answer, and fails if there is no room now. Fit then waits for that room, and
	// repeats the read.
	return ticket.Fit(ctx, func() error {
		a := keyAnswer{key: key, preconditions: request.Preconditions, asJSON: asJSON}
		// With a precondition, read without the value first: it may not be needed, and it may be large or lost.
		r := kv.Range{Span: kv.Span{Key: key}, Revision: request.Revision, KeysOnly: request.Preconditions.IsSet()}
		err := a.find(ctx, k.store, read, r)
		if err == nil && r.KeysOnly && a.status() == http.StatusOK {
			r.KeysOnly = false
			err = a.find(ctx, k.store, read, r)
		}
		if err == nil {
			err = ticket.WholeAnswer(a.bytes())
		}
		if err == nil {
			httpio.Send(c, a.response(c.Writer.Header()))
		}
		return err
	})
}

// keyAnswer is the answer to a read of one key.
type keyAnswer struct {
	key           string
	preconditions storeio.Preconditions
	asJSON        bool

	found  *kv.KeyValue // nil if there is no such key
	source store.Source // the learner that answered, and how fresh its state was
}

func (a *keyAnswer) find(ctx context.Context, from store.Querier, read store.Read, r kv.Range) error {
	page, source, err := store.Page{Range: r, Bytes: pageBytes}.Read(ctx, from, read)
	if a.found, a.source = nil, source; len(page.KVs) > 0 {
		a.found = &page.KVs[0]
	}
	return err
}

func (a *keyAnswer) tag() storeio.Tag { return storeio.Tag{Revision: a.found.Mod, JSON: a.asJSON} }

func (a *keyAnswer) status() int {
	if a.found == nil {
		return http.StatusNotFound
	}
	return a.preconditions.Status(a.tag())
}

// bytes returns the size of the value in the response.
func (a *keyAnswer) bytes() int64 {
	switch {
	case a.found == nil:
		return 0
	case a.asJSON:
		return textBytes(a.found.Value)
	}
	return int64(len(a.found.Value))
}

// response encodes the answer, and adds its headers.
func (a *keyAnswer) response(header http.Header) httpio.Response {
	fresh := storeio.WriteSource(header, a.source)
	if a.found == nil {
		header.Set("Vary", "Accept")
	} else {
		httpio.SetHeaders(header, "Vary", "Accept", "Etag", a.tag().String())
	}
	switch status := a.status(); status {
	case http.StatusNotFound:
		return httpio.ProblemResponse(header, noSuchKey(a.key))
	case http.StatusNotModified:
		return httpio.Response{Status: status}
	case http.StatusPreconditionFailed:
		return httpio.ProblemResponse(header, httpio.NewProblem(string(store.ConditionFailed), status,
			"the key's revision does not match If-Match", "read the key without If-Match to get its current revision"))
	}
	if !a.asJSON {
		return valueResponse(header, a.found)
	}
	got := api.Got{KV: kvjson.KeyToJSON(*a.found, false), Freshness: fresh}
	body, _ := storeio.CompactJSON(got) // a key always encodes
	return httpio.Response{Status: http.StatusOK, ContentType: "application/json", Body: body}
}

func noSuchKey(key string) *httpio.ProblemDetails {
	detail := fmt.Sprintf("there is no key %q", storeio.Clip(key))
	return httpio.NewProblem("no-such-key", http.StatusNotFound, detail, "")
}

// valueResponse has the value as its body, and the key's other fields as headers.
func valueResponse(header http.Header, key *kv.KeyValue) httpio.Response {
	httpio.SetHeaders(header,
		api.HeaderCreate, strconv.FormatUint(uint64(key.Create), 10),
		api.HeaderMod, strconv.FormatUint(uint64(key.Mod), 10),
		api.HeaderVersion, strconv.FormatUint(key.Version, 10),
		"X-Content-Type-Options", "nosniff") // a browser must not run a value as a page or a script
	if key.Lease != 0 {
		header.Set(api.HeaderLease, key.Lease.String())
	}
	contentType := "application/octet-stream"
	if utf8.ValidString(key.Value) {
		contentType = "text/plain; charset=utf-8"
	}
	return httpio.Response{Status: http.StatusOK, ContentType: contentType, Body: []byte(key.Value)}
}
