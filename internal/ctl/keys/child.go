package keys

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/guard"
)

// killGrace is the time between SIGTERM and SIGKILL.
const killGrace = guard.Grace

// splitProgramArgs splits args at "--" into paxosctl's own arguments, which must match names, and a program to run,
// which must exist.
func splitProgramArgs(cmd *cobra.Command, args []string, names ...string) (ownArgs, program []string, err error) {
	ownArgs = args
	if dash := cmd.ArgsLenAtDash(); dash >= 0 {
		ownArgs, program = args[:dash], args[dash:]
		if len(program) == 0 {
			return nil, nil, exit.Usagef("%s: a command is missing after --", cmd.CommandPath())
		}
	}
	if len(ownArgs) > len(names) {
		return nil, nil,
			exit.Usagef("%s: %q is not expected; a command goes after --", cmd.CommandPath(), ownArgs[len(names)])
	}
	if err := cli.ExactArgs(names...)(cmd, ownArgs); err != nil || len(program) == 0 {
		return ownArgs, program, err
	}
	// Fail before waiting for a lock.
	if _, err := exec.LookPath(program[0]); err != nil && !errors.Is(err, exec.ErrDot) {
		return nil, nil, errCannotRun(program[0], err)
	}
	return ownArgs, program, nil
}

func errCannotRun(name string, err error) error {
	if execErr, ok := errors.AsType[*exec.Error](err); ok {
		err = execErr.Err
	}
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathErr.Err // the message below already names the program
	}
	return exit.Errorf(exit.NoProgram, "", "%s cannot be run: %w", name, err)
}

// child is a program that paxosctl runs.
type child struct {
	*exec.Cmd
	ownGroup bool // whether it leads a process group of its own
}

// newChild returns a child that is terminated when ctx ends. The kernel kills it when the thread that started it ends,
// so the caller must lock its thread.
func newChild(ctx context.Context, env *cli.Env, program []string, input io.Reader) *child {
	// #nosec G204 -- the user names the program, and no shell reads it
	c := &child{Cmd: exec.CommandContext(ctx, program[0], program[1:]...)}
	c.Stdin, c.Stdout, c.Stderr = input, env.Out, env.Err
	// In its own process group, the child could not read the terminal or receive Ctrl-C.
	c.ownGroup = !cli.IsTerminal(input)
	c.SysProcAttr = guard.Attributes(c.ownGroup)
	c.Cancel = func() error { return c.signalAll(syscall.SIGTERM) }
	c.WaitDelay = killGrace
	return c
}

// signalAll sends a signal to the child, and to its process group if it has one.
func (c *child) signalAll(s syscall.Signal) error {
	if c.ownGroup {
		return syscall.Kill(-c.Process.Pid, s)
	}
	return c.Process.Signal(s)
}

// runProgram runs a program, and terminates it when ctx ends. A nonzero status is returned as an exit.Status.
func runProgram(ctx context.Context, env *cli.Env, program []string, input io.Reader, environment ...string) error {
	c := newChild(ctx, env, program, input)
	c.Env = append(os.Environ(), environment...)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err := c.Run()
	if c.ownGroup && c.Process != nil && ctx.Err() != nil {
		endGroup(c.Process.Pid)
	}
	return c.exitError(err)
}

// exitError translates the error of starting the child, or of waiting for it.
func (c *child) exitError(err error) error {
	var exitErr *exec.ExitError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &exitErr) && exitErr.Exited():
		return exit.Status(exitErr.ExitCode())
	case errors.As(err, &exitErr):
		// Report a signal as a shell does.
		if status, ok := exitErr.Sys().(syscall.WaitStatus); ok && status.Signaled() {
			return exit.Status(128 + int(status.Signal()))
		}
	case c.ProcessState != nil && c.ProcessState.Success():
		return nil // the child succeeded despite SIGTERM
	}
	if c.Process == nil {
		return errCannotRun(c.Args[0], err)
	}
	return exit.Errorf(exit.Failure, "", "%s: %w", c.Args[0], err)
}

// endGroup waits for a process group to end, and kills it after killGrace.
func endGroup(group int) {
	deadline := time.After(killGrace)
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for groupRuns(group) {
		select {
		case <-ticker.C:
		case <-deadline:
			_ = syscall.Kill(-group, syscall.SIGKILL) // fails only if the group has ended meanwhile
			return
		}
	}
}
