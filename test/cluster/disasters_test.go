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

// disaster is one random scenario. From the damage that it did to the disks alone, it derives which writes must be
// recovered.
type disaster struct {
	*driver
	dice    *rand.Rand
	slots   []paxos.Slot // of the numbered writes
	sources []string     // the backups, and a copy of each directory that is left

	bases    []remains
	journals []remains
	archived map[paxos.Slot]bool // the slots in intact segments of an archive
}

// remains is a backup, the saved state of a learner, or a journal.
type remains struct {
	slot    paxos.Slot   // the last slot whose keys a base contains
	damaged map[int]bool // the writes whose values are flipped
}

func TestDisasters(t *testing.T) {
	first := testutil.Seed(t)
	for seed := first; seed < first+scenarios(2, 60); seed++ {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			dice := rand.New(rand.NewPCG(seed, 74))
			o := nodesWith("--values="+[]string{"memory", "disk"}[dice.IntN(2)], "--snapshot-bytes=16384",
				"--segment-bytes=1048576", "--heal-after=5s")
			o.Machines = 3 * dice.IntN(2)
			drive(t, o, func(_ *testing.T, c *driver) {
				d := &disaster{driver: c, dice: dice}
				d.write()
				d.strike()
				d.followAdvice()
				d.judge()
			})
		})
	}
}

// write writes the numbered keys, and takes backups on the way.
func (d *disaster) write() {
	d.cluster.Sleep(5 * time.Second) // for the move to disk
	if d.dice.IntN(2) == 0 {
		defer d.beginArchive()()
	}
	for phase := range 3 {
		n := len(d.slots)
		d.slots = append(d.slots, d.putNumbered(n, n+1+d.dice.IntN(25))...)
		if phase == 0 { // the backup below has the slots that some journals then lack
			d.disturbEachDisk()
			d.wantEachDiskCurrent()
		}
		if d.cluster.Sleep(1500 * time.Millisecond); phase == 0 || d.dice.IntN(3) == 0 {
			backup := filepath.Join(d.t.TempDir(), "paxos.backup")
			d.do("backup " + backup)
			d.sources, d.bases = append(d.sources, backup), append(d.bases, remains{slot: slices.Max(d.slots)})
		}
	}
	d.cluster.Sleep(time.Second) // all acceptors have all votes
}

// strike kills all processes, loses or damages their directories, and starts them again.
func (d *disaster) strike() {
	d.kill()
	for _, role := range []paxos.RoleName{paxos.LearnerRole, paxos.AcceptorRole} {
		lossChance := d.dice.IntN(4)
		for _, h := range d.cluster.With(role) {
			switch {
			case d.dice.IntN(3) < lossChance:
				h.Wipe(role)
			case role == paxos.LearnerRole:
				d.damageLearner(h)
			default:
				d.journals = append(d.journals, remains{damaged: d.damageValues(h, ".wal")})
			}
		}
	}
	for _, h := range d.cluster.Hosts {
		if h.Has(paxos.LearnerRole) || h.Has(paxos.AcceptorRole) {
			d.sources = append(d.sources, d.copyOut(h))
		}
	}
	d.start()
}

// damageValues corrupts a few values, mostly the same ones at all hosts.
func (d *disaster) damageValues(h *testcluster.Host, extensions string) map[int]bool {
	damaged := map[int]bool{}
	for range d.dice.IntN(3) {
		i := len(d.slots) * d.dice.IntN(4) / 4
		damaged[i] = d.flipIn(h, inValue(i, extensions)) > 0 || damaged[i]
	}
	return damaged
}

func (d *disaster) damageLearner(h *testcluster.Host) {
	target := []string{"", "", ".root .snapshot", ".pack .twin"}[d.dice.IntN(4)]
	flipped := d.flipIn(h, func(name string, content []byte) int {
		switch extension := path.Ext(name); {
		case extension == "" || !strings.Contains(target, extension) || d.dice.IntN(2) == 0:
			return -1
		case target == ".pack .twin":
			return len(content) - 1 // in the heads
		}
		return d.dice.IntN(len(content))
	})
	base := remains{damaged: d.damageValues(h, ".pack .twin")}
	for _, name := range h.Disk.Files() {
		if stem, kind, _ := strings.Cut(path.Base(name), "."); flipped == 0 && (kind == "root" || kind == "snapshot") {
			slot, _ := strconv.ParseUint(stem, 16, 64)
			base.slot = max(base.slot, paxos.Slot(slot))
		}
	}
	d.bases = append(d.bases, base)
}

