package node_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/acceptor"
	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/node"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

const dir = "/data"

// smallSegments sets segments of 4 KiB, and makes the disk operations deterministic.
var smallSegments = wal.Options{SegmentBytes: 4096, Inline: true}

var (
	config       = paxos.Seeds{Acceptors: []paxos.NodeID{"a1"}, Learners: []paxos.NodeID{"l1"}}
	memberConfig = acceptor.Config{Node: "a1", Seeds: config, FreshCluster: paxos.ClusterID{1}, FreshStore: 11,
		PageBytes: 1 << 20}
	stores          = []paxos.StoreOf{{Acceptor: "a1", Store: 11}}
	formingIdentity = paxos.Identity{Standing: paxos.Forming, Cluster: paxos.ClusterID{1}, Node: "a1", Store: 11,
		Config: config}
	memberIdentity = paxos.Identity{Standing: paxos.Member, Cluster: paxos.ClusterID{1}, Node: "a1", Store: 11,
		Config: config, Stores: stores}
	proposerHeader = paxos.Header{Node: "p1", Cluster: paxos.ClusterID{1}, Config: config.Stamp()}
)

func open(t testing.TB, fs wal.FS) (*node.Disk, node.Found) {
	t.Helper()
	d, found, err := node.OpenDisk(fs, dir, "a1", smallSegments)
	testutil.Must(t, err)
	return d, found
}

// promiseRecord returns a promise of ballot n.
func promiseRecord(n int) paxos.Record {
	return paxos.PromisedRecord{Ballot: paxos.Ballot{Number: paxos.Number(n), Proposer: "p1", Start: 1}}
}

// voteRecord returns a vote for body in slot n, under ballot n.
func voteRecord(n int, body string) paxos.Record {
	return paxos.AcceptedRecord{Ballot: paxos.Ballot{Number: paxos.Number(n), Proposer: "p1", Start: 1}, Proposals: []paxos.Proposal{
		{Slot: paxos.Slot(n), Value: paxos.Value{Time: 1, Commands: []paxos.Command{{Session: 1, Sequence: 1, Body: []byte(body)}}}}}}
}

// newMemberDisk returns a member's closed disk that holds one promise.
func newMemberDisk(t testing.TB) *memfs.Disk {
	t.Helper()
	disk := memfs.NewWith(dir)
	d, _ := open(t, disk)
	testutil.Must(t, d.Keep([]paxos.Record{
		paxos.IdentityRecord{Identity: formingIdentity},
		paxos.IdentityRecord{Identity: memberIdentity},
	}))
	testutil.Must(t, d.Keep([]paxos.Record{promiseRecord(1)}))
	testutil.Must(t, d.Close())
	return disk
}

func readFiles(t testing.TB, disk *memfs.Disk) map[string][]byte {
	t.Helper()
	files := map[string][]byte{}
	for _, name := range disk.Files() {
		content, err := disk.Content(name)
		testutil.Must(t, err)
		files[name] = content
	}
	return files
}

func TestBlankDirectoryStaysBlank(t *testing.T) {
	disk := memfs.NewWith(dir)
	for range 2 {
		d, found := open(t, disk)
		if diff := cmp.Diff(node.Found{}, found); diff != "" {
			t.Fatal(diff)
		}
		if d.Starts() != 0 || d.Stats() != (wal.Stats{}) || len(disk.Files()) != 0 {
			t.Fatalf("a blank disk counts %d starts and holds %v", d.Starts(), disk.Files())
		}
		testutil.Must(t, d.Close())
	}
	d, _ := open(t, disk)
	if err := d.Keep([]paxos.Record{promiseRecord(1)}); err == nil {
		t.Fatal("a blank disk keeps a promise")
	}
}

func TestKeptRecordsAreFoundAfterReopening(t *testing.T) {
	disk := memfs.NewWith(dir)
	d, _ := open(t, disk)
	testutil.Must(t, d.Keep([]paxos.Record{paxos.IdentityRecord{Identity: formingIdentity}}))
	testutil.Must(t, d.Close())
	d, found := open(t, disk)
	if diff := cmp.Diff(node.Found{Identity: formingIdentity}, found); diff != "" {
		t.Fatal(diff)
	}
	testutil.Must(t, d.Keep([]paxos.Record{
		paxos.IdentityRecord{Identity: memberIdentity},
		promiseRecord(1), voteRecord(2, "x"),
	}))
	testutil.Must(t, d.Keep([]paxos.Record{promiseRecord(3)}))
	if s := d.Stats(); s.Records != 3 || s.Syncs != 2 {
		t.Fatalf("stats = %+v, want 3 records and 2 syncs", s)
	}
	testutil.Must(t, d.Close())
	_, found = open(t, disk)
	want := node.Found{Identity: memberIdentity,
		Records: []paxos.Record{promiseRecord(1), voteRecord(2, "x"), promiseRecord(3)}}
	if diff := cmp.Diff(want, found); diff != "" {
		t.Fatal(diff)
	}
}

