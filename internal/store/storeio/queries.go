package storeio

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/paxos"
)

// The default and the largest number of keys in a page.
const (
	defaultPageKeys = 1000
	maxPageKeys     = 10000
)

// Page is the position at which a range continues: after the key Last, at the revision of the first page. Count is the
// number of keys in the whole range.
type Page struct {
	Revision kv.Revision
	Count    uint64
	Last     string
}

const pageVersion = 1

var errPage = errors.New("parameter page: not a valid page token")

// String encodes the page as the token of an answer.
func (p Page) String() string {
	b := binary.AppendUvarint([]byte{pageVersion}, uint64(p.Revision))
	b = append(binary.AppendUvarint(b, p.Count), p.Last...)
	return base64.RawURLEncoding.EncodeToString(b)
}

// parsePage is the inverse of Page.String, and accepts no other encoding.
func parsePage(text string) (p Page, err error) {
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(b) < 4 || b[0] != pageVersion {
		return p, errPage
	}
	b = b[1:]
	revision, n := binary.Uvarint(b)
	if n <= 0 {
		return p, errPage
	}
	count, m := binary.Uvarint(b[n:])
	if m <= 0 {
		return p, errPage
	}
	p = Page{kv.Revision(revision), count, string(b[n+m:])}
	if revision == 0 || p.String() != text {
		return Page{}, errPage
	}
	return p, nil
}

// RangeQuery is a request for one page of a range. Its Limit is that of the page.
type RangeQuery struct {
	kv.Range
	Page Page
}

// ParseRange reads the parameters of a range.
func ParseRange(c *gin.Context, span kv.Span) (r RangeQuery, err error) {
	r.Span = span
	if r.Limit, err = httpio.Limit(c, defaultPageKeys, maxPageKeys); err != nil {
		return r, err
	}
	revision, err := httpio.Number(c, "revision", 0)
	if err != nil {
		return r, err
	}
	r.Revision = kv.Revision(revision)
	if r.KeysOnly, err = httpio.Flag(c, "keys_only"); err != nil {
		return r, err
	}
	if r.CountOnly, err = httpio.Flag(c, "count_only"); err != nil {
		return r, err
	}
	text, paged := c.GetQuery("page")
	if !paged {
		return r, nil
	}
	r.Page, err = parsePage(text)
	last := r.Page.Last
	switch {
	case err != nil:
	case r.CountOnly:
		err = errors.New("parameter page: a count has no pages")
	case revision != 0 && r.Revision != r.Page.Revision:
		err = fmt.Errorf("parameter page: it belongs to revision %d, not %d", r.Page.Revision, revision)
	case last < span.Key || span.End != "\x00" && last >= span.End:
		err = errors.New("parameter page: it belongs to another range")
	}
	if err != nil {
		return r, httpio.BadRequest(err, "repeat the first request, and add &page= with the page from the last answer")
	}
	r.Revision, r.Key = r.Page.Revision, last+"\x00"
	return r, nil
}

// CheckReadKey validates a read of a key by ?key=.
func (e *Endpoint) CheckReadKey(c *gin.Context, key string) error {
	for _, name := range []string{"from", "position", "limit", "slot"} {
		if _, given := c.GetQuery(name); given {
			return httpio.BadRequest(
				fmt.Errorf("parameter %s reads values in log order, and cannot be combined with key",
					name), "")
		}
	}
	err := e.CheckKey(key)
	if key == "" {
		err = api.ErrNoKey
	}
	if err != nil {
		return httpio.BadRequest(err, "")
	}
	return nil
}

// KeyQuery is a request for one key.
type KeyQuery struct {
	Revision      kv.Revision
	Preconditions Preconditions
}

// ParseKeyQuery reads the parameters and headers of a read of one key.
func ParseKeyQuery(c *gin.Context) (q KeyQuery, err error) {
	for _, name := range []string{"limit", "page", "keys_only", "count_only"} {
		if _, given := c.GetQuery(name); given && c.FullPath() != "/read" {
			return q, httpio.BadRequest(fmt.Errorf("parameter %s applies only to a range", name),
				"add ?prefix or ?end= to read one")
		}
	}
	revision, err := httpio.Number(c, "revision", 0)
	if err != nil {
		return q, err
	}
	q.Revision = kv.Revision(revision)
	if q.Preconditions, err = parsePreconditions(c); err != nil {
		return q, httpio.BadRequest(err, TagHint)
	}
	return q, nil
}

// Limits of a page of values, log entries or responses.
const (
	DefaultValuesLimit = 100
	MaxValuesLimit     = 10000
)

// ValuesQuery is a request for values in log order.
type ValuesQuery struct {
	From     paxos.Slot
	Position uint32
	Limit    int
	Slot     paxos.Slot // wait for this slot; 0 for no wait
}

// ParseValues reads the parameters of a ValuesQuery.
func ParseValues(c *gin.Context) (q ValuesQuery, err error) {
	from, err := httpio.Number(c, "from", 1)
	if err != nil {
		return q, err
	}
	position, err := httpio.Number(c, "position", 0)
	if err != nil {
		return q, err
	}
	if q.Limit, err = httpio.Limit(c, DefaultValuesLimit, MaxValuesLimit); err != nil {
		return q, err
	}
	slot, err := httpio.Number(c, "slot", 0)
	switch {
	case err != nil:
	case position > 1<<32-1:
		err = httpio.BadRequest(fmt.Errorf("parameter position: %d is too large", position), "")
	case slot > 1<<62:
		err = httpio.BadRequest(fmt.Errorf("parameter slot: %d is too large", slot), "")
	}
	q.From, q.Position, q.Slot = paxos.Slot(from), uint32(position), paxos.Slot(slot)
	return q, err
}
