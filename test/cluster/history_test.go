//go:build full

package cluster

import (
	"context"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/replica"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// historyRun is a cluster in which each write uses a new key, so that the keys at a learner show its history.
//
// These tests roll disks back to old copies, after which the cluster may choose other values for the same slots: a
// second history. A learner that has applied the first history must then stop, and save its state as broken.backup.
type historyRun struct {
	*testcluster.Cluster
	t            *testing.T
	replicas     map[string]*keyList // by host; empty if the cluster runs the key-value store
	attempts     int
	acknowledged []string
}

// keyList is a replica's state machine.
type keyList struct{ text []byte }

func (l *keyList) Apply(key []byte) []byte         { l.text = append(l.text, key...); return nil }
func (l *keyList) Snapshot(w io.Writer) error      { _, err := w.Write(l.text); return err }
func (l *keyList) Restore(r io.Reader) (err error) { l.text, err = io.ReadAll(r); return err }

var historyKey = regexp.MustCompile(`key\d{4}`)

func runHistory(t *testing.T, machines int, replicas bool, test func(*historyRun)) {
	r := &historyRun{replicas: map[string]*keyList{}}
	o := testcluster.Options{Machines: machines, Flags: []string{"--snapshot-slots=16", "--request-timeout=1s"}}
	if replicas {
		o.StateMachine = func(host string) replica.StateMachine {
			r.replicas[host] = &keyList{}
			return r.replicas[host]
		}
	}
	testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
		r.t, r.Cluster = t, c
		test(r)
	})
}

func (r *historyRun) write(h *testcluster.Host) (err error) {
	r.attempts++
	key := fmt.Sprintf("key%04d", r.attempts)
	if len(r.replicas) == 0 {
		err = h.Put(key, "v").Err()
	} else {
		ctx, cancel := context.WithTimeout(r.t.Context(), time.Second)
		defer cancel()
		_, err = h.Replica().Propose(ctx, []byte(key))
	}
	if err == nil {
		r.acknowledged = append(r.acknowledged, key)
	}
	return err
}

func (r *historyRun) mustWrite(h *testcluster.Host, n int) {
	r.t.Helper()
	for range n {
		r.Await("a write at "+h.Name, func() error { return r.write(h) })
	}
}

// read returns the keys of a linearizable read at the host's own learner.
func (r *historyRun) read(h *testcluster.Host) (keys []string, err error) {
	if len(r.replicas) == 0 {
		got := h.Do(paxos.LearnerRole, "GET /kv/key?prefix&limit=1000", "")
		return historyKey.FindAllString(got.Body, -1), got.Err()
	}
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Second)
	defer cancel()
	err = h.Replica().Read(ctx, func() { keys = historyKey.FindAllString(string(r.replicas[h.Name].text), -1) })
	return keys, err
}

func keysMissing(from, wanted []string) []string {
	return slices.DeleteFunc(slices.Clone(wanted), func(key string) bool { return slices.Contains(from, key) })
}

// compareHistories reads at all learners at once, and returns how many answer. These must share one history, which
// includes all of r.acknowledged.
func (r *historyRun) compareHistories() (serving int) {
	r.t.Helper()
	hosts := slices.DeleteFunc(r.With(paxos.LearnerRole), func(h *testcluster.Host) bool { return !h.Running() })
	keys, errs := make([][]string, len(hosts)), make([]error, len(hosts))
	var reads sync.WaitGroup
	for i, h := range hosts {
		reads.Go(func() { keys[i], errs[i] = r.read(h) })
	}
	reads.Wait()
	for i, h := range hosts {
		if errs[i] != nil {
			continue
		}
		serving++
		if lost := keysMissing(keys[i], r.acknowledged); len(lost) > 0 {
			r.t.Fatalf("%s serves a history without the acknowledged %v", h, lost)
		}
		for j, other := range hosts[:i] {
			a, b := keysMissing(keys[j], keys[i]), keysMissing(keys[i], keys[j])
			if errs[j] == nil && len(a) > 0 && len(b) > 0 {
				r.t.Fatalf("two histories are served: only %s has %v, and only %s has %v", h, a, other, b)
			}
		}
	}
	return serving
}

