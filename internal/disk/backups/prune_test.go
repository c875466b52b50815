package backups_test

import (
	"slices"
	"testing"
	"time"

	"paxos/internal/disk/backups"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// The lower-case tests in this file are run by placeTests, on a directory and on a bucket.

// storeHourlyBackups stores a backup of a cluster at each of the given hours after noon, and returns their names.
func storeHourlyBackups(t *testing.T, place testPlace, clusterID paxos.ClusterID, hours ...int) (list []string) {
	t.Helper()
	for _, h := range hours {
		e := storeBackup(t, place, clusterID, noon.Add(time.Duration(h)*time.Hour),
			backupOf(t, clusterID, paxos.Slot(h), 50))
		list = append(list, e.Name)
	}
	return list
}

// checkPruneKeeps prunes with good as the verified backup, and checks that exactly the files in want remain.
func checkPruneKeeps(t *testing.T, place testPlace, keep int, good string, want ...string) {
	t.Helper()
	before := listNames(t, place)
	removed, err := backups.Prune(t.Context(), place, testCluster, keep, good)
	testutil.Must(t, err)
	slices.Sort(want)
	left := listNames(t, place)
	if !slices.Equal(left, want) {
		t.Errorf("pruning %q with --keep %d left %q, want %q", before, keep, left, want)
	}
	if len(removed) != len(before)-len(left) {
		t.Errorf("Prune reports %q as removed, which does not match the listing", removed)
	}
}

func testPruneRemovesOldBackups(t *testing.T, place testPlace) {
	all := storeHourlyBackups(t, place, testCluster, 1, 2, 3, 4, 5)
	checkPruneKeeps(t, place, 9, all[4], all...)
	checkPruneKeeps(t, place, 3, all[4], all[2:]...)
	checkPruneKeeps(t, place, 1, all[4], all[4])
}

func testPruneKeepsLastGoodBackup(t *testing.T, place testPlace) {
	all := storeHourlyBackups(t, place, testCluster, 1, 2, 3, 4, 5, 6)
	place.write(t, all[3], place.read(t, all[3])[:100]) // cut off
	damaged := place.read(t, all[4])
	damaged[len(damaged)-1] ^= 1
	place.write(t, all[4], damaged)
	newest, err := backups.Newest(t.Context(), place, testCluster)
	testutil.Must(t, err)
	if newest.Name != all[5] || newest.Slot != 6 {
		t.Errorf("Newest = %+v, want the backup of slot 6", newest)
	}
	found, err := backups.Backups(t.Context(), place, paxos.ClusterID{})
	testutil.Must(t, err)
	for i, b := range found {
		if (b.Damage != nil) != (i == 3 || i == 4) || b.Slot != paxos.Slot(i+1) ||
			!b.Time.Equal(noon.Add(time.Duration(i+1)*time.Hour)) {
			t.Errorf("backup %d = %+v, want slot and hour %d, and damage only in backups 3 and 4", i, b, i+1)
		}
	}
	// Damaged backups do not count as kept. They are removed once they are older than the kept ones.
	checkPruneKeeps(t, place, 2, all[5], all[2:]...)
	checkPruneKeeps(t, place, 1, all[5], all[5])
	place.write(t, all[5], []byte("nothing of a backup"))
	if newest, err = backups.Newest(t.Context(), place, testCluster); err != nil || newest.Name != "" {
		t.Errorf("Newest = %+v, %v; want none", newest, err)
	}
}

func testPruneKeepsForeignFiles(t *testing.T, place testPlace) {
	all := storeHourlyBackups(t, place, testCluster, 1, 2, 3)
	theirs := storeHourlyBackups(t, place, otherCluster, 1, 2)
	place.write(t, all[0], place.read(t, theirs[0])) // another cluster's backup, under our name
	place.write(t, all[1], []byte("a letter that is called like a backup"))
	keep := append([]string{all[0], all[1], all[2]}, theirs...)
	for _, name := range []string{all[0] + ".old",
		"paxos-" + testCluster.String() + "-yesterday.backup", "letter.txt"} {
		place.write(t, name, place.read(t, all[2]))
		keep = append(keep, name)
	}
	checkPruneKeeps(t, place, 1, all[2], keep...)
	before := listNames(t, place)
	removed, err := backups.Prune(t.Context(), place, paxos.ClusterID{}, 1, all[2])
	if left := listNames(t, place); err == nil || len(removed) > 0 || !slices.Equal(left, before) {
		t.Errorf("Prune without a cluster id removed %q, error %v", removed, err)
	}
}

// Two processes store and prune at the same time. Each removes only backups that are older than its own.
func testConcurrentPrunesKeepABackup(t *testing.T, place testPlace) {
	all := storeHourlyBackups(t, place, testCluster, 1, 2, 3)
	checkPruneKeeps(t, place, 1, all[0], all...)
	checkPruneKeeps(t, place, 1, all[2], all[2])
	checkPruneKeeps(t, place, 1, "a-removed-backup", all[2])
}
