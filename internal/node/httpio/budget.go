package httpio

import (
	"context"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/budget"
)

// IsSurplus reports whether a request's connection is only for peers, probes and renewals. See budget.Port.
func IsSurplus(c *gin.Context) bool {
	conn := connOf(c.Request.Context())
	return conn != nil && conn.Held.IsSurplus()
}

// TicketOf returns the ticket that InParts has made for a request.
func TicketOf(c *gin.Context) *budget.Ticket { return budget.TicketOf(c.Request.Context()) }

// newTicket returns a ticket whose patience is the request's timeout, less the time for its work: half for the
// command of a body, and else a quarter.
func (e *Endpoint) newTicket(ctx context.Context, c *gin.Context) budget.Ticket {
	patience, _ := e.ParseTimeout(c) // the handler refuses a wrong one
	if c.Request.ContentLength != 0 {
		patience /= 2
	} else {
		patience -= patience / 4
	}
	var link *budget.Link
	if conn := connOf(ctx); conn != nil {
		link = &budget.Link{Cut: func() { _ = conn.SetDeadline(time.Unix(1, 0)) }}
	}
	return e.Budget.Ticket(ctx, c.Request.RemoteAddr, link, patience)
}

// coverEncoded counts an answer whose handler could not tell its size in advance. It refuses only a read.
func coverEncoded(c *gin.Context, body []byte) error {
	if len(body) <= budget.FreeBytes {
		return nil
	}
	t := TicketOf(c)
	if c.Request.Method == http.MethodGet && !t.HasAnswer() {
		return t.Cover(int64(cap(body)))
	}
	t.Force(int64(cap(body)))
	return nil
}
