package httpio

import (
	"context"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/budget"
)

// IsSurplus reports whether a request's connection was accepted beyond the normal limit. Such a connection may serve
// only peers, probes and lease renewals. See budget.Port.
func IsSurplus(c *gin.Context) bool {
	conn := connOf(c.Request.Context())
	return conn != nil && conn.BudgetEntry.IsSurplus()
}

// TicketOf returns the request's ticket: its reservation in the process's memory budget. The middleware InParts has
// created the ticket.
func TicketOf(c *gin.Context) *budget.Ticket { return budget.TicketOf(c.Request.Context()) }

// newTicket returns a ticket that waits for memory for only part of the request's timeout. It leaves half of the
// timeout for the work if the request has a body, and otherwise a quarter.
func (e *Endpoint) newTicket(ctx context.Context, c *gin.Context) budget.Ticket {
	maxWait, _ := e.ParseTimeout(c) // the handler refuses an invalid timeout
	if c.Request.ContentLength != 0 {
		maxWait /= 2
	} else {
		maxWait -= maxWait / 4
	}
	t := e.Budget.Ticket(ctx, c.Request.RemoteAddr, nil, maxWait)
	if conn := connOf(ctx); conn != nil {
		t.Hold.Link = &budget.Link{Cut: func() { _ = conn.SetDeadline(time.Unix(1, 0)) }}
		t.Connection = conn.BudgetEntry
	}
	return t
}

// chargeAnswer charges the budget for an answer whose size the handler did not know in advance. It can fail only for a
// read that has reserved nothing for its answer: Cover reserves the bytes if there is room now, and fails otherwise.
// Any other answer is charged even if that exceeds the budget (Force).
func chargeAnswer(c *gin.Context, body []byte) error {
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
