package node_test

import (
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"paxos/acceptor"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/node"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// crashingAcceptor runs an acceptor on one disk through many starts. A turn's messages are sent only if its records
// were synced.
type crashingAcceptor struct {
	t        *testing.T
	rng      *rand.Rand
	disk     *memfs.Disk
	acceptor *acceptor.Acceptor
	store    *node.Disk
	slot     paxos.Slot
	sent     []lifeReport // the messages sent since this start
}

// lifeReport is the part of an acceptor's message by which an observer (a paxos.Lives) detects a clone: the disk's id
// and its counts of starts and records.
type lifeReport struct {
	store paxos.StoreID
	life  paxos.Life
}

// observe passes a report to the observer l, and reports whether l still trusts the disk.
func observe(l *paxos.Lives, report lifeReport) bool { return l.Hear("a1", report.store, report.life) }

// start starts a process. It returns false if the power fails first.
func (v *crashingAcceptor) start() bool {
	d, found, err := node.OpenDisk(v.disk, dir, "a1", smallSegments)
	if err != nil {
		return false
	}
	if found.Mute != "" {
		v.t.Fatalf("an ordinary disk does not vote: %s", found.Mute)
	}
	cfg := memberConfig
	cfg.Starts, cfg.Run = paxos.Number(d.Starts()), paxos.StartID(v.rng.Uint64())
	cfg.FreshStore = paxos.StoreID(v.rng.Uint64())
	cfg.Snapshots, cfg.TruncateSlots = 1, 1
	v.acceptor, v.store, v.sent = acceptor.Recover(cfg, found.Identity, found.Records), d, nil
	if why := v.acceptor.WhyNotVoting(); found.Identity.Standing == paxos.Member && why != "" {
		v.t.Fatalf("an ordinary acceptor does not vote: %s", why)
	}
	return true
}

// randomMessage returns a random message for an acceptor. Ballots increase with the slots.
func (v *crashingAcceptor) randomMessage() (from paxos.NodeID, m paxos.Message) {
	b := paxos.Ballot{Number: paxos.Number(v.slot) + paxos.Number(v.rng.IntN(2)), Proposer: "p1", Start: 1}
	switch v.rng.IntN(8) {
	case 0:
		return "p1", paxos.Prepare{Ballot: b, First: 1}
	case 1:
		return "p1", paxos.Survey{}
	case 2:
		return "l1", paxos.Highest{}
	case 3:
		return "l1", paxos.CatchUp{First: 1}
	case 4:
		return "p1", paxos.Heartbeat{Ballot: b}
	case 5:
		last := v.slot - min(v.slot, paxos.Slot(v.rng.IntN(4)))
		return "l1", paxos.Kept{Store: 21, Last: last, Previous: last}
	}
	v.slot++
	value := paxos.Value{Time: 1, Commands: []paxos.Command{{Session: 1, Sequence: 1,
		Body: make([]byte, v.rng.IntN(900))}}}
	return "p1", paxos.Accept{Ballot: b, Proposals: []paxos.Proposal{{Slot: v.slot, Value: value}}}
}

// turn runs one turn of the loop, and reports whether the process is still alive.
func (v *crashingAcceptor) turn() bool {
	var persist []paxos.Record
	var send []paxos.Envelope
	take := func(out paxos.Effects) {
		persist, send = append(persist, out.Persist...), append(send, out.Send...)
	}
	if v.acceptor.Status().Standing != paxos.Member {
		take(v.acceptor.Step(paxos.Envelope{From: "user", To: "a1", Config: config.Stamp(), Message: paxos.Init{}}))
	}
	for range 1 + v.rng.IntN(3) {
		from, m := v.randomMessage()
		take(v.acceptor.Step(paxos.Envelope{From: from, To: "a1",
			Cluster: v.acceptor.Header().Cluster, Config: config.Stamp(), Message: m}))
	}
	take(v.acceptor.Flush())
	if v.store.Keep(persist) != nil {
		return false
	}
	for _, e := range send {
		m := reflect.ValueOf(e.Message)
		if life := m.FieldByName("Life"); life.IsValid() {
			v.sent = append(v.sent, lifeReport{m.FieldByName("Store").Interface().(paxos.StoreID),
				life.Interface().(paxos.Life)})
		}
	}
	return true
}

// stopRandomly ends the process by a clean close, a kill or a power failure.
func (v *crashingAcceptor) stopRandomly() {
	switch v.rng.IntN(3) {
	case 0:
		testutil.Must(v.t, v.store.Close())
	case 1:
		v.disk.Kill()
	default:
		v.disk.Crash(v.rng.IntN)
	}
}

// The power may fail at any disk operation, even during a recovery. Messages may arrive late, twice and in any order.
// No observer may mistake such a disk for a clone.
func TestCrashingDiskIsNeverTakenForAClone(t *testing.T) {
	reports, starts, cuts, dropped := 0, 0, 0, 0
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 21))
		v := &crashingAcceptor{t: t, rng: rng, disk: memfs.NewWith(dir)}
		var all []lifeReport
		var inOrder paxos.Lives
		for range 12 {
			if rng.IntN(4) > 0 {
				cutPowerAt(v.disk, 1+rng.IntN(120))
			}
			alive := v.start()
			for n := rng.IntN(12); alive && n > 0; n-- {
				before := len(v.sent)
				alive = v.turn()
				for _, report := range v.sent[before:] {
					if report.store != 0 && !observe(&inOrder, report) {
						t.Fatalf("seed %d: the observer refuses %+v, although reports arrive in order: %s",
							seed, report, inOrder.Why("a1", report.store))
					}
				}
				all = append(all, v.sent[before:]...)
			}
			if starts++; alive {
				v.stopRandomly()
			} else {
				cuts++
				v.disk.Crash(rng.IntN)
			}
			for range 2 {
				checkShuffledReports(t, rng, all, seed)
			}
		}
		reports += len(all)
		if !strings.Contains(strings.Join(v.disk.Files(), " "), "/data/0000000000000001.wal") {
			dropped++
		}
	}
	if reports < 10_000 || cuts < 500 || starts-cuts < 500 || dropped < 50 {
		t.Fatalf("%d reports of %d starts, %d of them cut off, and %d disks dropped a segment: too little coverage",
			reports, starts, cuts, dropped)
	}
}