// covered returns the writes that recovery guarantees: some state's keys are readable, each later slot is in a journal
// or an archive, and the value is intact somewhere. A flipped byte may destroy the other slots of its batch.
func (d *disaster) covered() (writes []int) {
	newest := slices.MaxFunc(d.bases, func(a, b remains) int { return int(a.slot) - int(b.slot) }).slot
	for i, slot := range d.slots {
		inJournal := slices.ContainsFunc(d.journals, func(j remains) bool {
			return !j.damaged[i-1] && !j.damaged[i] && !j.damaged[i+1]
		})
		if inJournal = inJournal || d.isArchived(slot, newest); slot > newest && !inJournal {
			break
		}
		if inJournal || slices.ContainsFunc(d.bases, func(b remains) bool { return b.slot >= slot && !b.damaged[i] }) {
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
	for turn, disturbed := 0, false; ; turn++ {
		if d.cluster.Sleep(3 * time.Second); turn == 14 {
			d.t.Fatalf("the advice leads nowhere:\n%s", log)
		}
		code, out := d.ctl("explain")
		if log += out; code == exit.OK {
			return
		}
		if command == "" {
			if advised := advisedCommand.FindStringSubmatch(out); advised != nil && turn > 2 { // healing comes first
				command = advised[1]
			}
			continue
		}
		args := slices.Concat([]string{command, "--output=json"}, flags, d.sources)
		changes := command == "restore" || slices.Contains(flags, "--accept-loss")
		if !changes {
			args = slices.Delete(args, 1, 2)
		}
		r := d.run(args, changes && !disturbed)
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

// run runs a command. An injected fault kills the command or a node at some moment, or fills a node's disk.
func (d *disaster) run(args []string, disturb bool) (r testcluster.Result) {
	const hang = 8 * time.Minute // longer than any wait of the commands
	ctx, cancel := context.WithTimeout(d.t.Context(), hang)
	defer cancel()
	kind, hosts := d.dice.IntN(4), slices.Concat(d.cluster.With(paxos.LearnerRole), d.cluster.With(paxos.AcceptorRole))
	victim := hosts[d.dice.IntN(len(hosts))]
	if disturb && kind == 0 {
		victim.SetDiskSize(victim.Disk.Used() + d.dice.Int64N(100_000))
		defer victim.SetDiskSize(0)
	}
	done := make(chan struct{})
	go func() { defer close(done); r = d.cluster.PaxosctlUntil(ctx, args...) }()
	if d.cluster.Sleep(time.Duration(d.dice.Int64N(int64(500 * time.Millisecond)))); disturb && kind == 1 {
		cancel()
	} else if disturb && kind == 2 {
		victim.PowerOff()
		victim.Start()
	}
	if <-done; errors.Is(ctx.Err(), context.DeadlineExceeded) {
		d.t.Fatalf("paxosctl %v still runs after %v: %v", args, hang, r)
	}
	return r
}

// wantAsPlanned checks that a recovery has all writes up to the slot that its plan names.
func (d *disaster) wantAsPlanned(report string) {
	var made struct {
		Plan struct {
			Last paxos.Slot `json:"last_slot"`
		}
		Skipped []string `json:"skipped_keys"`
	}
	d.must(json.Unmarshal([]byte(report), &made))
	for i, slot := range d.slots {
		isSuccessor := made.Plan.Last > slices.Max(d.slots)+1000 // an earlier run made this state
		if slot <= made.Plan.Last && !isSuccessor && !slices.Contains(made.Skipped, numberedKey(i)) {
			d.wantNumbered(i, i+1)
		}
	}
}

// judge reads the covered writes. A value that no learner has is written back from a copy, as explain advises.
func (d *disaster) judge() {
	for _, i := range d.covered() {
		if err := d.readNumbered(i); err != nil && strings.Contains(err.Error(), "restore --exact") {
			d.do("restore --allow-older --skip-lost-values --exact --prefix " + numberedKey(i) + " " +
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
	for name, fails := range map[string]func(*driver){
		"a signal": func(c *driver) {
			c.interruptRecovery(line, c.host("m1"))
		},
		"a full disk": func(c *driver) {
			m1 := c.host("m1")
			m1.SetDiskSize(m1.Disk.Used() + 30_000)
			if c.awaitCtl(line, exit.Unknown, "no room"); hasFilesAside(m1) {
				c.t.Errorf("m1 has given up its files: %v", m1.Disk.Files())
			}
			m1.SetDiskSize(0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			drive(t, machinesWith("--segment-bytes=65536", "--snapshot-bytes=8192"), func(_ *testing.T, c *driver) {
				c.putNumbered(0, 48)
				c.cluster.Sleep(testcluster.Bound)
				c.kill("m2", "m3")
				c.awaitCtl(strings.TrimSuffix(line, "--accept-loss"), exit.OK, "Nothing was changed")
				fails(c)
				c.awaitCtl(line, exit.OK, "it has 48 keys")
				c.wantNumbered(0, 48)
			})
		})
	}
}

func TestRecoveryTakesABackupThatIsNewerThanTheLearners(t *testing.T) {
	drive(t, nodesWith(), func(t *testing.T, c *driver) {
		c.putNumbered(0, 1)
		c.stop(c.IDs(paxos.LearnerRole)...)
		c.start()
		c.putNumbered(1, 6)
		backup := filepath.Join(t.TempDir(), "backup")
		c.do("backup " + backup)
		c.kill()
		c.lose(c.IDs(paxos.AcceptorRole)...)
		c.start()
		c.awaitCtl("recover", exit.OK, "if you have a newer backup")
		c.recover(backup)
		c.wantNumbered(0, 6)
		c.lose(c.IDs(paxos.AcceptorRole)...)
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
	drive(t, nodesWith(), func(_ *testing.T, c *driver) {
		c.putNumbered(0, 3)
		c.kill()
		c.lose("learner1", "learner2", "acceptor1", "acceptor2")
		c.start()
		c.awaitCtl("recover --accept-loss "+backup, exit.Conflict, "leave out the sources of that cluster")
		c.recover("")
		c.wantNumbered(0, 3)
	})
}

func TestRecoveryAsksForDamagedJournalsAndCanBeUndone(t *testing.T) {
	drive(t, machinesWith("--snapshot-slots=32"), func(t *testing.T, c *driver) {
		c.putNumbered(0, 50)
		c.cluster.Sleep(time.Second)
		var old client.Health
		c.Get("m1-learner", "/health", &old)
		c.kill()
		var dirs []string
		for i, h := range c.cluster.Hosts {
			c.flipIn(h, inValue(40+3*i, ".wal"))
			dirs = append(dirs, c.copyOut(h))
		}
		c.start()
		c.awaitCtl("recover --accept-loss", exit.Conflict, "its directory is not a source")
		if plan := c.do("recover " + strings.Join(dirs, " ")); strings.Contains(plan, "add its data directory") ||
			strings.Contains(plan, "--allow-older") {
			t.Errorf("the plan still asks for the directories:\n%s", plan)
		}
		c.do("recover --accept-loss --allow-older")
		c.kill()
		for i, h := range c.cluster.Hosts {
			dirs[i] = c.copyOut(h)
		}
		h, _ := restoreOntoNewMachine(t, c.cluster, append(dirs, "--from-cluster", old.Cluster.String())...)
		c.must(h.Get(numberedKey(49)).Want(http.StatusOK, numberedValue(49)))
	})
}

func TestExplainAdvisesToRepeatAnInterruptedRestore(t *testing.T) {
	drive(t, nodesWith(), func(t *testing.T, c *driver) {
		c.putNumbered(0, 3)
		backup := filepath.Join(t.TempDir(), "backup")
		c.do("backup " + backup)
		c.kill()
		c.lose(slices.Concat(c.IDs(paxos.LearnerRole), c.IDs(paxos.AcceptorRole))...)
		c.start()
		c.host("acceptor3").SetDiskSize(1)
		c.awaitCtl("restore --timeout 5s "+backup, exit.Unknown, "")
		c.host("acceptor3").SetDiskSize(0)
		c.awaitCtl("explain", exit.Unavailable, "repeat that command")
		c.awaitCtl("restore "+backup, exit.OK, "")
		c.wantNumbered(0, 3)
	})
}
