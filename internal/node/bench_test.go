package node_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"paxos/internal/node"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// discardIO discards everything that it is given.
type discardIO struct{}

func (discardIO) Keep([]paxos.Record) error { return nil }
func (discardIO) Send([]paxos.Envelope)     {}

// constantRole is a role that allocates as little as possible. It returns one record and one answer for every message.
type constantRole struct {
	fakeRole
	out paxos.Effects
}

func newConstantRole() *constantRole {
	p := &constantRole{out: paxos.Effects{Persist: []paxos.Record{paxos.PromisedRecord{}},
		Send:   []paxos.Envelope{header.Envelope("p1", paxos.Init{})},
		Events: []paxos.Event{{Kind: paxos.EventPromise}}}}
	p.step = func(paxos.Envelope) paxos.Effects { return p.out }
	return p
}

func newDiscardLoop(r paxos.Role) *node.Loop {
	return node.New(node.Options{Role: r, Store: discardIO{}, Network: discardIO{}, Tick: time.Hour, Now: time.Now})
}

// BenchmarkTurn measures one turn of the loop, for batches of several sizes.
func BenchmarkTurn(b *testing.B) {
	for _, size := range []int{1, 64, 512} {
		b.Run(fmt.Sprintf("messages=%d", size), func(b *testing.B) {
			l, batch := newDiscardLoop(newConstantRole()), batchOf(size)
			b.ReportAllocs()
			for b.Loop() {
				testutil.Must(b, l.Turn(batch, 0))
			}
		})
	}
}

func batchOf(size int) []node.Item {
	batch := make([]node.Item, size)
	for i := range batch {
		batch[i].Envelope = heartbeat(i)
	}
	return batch
}

// BenchmarkDo measures a request to a running loop, including its answer.
func BenchmarkDo(b *testing.B) {
	l := newDiscardLoop(&fakeRole{step: echo})
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() { _ = l.Run(ctx) }()
	question := heartbeat(1)
	b.Run("one", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			_, err := l.Do(ctx, question)
			testutil.Must(b, err)
		}
	})
	b.Run("many", func(b *testing.B) {
		b.ReportAllocs()
		b.SetParallelism(64)
		b.RunParallel(func(pb *testing.PB) {
			for pb.Next() {
				if _, err := l.Do(ctx, question); err != nil {
					b.Error(err)
				}
			}
		})
	})
}

// A turn allocates only the chunk of its events and their list, however many messages it has.
func TestTurnAllocatesAtMostTwice(t *testing.T) {
	l, batch := newDiscardLoop(newConstantRole()), batchOf(256)
	got := testing.AllocsPerRun(50, func() { testutil.Must(t, l.Turn(batch, 0)) })
	if got > 2 {
		t.Errorf("a turn of %d messages allocates %.0f times", len(batch), got)
	}
	idle := newDiscardLoop(&fakeRole{})
	if got := testing.AllocsPerRun(50, func() { testutil.Must(t, idle.Turn(nil, 1)) }); got > 0 {
		t.Errorf("a tick in which nothing happens allocates %.0f times", got)
	}
}
