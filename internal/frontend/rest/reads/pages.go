package reads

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
	"paxos/internal/store/query"
	"paxos/internal/store/storehttp"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

const (
	// pageBytes is about the most that the keys and values of a page have.
	pageBytes = 8 << 20
	// itemBytes is about what an item of a page takes in JSON, besides its texts.
	itemBytes = 100
)

// replyRange answers with one page of a range.
func (k *Keys) replyRange(c *gin.Context, span kv.Span) error {
	ask, err := storeio.ParseRange(c, span)
	if err != nil {
		return err
	}
	read, err := k.ParseRead(c)
	if err != nil {
		return err
	}
	ask.NoCount = ask.Page.Count != 0 // the first page has counted
	return replyPage(c, pageHandler{
		read: func(bytes int) (kv.RangeResult, store.Source, error) {
			return query.Page{Range: ask.Range, Bytes: bytes}.Read(c.Request.Context(), k.Feed.Source, read)
		},
		show: func(page kv.RangeResult, source store.Source) any {
			return shownRange(ask, page, storeio.WriteSource(c.Writer.Header(), source))
		},
	})
}

func shownRange(ask storeio.RangeQuery, page kv.RangeResult, fresh api.Freshness) api.Keys {
	keys := api.Keys{Keys: make([]api.KV, len(page.KVs)), Count: paxos.Number(page.Count), More: page.More,
		Freshness: fresh}
	if ask.NoCount {
		keys.Count = paxos.Number(ask.Page.Count)
	}
	for i, key := range page.KVs {
		keys.Keys[i] = kvjson.ShownKey(key, ask.KeysOnly)
	}
	if n := len(page.KVs); page.More && n > 0 {
		next := storeio.Page{Revision: ask.Revision, Count: uint64(keys.Count), Last: page.KVs[n-1].Key}
		if next.Revision == 0 {
			next.Revision = page.Revision
		}
		keys.Page = next.String()
	}
	return keys
}

// pageHandler has the two steps in which pages of keys and of values differ.
type pageHandler struct {
	read func(bytes int) (kv.RangeResult, store.Source, error)
	show func(kv.RangeResult, store.Source) any // returns the body, before it is encoded
}

// replyPage answers with a page when the budget has room for it. A large page is encoded in a turn at a processor.
// After a wait for memory the page is read again, so that no waiter keeps an old state.
func replyPage(c *gin.Context, h pageHandler) error {
	var body []byte
	ctx, ticket := c.Request.Context(), httpio.TicketOf(c)
	err := ticket.Fit(ctx, func() error {
		room, _ := ticket.Room()
		most := max(room/query.PageShare, budget.LargeBytes)
		page, source, err := h.read(int(min(most, pageBytes)))
		if err != nil {
			return err
		}
		size := cutToJSONBytes(&page, most)
		if err := ticket.WholeAnswer(size); err != nil {
			return err
		}
		encode := func() (err error) {
			body, err = storehttp.CompactJSON(h.show(page, source))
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

// cutToJSONBytes shortens a page to about so many bytes of JSON, and returns its size. The first key always stays.
func cutToJSONBytes(page *kv.RangeResult, most int64) (size int64) {
	for i, key := range page.KVs {
		next := size + itemBytes + textBytes(key.Key) + textBytes(key.Value)
		if next > most && i > 0 {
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
