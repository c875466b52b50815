package observe

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"paxos/client/api"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/wire/httpcall"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
)

// Source says which nodes there are, and how to reach them.
type Source struct {
	Targets  func() []diagnose.Target
	Nodes    *nodeclient.Client
	Platform diagnose.Platform
	// Deployment describes the platform and the active faults. The feed sends the result whenever its JSON changes.
	Deployment func() any
	Timing     Timing
}

// Timing has the settings from which an acceptor's election timer is computed.
type Timing struct{ Tick, Heartbeat, Election time.Duration }

// Get returns the body of a node's answer at path.
func (s *Source) Get(ctx context.Context, t diagnose.Target, path string) ([]byte, error) {
	if t.Address == "" {
		return nil, fmt.Errorf("gossip has not found %s", t.ID)
	}
	ctx, cancel := context.WithTimeout(ctx, diagnose.AnswerTimeout)
	defer cancel()
	body, err := s.Nodes.Fetch(ctx, t.Address, httpcall.Request{Method: http.MethodGet, Path: path})
	return body, httpcall.Cause(err)
}

func (s *Source) getJSON(ctx context.Context, t diagnose.Target, path string, into any) error {
	body, err := s.Get(ctx, t, path)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, into)
}

// processState returns why a node's process does not run, or "" if it runs or that is unknown.
func (s *Source) processState(id paxos.NodeID) string {
	if s.Platform.State == nil {
		return ""
	}
	return s.Platform.State(id)
}

// quickTimeout limits the wait for one node, while a user waits for the answers of all nodes.
const quickTimeout = 700 * time.Millisecond

// askAll returns the answers of the nodes that have one of the roles, in their order. It omits silent nodes.
func askAll[T any](ctx context.Context, s *Source, path string, roles ...paxos.RoleName) []*T {
	ctx, cancel := context.WithTimeout(ctx, quickTimeout)
	defer cancel()
	targets := s.Targets()
	answers := make([]*T, len(targets))
	var asking sync.WaitGroup
	for i, t := range targets {
		if slices.Contains(roles, t.Role) && s.processState(t.ID) == "" {
			asking.Go(func() {
				if answer := new(T); s.getJSON(ctx, t, path, answer) == nil {
					answers[i] = answer
				}
			})
		}
	}
	asking.Wait()
	return slices.DeleteFunc(answers, func(answer *T) bool { return answer == nil })
}

// Log returns a range of slots at every acceptor and learner that answers.
func (s *Source) Log(ctx context.Context, from paxos.Slot, limit int) []*api.Row {
	path := fmt.Sprintf("/slots?from=%d&limit=%d", from, limit)
	return askAll[api.Row](ctx, s, path, paxos.AcceptorRole, paxos.LearnerRole)
}

// Labels returns short descriptions of the votes in a range of slots, one for each slot and ballot.
func (s *Source) Labels(ctx context.Context, from paxos.Slot, limit int) []Label {
	all := []Label{}
	for _, answer := range askAll[Labels](ctx, s, fmt.Sprintf("/labels?from=%d&limit=%d", from, limit),
		paxos.AcceptorRole) {
		for _, l := range answer.Labels {
			if !slices.ContainsFunc(all, func(old Label) bool { return old.Slot == l.Slot && old.Ballot == l.Ballot }) {
				all = append(all, l)
			}
		}
	}
	return all
}

// SlotEvents returns the events about one slot that the nodes still keep, in the order of their clocks.
func (s *Source) SlotEvents(ctx context.Context, slot paxos.Slot) []api.Event {
	events := []api.Event{}
	for _, log := range askAll[nodeclient.Log](ctx, s, fmt.Sprintf("/view-logs?slot=%d&limit=40", slot),
		paxos.ProposerRole, paxos.AcceptorRole, paxos.LearnerRole, paxos.ClientRole) {
		if log.Role == paxos.ProposerRole {
			events = append(events, s.findPropose(ctx, log)...)
		}
		events = append(events, log.Events...)
	}
	SortEvents(events)
	return events
}

// findPropose returns the event "propose" that directly precedes the first event of log, if that first event is a
// leader's "accept". The event names no slot, so the query for the slot's events has missed it.
func (s *Source) findPropose(ctx context.Context, log *nodeclient.Log) []api.Event {
	targets := s.Targets()
	at := slices.IndexFunc(targets, func(t diagnose.Target) bool { return t.ID == log.Node })
	if at < 0 || len(log.Events) == 0 || log.Events[0].Kind != "accept" || log.Events[0].Number < 2 {
		return nil
	}
	var before nodeclient.Log
	path := fmt.Sprintf("/view-logs?since=%d&limit=1", log.Events[0].Number-2)
	if s.getJSON(ctx, targets[at], path, &before) != nil {
		return nil
	}
	return slices.DeleteFunc(before.Events, func(e api.Event) bool { return e.Kind != "propose" })
}

// SortEvents sorts events by time. The events of one turn keep their order.
func SortEvents(events []api.Event) {
	slices.SortStableFunc(events, func(a, b api.Event) int { return cmp.Compare(a.Time, b.Time) })
}
