package packs_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"

	"paxos/internal/base/codec"
	"paxos/internal/disk/packs"
	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/kv"
	"paxos/internal/rsm"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A test learner is a state machine with packs on a simulated disk. start restarts it, and checkState compares its
// state with a replay of its log. kv.MoveValues makes the state keep its values in packs, and a Shelf manages them.
//
// A root is the snapshot file that lists the packs. It has a note for each pack, which locates the pack's heads (the
// keys and the hashes of the values), and a body, which begins with a checksum. An audit checks that a root lists every
// pack that its state needs.

func neverPause(int64) error { return nil }

// corruptingDisk flips the first bit of each new file whose name contains a text, and reports no error.
type corruptingDisk struct {
	*memfs.Disk
	text string
}

func (d corruptingDisk) Create(name string) (wal.File, error) {
	f, err := d.Disk.Create(name)
	if strings.Contains(name, d.text) {
		f = corruptingFile{f}
	}
	return f, err
}

type corruptingFile struct{ wal.File }

func (f corruptingFile) WriteAt(b []byte, offset int64) (int, error) {
	if b = bytes.Clone(b); offset == 0 {
		b[0] ^= 1
	}
	return f.File.WriteAt(b, offset)
}

// learnerSet returns a set of members with one acceptor and the given learners.
func learnerSet(learners ...paxos.NodeID) paxos.Set {
	return paxos.NewSet([]paxos.StoreOf{{Acceptor: "a1", Store: 1}}, learners)
}

func TestSaveReadsEachCopyBack(t *testing.T) {
	for suffix, learners := range map[string][]paxos.NodeID{".pack": {"l1", "l2", "l3"}, ".twin": {"l1"}} {
		l := newLearner(t, 1)
		l.apply(paxos.Configure{Set: learnerSet(learners...)})
		l.apply(kv.MoveValues{})
		l.put(1)
		shelf := packs.New(packs.Options{FS: corruptingDisk{l.disk, suffix}, Dir: dataDir, ID: 7})
		if _, err := shelf.Stage(l.View(), neverPause); !errors.As(err, new(*snapshot.DamageError)) {
			t.Errorf("Stage on a disk that corrupts a %s = %v, want a DamageError", suffix, err)
		}
		l.checkState()
	}
}

func TestAuditStopsTheLearnerBeforeANeededPackIsRemoved(t *testing.T) {
	l := newFilledLearner(t, 40)
	needed := l.files(".pack")[0]
	l.shelf.ForgetFirstPack()
	for range 100 {
		l.put(1000)
		l.apply(kv.Compact{Revision: l.Revision() - 3})
		_, err := l.trySave(l.View())
		if !slices.Contains(l.files(".pack"), needed) {
			t.Fatal("a pack that the state needs was removed")
		}
		if errors.Is(err, packs.ErrAccounting) {
			return
		}
		testutil.Must(t, err)
	}
	t.Error("no audit noticed the forgotten pack")
}

// A learner proposes paxos.Hold, which lets a change of members complete, once it has saved a root with the new
// configuration. If that configuration needs twins, they must be durable by then.
func TestSaveOfNewConfigurationMakesTwinsDurable(t *testing.T) {
	l := newLearner(t, 1)
	l.apply(paxos.Configure{Set: learnerSet("l1", "l2", "l3")})
	l.apply(kv.MoveValues{})
	for key := range 40 {
		l.put(key)
	}
	if l.save(); len(l.files(".twin")) > 0 {
		t.Fatal("one of three learners keeps twins")
	}
	l.apply(paxos.Configure{Base: l.Members().Configuration.At, Set: learnerSet("l1", "l2")})
	saved := l.save()
	l.disk.Crash(memfs.Lose)
	for _, name := range l.files(".pack") {
		testutil.Must(t, l.disk.Remove(name))
	}
	if l.start(); l.opened.Kept.Slot != saved.Slot {
		t.Fatalf("the twins alone are not enough: %v", l.opened.Damaged)
	}
	l.checkState()
}

func TestNoRootIsWrittenBeforePacksVersion(t *testing.T) {
	l := &testLearner{t: t, disk: memfs.NewWith(dataDir)}
	l.start()
	for version := paxos.FirstVersion + 1; version < paxos.PacksVersion; version++ {
		l.apply(kv.Raise{Version: version})
	}
	l.apply(kv.Open{})
	l.apply(kv.MoveValues{})
	l.put(1)
	if l.save(); !slices.Equal(l.disk.Files(), l.files(".snapshot")) {
		t.Errorf("files = %v, want only ordinary snapshots", l.disk.Files())
	}
}

