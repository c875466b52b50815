package routes

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/node"
	"paxos/internal/node/httpio"
	"paxos/paxos"
)

// The default and maximum number of events in an answer, and how often a follower polls for more.
const (
	defaultEvents = 100
	maxEvents     = 10000
	followEvery   = 50 * time.Millisecond
)

// eventQuery holds the parameters of GET /view-logs.
type eventQuery struct {
	// since and limit select at most limit events with numbers above since.
	since  uint64
	limit  int
	latest bool // return the newest events, not the oldest
	newest bool // ?newest is set: also report the skipped events
	kinds  map[paxos.EventKind]bool
	slot   uint64 // 0 for all
	format string
	follow bool
}

func parseEventQuery(c *gin.Context) (eventQuery, error) {
	v := eventQuery{format: c.DefaultQuery("format", "json")}
	_, since := c.GetQuery("since")
	newest, err := httpio.Flag(c, "newest")
	if err != nil {
		return v, err
	}
	v.newest, v.latest = newest, newest || !since
	if v.slot, err = httpio.Number(c, "slot", 0); err != nil {
		return v, err
	}
	if v.since, err = httpio.Number(c, "since", 0); err != nil {
		return v, err
	}
	if v.limit, err = httpio.Limit(c, defaultEvents, maxEvents); err != nil {
		return v, err
	}
	switch f := c.DefaultQuery("follow", "0"); f {
	case "0", "1":
		v.follow = f == "1"
	default:
		return v, httpio.BadRequest(fmt.Errorf("parameter follow: %q is neither 0 nor 1", f), "")
	}
	if v.format != "json" && v.format != "ndjson" && v.format != "text" {
		return v, httpio.BadRequest(fmt.Errorf("parameter format: %q is not json, ndjson or text", v.format), "")
	}
	if v.follow && v.format == "json" {
		v.format = "ndjson"
	}
	if names := c.DefaultQuery("kind", ""); names != "" {
		v.kinds = map[paxos.EventKind]bool{}
		for name := range strings.SplitSeq(names, ",") {
			var k paxos.EventKind
			if err := k.UnmarshalText([]byte(name)); err != nil {
				return v, httpio.BadRequest(fmt.Errorf("parameter kind: %w", err),
					"separate several kinds with commas")
			}
			v.kinds[k] = true
		}
	}
	return v, nil
}

func (v eventQuery) wants(e *paxos.Event) bool {
	return (v.kinds == nil || v.kinds[e.Kind]) && (v.slot == 0 || e.Concerns(paxos.Slot(v.slot)))
}

// selectEvents returns the events that match v. last is the value of ?since with which a caller continues, and lost
// counts the events that the node no longer keeps. skipped counts, by kind, the older events that exceed the limit.
func (s *Server) selectEvents(v eventQuery) (events []node.StampedEvent, last, lost uint64,
	skipped map[paxos.EventKind]int) {
	var counts [1 << 8]int
	events, last, lost = s.Loop.Events(v.since, v.limit, v.latest, func(e *paxos.Event) bool {
		wanted := v.wants(e)
		if wanted {
			counts[e.Kind]++
		}
		return wanted
	})
	for _, e := range events {
		counts[e.Kind]--
	}
	skipped = map[paxos.EventKind]int{}
	for kind, n := range counts {
		if n > 0 {
			skipped[paxos.EventKind(kind)] = n
		}
	}
	return events, last, lost, skipped
}

// viewLogs answers GET /view-logs with the role's status and its protocol events.
func (s *Server) viewLogs(c *gin.Context) error {
	v, err := parseEventQuery(c)
	if err != nil {
		return err
	}
	events, last, lost, skipped := s.selectEvents(v)
	switch {
	case v.follow:
		v.since = last
		s.followLogs(c, v, events)
	case v.format == "json":
		var state any
		if err := s.InspectLoop(c, func() { state = s.roleStatus() }); err != nil {
			return err
		}
		list := make([]api.Event, len(events))
		for i, e := range events {
			list[i] = s.toAPIEvent(e)
		}
		answer := map[string]any{"node": s.Settings.ID, "role": s.Settings.Role, "state": state, "events": list,
			"start": s.links.Hub.Start(), "last": paxos.Number(last), "lost": paxos.Number(lost)}
		if v.newest {
			answer["skipped"] = skipped
		}
		return httpio.Reply(c, http.StatusOK, answer)
	default:
		httpio.WriteBody(c, http.StatusOK, v.contentType(), s.formatEvents(v, events))
	}
	return nil
}

func (v eventQuery) contentType() string {
	if v.format == "text" {
		return "text/plain; charset=utf-8"
	}
	return "application/x-ndjson"
}

// followLogs writes events as they come until the reader goes away.
func (s *Server) followLogs(c *gin.Context, v eventQuery, events []node.StampedEvent) {
	c.Header("Content-Type", v.contentType())
	c.Status(http.StatusOK)
	ticker := time.NewTicker(followEvery)
	defer ticker.Stop()
	for {
		if len(events) > 0 {
			if _, err := c.Writer.Write(s.formatEvents(v, events)); err != nil {
				return
			}
		}
		c.Writer.Flush()
		select {
		case <-c.Request.Context().Done():
			return
		case <-s.Life.Done():
			return
		case <-ticker.C:
		}
		events, v.since, _ = s.Loop.Events(v.since, maxEvents, false, v.wants)
	}
}

func (s *Server) formatEvents(v eventQuery, events []node.StampedEvent) []byte {
	var b bytes.Buffer
	for _, e := range events {
		if v.format == "text" {
			s.writeEventLine(&b, e)
			continue
		}
		line, err := json.Marshal(s.toAPIEvent(e))
		if err != nil {
			continue // an Event has nothing that cannot be marshalled
		}
		b.Write(append(line, '\n'))
	}
	return b.Bytes()
}

func (s *Server) toAPIEvent(e node.StampedEvent) api.Event {
	event := api.Event{Number: paxos.Number(e.Number), Time: e.At.UTC().Format("2006-01-02T15:04:05.000000Z"),
		Node: s.Settings.ID, Kind: e.Kind.String(), Peer: e.Peer, Slot: e.Slot, Count: e.Count}
	if !e.Ballot.IsZero() {
		event.Ballot = e.Ballot.String()
	}
	if e.Reason != paxos.NoReason {
		event.Reason = e.Reason.String()
	}
	return event
}

// writeEventLine writes an event as a line of text. The event's number comes first, so that a script can ask for later
// events.
func (s *Server) writeEventLine(b *bytes.Buffer, e node.StampedEvent) {
	fmt.Fprintf(b, "%d %s %s %s", e.Number, e.At.UTC().Format("15:04:05.000"), s.Settings.ID, e.Kind)
	if e.Peer != "" {
		fmt.Fprintf(b, " peer=%s", e.Peer)
	}
	if !e.Ballot.IsZero() {
		fmt.Fprintf(b, " ballot=%v", e.Ballot)
	}
	if e.Slot != 0 {
		fmt.Fprintf(b, " slot=%d", e.Slot)
	}
	if e.Count != 0 {
		fmt.Fprintf(b, " count=%d", e.Count)
	}
	if e.Reason != paxos.NoReason {
		fmt.Fprintf(b, " reason=%v", e.Reason)
	}
	b.WriteByte('\n')
}
