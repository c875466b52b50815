package backups_test

import (
	"slices"
	"testing"
	"time"

	"paxos/internal/disk/backups"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// hours stores one backup of a cluster for each hour after noon, and returns their names.
func hours(t *testing.T, w world, of paxos.ClusterID, which ...int) (list []string) {
	t.Helper()
	for _, h := range which {
		e := stored(t, w, of, noon.Add(time.Duration(h)*time.Hour), backupOf(t, of, paxos.Slot(h), 50))
		list = append(list, e.Name)
	}
	return list
}

// leaves prunes, and checks which backups remain.
func leaves(t *testing.T, w world, keep int, good string, want ...string) {
	t.Helper()
	before := names(t, w)
	removed, err := backups.Prune(t.Context(), w, cluster, keep, good)
	testutil.Must(t, err)
	slices.Sort(want)
	left := names(t, w)
	if !slices.Equal(left, want) {
		t.Errorf("pruning %q with --keep %d left %q, want %q", before, keep, left, want)
	}
	if len(removed) != len(before)-len(left) {
		t.Errorf("it says that it has removed %q", removed)
	}
}

func prunes(t *testing.T, w world) {
	all := hours(t, w, cluster, 1, 2, 3, 4, 5)
	leaves(t, w, 9, all[4], all...)
	leaves(t, w, 3, all[4], all[2:]...)
	leaves(t, w, 1, all[4], all[4])
}

func keepsTheLastGoodOne(t *testing.T, w world) {
	all := hours(t, w, cluster, 1, 2, 3, 4, 5, 6)
	w.write(t, all[3], w.read(t, all[3])[:100]) // cut off
	damaged := w.read(t, all[4])
	damaged[len(damaged)-1] ^= 1
	w.write(t, all[4], damaged)
	newest, err := backups.Newest(t.Context(), w, cluster)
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
	leaves(t, w, 2, all[5], all[2:]...)
	leaves(t, w, 1, all[5], all[5])
	w.write(t, all[5], []byte("nothing of a backup"))
	if newest, err = backups.Newest(t.Context(), w, cluster); err != nil || newest.Name != "" {
		t.Errorf("the newest is %+v, %v", newest, err)
	}
}

func leavesOthers(t *testing.T, w world) {
	all := hours(t, w, cluster, 1, 2, 3)
	theirs := hours(t, w, other, 1, 2)
	w.write(t, all[0], w.read(t, theirs[0])) // of another cluster, under our name
	w.write(t, all[1], []byte("a letter that is called like a backup"))
	keep := append([]string{all[0], all[1], all[2]}, theirs...)
	for _, name := range []string{all[0] + ".old", "paxos-" + cluster.String() + "-yesterday.backup", "letter.txt"} {
		w.write(t, name, w.read(t, all[2]))
		keep = append(keep, name)
	}
	leaves(t, w, 1, all[2], keep...)
	before := names(t, w)
	removed, err := backups.Prune(t.Context(), w, paxos.ClusterID{}, 1, all[2])
	if left := names(t, w); err == nil || len(removed) > 0 || !slices.Equal(left, before) {
		t.Errorf("for no cluster it removes %q, and says %v", removed, err)
	}
}

// In prunesTogether, two processes store at the same time. Each prunes only backups older than its own.
func prunesTogether(t *testing.T, w world) {
	all := hours(t, w, cluster, 1, 2, 3)
	leaves(t, w, 1, all[0], all...)
	leaves(t, w, 1, all[2], all[2])
	leaves(t, w, 1, "one that is gone", all[2])
}
