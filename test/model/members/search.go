package members

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// A model is a state machine with an invariant.
type model[S comparable] interface {
	start() S
	// steps calls next for every step that is possible in s.
	steps(s S, next stepFunc[S])
	// violation says which invariant s breaks, or returns "".
	violation(s S) string
}

// A liveModel also promises progress: from every state that requires progress, guaranteed steps can reach the goal.
type liveModel[S comparable] interface {
	requiresProgress(s S) bool
	isGoal(s S) bool
}

// A stepFunc receives the state after a step, and a description of the step as for fmt.Printf.
type stepFunc[S comparable] func(kind stepKind, after S, format string, args ...any)

type stepKind bool

const (
	guaranteed stepKind = true  // the nodes take this step sooner or later
	optional   stepKind = false // a fault, a delay or an operator: progress must not need it
)

// A result is the outcome of a search or of random walks.
type result struct {
	states    int // distinct states of a search, or steps of all walks
	violation string
	trace     []string
}

// search visits all states breadth first, so the trace of a violation is a shortest one.
func search[S comparable](m model[S]) result {
	live, isLive := m.(liveModel[S])
	states, parents := []S{m.start()}, []int32{0}
	index := map[S]int32{m.start(): 0}
	predecessors := map[int32][]int32{} // the states with a guaranteed step to each state
	failure := func(at int32, violation string) result {
		path := []S{states[at]}
		for ; at != 0; at = parents[at] {
			path = append(path, states[parents[at]])
		}
		slices.Reverse(path)
		return result{len(states), violation, describe(m, path)}
	}
	for at := int32(0); int(at) < len(states); at++ {
		if violation := m.violation(states[at]); violation != "" {
			return failure(at, violation)
		}
		m.steps(states[at], func(kind stepKind, after S, _ string, _ ...any) {
			to, seen := index[after]
			if !seen {
				to = int32(len(states))
				index[after] = to
				states, parents = append(states, after), append(parents, at)
			}
			if isLive && kind == guaranteed {
				predecessors[to] = append(predecessors[to], at)
			}
		})
	}
	if isLive {
		if at := firstStuck(live, states, predecessors); at >= 0 {
			return failure(at, "no progress: from here the rules never reach their goal")
		}
	}
	return result{states: len(states)}
}

// firstStuck returns the first state that requires progress and cannot reach the goal, or -1.
func firstStuck[S comparable](m liveModel[S], states []S, predecessors map[int32][]int32) int32 {
	reachesGoal := make([]bool, len(states))
	var queue []int32
	for at, s := range states {
		if m.isGoal(s) {
			queue = append(queue, int32(at))
		}
	}
	for ; len(queue) > 0; queue = queue[1:] {
		if at := queue[0]; !reachesGoal[at] {
			reachesGoal[at] = true
			queue = append(queue, predecessors[at]...)
		}
	}
	for at, s := range states {
		if !reachesGoal[at] && m.requiresProgress(s) {
			return int32(at)
		}
	}
	return -1
}

// walkLength is the most steps of one random walk.
const walkLength = 80

// walk takes random walks with the seeds 1 to walks. It checks the invariant, but not progress.
func walk[S comparable](m model[S], walks int) result {
	var r result
	var choices []S
	for seed := 1; seed <= walks; seed++ {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		for path := []S{m.start()}; len(path) <= walkLength; r.states++ {
			s := path[len(path)-1]
			if violation := m.violation(s); violation != "" {
				return result{r.states, fmt.Sprintf("%s (seed %d)", violation, seed), describe(m, path)}
			}
			choices = choices[:0]
			m.steps(s, func(_ stepKind, after S, _ string, _ ...any) {
				if after != s {
					choices = append(choices, after)
				}
			})
			if len(choices) == 0 {
				break
			}
			path = append(path, choices[random.IntN(len(choices))])
		}
	}
	return r
}

// describe returns a line for each step of the path.
func describe[S comparable](m model[S], path []S) []string {
	lines := make([]string, len(path)-1)
	for i := range lines {
		m.steps(path[i], func(_ stepKind, after S, format string, args ...any) {
			if after == path[i+1] && lines[i] == "" {
				lines[i] = fmt.Sprintf(format, args...)
			}
		})
	}
	return lines
}
