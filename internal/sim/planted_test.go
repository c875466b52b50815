//go:build full

package sim

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/kv"
	"paxos/paxos"
)

// These tests plant (inject) one violation for each checker of the simulator, to show that the checker can fail. A
// World is one simulated run, and its objections are the violations found. The core is the quorum that is repaired
// first, after the faults. The judge (package audit) knows the chosen log.

// undecodableMessage is a message of an unknown kind.
type undecodableMessage struct{ paxos.Survey }

func (undecodableMessage) Kind() paxos.Kind { return 250 }

// processOf returns the process of a node.
func (w *World) processOf(id paxos.NodeID) *process { return w.byID[id][0].processes[0] }

// leader returns a process that leads.
func (w *World) leader() *process { return w.processOf(w.leaders()[0]) }

// answerCall makes c the first user's call, and delivers the answer m to it.
func (w *World) answerCall(c *call, m paxos.Settled) {
	u := w.users[0]
	c.kind, c.tries = put, 1
	u.call, u.answerer = c, w.processOf("client1")
	u.handleSettled(m)
}

// knownOutcome returns a client service's answer with the outcome o.
func knownOutcome(o paxos.Outcome) paxos.Settled {
	o.Slot = 3
	return paxos.Settled{Fate: paxos.FateKnown, Outcome: o}
}

// restartWithDamage stops a node, changes its disk, and starts it again.
func (w *World) restartWithDamage(id paxos.NodeID, damage func(h *host)) {
	h := w.byID[id][0]
	w.kill(h)
	damage(h)
	w.startProcess(h)
}

// lastAppliedCall returns the last user call that took effect and whose outcome sessions still remember, and the entry
// that applied it.
func (w *World) lastAppliedCall() (last *call, e paxos.Entry) {
	for _, key := range slices.Sorted(maps.Keys(w.calls)) {
		if c := w.calls[key]; c.applied && (last == nil || c.position.slot > last.position.slot) {
			last = c
		}
	}
	value, _ := w.judge.Chosen(last.position.slot)
	return last, paxos.Entry{Slot: last.position.slot, Value: value}
}

