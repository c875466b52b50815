package rest

import (
	"net/http"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/budget"
	"paxos/internal/base/timing"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// minKeepAlivePeriod is the shortest interval at which a learner signals that it is still working on a query.
const minKeepAlivePeriod = 10 * time.Millisecond

// postQuery answers POST /query, by which client services read keys for all APIs.
func (s *stateReader) postQuery(c *gin.Context) error {
	read, err := s.ParseRead(c)
	if err != nil {
		return err
	}
	body, err := httpio.ReadBody(c, httpio.MessageBytes)
	if err != nil {
		return err
	}
	q, err := store.ReadQuery(body)
	if err == nil { // limit only the number of operations; KeyBytes and ValueBytes admit any size
		limits := kv.Limits{KeyBytes: len(body), ValueBytes: kv.MaxValue,
			Operations: max(s.Node.Settings.MaxOperations, kv.MaxSplitSpans)}
		err = limits.Check(paxos.Command{Session: 1, Sequence: 1, Body: kv.Encode(q.Txn)})
	}
	if err != nil {
		return httpio.BadRequest(err, "this endpoint is for client services; programs read with GET /kv")
	}
	var b []byte
	var source store.Source
	ctx, period := c.Request.Context(), max(s.Timeout(read.Timeout)*2/3, minKeepAlivePeriod)
	t := httpio.TicketOf(c)
	if t != nil {
		t.Copies = func(int64) int64 { return 0 } // the budget needs no room for further copies of the encoded answer
	}
	// WhileWorking signals the caller once in each period that the query is still running. A query that only waits for
	// changes to watch is answered before the first period ends.
	httpio.WhileWorking(c, period, func() {
		// The query reserves memory for its answer. If there is no room, Fit waits for it and repeats the query.
		err = t.Fit(ctx, func() error {
			a, err := s.reader.QueryToEncode(ctx, read, q)
			if err == nil {
				b, source = a.Append(nil), a.Source
			}
			return err
		})
	})
	if c.Header(timing.Header, budget.TimingOf(ctx).Summary().Spent.String()); err != nil {
		return err
	}
	storeio.WriteSource(c.Writer.Header(), source)
	c.Header("Content-Length", strconv.Itoa(len(b)))
	httpio.WriteBody(c, http.StatusOK, "application/octet-stream", b)
	return nil
}