func TestEveryStartWithAnIdentityIsCounted(t *testing.T) {
	disk := newMemberDisk(t)
	for want := uint64(2); want < 6; want++ {
		d, _ := open(t, disk)
		if d.Starts() != want {
			t.Fatalf("start %d is counted as %d", want, d.Starts())
		}
		testutil.Must(t, d.Close())
	}
}

func TestForeignDiskIsMuteAndUntouched(t *testing.T) {
	disk := newMemberDisk(t)
	before := readFiles(t, disk)
	d, found, err := node.OpenDisk(disk, dir, "a2", smallSegments)
	testutil.Must(t, err)
	if !strings.Contains(found.Mute, "belongs to a1, this is a2") || found.Records != nil || d.Starts() != 0 {
		t.Fatalf("found %+v, %d starts", found, d.Starts())
	}
	if diff := cmp.Diff(before, readFiles(t, disk)); diff != "" {
		t.Fatal("the foreign disk was changed")
	}
	if err := d.Keep([]paxos.Record{promiseRecord(9)}); err == nil {
		t.Fatal("a foreign disk keeps a promise")
	}
}

func TestDiskWithMissingFilesIsMute(t *testing.T) {
	for name, c := range map[string]struct {
		damage func(*memfs.Disk) error
		want   string
	}{
		"the identity": {func(d *memfs.Disk) error { return d.Remove(dir + "/identity") }, "a journal but no identity"},
		"the journal": {func(d *memfs.Disk) error {
			for _, f := range d.Files() {
				if strings.HasSuffix(f, ".wal") {
					if err := d.Remove(f); err != nil {
						return err
					}
				}
			}
			return nil
		}, "the journal is missing from this directory"},
		"a segment": {func(d *memfs.Disk) error { return d.Remove(dir + "/0000000000000001.wal") },
			"the segment is missing"},
		"identity's bytes": {func(d *memfs.Disk) error { return d.Put(dir+"/identity", nil) }, "is damaged"},
		"a segment's name": {func(d *memfs.Disk) error { return d.Put(dir+"/x.wal", nil) }, "invalid segment name"},
		"name, no identity": {func(d *memfs.Disk) error {
			_ = d.Remove(dir + "/identity")
			return d.Put(dir+"/x.wal",
				nil)
		}, "invalid segment name"},
	} {
		disk := newMemberDisk(t)
		testutil.Must(t, c.damage(disk))
		d, found := open(t, disk)
		if !strings.Contains(found.Mute, c.want) || len(found.Records) != 0 {
			t.Errorf("without %s: %+v", name, found)
		}
		testutil.Must(t, d.Close())
	}
}

func TestMalformedRecordMakesTheDiskMute(t *testing.T) {
	for name, c := range map[string]struct {
		kind    byte
		payload []byte
		want    string
	}{
		"a short record": {byte(paxos.PromisedKind), []byte{1}, "record of kind 1"},
		"a long record":  {byte(paxos.FloorKind), make([]byte, 14), "record of kind 5"},
		"kind 0":         {0, []byte{1}, "invalid record kind 0"},
	} {
		disk := newMemberDisk(t)
		j, err := wal.Open(disk, dir, wal.Binding{Cluster: memberIdentity.Cluster, Store: memberIdentity.Store},
			smallSegments, func(byte, []byte) error { return nil })
		testutil.Must(t, err)
		j.Append(c.kind, c.payload)
		testutil.Must(t, j.Sync())
		testutil.Must(t, j.Close())
		_, found := open(t, disk)
		if !strings.Contains(found.Mute, c.want) || found.Records != nil {
			t.Errorf("%s: %+v", name, found)
		}
	}
}

// A record that only a newer release knows may be a promise, so it must not be treated as damage.
func TestRecordOfANewerReleaseEndsTheProcess(t *testing.T) {
	disk := newMemberDisk(t)
	j, err := wal.Open(disk, dir, wal.Binding{Cluster: memberIdentity.Cluster, Store: memberIdentity.Store},
		smallSegments, func(byte, []byte) error { return nil })
	testutil.Must(t, err)
	j.Append(77, nil)
	testutil.Must(t, errors.Join(j.Sync(), j.Close()))
	if _, _, err := node.OpenDisk(disk, dir, "a1", smallSegments); !errors.As(err, new(*paxos.NewerError)) {
		t.Error(err)
	}
}

