package wal_test

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

var sampleIdentity = wal.StoredIdentity{Format: 1, Starts: 1<<64 - 1, Identity: paxos.Identity{
	Standing: paxos.Forming, Cluster: testBinding.Cluster, Node: "acceptor2", Store: testBinding.Store,
	Config: paxos.Seeds{Number: 3, Acceptors: []paxos.NodeID{"acceptor1", "acceptor2"},
		Learners: []paxos.NodeID{"learner1"}},
}}

func TestIdentityIsReadAsItWasWritten(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	if _, found, err := wal.ReadIdentity(disk, dataDir); found || err != nil {
		t.Fatalf("an empty directory: found %v, %v", found, err)
	}
	for _, want := range []wal.StoredIdentity{sampleIdentity, {Format: 1}} {
		testutil.Must(t, wal.WriteIdentity(disk, dataDir, want))
		disk.Crash(memfs.Lose)
		got, found, err := wal.ReadIdentity(disk, dataDir)
		if !found || err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, found %v, %v; want %+v", got, found, err, want)
		}
	}
	text := imageOf(t, disk)["identity"]
	if !bytes.Contains(text, []byte("\n  \"standing\": \"blank\",\n")) {
		t.Errorf("the identity is not indented JSON: %s", text)
	}
}

func TestIdentityThatCannotBeReadBackIsNotWritten(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	testutil.Must(t, wal.WriteIdentity(disk, dataDir, sampleIdentity))
	bad := sampleIdentity
	bad.Standing = 77
	if err := wal.WriteIdentity(disk, dataDir, bad); err == nil {
		t.Error("an identity of unknown standing was written")
	}
	if got, _, err := wal.ReadIdentity(disk, dataDir); err != nil || !reflect.DeepEqual(got, sampleIdentity) {
		t.Errorf("ReadIdentity = %+v, %v; want the earlier identity", got, err)
	}
}

// identityFile appends a valid checksum line to text.
func identityFile(text string) []byte {
	return fmt.Appendf(nil, "%scrc32c %08x\n", text, crc32.Checksum([]byte(text), crc32.MakeTable(crc32.Castagnoli)))
}

func TestIdentityWithUnexpectedContentIsDamage(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	testutil.Must(t, wal.WriteIdentity(disk, dataDir, sampleIdentity))
	good := string(imageOf(t, disk)["identity"])
	json := good[:strings.LastIndex(good, "crc32c ")]
	cases := map[string]string{
		"empty":               "",
		"no JSON":             "hello\n",
		"format 0":            strings.Replace(json, `"format": 1`, `"format": 0`, 1),
		"a bad id suffix":     strings.Replace(json, `"acceptor2",`, `"acceptor2 in a cluster of version 2",`, 1),
		"a new field":         strings.Replace(json, "{\n", "{\n  \"colour\": \"blue\",\n", 1),
		"a missing field":     strings.Replace(json, "  \"node\": \"acceptor2\",\n", "", 1),
		"a field twice":       strings.Replace(json, "{\n", "{\n  \"starts\": \"1\",\n", 1),
		"other spaces":        strings.Replace(json, "  ", " ", 1),
		"an unknown standing": strings.Replace(json, "forming", "king", 1),
		"trailing JSON":       json + "{}\n",
	}
	for name, text := range cases {
		if text == json {
			t.Fatalf("%s: the case changes nothing", name)
		}
		testutil.Must(t, disk.Put(dataDir+"/identity", identityFile(text)))
		_, found, err := wal.ReadIdentity(disk, dataDir)
		if found {
			t.Errorf("%s: was accepted as an identity", name)
		}
		wantDamage(t, err, "/identity")
	}
	testutil.Must(t, disk.Put(dataDir+"/identity", identityFile(json)))
	if _, found, err := wal.ReadIdentity(disk, dataDir); !found || err != nil {
		t.Errorf("the unchanged identity: found %v, error %v; want it accepted", found, err)
	}
	testutil.Must(t, disk.Put(dataDir+"/identity", make([]byte, 2<<20)))
	_, _, err := wal.ReadIdentity(disk, dataDir)
	wantDamage(t, err, "/identity")
}

