package page

import (
	"fmt"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/page/observe"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// aliveEvery is the interval of the alive event, with which a page tells a quiet cluster from a frozen client service.
const aliveEvery = time.Second

// GetFeed streams the feed, the states and events of all nodes, as server-sent events.
func (s *Server) GetFeed(c *gin.Context) error {
	if c.Request.Method == http.MethodHead {
		storeio.BeginEvents(c)
		return nil
	}
	subscription, err := s.feed.Subscribe()
	if err != nil {
		return httpio.NewProblem("too-many-pages", http.StatusServiceUnavailable,
			fmt.Sprintf("%d pages are open at %s already", observe.MaxSubscribers, s.Settings.ID),
			"close some, or use another client service")
	}
	defer subscription.Close()
	stream, alive := storeio.BeginEvents(c), time.NewTicker(aliveEvery)
	defer alive.Stop()
	for {
		select {
		case <-alive.C:
			if stream.Raw([]byte("event: alive\ndata: {}\n\n")) != nil {
				return nil
			}
		case <-c.Request.Context().Done():
			return nil
		case <-s.Life.Done():
			return nil
		case frame := <-subscription.Frames():
			if stream.Raw(frame) != nil {
				return nil // the page is gone
			}
		}
	}
}

// GetLog returns a range of slots at all acceptors and learners.
func (s *Server) GetLog(c *gin.Context) error {
	from, limit, err := slotRange(c, api.DefaultSlots, api.MaxSlots)
	if err != nil {
		return err
	}
	rows := s.source.Log(c.Request.Context(), from, limit)
	return storeio.Reply(c, http.StatusOK, map[string]any{"rows": rows})
}

// slotRange parses the parameters from and limit.
func slotRange(c *gin.Context, defaultLimit, maxLimit uint64) (from paxos.Slot, limit int, err error) {
	first, err := httpio.Number(c, "from", 1)
	if err == nil {
		limit, err = httpio.Limit(c, defaultLimit, maxLimit)
	}
	return paxos.Slot(first), limit, err
}

// GetSlot returns the events of all nodes about one slot.
func (s *Server) GetSlot(c *gin.Context) error {
	slot, err := paxos.ParseUint(c.Param("slot"))
	if err != nil || slot == 0 {
		return httpio.BadRequest(fmt.Errorf("%.40q is not a slot", c.Param("slot")), "slots count from 1")
	}
	events := s.source.SlotEvents(c.Request.Context(), paxos.Slot(slot))
	return storeio.Reply(c, http.StatusOK, map[string]any{"events": events})
}

// GetNode passes on a node's /view-logs, because a browser can often reach only the client services.
func (s *Server) GetNode(c *gin.Context) error {
	t, err := s.target(c.Param("id"))
	if err != nil {
		return err
	}
	body, err := s.source.Get(c.Request.Context(), t, "/view-logs")
	if err != nil {
		return httpio.NewProblem(string(serve.NoAnswer), http.StatusBadGateway, err.Error(),
			"paxosctl explain says what helps")
	}
	httpio.WriteBody(c, http.StatusOK, "application/json", body)
	return nil
}

// target returns the node with the given id.
func (s *Server) target(name string) (none diagnose.Target, _ error) {
	for _, t := range s.targets() {
		if string(t.ID) == name {
			return t, nil
		}
	}
	return none, httpio.NewProblem("not-found", http.StatusNotFound, fmt.Sprintf("there is no node %.64q", name),
		"GET /gossip/nodes lists the nodes")
}
