package packs_test

import (
	"bytes"
	"io"
	"path"
	"slices"
	"strings"
	"testing"

	"paxos/internal/disk/packs"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/test/support/testutil"
)

// A testLearner is a state machine with packs on a simulated disk, and its keeper saves and imports snapshots. A root
// is the snapshot file that lists the packs. A pack begins with its values, and ends with their heads: the keys and the
// hashes of the values. flipBit with a negative offset counts from the end.

// salvage rebuilds the state of the first learner's newest root from the packs of all learners, and encodes it.
func salvage(t *testing.T, learners ...*testLearner) ([]byte, error) {
	all := packs.Salvage{}
	var wantedBody []byte
	var rootFiles, allFiles []snapshot.File
	for _, l := range learners {
		open := func(name string) *bytes.Reader {
			b, err := l.disk.Content(name)
			testutil.Must(t, err)
			return bytes.NewReader(b)
		}
		for _, name := range l.files(".pack") {
			all[strings.TrimSuffix(path.Base(name), ".pack")] = []*packs.Loose{{File: open(name)}}
		}
		root := slices.Max(l.files(".root"))
		_, err := snapshot.InspectRoot(open(root), root, func(files []snapshot.File, r io.Reader) error {
			body, err := io.ReadAll(r)
			if allFiles = append(allFiles, files...); wantedBody == nil || bytes.Equal(body, wantedBody) {
				wantedBody, rootFiles = body, append(rootFiles, files...)
			}
			return err
		})
		testutil.Must(t, err)
	}
	view, err := all.Keys(rootFiles, bytes.NewReader(wantedBody))
	if err != nil {
		return nil, err
	}
	for c := range view.Changes() {
		for _, f := range allFiles {
			for _, at := range all.Values(f, func(h kv.Head) bool { return h == c.Head() }) {
				c.Move(at)
			}
		}
	}
	var state bytes.Buffer
	_, err = view.WriteTo(&state)
	return state.Bytes(), err
}

func TestSalvageTakesEachValueFromAnIntactCopy(t *testing.T) {
	a, b := newFilledLearner(t, 60), newLearner(t, 2)
	b.log = slices.Clone(a.log)
	b.start()
	_, err := b.trySave(b.View())
	testutil.Must(t, err)
	want := encode(a.View())
	check := func(what, wantErr string, learners ...*testLearner) {
		t.Helper()
		got, err := salvage(t, learners...)
		if wantErr == "" && !bytes.Equal(got, want) ||
			wantErr != "" && (err == nil || !strings.Contains(err.Error(), wantErr)) {
			t.Errorf("%s: got %d of %d bytes and error %v, want error %q", what, len(got), len(want), err, wantErr)
		}
	}
	check("no damage", "", a)
	a.flipBit(a.files(".pack")[0], 0)
	b.flipBit(b.files(".pack")[0], 150)
	check("a lost value", `the value of "k0"`, a)
	check("two damaged learners", "", a, b)
	a.flipBit(a.files(".pack")[1], -1)
	check("lost heads", "missing or damaged: 1", a)
	check("heads from the other learner", "", a, b)
	a.flipBit(a.files(".pack")[1], -1)
	b.put(0)
	b.save()
	check("a value from a later state", "", a, b)
}

func TestImportPredictsTheDigestOfItsRoot(t *testing.T) {
	from, to := newFilledLearner(t, 60), newLearner(t, 2)
	var backup bytes.Buffer
	_, err := snapshot.Write(&backup, snapshot.Header{Cluster: cluster, Slot: from.Applied() - 1}, from.View())
	testutil.Must(t, err)
	load := func(mode snapshot.ImportMode) snapshot.Imported {
		in, err := to.keeper.Import(bytes.NewReader(backup.Bytes()), "backup", mode)
		testutil.Must(t, err)
		return in
	}
	compared := load(snapshot.ToCompare)
	_, err = to.keeper.Import(bytes.NewReader(backup.Bytes()[:backup.Len()-1]), "cut", snapshot.ToSave)
	if left := to.files(".pack"); err == nil || len(left) > 0 {
		t.Fatalf("after a comparison and a truncated import: packs %v, error %v; want no pack and an error",
			left, err)
	}
	load(snapshot.ToSaveFirst)
	once := len(to.files(".pack"))
	to.start() // as after a kill
	in := load(snapshot.ToSaveFirst)
	if now := len(to.files(".pack")); once == 0 || now != once {
		t.Errorf("%d packs after one import and %d after a second, want the same number", once, now)
	}
	saved, err := to.trySave(in.State.(*kv.View))
	if err != nil || saved.Digest != in.SavedDigest || saved.Digest != compared.SavedDigest {
		t.Errorf("saved %v, but expected %v and %v: %v", saved.Digest, in.SavedDigest, compared.SavedDigest, err)
	}
}
