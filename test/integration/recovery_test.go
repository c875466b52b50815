//go:build release && linux

package integration

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/internal/base/exit"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// recoverOntoM1 is the paxosctl command that makes a new cluster from machine m1 alone. Without --accept-loss it only
// prints its plan.
const recoverOntoM1 = "recover --without m2,m3 --onto m1 --accept-loss"

// mountVolume mounts a new ext4 file system on dir, with the files that dir had. That needs root.
func mountVolume(t *testing.T, dir string, mib int) {
	image := filepath.Join(t.TempDir(), "image")
	script := `mkfs.ext4 -q -m 0 -d "$1" "$0" "$2"M && mount -o loop "$0" "$1"`
	if out, err := exec.Command("sh", "-c", script, image, dir, fmt.Sprint(mib)).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Cleanup(func() { testutil.Must(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
}

// fillVolume leaves about 4 MiB free on the volume of dir, until the returned function is called.
func fillVolume(t *testing.T, dir string) (free func()) {
	filler, err := os.Create(filepath.Join(dir, "filler"))
	testutil.Must(t, err)
	var size int64
	for syscall.Fallocate(int(filler.Fd()), 0, size, 1<<20) == nil {
		size += 1 << 20
	}
	testutil.Must(t, filler.Truncate(max(0, size-4<<20)), filler.Close())
	return func() { testutil.Must(t, os.Remove(filler.Name())) }
}

// startWithValues returns three machines with size bytes of values in packs. m1 has a volume of 640 MiB.
func startWithValues(t *testing.T, size int64) *largeMachine {
	m := &largeMachine{size: size, cluster: startClusterAsGiven(t, local.Options{Machines: 3,
		Args: []string{"--values=disk", "--segment-bytes=4194304", "--snapshot-bytes=4194304"}})}
	m.AwaitVersion(paxos.Reads) // the newest cluster version
	m.must(m.Kill("m1-learner"))
	mountVolume(t, filepath.Dir(m.DataDir("m1-learner")), 640)
	m.must(m.Start())
	m.fill()
	return m
}

// fill writes all values, and waits until each learner has them.
func (m *largeMachine) fill() {
	m.store = m.Store()
	m.putAll(1, false)
	for _, id := range m.IDs(paxos.LearnerRole) {
		_, err := m.Store(id).Get(harness.Context(m.t), largeKey(0))
		m.must(err)
	}
}

func (m *largeMachine) filesOf(id paxos.NodeID, pattern string) []string {
	found, err := filepath.Glob(filepath.Join(m.DataDir(id), pattern))
	m.must(err)
	return found
}

// disturbRecovery runs recover, calls disturb as soon as m1 has a file that matches pattern, and returns the output.
func (m *largeMachine) disturbRecovery(pattern string, disturb func(*os.Process)) string {
	var out bytes.Buffer
	cmd := exec.CommandContext(m.t.Context(), paxosctlPath, strings.Fields(recoverOntoM1+" --data "+m.Dir())...)
	cmd.Stdout, cmd.Stderr = &out, &out
	m.must(cmd.Start())
	for deadline := time.Now().Add(testutil.Patience); len(m.filesOf("m1-learner", pattern)) == 0; {
		if <-time.After(time.Millisecond); time.Now().After(deadline) {
			m.t.Fatalf("m1 has no %s: %v\n%s", pattern, errors.Join(cmd.Process.Kill(), cmd.Wait()), &out)
		}
	}
	if disturb(cmd.Process); cmd.Wait() == nil {
		m.t.Fatalf("the disturbed recovery reports success:\n%s", &out)
	}
	return out.String()
}

// This test makes a recovery fail for lack of disk space at several stages, and then interrupts it. A last attempt must
// still recover every key. A recovery first writes the new files as *.next, and then renames the old ones to *.aside.
func TestRecoveryOnASmallVolumeLosesNothing(t *testing.T) {
	m := startWithValues(t, 100<<20)
	m.must(m.Kill("m2-learner", "m3-learner"))
	volume := filepath.Dir(m.DataDir("m1-learner"))
	wantOldFiles := func() {
		if aside := m.filesOf("m1-learner", "*.aside"); len(aside) > 0 {
			t.Fatalf("the failed recovery has already set aside m1's old files: %v", aside)
		}
	}

	free := fillVolume(t, volume)
	m.runSteps([]ctlStep{{recoverOntoM1, exit.Unavailable, "free bytes for the recovered state"}})
	free()
	small, large := t.TempDir(), t.TempDir()
	mountVolume(t, small, 16)
	t.Setenv("TMPDIR", small)
	m.runSteps([]ctlStep{{recoverOntoM1, exit.Failure, "set TMPDIR"}})
	t.Setenv("TMPDIR", large)
	wantOldFiles()

	out := m.disturbRecovery("*.next", func(*os.Process) { free = fillVolume(t, volume) })
	if wantOldFiles(); !strings.Contains(out, "no room") {
		t.Errorf("recover does not report the full volume: %s", out)
	}
	free()
	m.runSteps([]ctlStep{{strings.TrimSuffix(recoverOntoM1, "--accept-loss"), exit.OK, "Nothing was changed"}})
	m.disturbRecovery("*.aside", func(p *os.Process) { m.must(p.Signal(syscall.SIGTERM)) })
	m.runSteps([]ctlStep{{recoverOntoM1, exit.OK, fmt.Sprintf("it has %d keys", m.keyCount())}})
	m.store = m.Store("m1-client")
	m.checkAll()
}

// damageValue changes one byte of a value in a running learner's pack.
func (m *largeMachine) damageValue(id paxos.NodeID, n int) {
	for _, name := range m.filesOf(id, "*.pack") {
		content, err := os.ReadFile(name)
		m.must(err)
		if at := bytes.Index(content, []byte(largeValue(n, 1))); at >= 0 {
			pack, err := os.OpenFile(name, os.O_WRONLY, 0)
			m.must(err)
			_, err = pack.WriteAt([]byte{'?'}, int64(at+rand.IntN(largeValueBytes)))
			m.must(errors.Join(err, pack.Close()))
			return
		}
	}
	m.t.Fatalf("%s has no pack with value %d", id, n)
}

// Each machine has a different damaged value. The backup must succeed, and afterwards every learner must return all
// values.
func TestBackupOfMachinesWithDifferentDamage(t *testing.T) {
	m := startWithValues(t, 32<<20)
	for n, id := range m.IDs(paxos.LearnerRole) {
		m.damageValue(id, n)
	}
	backup := filepath.Join(t.TempDir(), "backup")
	m.mustCtl("backup --rate 0 " + backup)
	for _, id := range m.IDs(paxos.LearnerRole) {
		m.store = m.Store(id)
		m.checkAll()
	}
	m.CheckAlive()
}

// The machines and paxosctl have 512 MiB each. The long form needs 20 GiB in TMPDIR.
func TestRecoveryWithALargeState(t *testing.T) {
	m := &largeMachine{size: testutil.Size[int64](16<<20, 2<<30),
		script: harness.MemoryCgroups(t, 512<<20) + ` && exec "$@"`}
	m.cluster = startClusterAsGiven(t, local.Options{Machines: 3, Program: viaShellScript(m.script)})
	m.AwaitVersion(paxos.Reads) // the newest cluster version
	m.fill()
	m.must(m.Kill("m2-learner", "m3-learner"))
	m.runSteps([]ctlStep{{strings.TrimSuffix(recoverOntoM1, "--accept-loss"), exit.OK, "Nothing was changed"}})
	m.measureStep("recover", func() { m.runInCgroup(nil, strings.Fields(recoverOntoM1)...) })
	m.store = m.Store("m1-client")
	m.measureStep("read all recovered values", m.checkAll)
}