// violations holds, for each checker, a violation to inject into a healthy world. The checker must report it. If there
// is no objection at once, the test runs the world to its end. doc.go describes the checkers.
var violations = map[string]func(w *World){
	"acknowledged": func(w *World) {
		w.answerCall(&call{}, knownOutcome(paxos.Outcome{Verdict: paxos.Applied, Result: kv.EncodeResult(kv.Result{})}))
	},
	"idempotency": func(w *World) { w.answerCall(&call{}, knownOutcome(paxos.Outcome{Verdict: paxos.KeyReused})) },
	"result": func(w *World) {
		w.answerCall(&call{applied: true},
			knownOutcome(paxos.Outcome{Verdict: paxos.Applied, Result: []byte("no result")}))
	},
	"not-applied": func(w *World) {
		c, _ := w.lastAppliedCall()
		w.answerCall(c, paxos.Settled{Fate: paxos.FateNotApplied})
	},
	"linearizable": func(w *World) {
		for _, c := range w.history {
			if c.kind == read && c.status == done {
				c.value = "that nobody wrote"
			}
		}
		w.checkHistory()
	},
	"stale-read": func(w *World) {
		w.acked = append(w.acked, ackedWrite{w.now, 1 << 40})
		w.checkFresh(&call{begun: w.now + 1}, w.processOf("learner1"))
	},
	// The state is within the read's maximum age, but the learner reports an age that is too low.
	"age": func(w *World) {
		p := w.processOf("learner1")
		w.acked = append(w.acked, ackedWrite{w.now, 1 << 40})
		askedAt := p.clockAt(w.now + second)
		if w.checkAge(&call{askedAt: askedAt, maxAge: 2 * int64(time.Second)}, p,
			askedAt-2*int64(time.Second)); len(w.objections) > 0 {
			panic("the checker rejects a state whose age is within the limit and reported correctly")
		}
		w.checkAge(&call{askedAt: askedAt, maxAge: 2 * int64(time.Second)}, p, askedAt)
	},
	// The users have written keys with this prefix, and the quota has counted none.
	"quota": func(w *World) {
		w.checkQuota(w.processOf("learner1").machine, kv.QuotaUsage{Quota: kv.Quota{Prefix: "k"}}, 1)
	},
	"renewal": func(w *World) {
		c := &call{kind: keepAlive, lease: 5}
		w.calls["planted"], w.leases.alive[5] = c, true
		slot := w.leases.lastSlot + 1
		w.leases.checkEntry(w, w.processOf("learner1").machine,
			&paxos.Entry{Slot: slot, Value: paxos.Value{Commands: []paxos.Command{{Key: "planted"}}}},
			[]paxos.Outcome{{Verdict: paxos.Applied, Slot: slot, Result: kv.EncodeResult(kv.Result{Failure: &kv.Failure{Code: kv.FailNoLease, Detail: "planted"}})}})
	},
	"once": func(w *World) {
		c, e := w.lastAppliedCall()
		c.position.position += 7
		e.Slot = w.processOf("learner1").machine.Applied()
		if _, err := w.processOf("learner1").machine.Apply(e); err != nil {
			panic(err)
		}
	},
	"lease": func(w *World) {
		w.leases.due[5] = []renewal{{from: 1, ttl: 1, due: 1 << 60}}
		w.leases.checkExpiry(w, w.processOf("learner1").machine, 5, 100, 7)
	},
	"log-time": func(w *World) {
		p := w.leader()
		w.leases.latestTime = 1 << 60
		w.checkProposals(p, paxos.Accept{Ballot: p.evidence.ballot, Chosen: w.highestSlot,
			Proposals: []paxos.Proposal{{Slot: w.highestSlot + 1}}})
	},
	"session": func(w *World) {
		w.leases.checkConfirmations(w, w.processOf("learner1").machine, &paxos.Entry{Slot: w.leases.lastSlot + 1,
			Value: paxos.Value{Commands: []paxos.Command{{Session: 5, Sequence: 9}}}},
			[]paxos.Outcome{{Verdict: paxos.Confirmed}})
	},
	"counted": func(w *World) {
		p := w.leader()
		w.checkBallot(p, paxos.Ballot{Number: 1 << 20, Proposer: p.host.id}, 1)
	},
	"preempted": func(w *World) {
		p := w.leader()
		p.evidence.preempted = p.evidence.ballot
		w.checkBallot(p, p.evidence.ballot, 1)
	},
	"window": func(w *World) {
		p := w.leader()
		w.checkLeaderMessage(p, paxos.Accept{Ballot: p.evidence.ballot, Chosen: 1,
			Proposals: []paxos.Proposal{{Slot: w.highestSlot + 1000, Value: paxos.Value{Time: 1 << 60}}}})
	},
	"turn": func(w *World) {
		p := w.leader()
		ballot := p.proposer.Status().Ballot
		p.finishRequests = []finishRequest{{learner: "learner1", ballot: ballot, first: 2}}
		for range 5 {
			p.Turned(w.clock(), 1, []paxos.Event{{Kind: paxos.EventFinish, Ballot: ballot, Slot: 9}})
		}
	},
	"codec": func(w *World) {
		w.encodeAndDecode(w.leader(), w.leader().role.Header().Envelope("acceptor1", undecodableMessage{}))
	},
	"broken": func(w *World) { w.handleFatalError(w.processOf("learner1"), errors.New("a broken invariant")) },
	"start": func(w *World) {
		w.restartWithDamage("learner1", func(h *host) { mustWriteFile(h, dir+"/identity", []byte("no identity")) })
	},
	"mute": func(w *World) { w.restartWithDamage("acceptor1", func(h *host) { h.disk = newDisk() }) },
	"snapshot": func(w *World) {
		w.restartWithDamage("learner1", func(h *host) {
			for _, name := range h.disk.Files() {
				if content, err := h.disk.Content(name); strings.HasSuffix(name, ".snapshot") && err == nil {
					content[len(content)/2] ^= 4
					mustWriteFile(h, name, content)
				}
			}
		})
	},
	// A leader uses checksums before the cluster's version allows them.
	"form": func(w *World) {
		w.checkEncodingAt(paxos.ChecksumsVersion-1, w.leader(), &paxos.Proposal{Value: paxos.Value{Checksums: true}})
	},
	// A learner proposes on its own to remove a disk that still answers its surveys.
	"healing": func(w *World) {
		c := w.members().Configuration
		w.processOf("learner1").learner.Change(paxos.Configure{Base: c.At, Set: paxos.NewSet(c.Disks[1:], c.Learners)})
	},
	// The leader runs for election in a configuration whose only disk no node has heard from.
	"ready": func(w *World) {
		p, c := w.leader(), w.members().Configuration
		set := paxos.NewSet([]paxos.StoreOf{{Acceptor: "acceptor4", Store: 4}}, c.Learners)
		next, _ := w.members().Configure(&paxos.Configure{Base: c.At, Set: set}, paxos.Position{Slot: w.highestSlot})
		p.proposer.Known().Take(p.role.Header().Cluster, next.Configuration)
		w.checkLeaderMessage(p, paxos.Prepare{Ballot: paxos.Ballot{Config: 1, Number: 9, Proposer: p.host.id}})
	},
	"panic": func(w *World) { w.drop = func(paxos.Envelope) bool { panic("planted") } },
	// No read is answered any more.
	"liveness": func(w *World) {
		w.drop = func(e paxos.Envelope) bool {
			_, is := e.Message.(paxos.ReadIs)
			return is && w.coreHealed && !w.allHealed
		}
	},
	// A learner outside the core gets no messages, and so misses the core's writes.
	"convergence": func(w *World) {
		w.drop = func(e paxos.Envelope) bool {
			to := w.byID[e.To]
			return w.coreHealed && to != nil && to[0].role == paxos.LearnerRole && !to[0].core
		}
	},
	// A learner's state comes from a value other than the chosen one in one slot.
	"state": func(w *World) {
		p := w.processOf("learner1")
		other := kv.New(kv.Options{SnapshotSlots: w.scenario.SnapshotSlots})
		for slot := paxos.Slot(1); slot < p.machine.Applied(); slot++ {
			value, _ := w.judge.Chosen(slot)
			if slot == 5 {
				value.Commands = nil
			}
			if _, err := other.Apply(paxos.Entry{Slot: slot, Value: value}); err != nil {
				panic(err)
			}
		}
		p.machine.Machine = storeMachine{Machine: other}
		w.checkStates()
	},
	// No node hears the old disk, so none can refuse it.
	"clone": func(w *World) {
		h := w.byID["acceptor1"][0]
		w.image = &diskImage{h, h.disk.Clone()}
		w.runUntil(w.now+10*second, nil)
		w.drop = func(e paxos.Envelope) bool { return h.diskLost && e.From == h.id }
		w.rollBackDisk()
	},
}

