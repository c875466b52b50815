package page

import (
	"fmt"
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/frontend/rest/storeio"
	"paxos/internal/http/httpbase"
	"paxos/internal/http/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/page/observe"
	"paxos/paxos"
)

// GetFeed streams the feed as server-sent events.
func (s *Server) GetFeed(c *gin.Context) error {
	if c.Request.Method == http.MethodHead {
		storeio.BeginEvents(c)
		return nil
	}
	subscription, err := s.feed.Subscribe()
	if err != nil {
		return httpbase.NewProblem("too-many-pages", http.StatusServiceUnavailable,
			fmt.Sprintf("%d pages are open at %s already", observe.MaxSubscribers, s.Settings.ID),
			"close some, or use another client service")
	}
	defer subscription.Close()
	stream := storeio.BeginEvents(c)
	for {
		select {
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
	from, err := httpio.Number(c, "from", 1)
	if err != nil {
		return err
	}
	limit, err := httpio.Limit(c, api.DefaultSlots, api.MaxSlots)
	if err != nil {
		return err
	}
	rows := s.source.Log(c.Request.Context(), paxos.Slot(from), limit)
	return storeio.Reply(c, http.StatusOK, map[string]any{"rows": rows})
}

// GetSlot returns the events of all nodes about one slot.
func (s *Server) GetSlot(c *gin.Context) error {
	slot, err := paxos.ParseUint(c.Param("slot"))
	if err != nil || slot == 0 {
		return httpio.BadRequest(fmt.Errorf("%.40q is not a slot", c.Param("slot")), "slots count from 1")
	}
	events := s.source.Story(c.Request.Context(), paxos.Slot(slot))
	return storeio.Reply(c, http.StatusOK, map[string]any{"events": events})
}

// GetNode passes on a node's /view-logs, because a browser can often reach only the client services.
func (s *Server) GetNode(c *gin.Context) error {
	for _, t := range s.targets() {
		if string(t.ID) != c.Param("id") {
			continue
		}
		body, err := s.source.Get(c.Request.Context(), t, "/view-logs")
		if err != nil {
			return httpbase.NewProblem(string(serve.NoAnswer), http.StatusBadGateway, err.Error(),
				"paxosctl explain says what helps")
		}
		httpio.WriteBody(c, http.StatusOK, "application/json", body)
		return nil
	}
	return httpbase.NewProblem("not-found", http.StatusNotFound, fmt.Sprintf("there is no node %.64q", c.Param("id")),
		"GET /gossip/nodes lists the nodes")
}
