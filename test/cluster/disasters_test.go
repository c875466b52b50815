//go:build full

package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// disaster is one random scenario of lost and damaged disks. It writes numbered keys, damages the disks, follows the
// advice of paxosctl explain, and checks the result. It derives which writes must be recovered only from the damage
// that it did.
type disaster struct {
	*driver
	rng     *rand.Rand
	slots   []paxos.Slot // of the numbered writes
	sources []string     // the backups, and a copy of each remaining directory

	bases    []recoverySource
	journals []recoverySource
	archived map[paxos.Slot]bool // the slots in intact segments of an archive
}

// recoverySource describes a backup, the saved state of a learner, or a journal. The first two are bases.
type recoverySource struct {
	slot    paxos.Slot   // the last slot whose keys a base contains
	damaged map[int]bool // the numbered writes whose values are corrupted
}

func TestDisasters(t *testing.T) {
	first := testutil.Seed(t)
	for seed := first; seed < first+scenarioCount(2, 60); seed++ {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 74))
			o := tenNodes("--values="+[]string{"memory", "disk"}[rng.IntN(2)], "--snapshot-bytes=16384",
				"--segment-bytes=1048576", "--heal-after=5s")
			o.Machines = 3 * rng.IntN(2)
			runWithDriver(t, o, func(_ *testing.T, c *driver) {
				d := &disaster{driver: c, rng: rng}
				d.write()
				d.damageDisks()
				d.followAdvice()
				d.checkWrites()
			})
		})
	}
}

// write writes the numbered keys, and takes backups in between.
func (d *disaster) write() {
	d.cluster.Sleep(5 * time.Second) // until the values have moved to disk
	if d.rng.IntN(2) == 0 {
		defer d.beginArchive()()
	}
	for phase := range 3 {
		n := len(d.slots)
		d.slots = append(d.slots, d.putNumbered(n, n+1+d.rng.IntN(25))...)
		if phase == 0 { // the backup below has the slots that some journals then lack
			d.disturbEachDisk()
			d.wantEachDiskCurrent()
		}
		if d.cluster.Sleep(1500 * time.Millisecond); phase == 0 || d.rng.IntN(3) == 0 {
			backup := filepath.Join(d.t.TempDir(), "paxos.backup")
			d.mustCtl("backup " + backup)
			d.sources, d.bases = append(d.sources, backup), append(d.bases, recoverySource{slot: slices.Max(d.slots)})
		}
	}
	d.cluster.Sleep(time.Second) // all acceptors have all votes
}

// damageDisks kills all processes, loses or damages their directories, and starts them again.
func (d *disaster) damageDisks() {
	d.kill()
	for _, role := range []paxos.RoleName{paxos.LearnerRole, paxos.AcceptorRole} {
		lossChance := d.rng.IntN(4)
		for _, h := range d.cluster.With(role) {
			switch {
			case d.rng.IntN(3) < lossChance:
				h.Wipe(role)
			case role == paxos.LearnerRole:
				d.damageLearner(h)
			default:
				d.journals = append(d.journals, recoverySource{damaged: d.damageValues(h, ".wal")})
			}
		}
	}
	for _, h := range d.cluster.Hosts {
		if h.Has(paxos.LearnerRole) || h.Has(paxos.AcceptorRole) {
			d.sources = append(d.sources, d.exportDataDir(h))
		}
	}
	d.start()
}

// damageValues corrupts a few values, mostly the same ones at all hosts.
func (d *disaster) damageValues(h *testcluster.Host, extensions string) map[int]bool {
	damaged := map[int]bool{}
	for range d.rng.IntN(3) {
		i := len(d.slots) * d.rng.IntN(4) / 4
		damaged[i] = d.flipBitInFiles(h, findNumberedValue(i, extensions)) > 0 || damaged[i]
	}
	return damaged
}