// At each operation, either the power fails, or the operation fails and the process exits. The next read must return
// the old or the new identity, and that must survive another crash.
func TestIdentityCrashes(t *testing.T) {
	next := sampleIdentity
	next.Standing, next.Starts = paxos.Member, 1
	for n := 1; ; n++ {
		disk := memfs.NewWith(dataDir)
		testutil.Must(t, wal.WriteIdentity(disk, dataDir, sampleIdentity))
		failed := disk.Clone()
		failFrom(disk, n)
		failAt(failed, n)
		err := wal.WriteIdentity(disk, dataDir, next)
		if err == nil {
			return
		}
		if !errors.Is(err, errPowerFailure) {
			t.Fatal(err)
		}
		forEachCrashOutcome(disk, func(pick func(int) int) {
			after := disk.Clone()
			after.Crash(pick)
			checkOldOrNewIdentity(t, after, next)
		})
		if err := wal.WriteIdentity(failed, dataDir, next); !errors.Is(err, errDisk) {
			t.Fatal(err)
		}
		failed.Kill()
		checkOldOrNewIdentity(t, failed, next)
	}
}

func checkOldOrNewIdentity(t *testing.T, disk *memfs.Disk, next wal.StoredIdentity) {
	t.Helper()
	got, found, err := wal.ReadIdentity(disk, dataDir)
	if !found || err != nil || !reflect.DeepEqual(got, sampleIdentity) && !reflect.DeepEqual(got, next) {
		t.Fatalf("got %+v, found %v, %v", got, found, err)
	}
	disk.Crash(memfs.Lose)
	again, found, err := wal.ReadIdentity(disk, dataDir)
	if !found || err != nil || !reflect.DeepEqual(again, got) {
		t.Fatalf("read %+v, and after a crash %+v, found %v, %v", got, again, found, err)
	}
	testutil.Must(t, wal.WriteIdentity(disk, dataDir, next))
}

func TestReadIdentityReturnsDiskErrors(t *testing.T) {
	for n := 1; ; n++ {
		disk := memfs.NewWith(dataDir)
		testutil.Must(t, wal.WriteIdentity(disk, dataDir, sampleIdentity))
		failAt(disk, n)
		_, found, err := wal.ReadIdentity(disk, dataDir)
		if err == nil {
			break
		}
		if found || !errors.Is(err, errDisk) {
			t.Fatalf("operation %d: found %v, %v", n, found, err)
		}
	}
}

func TestIdentityOnRealDisk(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data")
	lock, err := wal.Lock(path, "acceptor2")
	testutil.Must(t, err)
	for range 2 {
		testutil.Must(t, wal.WriteIdentity(wal.OS(), path, sampleIdentity))
	}
	if got, found, err := wal.ReadIdentity(wal.OS(), path); !found || err != nil ||
		!reflect.DeepEqual(got, sampleIdentity) {
		t.Errorf("got %+v, found %v, %v", got, found, err)
	}
	testutil.Must(t, lock.Unlock())
}

// The required release is written as a suffix of the node id. A release without cluster versions takes that suffix for
// a part of the node id, and so does not change the disk.
func TestIdentityNamesRequiredRelease(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	raised := sampleIdentity
	raised.Version = 2
	testutil.Must(t, wal.WriteIdentity(disk, dataDir, raised))
	text := string(imageOf(t, disk)["identity"])
	want := `"node": "acceptor2 in a cluster of version 2, which needs release 2 or a later one",`
	if !strings.Contains(text, want) {
		t.Errorf("the identity file lacks %s:\n%s", want, text)
	}
	if got, _, err := wal.ReadIdentity(disk, dataDir); err != nil || !reflect.DeepEqual(got, raised) {
		t.Errorf("ReadIdentity = %+v, %v; want %+v", got, err, raised)
	}
}

func TestIdentityOfNewerReleaseIsNotDamage(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	testutil.Must(t, wal.WriteIdentity(disk, dataDir, sampleIdentity))
	good := string(imageOf(t, disk)["identity"])
	json := good[:strings.LastIndex(good, "crc32c ")]
	for text, want := range map[string]string{
		strings.Replace(json, `"format": 1`, `"format": 3, "colour": "blue"`,
			1): "use the release that wrote it",
		strings.Replace(json, `"acceptor2",`, `"acceptor2 in a cluster of version 70, etc.",`,
			1): "use release 70 or a later one",
	} {
		testutil.Must(t, disk.Put(dataDir+"/identity", identityFile(text)))
		_, found, err := wal.ReadIdentity(disk, dataDir)
		if found || !errors.As(err, new(*paxos.NewerError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("ReadIdentity: found %v, error %v; want a NewerError with %q", found, err, want)
		}
	}
}
