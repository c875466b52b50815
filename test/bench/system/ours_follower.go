package system

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"paxos/paxos"
)

// Follower is a running paxosctl backup --follow, which writes a continuous backup.
type Follower struct{ process *exec.Cmd }

// Follow starts a follower, and returns when it has stored its first base (a full snapshot). program is the path of
// paxosctl.
func (o *Ours) Follow(ctx context.Context, program string, args ...string) (*Follower, error) {
	endpoint := o.cluster.NodesWithRole(paxos.ClientRole)[0].Address
	process := Paxosctl(ctx, program, append([]string{"backup", "--follow", "--endpoints", endpoint}, args...)...)
	out, err := process.StdoutPipe()
	if err = errors.Join(err, process.Start()); err != nil {
		return nil, err
	}
	f, lines := &Follower{process}, bufio.NewScanner(out)
	if !lines.Scan() || !strings.Contains(lines.Text(), "a base of") {
		return nil, fmt.Errorf("the follower has stored no base: %w", f.Stop())
	}
	go func() {
		for lines.Scan() { // drain the pipe, or the follower would block
		}
	}()
	return f, nil
}

// Paxosctl returns a command whose environment has only the credentials of a mock S3 bucket.
func Paxosctl(ctx context.Context, program string, args ...string) *exec.Cmd {
	process := exec.CommandContext(ctx, program, args...)
	process.Env, process.Stderr = []string{"AWS_ACCESS_KEY_ID=id", "AWS_SECRET_ACCESS_KEY=secret"}, os.Stderr
	return process
}

// MeasureUsage returns the follower's resource use so far.
func (f *Follower) MeasureUsage() (Usage, error) { return MeasureUsage([]int{f.process.Process.Pid}) }

// Stop lets the follower store the writes that it has received, and waits for its exit.
func (f *Follower) Stop() error {
	return errors.Join(f.process.Process.Signal(syscall.SIGTERM), f.process.Wait())
}
