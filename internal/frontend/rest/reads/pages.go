package reads

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/budget"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storehttp"
	"paxos/internal/store/storeio"
	"paxos/kv"
)

const (
	// pageBytes is about the most that the keys and values of a page have.
	pageBytes = 8 << 20
	// pageShare is the part of the callers' memory that the JSON of one page may take.
	pageShare = 16
	// itemBytes is about what an item of a page takes in JSON, besides its texts.
	itemBytes = 100
)

// pageSize adds up the items of a page.
type pageSize struct {
	raw, encoded int64
	most         int64 // of encoded
	isFull       bool
	isTrial      bool // if the page is full, it is read again with more room
	ticket       *budget.Ticket
	loads        kv.Loads
}

// load reserves and loads the values on disk of the first items, as far as they can fit. It returns how many items
// have their values.
func (p *pageSize) load(items int) (int, error) {
	n := p.loads.Shorten(items, min(p.most, pageBytes))
	if p.isFull = n < items; p.isFull && p.isTrial {
		return 0, nil
	}
	if err := p.ticket.WholeAnswer(p.loads.Bytes()); err != nil {
		return 0, err
	}
	return n, store.LostError(p.loads.Load())
}

// add counts an item, and reports whether the page has room for it. The first item always has.
func (p *pageSize) add(key, value string) bool {
	raw := p.raw + int64(len(key)+len(value))
	encoded := p.encoded + itemBytes + storeio.TextBytes(key) + storeio.TextBytes(value)
	if p.encoded > 0 && (raw > pageBytes || encoded > p.most) {
		p.isFull = true
		return false
	}
	p.raw, p.encoded = raw, encoded
	return true
}

// pageReader returns a page of one state within a size.
type pageReader func(size *pageSize) (page any, err error)

// replyPage answers with a page when the budget has room for it. A large page is read and encoded in a turn at a
// processor. begin is called again after a wait for memory, so that no waiter keeps an old state.
func replyPage(c *gin.Context, begin func() (pageReader, error)) error {
	var body []byte
	ctx, t := c.Request.Context(), httpio.TicketOf(c)
	encode := func(page any, size *pageSize) (err error) {
		if err = t.WholeAnswer(size.encoded); err == nil {
			body, err = storehttp.CompactJSON(page)
		}
		return err
	}
	err := t.Fit(ctx, func() error {
		read, err := begin()
		if err != nil {
			return err
		}
		size := &pageSize{most: budget.LargeBytes, isTrial: true, ticket: t}
		if page, err := read(size); err != nil {
			return err
		} else if !size.isFull {
			return encode(page, size)
		}
		return t.Work(ctx, func() error {
			most, _ := t.Room()
			size = &pageSize{most: most / pageShare, ticket: t}
			page, err := read(size)
			if err != nil {
				return err
			}
			return encode(page, size)
		})
	})
	if err == nil {
		httpio.Response{Context: c}.Write(http.StatusOK, "application/json", body)
	}
	return err
}

// limit returns how many of so many items are worth reading: one more than can fit.
func (p *pageSize) limit(items int) int { return min(items, int(p.most/itemBytes)+1) }

// reserveValue reserves room for the answer with one value.
func reserveValue(t *budget.Ticket, value string, asJSON bool) error {
	if asJSON {
		return t.WholeAnswer(storeio.TextBytes(value))
	}
	return t.WholeAnswer(int64(len(value)))
}
