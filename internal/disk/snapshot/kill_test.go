package snapshot_test

import (
	"fmt"
	"os"

	"paxos/internal/base/failpoint"
	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// childVariable names the environment variable that makes the test binary run runChild on a directory.
const childVariable = "PAXOS_TEST_SNAPSHOT_CHILD"

func realOptions(dir string) snapshot.Options {
	return snapshot.Options{FS: wal.OS(), Dir: dir, Cluster: testCluster, Decode: readTestState}
}

// runChild receives the snapshot of slot 30 from another keeper, and then saves that of slot 40.
func runChild(dir string) error {
	failpoint.Enable()
	source, err := os.MkdirTemp("", "paxos-test-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(source) }()
	from, _, err := snapshot.Open(realOptions(source))
	if err == nil {
		_, err = saveState(from, stateAt(30, transferSize))
	}
	if err != nil {
		return err
	}
	to, _, err := snapshot.Open(realOptions(dir))
	if err != nil {
		return err
	}
	if err := copySnapshot(from, to); err != nil {
		return err
	}
	_, err = saveState(to, stateAt(40, transferSize))
	return err
}

func copySnapshot(from, to *snapshot.Keeper) error {
	for next := paxos.Number(0); ; {
		answers, err := from.Do(paxos.ReadPart{Ask: paxos.SnapshotAsk{Slot: 30, Offset: next}})
		if err != nil {
			return err
		}
		w, _, err := writePart(to, answers[0].(paxos.PartRead).Part)
		if err != nil || w.State != nil {
			return err
		}
		if w.Damaged != "" {
			return fmt.Errorf("damaged: %s", w.Damaged)
		}
		next = w.Next
	}
}
