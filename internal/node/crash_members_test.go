package node_test

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"paxos/internal/disk/wal/memfs"
	"paxos/internal/node"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// forEveryCrash runs action on copies of initial. It cuts the power before each disk operation of action, and after the
// last one. It calls check with every disk that such a crash can leave, and with whether action had finished.
func forEveryCrash(t *testing.T, initial *memfs.Disk, action func(*memfs.Disk) error, check func(*memfs.Disk, bool)) {
	for n, done := 1, false; !done; n++ {
		disk := initial.Clone()
		cutPowerAt(disk, n)
		done = action(disk) == nil
		// Crash makes a series of choices about which unsynced data survives. Enumerate all series, like the digits of
		// a counter.
		for choices, more := []int(nil), true; more; {
			var sizes []int
			crashed := disk.Clone()
			crashed.Crash(func(size int) int {
				if sizes = append(sizes, size); len(choices) < len(sizes) {
					choices = append(choices, 0)
				}
				return choices[len(sizes)-1]
			})
			if check(crashed, done); t.Failed() {
				t.Fatalf("the failure followed a crash before operation %d, with the choices %v", n, choices)
			}
			for len(choices) > 0 && choices[len(choices)-1]+1 == sizes[len(choices)-1] {
				choices = choices[:len(choices)-1]
			}
			if more = len(choices) > 0; more {
				choices[len(choices)-1]++
			}
		}
	}
}

func readDisk(t *testing.T, disk *memfs.Disk) node.Found {
	t.Helper()
	d, found := open(t, disk)
	testutil.Must(t, d.Close())
	return found
}

// wantSeen checks that the crashes produced exactly the wanted states. want must be sorted.
func wantSeen(t *testing.T, seen map[string]int, want ...string) {
	t.Helper()
	if t.Log(seen); !slices.Equal(slices.Sorted(maps.Keys(seen)), want) {
		t.Errorf("the crashes left %v, want each of %v", seen, want)
	}
}

var firstConfiguration = &paxos.Configuration{At: 2, Set: paxos.NewSet(stores, config.Learners), Since: 1}

// One turn writes two votes, an identity with a new configuration, and a promise in that configuration. A crash may
// lose the end of this sequence, but nothing in its middle.
func TestCrashInATurnWithANewConfigurationKeepsAPrefix(t *testing.T) {
	next := memberIdentity
	next.Stores, next.Configuration = nil,
		&paxos.Configuration{Number: 1, At: 5, Set: firstConfiguration.Set, Before: firstConfiguration}
	inNext := paxos.PromisedRecord{Ballot: paxos.Ballot{Config: 1, Number: 4, Proposer: "p1", Start: 1}}
	votes := []paxos.Record{voteRecord(2, "x"), voteRecord(3, string(make([]byte, 900)))}
	states := []node.Found{
		{Identity: memberIdentity, Records: []paxos.Record{promiseRecord(1)}},
		{Identity: memberIdentity, Records: []paxos.Record{promiseRecord(1), votes[0], votes[1]}},
		{Identity: next, Records: []paxos.Record{promiseRecord(1), votes[0], votes[1]}},
		{Identity: next, Records: []paxos.Record{promiseRecord(1), votes[0], votes[1], inNext}},
	}
	seen := map[string]int{}
	forEveryCrash(t, newMemberDisk(t), func(disk *memfs.Disk) error {
		d, _, err := node.OpenDisk(disk, dir, "a1", smallSegments)
		if err != nil {
			return err
		}
		return d.Keep([]paxos.Record{votes[0], votes[1], paxos.IdentityRecord{Identity: next}, inNext})
	}, func(disk *memfs.Disk, done bool) {
		found := readDisk(t, disk)
		i := slices.IndexFunc(states, func(f node.Found) bool { return reflect.DeepEqual(f, found) })
		if seen[fmt.Sprint(i)]++; i < 0 || done && i != len(states)-1 {
			t.Errorf("unexpected disk content (turn finished: %v): %+v", done, found)
		}
	})
	wantSeen(t, seen, "0", "1", "2", "3")
}

// BeginAnew renames the data files to *.aside. After a crash in the middle the disk must be unchanged ("whole"),
// reported as damaged, blank, or have the new identity. A second BeginAnew must finish the job.
func TestCrashInBeginAnewLeavesTheDiskIntactDamagedOrNew(t *testing.T) {
	old := memfs.NewWith(dir)
	_, err := runSteps(old, 0) // several segments
	testutil.Must(t, err)
	saved := dir + "/1.snapshot" // stands for a learner's data, which needs an identity
	testutil.Must(t, old.Put(saved, nil))
	waiting := paxos.Identity{Standing: paxos.Waiting, Cluster: paxos.ClusterID{2}, Node: "a1", Store: 12,
		Config: config, Configuration: firstConfiguration}
	for finalState, id := range map[string]*paxos.Identity{"blank": nil, "new": &waiting} {
		states := map[string]node.Found{"whole": stateAfter(len(steps)), "blank": {}, "new": {Identity: waiting}}
		stateOf := func(disk *memfs.Disk) string {
			found := readDisk(t, disk)
			for name, state := range states {
				if reflect.DeepEqual(found, state) {
					return name
				}
			}
			if !found.Damaged {
				t.Errorf("the disk holds %+v", found)
			}
			return "damaged"
		}
		seen := map[string]int{}
		beginAnew := func(disk *memfs.Disk) error { return node.BeginAnew(disk, dir, id) }
		forEveryCrash(t, old, beginAnew, func(disk *memfs.Disk, done bool) {
			state := stateOf(disk)
			if seen[state]++; done && state != finalState {
				t.Errorf("BeginAnew finished, but the disk is %s, want %s", state, finalState)
			}
			if state != "whole" && slices.Contains(disk.Files(), saved) {
				t.Error("a snapshot has outlived its identity")
			}
			if testutil.Must(t, beginAnew(disk)); stateOf(disk) != finalState {
				t.Errorf("after a second BeginAnew the disk is not %s; it was %s before", finalState, state)
			}
		})
		wantSeen(t, seen, slices.Compact([]string{"blank", "damaged", max(finalState, "damaged"), "whole"})...)
	}
}

func TestBeginAnewKeepsFilesSetAsideEarlier(t *testing.T) {
	disk := memfs.NewWith(dir)
	for range 3 {
		testutil.Must(t, disk.Put(dir+"/1.snapshot", nil))
		testutil.Must(t, node.BeginAnew(disk, dir, nil))
	}
	want := []string{dir + "/1.snapshot.2.aside", dir + "/1.snapshot.3.aside", dir + "/1.snapshot.aside"}
	if got := slices.Sorted(slices.Values(disk.Files())); !slices.Equal(got, want) {
		t.Errorf("files = %v, want %v", got, want)
	}
}