// stagedRoot returns the disk, the files and the body of a root with one pack, which has changes of all kinds.
func stagedRoot(t *testing.T) (*memfs.Disk, []snapshot.File, []byte) {
	l, rng := newLearner(t, 1), rand.New(rand.NewPCG(1, 1))
	l.apply(paxos.Configure{Set: learnerSet("l1", "l2", "l3")})
	l.apply(kv.MoveValues{})
	for range 40 {
		l.apply(randomCommand(rng, l.Revision()))
	}
	root, err := packs.New(packs.Options{FS: l.disk, Dir: dataDir, ID: 7}).Stage(l.View(), neverPause)
	testutil.Must(t, err)
	return l.disk, root.Files(), encode(root)
}

func TestLoadVerifiesTheRootChecksum(t *testing.T) {
	disk, files, body := stagedRoot(t)
	body[0]++
	_, err := packs.New(packs.Options{FS: disk, Dir: dataDir}).Load(files, bytes.NewReader(body))
	if !errors.As(err, new(*snapshot.DamageError)) {
		t.Errorf("Load with a wrong checksum = %v, want a DamageError", err)
	}
}

// garble returns a copy of b with one random change.
func garble(rng *rand.Rand, b []byte) []byte {
	b, at := bytes.Clone(b), rng.IntN(len(b))
	switch rng.IntN(5) {
	case 0:
		return b[:at]
	case 1:
		return slices.Replace(b, at, at+1, codec.PutUint(nil, rng.Uint64()>>rng.IntN(64))...)
	case 2:
		b[at] = byte(rng.IntN(3))
	default:
		b[at] ^= 1 << rng.IntN(8)
	}
	return b
}

// The checksums are right, so the parsers see the garbage. They may refuse it, but must not panic or change a value.
func TestParsersSurviveGarbledRootsNotesAndHeads(t *testing.T) {
	disk, files, validBody := stagedRoot(t)
	name, note := files[0].Name, codec.NewReader(files[0].Note)
	headsAt, count, _, kept := note.Uint("heads"), note.Uint("count"), note.ID("hash"), note.Rest()
	pack, err := disk.Content(path.Join(dataDir, name))
	testutil.Must(t, err)
	var want []string
	for seed := range uint64(1000) {
		rng := rand.New(rand.NewPCG(seed, 2))
		// Each seed garbles one of four parts. Seed 0 garbles none, and yields the expected values.
		maybeGarble := func(number uint64, b []byte) []byte {
			if seed > 0 && seed%4 == number {
				return garble(rng, b)
			}
			return b
		}
		heads := maybeGarble(0, pack[headsAt:])
		testutil.Must(t, disk.Put(path.Join(dataDir, name), slices.Concat(pack[:headsAt], heads)))
		note := append(codec.PutID(codec.PutUint(codec.PutUint(nil, headsAt), count), xxhash.Sum64(heads)), kept...)
		list := codec.PutUint(codec.PutBytes(codec.PutUint(nil, 1), name), headsAt+uint64(len(heads)))
		var payload bytes.Buffer
		out := rsm.NewRecordWriter(&payload, snapshot.RootMark)
		out.Write(maybeGarble(1, codec.PutBytes(list, maybeGarble(2, note))))
		_, _ = out.Flush()
		payload.Write(maybeGarble(3, validBody))
		var got []string
		testutil.CheckAllocationBound(t, "a root", len(pack), func() { got, err = loadValues(disk, &payload) })
		if seed == 0 {
			testutil.Must(t, err)
			want = got
		} else if err == nil && !slices.Equal(got, want) {
			t.Fatalf("seed %d: a garbled root was loaded with wrong values", seed)
		}
	}
}

// loadValues returns the keys and values of a root's payload.
func loadValues(disk *memfs.Disk, payload *bytes.Buffer) (all []string, _ error) {
	files, body, err := snapshot.ReadFiles(payload)
	if err != nil {
		return nil, err
	}
	root, err := packs.New(packs.Options{FS: disk, Dir: dataDir}).Load(files, body)
	if err != nil {
		return nil, err
	}
	for c := range root.State().(*kv.View).Changes() {
		all = append(all, c.Head().Key, c.Value())
	}
	return all, nil
}
