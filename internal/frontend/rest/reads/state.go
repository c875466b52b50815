package reads

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/gin-gonic/gin"

	"paxos/client"
	"paxos/internal/http/httpbase"
	"paxos/internal/http/httpio"
	"paxos/internal/store"
	"paxos/kv"
	"paxos/paxos"
)

// valuesBytes is about the most that a page of values has.
const valuesBytes = 8 << 20

// GetValues answers GET /get-values: what this learner has applied, in log order. With
// ?slot=N it waits until that slot is applied, and gives its values.
func (s *Server) GetValues(c *gin.Context) error {
	ask, err := httpio.ParseValues(c)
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
	view, err := s.reader.Applied(c.Request.Context(), httpio.CallerOf(c))
	if err != nil {
		return err
	}
	page, err := s.values(view, ask)
	if err != nil {
		return err
	}
	return httpio.Reply(c, http.StatusOK, page)
}

func (s *Server) values(view kv.UserView, ask httpio.ValuesQuery) (client.Page, error) {
	values, more, count, fail := view.Values(ask.From, ask.Position, ask.Limit)
	if fail != nil {
		return client.Page{}, store.FailureError(fail)
	}
	page := client.Page{Values: make([]client.Value, 0, len(values)), More: more, Applied: view.Applied(),
		Count: paxos.Number(count), Consistency: string(store.Stale), Learner: s.Settings.ID}
	size := 0
	for i, v := range values {
		if ask.Slot != 0 && v.Slot != ask.Slot {
			page.More = false
			break
		}
		if size += len(v.Value); size > valuesBytes && i > 0 {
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
	return httpio.Reply(c, http.StatusOK, client.Leases{Leases: list, Freshness: fresh})
}

// GetLease answers GET /lease/ID.
func (s *Server) GetLease(c *gin.Context) error {
	id, err := httpio.LeaseID(c)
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
	return httpio.Reply(c, http.StatusOK, struct {
		client.Lease
		client.Freshness
	}{httpio.ShownLease(lease), fresh})
}

// GetQueue answers GET /lock/NAME and /election/NAME: who holds and who waits. With ?token=
// it waits until that place is the first or gone.
func (s *Server) GetQueue(q kv.Queue) httpio.Handler {
	return func(c *gin.Context) error {
		name, err := httpio.QueueName(c)
		if err != nil {
			return err
		}
		token, err := httpio.Token(c, false)
		if err != nil {
			return err
		}
		read, err := s.ParseRead(c)
		if err != nil {
			return err
		}
		// A thousand who wait would otherwise be told of each other.
		brief := token != 0 && httpio.Prefers(c, httpbase.Minimal)
		places, source, err := s.reader.Places(c.Request.Context(), read,
			store.PlaceQuery{Queue: q, Name: name, Token: token, Brief: brief})
		fresh, err := answer(c, source, err)
		if err != nil {
			return err
		}
		out := client.Queue{Name: name, Queue: []client.Place{}, Freshness: fresh}
		for i, p := range places {
			place := httpio.ShownPlace(store.Place{Place: p, Held: p.Ahead == 0})
			if i == 0 {
				out.Holder = &place
			} else {
				out.Queue = append(out.Queue, place)
			}
		}
		return httpio.Reply(c, http.StatusOK, out)
	}
}

// GetOutcome answers GET /outcome: what became of a command, by its key or by its name.
func (s *Server) GetOutcome(c *gin.Context) error {
	key, byKey := c.GetQuery("key")
	name, err := httpio.CommandName(c.DefaultQuery("session", ""), c.DefaultQuery("sequence", ""))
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
	out, err := httpio.ShownOutcome(found)
	if err != nil {
		return err
	}
	out.Applied, out.Learner = view.Applied(), s.Settings.ID
	return httpio.Reply(c, http.StatusOK, out)
}

// GetChosen answers GET /chosen: entries of the log, for people. Learners ask over their
// streams.
func (s *Server) GetChosen(c *gin.Context) error {
	from, err := httpio.Number(c, "from", 1)
	if err != nil {
		return err
	}
	limit, err := httpio.Limit(c, httpio.ValuesDefault, httpio.ValuesMost)
	if err != nil {
		return err
	}
	var got paxos.Envelope
	var floor paxos.Slot
	var users *kv.Users
	if err := s.Look(c, func() {
		l := s.reader.Learner
		floor, users = l.Floor(), s.reader.Machine.Users()
		entries := l.Chosen(max(paxos.Slot(from), floor), httpio.MessageBytes/2) // from 0 starts at the floor
		got = l.Header().Envelope("", paxos.Chosen{First: paxos.Slot(from), Watermark: l.Applied(), Floor: floor,
			Entries: entries[:min(len(entries), limit)]})
	}); err != nil {
		return err
	}
	if err := checkRoot(c, users); err != nil {
		return err
	}
	if paxos.Slot(from) < floor && from != 0 {
		return httpbase.NewProblem("truncated", http.StatusGone,
			fmt.Sprintf("%s keeps the log from slot %d on", s.Settings.ID, floor),
			"/snapshot has the effects of earlier slots")
	}
	if c.Request.Header.Get("Accept") == httpio.BinaryForm {
		httpio.WriteBody(c, http.StatusOK, httpio.BinaryForm, paxos.AppendEnvelope(nil, got))
		return nil
	}
	text, err := paxos.EncodeJSON(got)
	if err != nil {
		return err
	}
	httpio.WriteBody(c, http.StatusOK, "application/json", append(text, '\n'))
	return nil
}

// GetSnapshot answers GET /snapshot: the whole state as it is, in the binary form of the
// state machine. It is written as it is made, so its digest comes last.
func (s *Server) GetSnapshot(c *gin.Context) error {
	return s.writeState(c, func(view *kv.View, _ bool) error { return checkRoot(c, view.Users()) })
}

// GetLeftState answers GET /recover: the same of a learner that has left its cluster. Nobody can log in to that one.
func (s *Server) GetLeftState(c *gin.Context) error {
	return s.writeState(c, func(_ *kv.View, left bool) error {
		if left {
			return nil
		}
		return httpbase.NewProblem("not-left", http.StatusConflict, "this learner has not left its cluster",
			"paxosctl recover shows what a recovery would do; paxosctl backup saves the state")
	})
}

func (s *Server) writeState(c *gin.Context, allowed func(view *kv.View, left bool) error) error {
	var left bool
	var view *kv.View
	var cluster paxos.ClusterID
	if err := s.Look(c, func() {
		view, cluster = s.reader.Machine.View(),
			s.reader.Learner.Header().Cluster
		left = s.reader.Learner.Left()
	}); err != nil {
		return err
	}
	if err := allowed(view, left); err != nil {
		return err
	}
	if cluster.IsZero() && s.DiskCluster != nil {
		cluster = s.DiskCluster() // no quorum has said it since the start, and the state is from the disk
	}
	c.Header("Content-Type", "application/octet-stream")
	c.Header("Trailer", client.HeaderDigest)
	c.Header(client.HeaderApplied, strconv.FormatUint(uint64(view.Applied()), 10))
	c.Header(client.HeaderCluster, cluster.String())
	c.Status(http.StatusOK)
	digest := sha256.New()
	out := bufio.NewWriterSize(c.Writer, httpbase.PartBytes)
	if _, err := view.WriteTo(io.MultiWriter(out, digest)); err != nil || out.Flush() != nil {
		c.Abort() // the reader is gone: it gets no digest, and takes no part for the whole
		return nil
	}
	c.Header(client.HeaderDigest, hex.EncodeToString(digest.Sum(nil)))
	return nil
}
