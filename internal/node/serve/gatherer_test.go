package serve

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/node"
	"paxos/internal/wire/calls"
	"paxos/paxos"
)

// idleRole ignores all input.
type idleRole struct{}

func (idleRole) Step(paxos.Envelope) paxos.Effects { return paxos.Effects{} }
func (idleRole) Flush() paxos.Effects              { return paxos.Effects{} }
func (idleRole) Tick() paxos.Effects               { return paxos.Effects{} }
func (idleRole) Header() paxos.Header              { return paxos.Header{} }

func TestGathererHoldsRequestsWhileCallersAreWaking(t *testing.T) {
	const callers = 3 * MaxHeld
	for name, release := range map[string]func(*Gatherer[int]){
		"until the last caller has run": func(g *Gatherer[int]) { g.CountWaking(-1) },
		"until the time is over":        func(*Gatherer[int]) { <-time.After(calls.BatchDelay(callers)) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				loop := node.New(node.Options{Role: idleRole{}, Tick: time.Hour, Now: time.Now})
				go func() { _ = loop.Run(t.Context()) }()
				var sizes []int
				g := NewGatherer(&Node{Loop: loop}, func(to []node.Question, list []int) []node.Question {
					sizes = append(sizes, len(list))
					return to
				}, nil)
				g.CountWaking(callers)
				for i := range callers - 1 {
					g.CountWaking(-1)
					g.Add(t.Context(), time.Second, 1, i)
					synctest.Wait()
				}
				release(g)
				if synctest.Wait(); !slices.Equal(sizes, []int{callers - 1}) {
					t.Errorf("the batches have %v requests, want one batch of %d", sizes, callers-1)
				}
			})
		})
	}
}