func (d *disaster) damageLearner(h *testcluster.Host) {
	target := []string{"", "", ".root .snapshot", ".pack .twin"}[d.rng.IntN(4)]
	flipped := d.flipBitInFiles(h, func(name string, content []byte) int {
		switch extension := path.Ext(name); {
		case extension == "" || !strings.Contains(target, extension) || d.rng.IntN(2) == 0:
			return -1
		case target == ".pack .twin":
			return len(content) - 1 // a pack ends with its keys and hashes
		}
		return d.rng.IntN(len(content))
	})
	base := recoverySource{damaged: d.damageValues(h, ".pack .twin")}
	for _, name := range h.Disk.Files() {
		if stem, kind, _ := strings.Cut(path.Base(name), "."); flipped == 0 && (kind == "root" || kind == "snapshot") {
			slot, _ := strconv.ParseUint(stem, 16, 64)
			base.slot = max(base.slot, paxos.Slot(slot))
		}
	}
	d.bases = append(d.bases, base)
}

// guaranteedWrites returns the writes that recovery must preserve. That is so if some base is readable, each later slot
// up to the write is in a journal or an archive, and the value is intact somewhere. A flipped bit in a journal may
// destroy the other slots of its batch.
func (d *disaster) guaranteedWrites() (writes []int) {
	newest := slices.MaxFunc(d.bases, func(a, b recoverySource) int { return int(a.slot) - int(b.slot) }).slot
	for i, slot := range d.slots {
		inJournal := slices.ContainsFunc(d.journals, func(j recoverySource) bool {
			return !j.damaged[i-1] && !j.damaged[i] && !j.damaged[i+1]
		})
		if inJournal = inJournal || d.isArchived(slot, newest); slot > newest && !inJournal {
			break
		}
		if inJournal || slices.ContainsFunc(d.bases,
			func(b recoverySource) bool { return b.slot >= slot && !b.damaged[i] }) {
			writes = append(writes, i)
		}
	}
	return writes
}

var (
	advisedCommand = regexp.MustCompile(`(?m)(?:^  |run )paxosctl (recover|restore)`)
	advisedFlag    = regexp.MustCompile(`(?:add|repeat with) ((?:--[a-z-]+ ?)+)`)
)

// followAdvice runs the commands that paxosctl prints, until the cluster serves. It injects a fault into the first
// command that changes something.
func (d *disaster) followAdvice() {
	var command, log string
	var flags []string
	for attempt, disturbed := 0, false; ; attempt++ {
		if d.cluster.Sleep(3 * time.Second); attempt == 14 {
			d.t.Fatalf("the advice leads nowhere:\n%s", log)
		}
		code, out := d.ctl("explain")
		if log += out; code == exit.OK {
			return
		}
		if command == "" {
			if advised := advisedCommand.FindStringSubmatch(out); advised != nil && attempt > 2 { // wait for healing
				command = advised[1]
			}
			continue
		}
		args := slices.Concat([]string{command, "--output=json"}, flags, d.sources)
		changes := command == "restore" || slices.Contains(flags, "--accept-loss")
		if !changes {
			args = slices.Delete(args, 1, 2)
		}
		r := d.runCommand(args, changes && !disturbed)
		disturbed, log = disturbed || changes, log+fmt.Sprintln(args, r)
		for _, advised := range advisedFlag.FindAllStringSubmatch(r.Out+r.Err, -1) {
			flags = append(flags, strings.Fields(advised[1])...)
		}
		if r.Code == exit.NotFound && strings.Contains(r.Err, "paxosctl restore") {
			command, flags = "restore", nil
		}
		if changes && r.Code == exit.OK {
			d.wantAsPlanned(r.Out)
		}
	}
}

