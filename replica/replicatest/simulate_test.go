package replicatest_test

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/replica/replicatest"
)

// guests is a state machine that keeps a guest list. The field bug selects a deliberate fault.
type guests struct {
	bug     string
	Present map[string]bool
	Visits  int
	Last    int64
}

func (g *guests) Apply(command []byte) []byte {
	verb, name, _ := strings.Cut(string(command), " ")
	switch {
	case verb == "enter":
		g.Present[name], g.Visits = true, g.Visits+1
		if g.bug == "clock" {
			g.Last = time.Now().Unix() / 3600 // differs only in the state, not in any result
		}
	case verb == "leave" && g.bug == "panic" && g.Present[name]:
		panic("nobody leaves")
	case verb == "leave":
		delete(g.Present, name)
	case g.bug == "map order":
		return fmt.Append(nil, slices.Collect(maps.Keys(g.Present)))
	default:
		return fmt.Append(nil, slices.Sorted(maps.Keys(g.Present)))
	}
	return nil
}

// Snapshot writes the names in map order, which is allowed.
func (g *guests) Snapshot(w io.Writer) error {
	s := guestSnapshot{slices.Collect(maps.Keys(g.Present)), g.Visits, g.Last}
	if g.bug == "missing field" {
		s.Visits = 0
	}
	return json.NewEncoder(w).Encode(s)
}

type guestSnapshot struct {
	Names  []string
	Visits int
	Last   int64
}

func (g *guests) Restore(r io.Reader) error {
	var s guestSnapshot
	err := json.NewDecoder(r).Decode(&s)
	if g.bug != "stale state" {
		clear(g.Present)
	}
	for _, name := range s.Names {
		g.Present[name] = true
	}
	g.Visits, g.Last = s.Visits, s.Last
	return err
}

type view struct{ guests }

func (v view) WriteTo(w io.Writer) (int64, error) { return 0, v.Snapshot(w) }

func (g *guests) Freeze() io.WriterTo {
	v := view{*g}
	if g.bug != "shared freeze" {
		v.Present = maps.Clone(g.Present)
	}
	return v
}

func simulation(bug string) replicatest.Simulation[*guests] {
	return replicatest.Simulation[*guests]{
		New: func() *guests { return &guests{bug: bug, Present: map[string]bool{}} },
		Command: func(r *rand.Rand) []byte {
			return fmt.Appendf(nil, "%s %c", []string{"enter", "leave", "list"}[r.IntN(3)], 'a'+r.IntN(5))
		},
	}
}

func TestStateSelectsWhatIsCompared(t *testing.T) {
	s := simulation("missing field")
	s.State, s.Seeds = func(g *guests) any { return g.Present }, 2
	replicatest.Simulate(t, s)
}
