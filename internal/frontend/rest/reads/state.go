package reads

import (
	"net/http"
	"slices"

	"github.com/gin-gonic/gin"

	"paxos/client"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storehttp"
	"paxos/internal/store/storeio"
	"paxos/kv"
	"paxos/paxos"
)

// GetValues answers GET /get-values: what this learner has applied, in log order. With
// ?slot=N it waits until that slot is applied, and gives its values.
func (s *Server) GetValues(c *gin.Context) error {
	ask, err := storeio.ParseValues(c)
	if err != nil {
		return err
	}
	if ask.Slot != 0 {
		timeout, err := s.ParseTimeout(c)
		if err != nil {
			return err
		}
		if err := s.reader.AwaitSlot(c.Request.Context(), ask.Slot, timeout); err != nil {
			return err
		}
		if _, given := c.GetQuery("from"); !given {
			ask.From, ask.Position = ask.Slot, 0
		}
	}
	return replyPage(c, func() (pageReader, error) {
		view, err := s.reader.Applied(c.Request.Context(), storeio.CallerOf(c))
		return func(size *pageSize) (any, error) { return s.values(view, ask, size) }, err
	})
}

func (s *Server) values(view kv.UserView, ask storeio.ValuesQuery, size *pageSize) (client.Page, error) {
	values, more, count, fail := view.Deferring(&size.loads).Values(ask.From, ask.Position, size.limit(ask.Limit))
	if fail != nil {
		return client.Page{}, store.FailureError(fail)
	}
	if n := slices.IndexFunc(values, func(v kv.Value) bool { return ask.Slot != 0 && v.Slot != ask.Slot }); n >= 0 {
		values, more = values[:n], false
	}
	loaded, err := size.load(len(values))
	if err != nil {
		return client.Page{}, err
	}
	values, more = values[:loaded], more || loaded < len(values)
	page := client.Page{Values: make([]client.Value, 0, len(values)), More: more, Applied: view.Applied(),
		Count: paxos.Number(count), Consistency: string(store.Stale), Learner: s.Settings.ID}
	for _, v := range values {
		if !size.add("", v.Value) {
			page.More = true
			break
		}
		page.Values = append(page.Values, client.Value(v))
		page.Next = client.Cursor{Slot: v.Slot, Position: v.Position + 1}
	}
	if len(page.Values) == 0 {
		page.Next = client.Cursor{Slot: ask.From, Position: ask.Position}
	}
	return page, nil
}

// GetLeases answers GET /lease.
func (s *Server) GetLeases(c *gin.Context) error {
	view, fresh, err := s.state(c)
	if err != nil {
		return err
	}
	list := view.Leases()
	if list == nil {
		list = []kv.LeaseID{}
	}
	return storeio.Reply(c, http.StatusOK, client.Leases{Leases: list, Freshness: fresh})
}

// GetLease answers GET /lease/ID.
func (s *Server) GetLease(c *gin.Context) error {
	id, err := storeio.LeaseID(c)
	if err != nil {
		return err
	}
	read, err := s.ParseRead(c)
	if err != nil {
		return err
	}
	lease, source, err := s.reader.LeaseFrom(c.Request.Context(), read, id)
	fresh, err := answer(c, source, err)
	if err != nil {
		return err
	}
	return storeio.Reply(c, http.StatusOK, struct {
		client.Lease
		client.Freshness
	}{storeio.ShownLease(lease), fresh})
}

// GetQueue answers GET /lock/NAME and /election/NAME: who holds and who waits. With ?token=
// it waits until that place is the first or gone.
func (s *Server) GetQueue(q kv.Queue) httpio.Handler {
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
		// A thousand who wait would otherwise be told of each other.
		brief := token != 0 && httpio.Prefers(c, storehttp.Minimal)
		places, source, err := s.reader.Places(c.Request.Context(), read,
			store.PlaceQuery{Queue: q, Name: name, Token: token, Brief: brief}, s.feed.Await)
		fresh, err := answer(c, source, err)
		if err != nil {
			return err
		}
		out := client.Queue{Name: name, Queue: []client.Place{}, Freshness: fresh}
		for i, p := range places {
			place := storeio.ShownPlace(store.Place{Place: p, Held: p.Ahead == 0})
			if i == 0 {
				out.Holder = &place
			} else {
				out.Queue = append(out.Queue, place)
			}
		}
		return storeio.Reply(c, http.StatusOK, out)
	}
}

// GetOutcome answers GET /outcome: what became of a command, by its key or by its name.
func (s *Server) GetOutcome(c *gin.Context) error {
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
	if !byKey || key != "" { // nothing was ever sent under the empty key
		if found, err = store.OutcomeIn(view, key, name); err != nil {
			return err
		}
	}
	out, err := storeio.ShownOutcome(found)
	if err != nil {
		return err
	}
	out.Applied, out.Learner = view.Applied(), s.Settings.ID
	return storeio.Reply(c, http.StatusOK, out)
}
