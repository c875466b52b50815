//go:build full

package cluster

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"

	"paxos/internal/base/exit"
	"paxos/internal/ctl/backup"
	"paxos/paxos"
	"paxos/test/support/mockbucket"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// searchRetention is the followers' --keep-for.
const searchRetention = time.Minute

// archiveScenario is an archive with two followers (paxosctl backup --follow), under random faults. The archive
// consists of bases and log segments. A checkpoint is a point in time that the test later tries to restore.
type archiveScenario struct {
	*driver
	rng          *rand.Rand
	store        *mockbucket.Store
	location, id string
	keyFile      string
	flags        [2]string // of each follower
	stop         [2]func() testcluster.Result
	requestsLeft atomic.Int64 // requests left until the bucket becomes unavailable; negative for no limit

	mu            sync.Mutex
	damaged       map[string]bool
	inColdStorage map[string]bool
	checkpoints   []checkpoint
}

// TestArchiveSearch randomizes followers, kills, --anew (which starts a new base), age keys, clocks, damage and the
// kind of bucket. An independent oracle, the function covers, then computes which checkpoints the intact files can
// restore.
func TestArchiveSearch(t *testing.T) {
	first := testutil.Seed(t)
	for seed := first; seed < first+scenarioCount(2, 30); seed++ {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			runWithDriver(t, machinesWithoutTLS(1), func(_ *testing.T, c *driver) {
				d := &archiveScenario{driver: c, rng: rand.New(rand.NewPCG(seed, 96)), damaged: map[string]bool{},
					inColdStorage: map[string]bool{}, keyFile: c.tempFile("")}
				foreign := d.setUp()
				d.runFaults()
				d.check()
				if keys, _ := d.store.Keys(); slices.ContainsFunc(foreign, func(key string) bool {
					return !slices.Contains(keys, key)
				}) {
					c.t.Errorf("files of another cluster are removed: %q", keys)
				}
			})
		})
	}
}

// setUp creates the bucket and starts the followers. It may put another cluster's archive at the same location, and
// returns the keys of that archive.
func (d *archiveScenario) setUp() (foreign []string) {
	d.store, d.location = d.newBucket()
	d.id, d.store.Kind = d.clusterID().String(), mockbucket.Kinds[d.rng.IntN(len(mockbucket.Kinds))]
	d.requestsLeft.Store(-1)
	d.store.SetFault(d.bucketHook)
	paths, err := filepath.Glob("../../internal/ctl/testdata/archive/*")
	d.must(err)
	for _, path := range paths[:len(paths)*d.rng.IntN(2)] {
		content, err := os.ReadFile(path)
		d.must(err)
		foreign = append(foreign, "paxos/"+filepath.Base(path))
		d.store.SetObject(foreign[len(foreign)-1], content)
	}
	encryption := d.newKey()
	if d.rng.IntN(2) == 0 {
		encryption = ""
	}
	d.flags = [2]string{encryption, encryption}
	for i := range 1 + d.rng.IntN(2) {
		d.startFollower(i, "")
	}
	return foreign
}

// newKey adds a new age key to the key file, and returns the flag that encrypts to it.
func (d *archiveScenario) newKey() (flag string) {
	key, err := age.GenerateX25519Identity()
	d.must(err)
	old, err := os.ReadFile(d.keyFile)
	d.must(err)
	d.must(os.WriteFile(d.keyFile, fmt.Appendln(old, key), 0o600))
	return " --encrypt-to " + key.Recipient().String()
}

// bucketHook intercepts each request to the bucket. It simulates outages and cold storage, and checks that no deletion
// makes a checkpoint within --keep-for unrestorable.
func (d *archiveScenario) bucketHook(w http.ResponseWriter, r *http.Request, serve func(http.ResponseWriter)) {
	if left := d.requestsLeft.Load(); left == 0 {
		mockbucket.Disconnect(w, r, serve)
	} else if left > 0 {
		d.requestsLeft.CompareAndSwap(left, left-1)
	}
	key := strings.TrimPrefix(r.URL.Path, "/bucket/")
	d.mu.Lock()
	isCold := d.inColdStorage[key]
	switch d.mu.Unlock(); {
	case r.Method == http.MethodGet && isCold:
		mockbucket.Refuse(w, http.StatusForbidden, "InvalidObjectState")
	case r.Method != http.MethodDelete:
		serve(w)
	default:
		d.mu.Lock()
		defer d.mu.Unlock()
		before := d.intactFiles()
		serve(w)
		for _, p := range d.checkpoints {
			if time.Since(p.time) <= searchRetention && covers(before, p) && !covers(d.intactFiles(), p) {
				d.t.Errorf("deleting %s made the checkpoint %+v unrestorable", key, p)
			}
		}
	}
}

func (d *archiveScenario) intactFiles() []oracleFile {
	keys, _ := d.store.Keys()
	return slices.DeleteFunc(parseArchiveKeys(d.id, keys), func(f oracleFile) bool { return d.damaged[f.key] })
}

func (d *archiveScenario) startFollower(i int, flags string) {
	clocks := []time.Duration{0, 0, 0, 30 * 24 * time.Hour, -30 * 24 * time.Hour, 10 * time.Minute}
	if d.rng.IntN(4) > 0 {
		flags += fmt.Sprint(" --keep-for ", searchRetention)
	}
	skew := clocks[d.rng.IntN(len(clocks))]
	d.t.Logf("follower %d starts, with its clock off by %v:%s%s", i, skew, flags, d.flags[i])
	d.stop[i] = d.startBackupFollowerWithClock(skew, d.location+" --every 2s"+d.flags[i]+flags)
}