func mustWriteFile(h *host, name string, content []byte) {
	if err := h.disk.Put(name, content); err != nil {
		panic(err)
	}
}

func TestEveryCheckerReportsItsPlantedViolation(t *testing.T) {
	for checker, plant := range violations {
		t.Run(checker, func(t *testing.T) {
			s := faultFreeScenario(3)
			s.SnapshotSlots, s.Safety = 15, 12*second
			if checker == "healing" || checker == "ready" {
				s.Members = &Members{HealTicks: 40}
			}
			w := newWorld(&s, nil)
			if w.runUntil(8*second, nil); len(w.objections) > 0 || w.counts.Writes < 50 || w.counts.Reads < 20 {
				t.Fatalf("before anything is planted: %v, %d writes, %d reads", w.objections, w.counts.Writes,
					w.counts.Reads)
			}
			if plant(w); len(w.objections) == 0 {
				w.run()
			}
			if len(w.objections) == 0 || w.objections[0].Checker != checker {
				t.Errorf("objections = %v, want the first from the checker %q", w.objections, checker)
			}
		})
	}
}

// Without a planted violation, nothing shows that a checker can fail.
func TestEveryCheckerHasAPlantedViolation(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	checkers := map[string]bool{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`w\.object\(([^,]*),`).FindAllStringSubmatch(string(text), -1) {
			if name, ok := strings.CutPrefix(m[1], `"`); ok && !strings.HasSuffix(file, "_test.go") {
				checkers[strings.TrimSuffix(name, `"`)] = true
			} else if m[1] != "o.Checker" {
				t.Errorf("%s: the checker %s is not a plain name", file, m[1])
			}
		}
	}
	want := slices.Sorted(maps.Keys(checkers))
	if got := slices.Sorted(maps.Keys(violations)); !slices.Equal(got, want) || len(want) < 20 {
		t.Errorf("violations are planted for %v, but the checkers are %v", got, want)
	}
}