// checkShuffledReports passes the reports to an observer in random order and with repeats. The observer must not refuse
// the disk.
func checkShuffledReports(t *testing.T, rng *rand.Rand, all []lifeReport, seed uint64) {
	t.Helper()
	var l paxos.Lives
	for range len(all) {
		report := all[rng.IntN(len(all))]
		if observe(&l, report); l.Why("a1", report.store) != "" {
			t.Fatalf("seed %d: an ordinary disk is refused: %s", seed, l.Why("a1", report.store))
		}
	}
}

// runPast runs turns until the acceptor reports a journal position greater than above.
func (v *crashingAcceptor) runPast(above paxos.Number) {
	for n := 0; ; n++ {
		if n > 1000 {
			v.t.Fatalf("the journal position did not advance in %d turns", n)
		}
		if !v.turn() {
			v.t.Fatal("a turn failed without an injected fault")
		}
		if k := len(v.sent); k > 0 && v.sent[k-1].life.Position > above {
			return
		}
	}
}

// The test takes an image of a disk, and lets the acceptor continue. It then starts the image, in place of the disk or
// beside it. An observer that has heard one of the two must not count the other.
func TestObserverTrustsADiskOrItsImageButNotBoth(t *testing.T) {
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 22))
		v := &crashingAcceptor{t: t, rng: rng, disk: memfs.NewWith(dir)}
		v.start()
		for v.runPast(0); rng.IntN(2) == 0; v.runPast(0) {
			v.stopRandomly()
			v.start()
		}
		image := &crashingAcceptor{t: t, rng: rng, disk: v.disk.Clone(), slot: v.slot}
		common := v.acceptor.Status().Life.Position
		restarts := rng.IntN(3)
		for range restarts {
			v.runPast(common)
			v.stopRandomly()
			v.start()
		}
		v.runPast(common)
		if restarts > 0 {
			v.runPast(v.sent[0].life.Began)
		}
		countAccepted := func(l *paxos.Lives, reports []lifeReport, from paxos.Number) (counted int) {
			for _, report := range reports {
				if observe(l, report) && report.life.Position > from {
					counted++
				}
			}
			return counted
		}
		var first, second paxos.Lives
		if countAccepted(&first, v.sent, common) == 0 {
			t.Fatalf("seed %d: the observer accepts no report of the original disk", seed)
		}
		// Restart the image until its start count matches the disk's.
		for range restarts + 1 {
			image.start()
			image.runPast(common)
			if countAccepted(&first, image.sent, 0) > 0 {
				t.Fatalf("seed %d: image accepted after the original: %+v and %+v", seed, v.sent, image.sent)
			}
			if restarts == 0 && (countAccepted(&second, image.sent, common) == 0 ||
				countAccepted(&second, v.sent, common) > 0) {
				t.Fatalf("seed %d: original accepted after the image: %+v and %+v", seed, v.sent, image.sent)
			}
			image.stopRandomly()
		}
		if why := first.Why("a1", v.sent[0].store); why == "" {
			t.Fatalf("seed %d: the disk is not refused, after %+v and %+v", seed, v.sent, image.sent)
		}
	}
}