// stopFollower stops a follower. In half of the cases it simulates a kill, by letting the bucket accept only a few more
// requests.
func (d *archiveScenario) stopFollower(i int) {
	if d.stop[i] == nil {
		return
	}
	if d.rng.IntN(2) == 0 {
		d.requestsLeft.Store(int64(d.rng.IntN(8)))
		d.cluster.Sleep(2 * time.Second)
	}
	d.stop[i]()
	d.stop[i] = nil
	d.requestsLeft.Store(-1)
}

func (d *archiveScenario) runFaults() {
	for range 24 {
		if d.rng.IntN(4) > 0 {
			d.must(d.cluster.Hosts[0].Put(fmt.Sprint("k", d.rng.IntN(5)), "v").Err())
		}
		d.addCheckpoint()
		switch i := d.rng.IntN(2); d.rng.IntN(12) {
		case 0:
			d.stopFollower(i)
		case 1:
			d.stopFollower(i)
			d.startFollower(i, "")
		case 2, 3:
			d.stopFollower(i)
			d.startFollower(i, " --anew")
		case 4:
			d.stopFollower(i)
			d.flags[i] = d.newKey()
			d.startFollower(i, "")
		case 5, 6, 7:
			d.damage()
		case 8:
			d.ctl("backup verify " + d.source())
		}
	}
	d.stopFollower(0)
	d.stopFollower(1)
}

// addCheckpoint records a point in time to restore later. It is not close to the time of any slot.
func (d *archiveScenario) addCheckpoint() {
	applied := func() int {
		return int(d.cluster.Hosts[0].Metric(paxos.LearnerRole, "paxos_applied_watermark_slot")) - 1
	}
	d.cluster.Sleep(time.Second)
	p := checkpoint{slot: applied(), revision: int(d.revision())}
	d.cluster.Sleep(1500 * time.Millisecond)
	p.time = time.Now().Truncate(time.Millisecond).Add(time.Millisecond / 2) // no file name has this time
	d.cluster.Sleep(time.Duration(500+d.rng.IntN(3000)) * time.Millisecond)
	if applied() == p.slot {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.checkpoints = append(d.checkpoints, p)
	}
}

// damage damages a random file in a random way. A segment without slots (a mark) has only a name, so it can only be
// deleted.
func (d *archiveScenario) damage() {
	d.mu.Lock()
	defer d.mu.Unlock()
	files := d.intactFiles()
	if d.rng.IntN(3) == 0 {
		files = slices.DeleteFunc(files, func(f oracleFile) bool { return !f.isBase })
	}
	if len(files) == 0 {
		return
	}
	f := files[d.rng.IntN(len(files))]
	content, kind := d.store.Object(f.key), d.rng.IntN(6)
	switch {
	case kind == 0 || f.first > f.last:
		content = nil
	case kind == 1:
		content = content[:0]
	case kind == 2:
		content = content[:d.rng.IntN(len(content))]
	case kind == 3:
		d.inColdStorage[f.key] = true
	default:
		content[d.rng.IntN(len(content))] ^= 1 << d.rng.IntN(8)
	}
	d.t.Logf("damage of kind %d: %s", kind, f.key)
	d.store.SetObject(f.key, content)
	d.damaged[f.key] = true
}

// source returns the arguments that name the archive for paxosctl.
func (d *archiveScenario) source() string {
	return d.location + " --identity " + d.keyFile + " --from-cluster " + d.id
}

func (d *archiveScenario) check() {
	keys, _ := d.store.Keys()
	d.t.Logf("%v has:\n%s", d.store.Kind, strings.Join(keys, "\n"))
	if twice := d.store.Rewritten(); slices.ContainsFunc(twice, archiveName.MatchString) {
		d.t.Errorf("names are written twice: %q", twice)
	}
	intact := d.intactFiles()
	if len(parseArchiveKeys(d.id, keys)) == 0 {
		return
	}
	// Restore first, so that the restores cannot rely on the findings of backup verify.
	for _, p := range testutil.Sample(d.t, 4, d.checkpoints) {
		line := "backup show -o json --until " + p.time.Format(time.RFC3339Nano) + " " + d.source()
		got := d.cluster.Paxosctl(strings.Fields(line)...)
		var shown backup.Summary
		if want := covers(intact, p); want != (got.Code == exit.OK) ||
			want && (json.Unmarshal([]byte(got.Out), &shown) != nil || int(shown.Revision) != p.revision) {
			d.t.Errorf("checkpoint %+v: the oracle says restorable: %v, but backup show returns %v", p, want, got)
		}
	}
	d.ctl("backup verify " + d.source())
	periods := d.showArchive(d.source()).Periods
	for _, p := range d.checkpoints {
		isListed := slices.ContainsFunc(periods, func(period backup.ArchivePeriod) bool {
			return !period.Gap && !p.time.Before(period.From) && !p.time.After(period.To)
		})
		if isListed != covers(intact, p) {
			d.t.Errorf("checkpoint %+v: the oracle says restorable: %v, but backup show lists %+v", p, !isListed,
				periods)
		}
	}
}