func (r *historyRun) awaitServing(learners int) {
	r.t.Helper()
	r.Await(fmt.Sprint(learners, " learners to serve"), func() error {
		if n := r.compareHistories(); n < learners {
			return fmt.Errorf("%d serve", n)
		}
		return nil
	})
}

// savedKeys reports whether a host's learner has stopped because of another history, and returns the keys in the backup
// that it then saved.
func (r *historyRun) savedKeys(h *testcluster.Host) (keys []string, stopped bool) {
	f, err := h.Disk.Open(path.Join(h.Dir(paxos.LearnerRole), "broken.backup"))
	if err != nil {
		return nil, false
	}
	text, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<30))
	testutil.Must(r.t, err, f.Close())
	return historyKey.FindAllString(string(text), -1), true
}

// removeLivesFile deletes the file in which an acceptor remembers the lives (counts of starts and records) of the other
// disks. Old copies can then be detected only by their diverged histories.
func removeLivesFile(h *testcluster.Host) {
	if h.Has(paxos.AcceptorRole) {
		_ = h.Disk.Remove(path.Join(h.Dir(paxos.AcceptorRole), "lives")) // it may not be saved yet
	}
}

// putBackNightlyCopies stops, copies and restarts each host in turn, with writes in between. Then it kills all hosts,
// and puts the copies back. It returns the keys in the newest copy.
func (r *historyRun) putBackNightlyCopies(end func(*testcluster.Host), hosts ...*testcluster.Host) (keys []string) {
	var copies []*memfs.Disk
	for _, h := range hosts {
		r.mustWrite(r.With(paxos.ClientRole)[0], 20)
		r.awaitServing(len(r.With(paxos.LearnerRole)))
		end(h)
		copies = append(copies, h.CopyDisk())
		h.Start()
		r.AwaitReady()
	}
	for _, h := range r.Hosts {
		h.Kill()
	}
	for i, h := range hosts {
		h.ReplaceDisk(copies[i])
		removeLivesFile(h)
	}
	keys, r.acknowledged = r.acknowledged, nil
	return keys
}

// startInOrder starts machines in the given order, such as "213" for m2, m1, m3. It writes as soon as a quorum runs,
// and that quorum must keep serving.
func (r *historyRun) startInOrder(order string, writes int) {
	quorum := len(order)/2 + 1
	first := r.Host("m" + order[:1])
	for i := range order {
		if i == quorum {
			r.awaitServing(quorum)
			r.mustWrite(first, writes)
			r.Sleep(2 * time.Second) // the acceptors truncate
		}
		r.Host("m" + order[i:i+1]).Start()
	}
	for range 10 {
		r.compareHistories()
		r.Sleep(200 * time.Millisecond)
	}
	r.mustWrite(first, 1)
	r.awaitServing(quorum)
}

// Each host's copy is newer than that of the host before it. In each case, stopped lists the machines whose learners
// must stop, because the first quorum did not have their writes.
func TestOldCopiesServeOneHistoryInEveryOrderOfStarts(t *testing.T) {
	for _, c := range testutil.Sample(t, 2, []struct {
		order           string
		writes          int
		crash, replicas bool
		stopped         string
	}{
		{order: "123", writes: 1, stopped: "3"},
		{order: "213", writes: 0, stopped: "3"},
		{order: "123", writes: 150, stopped: "3"},
		{order: "213", writes: 20, crash: true, stopped: "3"},
		{order: "123", writes: 1, replicas: true, stopped: "3"},
		{order: "132", writes: 1},
		{order: "312", writes: 1, crash: true},
		{order: "231", writes: 1, crash: true},
		{order: "321", writes: 1},
		{order: "12345", writes: 1, stopped: "45"},
	}) {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			t.Parallel()
			runHistory(t, len(c.order), c.replicas, func(r *historyRun) {
				end := (*testcluster.Host).Stop
				if c.crash {
					end = (*testcluster.Host).Kill
				}
				if newest := r.putBackNightlyCopies(end, r.Hosts...); c.stopped == "" {
					r.acknowledged = newest // the first quorum has the newest disk, so nothing is lost
				}
				r.startInOrder(c.order, c.writes)
				r.awaitServing(len(c.order) - len(c.stopped))
				for _, h := range r.Hosts {
					_, stopped := r.savedKeys(h)
					if want := strings.Contains(c.stopped, h.Name[1:]); stopped != want || (h.Ready() != nil) != want {
						r.t.Errorf("%s has stopped: %v; its readiness: %v", h, stopped, h.Ready())
					}
				}
			})
		})
	}
}