// runCommand runs paxosctl. If disturb is set, it may kill the command or a node at a random moment, or fill a node's
// disk.
func (d *disaster) runCommand(args []string, disturb bool) (r testcluster.Result) {
	const timeout = 8 * time.Minute // longer than any wait of the commands
	ctx, cancel := context.WithTimeout(d.t.Context(), timeout)
	defer cancel()
	kind, hosts := d.rng.IntN(4), slices.Concat(d.cluster.With(paxos.LearnerRole), d.cluster.With(paxos.AcceptorRole))
	victim := hosts[d.rng.IntN(len(hosts))]
	if disturb && kind == 0 {
		victim.SetDiskSize(victim.Disk.Used() + d.rng.Int64N(100_000))
		defer victim.SetDiskSize(0)
	}
	done := make(chan struct{})
	go func() { defer close(done); r = d.cluster.PaxosctlUntil(ctx, args...) }()
	if d.cluster.Sleep(time.Duration(d.rng.Int64N(int64(500 * time.Millisecond)))); disturb && kind == 1 {
		cancel()
	} else if disturb && kind == 2 {
		victim.PowerOff()
		victim.Start()
	}
	if <-done; errors.Is(ctx.Err(), context.DeadlineExceeded) {
		d.t.Fatalf("paxosctl %v still runs after %v: %v", args, timeout, r)
	}
	return r
}

// wantAsPlanned checks that a recovery has all writes up to the slot that its plan names.
func (d *disaster) wantAsPlanned(report string) {
	var result struct {
		Plan struct {
			Last paxos.Slot `json:"last_slot"`
		}
		Skipped []string `json:"skipped_keys"`
	}
	d.must(json.Unmarshal([]byte(report), &result))
	for i, slot := range d.slots {
		isSuccessor := result.Plan.Last > slices.Max(d.slots)+1000 // an earlier run made this state
		if slot <= result.Plan.Last && !isSuccessor && !slices.Contains(result.Skipped, numberedKey(i)) {
			d.wantNumbered(i, i+1)
		}
	}
}

// checkWrites reads the guaranteed writes. A value that no learner has is restored from a source, as paxosctl explain
// advises.
func (d *disaster) checkWrites() {
	for _, i := range d.guaranteedWrites() {
		if err := d.readNumbered(i); err != nil && strings.Contains(err.Error(), "restore --exact") {
			d.mustCtl("restore --allow-older --skip-lost-values --exact --prefix " + numberedKey(i) + " " +
				strings.Join(d.sources, " "))
		}
		d.wantNumbered(i, i+1)
	}
}

// hasFilesAside reports whether a host's learner has set its old files aside.
func hasFilesAside(h *testcluster.Host) bool {
	return slices.ContainsFunc(h.Disk.Files(), func(name string) bool {
		return path.Ext(name) == ".aside" && path.Dir(name) == h.Dir(paxos.LearnerRole)
	})
}

func TestInterruptedRecoveryLosesNothing(t *testing.T) {
	const line = "recover --without m2,m3 --onto m1 --accept-loss"
	for name, interrupt := range map[string]func(*driver){
		"a signal": func(c *driver) {
			c.interruptRecovery(line, c.host("m1"))
		},
		"a full disk": func(c *driver) {
			m1 := c.host("m1")
			m1.SetDiskSize(m1.Disk.Used() + 30_000)
			if c.awaitCtl(line, exit.Unknown, "no room"); hasFilesAside(m1) {
				c.t.Errorf("m1 has set its files aside: %v", m1.Disk.Files())
			}
			m1.SetDiskSize(0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			runWithDriver(t, threeMachines("--segment-bytes=65536", "--snapshot-bytes=8192"),
				func(_ *testing.T, c *driver) {
					c.putNumbered(0, 48)
					c.cluster.Sleep(testcluster.SettleTime)
					c.kill("m2", "m3")
					c.awaitCtl(strings.TrimSuffix(line, "--accept-loss"), exit.OK, "Nothing was changed")
					interrupt(c)
					c.awaitCtl(line, exit.OK, "it has 48 keys")
					c.wantNumbered(0, 48)
				})
		})
	}
}

