//go:build release

package release

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/internal/disk/archive"
	"paxos/internal/disk/backups"
	"paxos/internal/disk/salvage"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// TestArchiveFollowsAnUpgrade upgrades one node after another under writes, and raises the cluster version. Meanwhile
// it kills the last release's archive follower, and the follower of today's tree must continue the same archive.
func TestArchiveFollowsAnUpgrade(t *testing.T) {
	t.Parallel()
	old, today := lastRelease(t), todaysPrograms(t)
	m := startCluster(t, old, local.Options{Args: []string{"--snapshot-slots=500", "--history-revisions=0"}})
	dir, services := t.TempDir(), m.services()
	follow := func(p Programs) (kill func()) {
		follower := exec.CommandContext(t.Context(), p.Ctl, "backup", "--follow", "--every", "1s", "--to", dir,
			"--endpoints", strings.Join(services, ","))
		follower.Stderr = os.Stderr
		testutil.Must(t, follower.Start())
		return func() { _ = follower.Process.Signal(syscall.SIGKILL); _ = follower.Wait() }
	}
	kill := follow(old)
	defer func() { kill() }()
	m.Await(stepTimeout, "the archive has a base", func() bool { return len(archiveSpans(t, dir)) > 0 })
	checkKeepCountsOldBackups(t, old, today, services[0])
	load := StartLoad(t, old, today, 100*time.Millisecond, services)
	for i, id := range m.processes() {
		if m.restartWith(id, today); i%3 == 2 {
			kill()
			kill = follow(today)
		}
		// A killed follower loses its open segment. After a restart of both learners, nobody would have those slots.
		if id == "learner1" {
			awaitArchive(t, m, dir)
		}
	}
	m.Await(stepTimeout, "the version is raised", func() bool {
		v, err := client.NodeClientOf(m.Store()).RaiseVersion(t.Context(),
			m.NodesWithRole(paxos.LearnerRole)[0].Address)
		return err == nil && v.Version == paxos.Reads // the newest version
	})
	load.End()
	compareRevisions(t, dir, awaitArchive(t, m, dir))
	if bases := archiveSpans(t, dir)[0].Bases; len(bases) != 1 {
		t.Errorf("today's follower did not continue the last release's archive: it has %d bases", len(bases))
	}
	Run(t, dir, today.Ctl, "backup", "verify", dir)
}

// checkKeepCountsOldBackups checks that today's --keep counts and removes the backups of the last release.
func checkKeepCountsOldBackups(t *testing.T, old, today Programs, service string) {
	dir := t.TempDir()
	backUp := func(p Programs) []string {
		Run(t, dir, p.Ctl, "backup", "--to", dir, "--keep", "2", "--endpoints", service)
		files, err := filepath.Glob(filepath.Join(dir, "*.backup"))
		testutil.Must(t, err)
		return files
	}
	first := backUp(old)
	second := backUp(today)
	if third := backUp(today); len(second) != 2 || len(third) != 2 || slices.Contains(third, first[0]) {
		t.Errorf("the directory has the backups %q, then %q, and then %q; want the last two", first, second, third)
	}
}

// awaitArchive returns the state of learner1, once the archive has all its slots.
func awaitArchive(t *testing.T, m *mixedCluster, dir string) *kv.View {
	answer, err := m.Read("learner1", "/snapshot?latest")
	testutil.Must(t, err)
	cluster, err := kv.Read(strings.NewReader(string(answer)))
	testutil.Must(t, err)
	m.Await(stepTimeout, "the archive has all slots", func() bool {
		return archiveSpans(t, dir)[0].Last >= cluster.Applied()-1
	})
	return cluster
}

func backupPlace(t *testing.T, dir string) backups.Place {
	place, err := backups.At(dir, backups.S3{})
	testutil.Must(t, err)
	return place
}

// archiveSpans returns the archive's spans: the unbroken ranges of slots that it can restore. The test fails if there
// are several.
func archiveSpans(t *testing.T, dir string) []archive.Span {
	catalog, err := archive.List(t.Context(), backupPlace(t, dir))
	survey := catalog.Survey(time.Now())
	if testutil.Must(t, err); len(survey.Spans) > 1 {
		t.Fatalf("the archive has the gaps %v", survey.Gaps())
	}
	return survey.Spans
}

// compareRevisions restores the archive's base and log up to 100 random revisions, in memory, and compares the keys
// with the cluster's own history.
func compareRevisions(t *testing.T, dir string, cluster *kv.View) {
	span := archiveSpans(t, dir)[0]
	file, err := os.Open(filepath.Join(dir, span.Bases[0].Name()))
	testutil.Must(t, err)
	defer file.Close()
	_, base, _, err := snapshot.Load(file, "the base", func(r io.Reader) (paxos.State, error) { return kv.Read(r) })
	testutil.Must(t, err)
	first, rng := max(base.(*kv.View).Revision(), cluster.Compacted()), rand.New(rand.NewPCG(testutil.Seed(t), 0))
	for range 100 {
		revision := first + kv.Revision(rng.Uint64N(uint64(cluster.Revision()-first)+1))
		log := archive.Reader{Place: backupPlace(t, dir)}.Log(t.Context(), span)
		entries, err := log.Source(dir, span.Last)
		testutil.Must(t, err)
		start := salvage.SourceFromBase("the base", span.Bases[0].Cluster, &salvage.Base{State: base})
		sources := []*salvage.Source{start, entries}
		plan, err := salvage.Choose(t.Context(), sources, salvage.Options{})
		testutil.Must(t, err)
		result, err := plan.Build(t.Context(), sources, salvage.Builder{Revision: revision, Applied: func(int) {},
			Spill: func(*kv.Change) (*kv.Location, error) { return nil, nil }})
		testutil.Must(t, err)
		log.Close()
		want, _ := cluster.Range(kv.Range{Span: kv.Prefix(""), Revision: revision})
		got, _ := result.State.(*kv.View).Range(kv.Range{Span: kv.Prefix("")})
		if fmt.Sprint(want.KVs) != fmt.Sprint(got.KVs) {
			t.Fatalf("revision %d (-cluster +archive):\n%s", revision, cmp.Diff(want.KVs, got.KVs))
		}
	}
	t.Logf("100 restored revisions from %d to %d match the cluster", first, cluster.Revision())
}
