package snapshot_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

func TestMain(m *testing.M) {
	if dir := os.Getenv(childVariable); dir != "" {
		if err := runChild(dir); err != nil {
			_, _ = fmt.Println(err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	testutil.ReduceGCFrequency()
	goleak.VerifyTestMain(m)
}

const dataDir = "/data"

var (
	testCluster     = paxos.ClusterID{1, 2, 3}
	testStamp       = paxos.Stamp{Number: 1, Acceptors: 7}
	errPowerFailure = errors.New("power failure")
)

// testState is a state that consists of arbitrary bytes. It is encoded as applied and len(body), 8 bytes each, and
// body.
type testState struct {
	applied paxos.Slot
	body    []byte
	piece   int // WriteTo writes pieces of this size; 0 writes all at once
}

func (s testState) Applied() paxos.Slot { return s.applied }

func (s testState) WriteTo(w io.Writer) (n int64, err error) {
	b := binary.LittleEndian.AppendUint64(nil, uint64(s.applied))
	b = binary.LittleEndian.AppendUint64(b, uint64(len(s.body)))
	b = append(b, s.body...)
	for len(b) > 0 && err == nil {
		size := len(b)
		if s.piece > 0 {
			size = min(size, s.piece)
		}
		_, err = w.Write(b[:size])
		b, n = b[size:], n+int64(size)
	}
	return n, err
}

// errUnreadable is the error for a body that begins with "unreadable", which stands for a newer release's state.
var errUnreadable = errors.New("version 9 is unknown")

func readTestState(r io.Reader) (paxos.State, error) {
	var head [16]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	s := testState{applied: paxos.Slot(binary.LittleEndian.Uint64(head[:]))}
	s.body = make([]byte, binary.LittleEndian.Uint64(head[8:]))
	if _, err := io.ReadFull(r, s.body); err != nil {
		return nil, err
	}
	if strings.HasPrefix(string(s.body), "unreadable") {
		return nil, errUnreadable
	}
	return s, nil
}

// stateAt returns a state of the given size that depends only on slot.
func stateAt(slot paxos.Slot, size int) testState {
	rng := rand.New(rand.NewPCG(uint64(slot), 5))
	body := make([]byte, size)
	for i := range body {
		body[i] = byte(rng.Uint32())
	}
	return testState{applied: slot + 1, body: body}
}

func equalState(a paxos.State, b testState) bool {
	s, ok := a.(testState)
	return ok && s.applied == b.applied && bytes.Equal(s.body, b.body)
}

func testOptions(disk *memfs.Disk) snapshot.Options {
	return snapshot.Options{FS: disk, Dir: dataDir, Cluster: testCluster, Decode: readTestState}
}

func openKeeper(t testing.TB, disk *memfs.Disk) (*snapshot.Keeper, snapshot.Found) {
	t.Helper()
	k, found, err := snapshot.Open(testOptions(disk))
	testutil.Must(t, err)
	return k, found
}

func saveState(k *snapshot.Keeper, s paxos.State) (paxos.SnapshotSaved, error) {
	answers, err := k.Do(paxos.SaveSnapshot{Cluster: testCluster, Config: testStamp, State: s})
	if err != nil {
		return paxos.SnapshotSaved{}, err
	}
	if len(answers) != 1 {
		return paxos.SnapshotSaved{}, fmt.Errorf("%d answers", len(answers))
	}
	return answers[0].(paxos.SnapshotSaved), nil
}

func mustSave(t testing.TB, k *snapshot.Keeper, s paxos.State) paxos.SnapshotSaved {
	t.Helper()
	saved, err := saveState(k, s)
	testutil.Must(t, err)
	return saved
}

// readPart asks the keeper, which manages the snapshots, for a part of a snapshot, as the learner l2 would.
func readPart(t testing.TB, k *snapshot.Keeper, slot paxos.Slot, offset paxos.Number) paxos.SnapshotPart {
	t.Helper()
	answers, err := k.Do(paxos.ReadPart{To: "l2", Ask: paxos.SnapshotAsk{Slot: slot, Offset: offset}})
	testutil.Must(t, err)
	read := answers[0].(paxos.PartRead)
	if len(answers) != 1 || read.To != "l2" {
		t.Fatalf("got %d answers, the first to %s; want one to l2", len(answers), read.To)
	}
	return read.Part
}

// writePart passes a part to the keeper, and returns its replies. saved is zero unless the part completes a transfer.
func writePart(k *snapshot.Keeper, p paxos.SnapshotPart) (
	written paxos.PartWritten, saved paxos.SnapshotSaved, err error) {
	answers, err := k.Do(paxos.WritePart{From: "l1", Part: p})
	if err != nil {
		return written, saved, err
	}
	written = answers[len(answers)-1].(paxos.PartWritten)
	if len(answers) == 2 {
		saved = answers[0].(paxos.SnapshotSaved)
	}
	if len(answers) > 2 || written.From != "l1" || written.Slot != p.Slot || (len(answers) == 2) != (written.State != nil) {
		return written, saved, fmt.Errorf("the answers are %v", answers)
	}
	return written, saved, nil
}

func mustWrite(t testing.TB, k *snapshot.Keeper, p paxos.SnapshotPart) (paxos.PartWritten, paxos.SnapshotSaved) {
	t.Helper()
	written, saved, err := writePart(k, p)
	testutil.Must(t, err)
	return written, saved
}

// failFrom simulates a power failure: the n-th operation from now and all later ones fail.
func failFrom(disk *memfs.Disk, n int) {
	last := disk.Ops() + n
	disk.Inject(func(op memfs.Op) *memfs.Fault {
		if op.N >= last {
			return &memfs.Fault{Err: errPowerFailure, Short: op.Size / 2}
		}
		return nil
	})
}

// crashModes returns arguments for Disk.Crash, named by what survives of the unsynced data.
func crashModes() map[string]func(int) int {
	list := map[string]func(int) int{"nothing": memfs.Lose, "everything": memfs.Keep}
	for seed := range uint64(4) {
		list[fmt.Sprint("a random part, seed ", seed)] = rand.New(rand.NewPCG(seed, 7)).IntN
	}
	return list
}

func filesWithSuffix(disk *memfs.Disk, suffix string) (list []string) {
	for _, name := range disk.Files() {
		if strings.HasSuffix(name, suffix) {
			list = append(list, name)
		}
	}
	return list
}