func TestDiskStoresTheVersionThatAValueNeeds(t *testing.T) {
	for want, v := range map[paxos.Number]paxos.Value{
		0:                      {},
		paxos.HistoryVersion:   {Author: 1},
		paxos.ChecksumsVersion: {Author: 1, Checksums: true},
	} {
		disk := newMemberDisk(t)
		d, _ := open(t, disk)
		record := voteRecord(2, "first").(paxos.AcceptedRecord)
		record.Proposals = append(record.Proposals, paxos.Proposal{Slot: 3, Value: v})
		testutil.Must(t, errors.Join(d.Keep([]paxos.Record{record}), d.Close()))
		if stored, _, err := wal.ReadIdentity(disk, dir); err != nil || stored.Version != want {
			t.Errorf("after %+v the disk has version %d, want %d; error: %v", v, stored.Version, want, err)
		}
	}
}

func TestTheVersionIsDurableAndOnlyRises(t *testing.T) {
	disk := newMemberDisk(t)
	d, _ := open(t, disk)
	for _, c := range []struct{ to, want paxos.Number }{{1, 0}, {2, 2}, {1, 2}} {
		testutil.Must(t, d.Raise(c.to))
		stored, _, err := wal.ReadIdentity(disk, dir)
		testutil.Must(t, err)
		if stored.Version != c.want {
			t.Errorf("after Raise(%d) the stored version = %d, want %d", c.to, stored.Version, c.want)
		}
	}
	testutil.Must(t, d.Close())
	_, found := open(t, disk)
	if found.Mute != "" || found.Identity.Node != memberIdentity.Node {
		t.Errorf("after a restart: %+v", found)
	}
	blank := memfs.NewWith(dir)
	d, _ = open(t, blank)
	testutil.Must(t, d.Raise(2))
	if _, found, err := wal.ReadIdentity(blank, dir); found || err != nil {
		t.Errorf("a blank disk got an identity: %v", err)
	}
}

func TestJournalOfAnotherStoreMakesTheDiskMute(t *testing.T) {
	disk := newMemberDisk(t)
	stored, _, err := wal.ReadIdentity(disk, dir)
	testutil.Must(t, err)
	stored.Store, stored.Stores = 12, []paxos.StoreOf{{Acceptor: "a1", Store: 12}}
	testutil.Must(t, wal.WriteIdentity(disk, dir, stored))
	_, found := open(t, disk)
	if !strings.Contains(found.Mute, "must not vote with a foreign journal") {
		t.Fatalf("found %+v", found)
	}
}

func TestUnreadableDiskEndsTheProcess(t *testing.T) {
	disk := newMemberDisk(t)
	disk.Inject(func(op memfs.Op) *memfs.Fault {
		if op.Kind == memfs.ReadOp {
			return &memfs.Fault{Err: errDisk}
		}
		return nil
	})
	_, _, err := node.OpenDisk(disk, dir, "a1", smallSegments)
	wantError(t, err, errDisk)
}

func TestFailedKeepIsFinal(t *testing.T) {
	disk := newMemberDisk(t)
	d, _ := open(t, disk)
	disk.Inject(func(op memfs.Op) *memfs.Fault {
		if op.Kind == memfs.SyncDataOp {
			return &memfs.Fault{Err: errDisk}
		}
		return nil
	})
	wantError(t, d.Keep([]paxos.Record{promiseRecord(2)}), errDisk)
	disk.Inject(nil)
	ops := disk.Ops()
	for range 3 {
		wantError(t, d.Keep([]paxos.Record{promiseRecord(2)}), errDisk)
	}
	if disk.Ops() != ops {
		t.Fatal("after a failed sync the disk is touched again")
	}
}

func TestFoundRecordsShareNoMemory(t *testing.T) {
	disk := memfs.NewWith(dir)
	d, _ := open(t, disk)
	testutil.Must(t, d.Keep([]paxos.Record{
		paxos.IdentityRecord{Identity: formingIdentity},
		paxos.IdentityRecord{Identity: memberIdentity},
	}))
	var want []paxos.Record
	for i := range 40 {
		want = append(want, voteRecord(i+1, string(bytes.Repeat([]byte{byte('a' + i%26)}, 100))))
		testutil.Must(t, d.Keep(want[i:]))
	}
	testutil.Must(t, d.Close())
	_, found := open(t, disk)
	if diff := cmp.Diff(want, found.Records); diff != "" {
		t.Fatal(diff)
	}
}
