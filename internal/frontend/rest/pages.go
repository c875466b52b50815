package rest

import (
	"encoding/base64"
	"net/http"
	"unicode/utf8"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/kvjson"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

const (
	// pageBytes is the approximate limit on the keys and values of a page.
	pageBytes = 8 << 20
	// itemBytes is the approximate size of an item in JSON, without its key and value.
	itemBytes = 100
)

// replyRange answers with one page of a range.
func (k *keyReader) replyRange(c *gin.Context, span kv.Span) error {
	request, err := storeio.ParseRange(c, span)
	if err != nil {
		return err
	}
	read, err := k.ParseRead(c)
	if err != nil {
		return err
	}
	request.NoCount = request.Page.Count != 0 // the first page has counted the keys already
	return replyPage(c, pageHandler{
		read: func(bytes int) (kv.RangeResult, store.Source, error) {
			return store.Page{Range: request.Range, Bytes: bytes}.Read(c.Request.Context(), k.store, read)
		},
		format: func(page kv.RangeResult, source store.Source) any {
			return rangeJSON(request, page, storeio.WriteSource(c.Writer.Header(), source))
		},
	})
}

func rangeJSON(request storeio.RangeQuery, page kv.RangeResult, fresh api.Freshness) api.Keys {
	keys := api.Keys{Keys: make([]api.KV, len(page.KVs)), Count: paxos.Number(page.Count), More: page.More,
		Freshness: fresh}
	if request.NoCount {
		keys.Count = paxos.Number(request.Page.Count)
	}
	for i, key := range page.KVs {
		keys.Keys[i] = kvjson.KeyToJSON(key, request.KeysOnly)
	}
	if n := len(page.KVs); page.More && n > 0 {
		next := storeio.Page{Revision: request.Revision, Count: uint64(keys.Count), Last: page.KVs[n-1].Key}
		if next.Revision == 0 {
			next.Revision = page.Revision
		}
		keys.Page = next.String()
	}
	return keys
}

// pageHandler holds the two steps that differ between pages of keys and pages of the log of values (values.go). A
// store.Source says which learner answered, and how fresh its state was.
type pageHandler struct {
	read   func(bytes int) (kv.RangeResult, store.Source, error)
	format func(kv.RangeResult, store.Source) any // returns the body, before it is encoded
}

// replyPage answers with a page once the budget has memory for it. A large page also waits for its turn at a processor
// before it is encoded. If ticket.WholeAnswer cannot reserve the memory at once, ticket.Fit waits for it and reads the
// page again, so that a waiting request does not keep an old state alive.
func replyPage(c *gin.Context, h pageHandler) error {
	var body []byte
	ctx, ticket := c.Request.Context(), httpio.TicketOf(c)
	err := ticket.Fit(ctx, func() error {
		available, _ := ticket.Room()
		limit := max(available/store.PageDivisor, budget.LargeBytes)
		page, source, err := h.read(int(min(limit, pageBytes)))
		if err != nil {
			return err
		}
		size := truncateToJSONBytes(&page, limit)
		if err := ticket.WholeAnswer(size); err != nil {
			return err
		}
		encode := func() (err error) {
			body, err = storeio.CompactJSON(h.format(page, source))
			return err
		}
		if size <= budget.LargeBytes {
			return encode()
		}
		return ticket.Work(ctx, encode)
	})
	if err == nil {
		httpio.Send(c, httpio.Response{Status: http.StatusOK, ContentType: "application/json", Body: body})
	}
	return err
}

// truncateToJSONBytes shortens a page to about limit bytes of JSON, and returns its size. The first key always stays.
func truncateToJSONBytes(page *kv.RangeResult, limit int64) (size int64) {
	for i, key := range page.KVs {
		next := size + itemBytes + textBytes(key.Key) + textBytes(key.Value)
		if next > limit && i > 0 {
			page.KVs, page.More = page.KVs[:i], true
			break
		}
		size = next
	}
	return size
}

// textBytes returns about how many bytes a text takes in JSON, as a string or in base64.
func textBytes(s string) int64 {
	if !utf8.ValidString(s) {
		return int64(base64.StdEncoding.EncodedLen(len(s)))
	}
	n := int64(len(s))
	for i := range len(s) {
		if c := s[i]; c < ' ' || c == 0x7f {
			n += 5
		} else if c == '"' || c == '\\' {
			n++
		}
	}
	return n
}