func TestOldCopiesKeepTheLostWritesAndAllowRecovery(t *testing.T) {
	runHistory(t, 3, false, func(r *historyRun) {
		m1, m3 := r.Host("m1"), r.Host("m3")
		newest := r.putBackNightlyCopies((*testcluster.Host).Stop, r.Hosts...)
		r.startInOrder("123", 1)
		if saved, _ := r.savedKeys(m3); len(keysMissing(saved, newest)) > 0 {
			r.t.Errorf("m3 has not kept %v", keysMissing(saved, newest))
		}
		m1.Kill() // the next election must not take m3's watermark
		r.Sleep(2 * time.Second)
		m1.Start()
		r.mustWrite(m1, 1)
		r.awaitServing(2)
		if got := m1.Paxosctl("audit"); got.Code == 0 || !strings.Contains(got.Out, paxos.OtherHistory) {
			r.t.Errorf("audit: %+v", got)
		}
		if got := m1.Paxosctl("explain"); !strings.Contains(got.Out, "broken.backup") {
			r.t.Errorf("explain: %+v", got)
		}
		m3.Kill()
		m3.Wipe()
		m3.Start()
		r.awaitServing(3)
	})
}

func TestOldCopiesOfAllAcceptorsStopALearnerThatKeptRunning(t *testing.T) {
	runHistory(t, 0, false, func(r *historyRun) {
		running, at := r.Host("learner2"), r.Host("client1")
		r.mustWrite(at, 5)
		copies := map[*testcluster.Host]*memfs.Disk{}
		for _, h := range r.Except(running) {
			copies[h] = h.CopyDisk()
		}
		r.mustWrite(at, 5)
		r.awaitServing(2)
		for h, copied := range copies {
			h.Kill()
			h.ReplaceDisk(copied)
		}
		lost := r.acknowledged
		r.acknowledged = nil
		r.Start()
		r.mustWrite(at, 20)
		r.awaitServing(1)
		err := running.Wait()
		if saved, _ := r.savedKeys(running); !strings.Contains(fmt.Sprint(err), paxos.OtherHistory) ||
			len(keysMissing(saved, lost)) > 0 {
			r.t.Errorf("learner2 has kept %v, and ended with %v", saved, err)
		}
	})
}

func TestExplainNamesTwoHistoriesWithoutAQuorum(t *testing.T) {
	runHistory(t, 3, false, func(r *historyRun) {
		m1, m2, m3 := r.Host("m1"), r.Host("m2"), r.Host("m3")
		r.putBackNightlyCopies((*testcluster.Host).Stop, r.Hosts...)
		m1.Start()
		m2.Start()
		r.mustWrite(m1, 1)
		m1.Kill()
		m2.Kill()
		m3.Start()
		m2.Start()
		r.Sleep(10 * time.Second)
		if n := r.compareHistories(); n > 0 {
			r.t.Fatalf("%d learners serve", n)
		}
		got := m2.Paxosctl("explain").Out
		for _, want := range []string{"writes: NO: no quorum agrees on one history", "reads:  NO: "} {
			if !strings.Contains(got, want) {
				r.t.Errorf("explain lacks %q:\n%s", want, got)
			}
		}
		m1.Start()
		r.awaitServing(2)
	})
}
