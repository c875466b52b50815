package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"paxos/client"
	"paxos/client/api"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/sleep"
	"paxos/internal/ctl/cli"
	"paxos/internal/kv"
	"paxos/paxos"
)

// supplyPause is the time between two polls of learners that wait for a value.
const supplyPause = 100 * time.Millisecond

// supplier repairs learners that have lost values to disk damage. It sends them the values from the source, the old
// state that is being restored. An ordinary write would not work, because a learner applies no write while it waits for
// a value.
type supplier struct {
	env     *cli.Env
	cluster *cli.Cluster
	states  []*kv.View // the source's State and Base

	sent     map[delivery]bool
	repaired map[string]bool // keys for which a value was sent
	// unblockedKeys holds the keys whose current values were sent to a waiting learner. The learner then applies the
	// commands that were blocked. These may change the keys, so writing the source's values could undo those commands.
	unblockedKeys map[string]bool
}

func newSupplier(u *undoRun) *supplier {
	s := &supplier{env: u.Env, cluster: u.cluster, states: []*kv.View{u.source.State}, sent: map[delivery]bool{},
		repaired: map[string]bool{}, unblockedKeys: map[string]bool{}}
	if u.source.Base != nil {
		s.states = append(s.states, u.source.Base)
	}
	return s
}

// delivery is one value for one learner.
type delivery struct {
	address, key string
	revision     paxos.Number
}

// learnerLosses is a learner's answer to GET /repair.
type learnerLosses struct {
	api.Losses
	address string
}

// run sends the learners each lost value that the source has, until a learner can make progress. It loops because a
// slot may need several values, and a learner reports one at a time. run fails if all learners wait for a value that
// the source lacks.
func (s *supplier) run(ctx context.Context) error {
	// Ignore the error: a user who cannot reach the learners may still write keys. If the cluster is down, the write
	// fails.
	addresses, _ := s.env.AddressesOf(ctx, s.cluster, paxos.LearnerRole)
	timeout := cmp.Or(s.env.Timeout, WriteTimeout)
	for end := time.Now().Add(timeout); ; {
		learners, err := s.fetchLosses(ctx, addresses)
		if err != nil {
			return err
		}
		before := len(s.sent)
		for _, l := range learners {
			if err := s.supply(ctx, l); err != nil {
				return err
			}
		}
		isUnblocked := func(l learnerLosses) bool { return !l.Waits }
		switch {
		case len(s.sent) > before:
			end = time.Now().Add(timeout)
		case len(learners) == 0 || slices.ContainsFunc(learners, isUnblocked): // the others catch up from that learner
			return nil
		case !slices.ContainsFunc(learners, s.mayProgress):
			return s.errValueNotInSource(learners[0].Values[0])
		case time.Now().After(end):
			return exit.Errorf(exit.Unavailable, "see paxosctl explain, and repeat the command",
				"the learners still wait for a damaged value")
		}
		if !sleep.For(ctx, supplyPause) {
			return context.Cause(ctx)
		}
	}
}

// fetchLosses asks each learner for its lost values, and returns the answers. It fails only if no learner answers, and
// a learner that waits for a value has denied access.
func (s *supplier) fetchLosses(ctx context.Context, addresses []string) (learners []learnerLosses, refusal error) {
	ctx, cancel := context.WithTimeout(ctx, s.cluster.AnswerTimeout())
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, address := range addresses {
		wg.Go(func() {
			losses, err := s.cluster.Nodes.Losses(ctx, address)
			isStuck := errors.Is(err, client.ErrDenied) && s.lacksValue(ctx, address)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				learners = append(learners, learnerLosses{losses, address})
			} else if isStuck {
				refusal = fmt.Errorf("the learner at %s waits for a lost value: %w", address, err)
			}
		})
	}
	if wg.Wait(); len(learners) > 0 {
		return learners, nil
	}
	return nil, refusal
}

func (s *supplier) lacksValue(ctx context.Context, address string) bool {
	health, _ := s.cluster.Nodes.Health(ctx, address) // an unhealthy learner also returns its state
	state, _ := api.DecodeRoleState(health.State)
	return state.LacksValue
}

// supply sends a learner each of its lost values that the source has. It sends no value twice.
func (s *supplier) supply(ctx context.Context, l learnerLosses) error {
	for _, lost := range l.Values {
		d := delivery{l.address, string(lost.Key), lost.Revision}
		value := s.findValue(lost)
		if value == "" || s.sent[d] {
			continue
		}
		callCtx, cancel := context.WithTimeout(ctx, cmp.Or(s.env.Timeout, WriteTimeout))
		err := s.cluster.Nodes.SupplyValue(callCtx, l.address, value)
		if cancel(); err != nil && !errors.Is(err, client.ErrNotFound) { // another learner may have been faster
			return fmt.Errorf("hand the value of %s to the learner at %s: %w", human.Cell(d.key), l.address, err)
		}
		s.sent[d], s.repaired[d.key] = true, true
		if l.Waits && lost.Current {
			s.unblockedKeys[d.key] = true
		}
	}
	return nil
}

// findValue returns the source's copy of a lost value, or "" if it has none.
func (s *supplier) findValue(lost api.LostValue) (value string) {
	for _, state := range s.states {
		if value == "" {
			value = state.CopyOf(string(lost.Key), kv.Revision(lost.Revision), uint64(lost.Hash))
		}
	}
	return value
}

// mayProgress reports whether a waiting learner may still make progress. It is false if the learner waits for a value
// that the source lacks.
func (s *supplier) mayProgress(l learnerLosses) bool {
	return len(l.Values) == 0 || !l.Values[0].Awaited || s.findValue(l.Values[0]) != ""
}

func (s *supplier) errValueNotInSource(lost api.LostValue) error {
	key, progress := string(lost.Key), "nothing was changed"
	if len(s.repaired) > 0 {
		progress = "the lost values of " + human.Count(len(s.repaired), "key") + " were handed over"
	}
	return exit.Errorf(exit.Unavailable, progress+"; name a source that has this value in paxosctl restore --exact "+
		"--prefix "+human.Quote(key)+" SOURCE..., or give the key up with paxosctl recover --skip-lost-values",
		"the learners wait for the value that %s got at revision %d, which is not among the selected values",
		human.Cell(key), lost.Revision)
}
