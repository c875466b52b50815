package rest

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// getLeases answers GET /lease.
func (s *stateReader) getLeases(c *gin.Context) error {
	view, fresh, err := s.state(c)
	if err != nil {
		return err
	}
	return storeio.Reply(c, http.StatusOK,
		api.Leases{Leases: view.Leases(), LogTime: paxos.Number(view.Time()), Freshness: fresh})
}

// getLease answers GET /lease/ID.
func (s *stateReader) getLease(c *gin.Context) error {
	id, err := storeio.LeaseID(c)
	if err != nil {
		return err
	}
	read, err := s.ParseRead(c)
	if err != nil {
		return err
	}
	lease, source, err := s.reader.LeaseFrom(c.Request.Context(), read, id)
	fresh, err := withFreshness(c, source, err)
	if err != nil {
		return err
	}
	return replyLease(c, lease, fresh)
}

// replyLease writes the answer to GET /lease/ID.
func replyLease(c *gin.Context, lease store.Lease, fresh api.Freshness) error {
	return storeio.Reply(c, http.StatusOK, struct {
		api.Lease
		api.Freshness
	}{storeio.LeaseJSON(lease), fresh})
}

// getQueue answers GET /lock/NAME and /election/NAME with the holder and the waiters. Each has a place in a queue,
// which a token identifies. With ?token=, getQueue first waits until that place is at the head of the queue, or has
// been removed.
func (s *stateReader) getQueue(q kv.Queue) httpio.Handler {
	return func(c *gin.Context) error {
		name, err := storeio.QueueName(c)
		if err != nil {
			return err
		}
		token, err := storeio.Token(c, false)
		if err != nil {
			return err
		}
		read, err := s.ParseRead(c)
		if err != nil {
			return err
		}
		// A brief answer omits the other waiters. Otherwise each of a thousand waiters would receive the whole queue.
		brief := token != 0 && httpio.Prefers(c, storeio.Minimal)
		places, source, err := s.reader.Places(c.Request.Context(), read,
			store.PlaceQuery{Queue: q, Name: name, Token: token, Brief: brief}, s.store.Await)
		if token != 0 {
			httpio.TicketOf(c).Timing.Restart() // the caller has asked for this wait
		}
		fresh, err := withFreshness(c, source, err)
		if err != nil {
			return err
		}
		return replyQueue(c, name, places, fresh)
	}
}

// replyQueue writes the answer to GET /lock/NAME or /election/NAME. The first of places is the holder.
func replyQueue(c *gin.Context, name string, places []kv.Place, fresh api.Freshness) error {
	out := api.Queue{Name: name, Queue: []api.Place{}, Freshness: fresh}
	for i, p := range places {
		place := storeio.PlaceJSON(store.Place{Place: p, Held: p.Ahead == 0})
		if i == 0 {
			out.Holder = &place
		} else {
			out.Queue = append(out.Queue, place)
		}
	}
	return storeio.Reply(c, http.StatusOK, out)
}

// getOutcome answers GET /outcome with the outcome of a command. The caller identifies the command by its idempotency
// key, or by its session and sequence.
func (s *stateReader) getOutcome(c *gin.Context) error {
	key, byKey := c.GetQuery("key")
	name, err := storeio.CommandName(c.DefaultQuery("session", ""), c.DefaultQuery("sequence", ""))
	if !byKey && err != nil {
		return err
	}
	view, _, err := s.state(c)
	if err != nil {
		return err
	}
	found := store.Outcome{Status: store.NotSeen}
	if !byKey || key != "" { // no command has the empty key
		if found, err = store.OutcomeIn(view, key, name); err != nil {
			return err
		}
	}
	out, err := storeio.OutcomeJSON(found)
	if err != nil {
		return err
	}
	out.Applied, out.Learner = view.Applied(), s.Settings.ID
	return storeio.Reply(c, http.StatusOK, out)
}
