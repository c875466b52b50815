// Package storetest gives tests a store in memory: a kv.Machine that applies each
// command at once, without a cluster, disks or sockets.
package storetest

import (
	"bytes"
	"context"
	"io"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/node"
	"paxos/internal/node/serve"
	"paxos/internal/security/tokens"
	"paxos/internal/store"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
)

// New makes a store that ends with the test, and a reader of its state.
func New(t testing.TB) (*store.Store, *store.Reader) {
	t.Helper()
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	settings := storeconfig.Flags(flags, paxos.ClientRole)
	if err := flags.Parse([]string{"--id", "client1", "--tick", "10ms"}); err != nil {
		t.Fatal(err)
	}
	role := &fakeRole{settings.ID, kv.New(), 0}
	role.apply(kv.Encode(kv.Open{}), "")
	// Raise the cluster version to paxos.Reads, the newest that this program supports.
	for version := paxos.FirstVersion + 1; version <= paxos.Reads; version++ { // as in every new cluster
		role.apply(kv.Encode(kv.Raise{Version: version}), "")
	}
	loop := node.New(node.Options{Role: role, Network: discardNetwork{}, Tick: settings.Tick, Now: time.Now})
	ctx, cancel := context.WithCancel(context.Background())
	n := &store.Shared{Settings: settings, Tokens: Tokens, Version: func() paxos.Number { return paxos.Reads },
		Node: &serve.Node{Settings: settings.Settings, Loop: loop, Started: time.Now(), Life: ctx,
			Budget: budget.New(budget.Limits{}, true)}}
	reader := store.NewReader(n, role.machine)
	reader.LogTime = logTime
	ended := make(chan error, 1)
	go func() { ended <- loop.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	s := store.New(n, reader, reads{reader})
	s.Applied = role.machine.Applied
	return s, reader
}

// reads implements store.Reads.
type reads struct{ *store.Reader }

func (r reads) Place(ctx context.Context, read store.Read, q kv.Queue, place store.Place) (store.Place, error) {
	ask := store.PlaceQuery{Queue: q, Name: place.Name, Token: place.Token, Brief: true}
	places, _, err := r.Places(ctx, read, ask, r.awaitRevision)
	if err != nil {
		return place, err
	}
	return place.In(places), nil
}

func (r reads) OpenState(ctx context.Context, by store.Caller, _ store.Source) (io.ReadCloser, error) {
	view, err := r.Applied(ctx, by)
	if err != nil {
		return nil, err
	}
	unrestricted, fail := view.Unrestricted()
	if fail != nil {
		return nil, store.FailureError(fail)
	}
	var state bytes.Buffer
	_, err = unrestricted.WriteTo(&state)
	return io.NopCloser(&state), err
}

// awaitRevision is a store.AwaitFunc that returns at any change.
func (r reads) awaitRevision(ctx context.Context, _ store.Caller, from kv.Revision, _ ...kv.Span) (kv.Revision, error) {
	return from, r.Loop.Await(ctx, func() bool { return r.Machine.Revision() >= from })
}

// Log writes a node's log to the test's log.
type Log struct{ testing.TB }

// Infof logs a line.
func (l Log) Infof(format string, args ...any) { l.Logf(format, args...) }

// Warnf logs a line.
func (l Log) Warnf(format string, args ...any) { l.Logf(format, args...) }

func logTime() paxos.LogTime { return paxos.LogTime(time.Now().UnixMilli()) }

// fakeRole stands in for a cluster: it applies each command at once, in memory.
type fakeRole struct {
	id       paxos.NodeID
	machine  *kv.Machine
	sequence paxos.Sequence
}

const session = 1

// apply applies a command in a slot of its own.
func (r *fakeRole) apply(body []byte, key string) paxos.Outcome {
	slot := r.machine.Applied()
	r.sequence++
	c := paxos.Command{Session: session, Sequence: r.sequence, Confirmed: r.sequence - 1, Admitted: slot,
		Client: r.id, Key: key, Body: body}
	outcomes, err := r.machine.Apply(paxos.Entry{Slot: slot,
		Value: paxos.Value{Time: logTime(), Commands: []paxos.Command{c}}})
	if err != nil {
		panic(err) // the store accepted a command that cannot be decoded
	}
	return outcomes[0]
}

func (r *fakeRole) Step(e paxos.Envelope) paxos.Effects {
	var answer paxos.Message
	switch m := e.Message.(type) {
	case paxos.Submit:
		o := r.apply(m.Body, m.Key)
		answer = paxos.Settled{Fate: paxos.FateKnown, Name: paxos.CommandName{Session: o.Session, Sequence: o.Sequence},
			Outcome: o}
	case paxos.AskRead:
		answer = paxos.ReadIs{Ready: true, Since: m.At}
	default:
		return paxos.Effects{}
	}
	return paxos.Effects{Send: []paxos.Envelope{{From: r.id, To: e.From, Message: answer}}}
}

func (r *fakeRole) Flush() paxos.Effects { return paxos.Effects{} }

// Tick implements paxos.Role: it ends leases that are due.
func (r *fakeRole) Tick() paxos.Effects {
	for _, body := range r.machine.Chores(logTime(), kv.History{}) {
		applyWithoutSession(r.machine, body)
	}
	return paxos.Effects{}
}

// applyWithoutSession applies a command that has no session, as a learner's own commands do.
func applyWithoutSession(m *kv.Machine, body []byte) {
	c := paxos.Command{Sequence: paxos.Sequence(m.Applied()), Body: body}
	value := paxos.Value{Time: logTime(), Commands: []paxos.Command{c}}
	if _, err := m.Apply(paxos.Entry{Slot: m.Applied(), Value: value}); err != nil {
		panic(err)
	}
}

func (r *fakeRole) Header() paxos.Header { return paxos.Header{Node: r.id} }

type discardNetwork struct{}

func (discardNetwork) Send([]paxos.Envelope) {}

// Tokens is store.Shared.Tokens for a node without gossip.
func Tokens() tokens.Source { return tokens.Source{Secrets: [][]byte{nil}} }
