package backups_test

import (
	"slices"
	"testing"
	"time"

	"paxos/internal/disk/backups"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// storeHourlyBackups stores a backup of a cluster at each of the given hours after noon, and returns their names.
func storeHourlyBackups(t *testing.T, w testPlace, clusterID paxos.ClusterID, hours ...int) (list []string) {
	t.Helper()
	for _, h := range hours {
		e := storeBackup(t, w, clusterID, noon.Add(time.Duration(h)*time.Hour),
			backupOf(t, clusterID, paxos.Slot(h), 50))
		list = append(list, e.Name)
	}
	return list
}

// checkPruneKeeps prunes with good as the verified backup, and checks that exactly the files in want remain.
func checkPruneKeeps(t *testing.T, w testPlace, keep int, good string, want ...string) {
	t.Helper()
	before := listNames(t, w)
	removed, err := backups.Prune(t.Context(), w, testCluster, keep, good)
	testutil.Must(t, err)
	slices.Sort(want)
	left := listNames(t, w)
	if !slices.Equal(left, want) {
		t.Errorf("pruning %q with --keep %d left %q, want %q", before, keep, left, want)
	}
	if len(removed) != len(before)-len(left) {
		t.Errorf("Prune reports %q as removed, which does not match the listing", removed)
	}
}

func testPruneRemovesOldBackups(t *testing.T, w testPlace) {
	all := storeHourlyBackups(t, w, testCluster, 1, 2, 3, 4, 5)
	checkPruneKeeps(t, w, 9, all[4], all...)
	checkPruneKeeps(t, w, 3, all[4], all[2:]...)
	checkPruneKeeps(t, w, 1, all[4], all[4])
}

func testPruneKeepsLastGoodBackup(t *testing.T, w testPlace) {
	all := storeHourlyBackups(t, w, testCluster, 1, 2, 3, 4, 5, 6)
	w.write(t, all[3], w.read(t, all[3])[:100]) // cut off
	damaged := w.read(t, all[4])
	damaged[len(damaged)-1] ^= 1
	w.write(t, all[4], damaged)
	newest, err := backups.Newest(t.Context(), w, testCluster)
	testutil.Must(t, err)
	if newest.Name != all[5] || newest.Slot != 6 {
		t.Errorf("the newest is %+v", newest)
	}
	found, err := backups.Backups(t.Context(), w, paxos.ClusterID{})
	testutil.Must(t, err)
	for i, b := range found {
		if (b.Damage != nil) != (i == 3 || i == 4) || b.Slot != paxos.Slot(i+1) ||
			!b.Time.Equal(noon.Add(time.Duration(i+1)*time.Hour)) {
			t.Errorf("%+v", b)
		}
	}
	// Damaged backups do not count as kept. They are removed once they are older than the kept ones.
	checkPruneKeeps(t, w, 2, all[5], all[2:]...)
	checkPruneKeeps(t, w, 1, all[5], all[5])
	w.write(t, all[5], []byte("nothing of a backup"))
	if newest, err = backups.Newest(t.Context(), w, testCluster); err != nil || newest.Name != "" {
		t.Errorf("the newest is %+v, %v", newest, err)
	}
}

func testPruneKeepsForeignFiles(t *testing.T, w testPlace) {
	all := storeHourlyBackups(t, w, testCluster, 1, 2, 3)
	theirs := storeHourlyBackups(t, w, otherCluster, 1, 2)
	w.write(t, all[0], w.read(t, theirs[0])) // another cluster's backup, under our name
	w.write(t, all[1], []byte("a letter that is called like a backup"))
	keep := append([]string{all[0], all[1], all[2]}, theirs...)
	for _, name := range []string{all[0] + ".old",
		"paxos-" + testCluster.String() + "-yesterday.backup", "letter.txt"} {
		w.write(t, name, w.read(t, all[2]))
		keep = append(keep, name)
	}
	checkPruneKeeps(t, w, 1, all[2], keep...)
	before := listNames(t, w)
	removed, err := backups.Prune(t.Context(), w, paxos.ClusterID{}, 1, all[2])
	if left := listNames(t, w); err == nil || len(removed) > 0 || !slices.Equal(left, before) {
		t.Errorf("Prune without a cluster id removed %q, error %v", removed, err)
	}
}

// Two processes store and prune at the same time. Each removes only backups that are older than its own.
func testConcurrentPrunesKeepABackup(t *testing.T, w testPlace) {
	all := storeHourlyBackups(t, w, testCluster, 1, 2, 3)
	checkPruneKeeps(t, w, 1, all[0], all...)
	checkPruneKeeps(t, w, 1, all[2], all[2])
	checkPruneKeeps(t, w, 1, "one that is gone", all[2])
}