func TestRecoveryTakesABackupThatIsNewerThanTheLearners(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		c.putNumbered(0, 1)
		c.stop(c.IDs(paxos.LearnerRole)...)
		c.start()
		c.putNumbered(1, 6)
		backup := filepath.Join(t.TempDir(), "backup")
		c.mustCtl("backup " + backup)
		c.kill()
		c.loseDisks(c.IDs(paxos.AcceptorRole)...)
		c.start()
		c.awaitCtl("recover", exit.OK, "if you have a newer backup")
		c.runRecovery(backup)
		c.wantNumbered(0, 6)
		c.loseDisks(c.IDs(paxos.AcceptorRole)...)
		c.awaitCtl("recover "+backup, exit.OK, "LEFT OUT: it is of cluster")
	})
}

func TestRecoveryRefusesANewerBackupOfAnotherCluster(t *testing.T) {
	backup := filepath.Join(t.TempDir(), "backup")
	testcluster.Run(t, testcluster.Options{Machines: 1}, func(t *testing.T, c *testcluster.Cluster) {
		for range 50 {
			testutil.Must(t, c.Hosts[0].Put("other", "v").Err())
		}
		if r := c.Paxosctl("backup", backup); r.Code != exit.OK {
			t.Fatal(r)
		}
	})
	runWithDriver(t, tenNodes(), func(_ *testing.T, c *driver) {
		c.putNumbered(0, 3)
		c.kill()
		c.loseDisks("learner1", "learner2", "acceptor1", "acceptor2")
		c.start()
		c.awaitCtl("recover --accept-loss "+backup, exit.Conflict, "leave out the sources of that cluster")
		c.runRecovery("")
		c.wantNumbered(0, 3)
	})
}

func TestRecoveryAsksForDamagedJournalsAndCanBeUndone(t *testing.T) {
	runWithDriver(t, threeMachines("--snapshot-slots=32"), func(t *testing.T, c *driver) {
		c.putNumbered(0, 50)
		c.cluster.Sleep(time.Second)
		var old client.Health
		c.Get("m1-learner", "/health", &old)
		c.kill()
		var dirs []string
		for i, h := range c.cluster.Hosts {
			c.flipBitInFiles(h, findNumberedValue(40+3*i, ".wal"))
			dirs = append(dirs, c.exportDataDir(h))
		}
		c.start()
		c.awaitCtl("recover --accept-loss", exit.Conflict, "its directory is not a source")
		if plan := c.mustCtl("recover " + strings.Join(dirs, " ")); strings.Contains(plan, "add its data directory") ||
			strings.Contains(plan, "--allow-older") {
			t.Errorf("the plan still asks for the directories:\n%s", plan)
		}
		c.mustCtl("recover --accept-loss --allow-older")
		c.kill()
		for i, h := range c.cluster.Hosts {
			dirs[i] = c.exportDataDir(h)
		}
		h, _ := restoreOntoNewMachine(t, c.cluster, append(dirs, "--from-cluster", old.Cluster.String())...)
		c.must(h.Get(numberedKey(49)).Want(http.StatusOK, numberedValue(49)))
	})
}

func TestExplainAdvisesToRepeatAnInterruptedRestore(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		c.putNumbered(0, 3)
		backup := filepath.Join(t.TempDir(), "backup")
		c.mustCtl("backup " + backup)
		c.kill()
		c.loseDisks(slices.Concat(c.IDs(paxos.LearnerRole), c.IDs(paxos.AcceptorRole))...)
		c.start()
		c.host("acceptor3").SetDiskSize(1)
		c.awaitCtl("restore --timeout 5s "+backup, exit.Unknown, "")
		c.host("acceptor3").SetDiskSize(0)
		c.awaitCtl("explain", exit.Unavailable, "repeat that command")
		c.awaitCtl("restore "+backup, exit.OK, "")
		c.wantNumbered(0, 3)
	})
}
