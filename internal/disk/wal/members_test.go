package wal_test

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"reflect"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

var sampleConfiguration = &paxos.Configuration{At: 2, Since: 1,
	Set: paxos.NewSet([]paxos.StoreOf{sampleIdentity.Disk()}, []paxos.NodeID{"learner1"})}

// The identity file needs format 2 only for a configuration, or for the standings Waiting and Left.
func TestIdentityUsesFormat2OnlyIfNeeded(t *testing.T) {
	next := &paxos.Configuration{Number: 1, At: 5, Time: 7, Set: sampleConfiguration.Set, Before: sampleConfiguration,
		Instead: []paxos.ClusterID{{9}}}
	for _, c := range []struct {
		standing paxos.Standing
		c        *paxos.Configuration
		format   uint32
	}{{paxos.Member, nil, 1}, {paxos.Member, next, 2}, {paxos.Waiting, sampleConfiguration, 2}, {paxos.Left, nil, 2}} {
		disk, want := memfs.NewWith(dataDir), sampleIdentity
		want.Standing, want.Configuration = c.standing, c.c
		testutil.Must(t, wal.WriteIdentity(disk, dataDir, want))
		want.Format = c.format
		if got, _, err := wal.ReadIdentity(disk, dataDir); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	}
}

func TestIdentityWithWrongFormatOrConfigurationIsDamage(t *testing.T) {
	disk, stored := memfs.NewWith(dataDir), sampleIdentity
	stored.Configuration = sampleConfiguration
	testutil.Must(t, wal.WriteIdentity(disk, dataDir, stored))
	files := imageOf(t, disk)
	text := files["identity"][:bytes.LastIndex(files["identity"], []byte("crc32c"))]
	for old, altered := range map[string]string{`"format": 2`: `"format": 1`, `"read": 1`: `"read": 0`} {
		text := bytes.Replace(text, []byte(old), []byte(altered), 1)
		text = fmt.Appendf(text, "crc32c %08x\n", crc32.Checksum(text, crc32.MakeTable(crc32.Castagnoli)))
		_, _, err := wal.ReadIdentity(files.with("identity", text).disk(t), dataDir)
		wantDamage(t, err, "identity")
	}
}

func TestPutAsideRenamesTheDataAndDeletesNothing(t *testing.T) {
	disk := dirImage{"identity": {1}, segment(1): {2}, segment(2): {3}, "7.snap": {4}, "notes": {5}}.disk(t)
	want := dirImage{"identity.aside": {1}, segment(1) + ".aside": {2}, segment(2) + ".aside": {3}, "7.snap.aside": {4},
		"notes": {5}}
	for range 2 {
		testutil.Must(t, wal.PutAside(disk, dataDir, ".snap"))
		if disk.Crash(memfs.Lose); !reflect.DeepEqual(imageOf(t, disk), want) {
			t.Errorf("files = %v, want %v", imageOf(t, disk), want)
		}
	}
}
