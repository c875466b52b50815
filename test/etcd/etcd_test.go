package etcd

import (
	"os"
	"strconv"
	"testing"
	"time"
)

// Every watchEvery sequences, watches of the history are compared. Every reopenEvery sequences, our machine restarts
// from a snapshot.
const (
	watchEvery  = 50
	reopenEvery = 35
)

func envUint(t *testing.T, name string, fallback uint64) uint64 {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return fallback
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// newStores starts an embedded etcd, and creates our state machine.
func newStores(t *testing.T) (theirs, ours store) {
	t.Helper()
	m, err := newMachine()
	if err != nil {
		t.Fatal(err)
	}
	return startServer(t), m
}

func TestTheMachineAnswersAsEtcdDoes(t *testing.T) {
	seed := envUint(t, "PAXOS_ETCD_SEED", uint64(time.Now().UnixNano()))
	sequences := envUint(t, "PAXOS_ETCD_SEQUENCES", 4_000)
	t.Logf("PAXOS_ETCD_SEED=%d PAXOS_ETCD_SEQUENCES=%d", seed, sequences)
	l := newComparison(newStores(t))
	if steps, err := l.runSequences(seed, sequences); err != nil {
		t.Fatal(l.explain(t, newStores, steps, err))
	}
	if sequences < 2_000 {
		t.Logf("%d sequences are too few to assert what they saw", sequences)
	} else {
		l.counts.checkCoverage(t, int(sequences))
	}
	t.Logf("%d sequences of %d steps up to revision %d: %v", sequences, l.counts["steps"], l.revision, l.counts)
}
