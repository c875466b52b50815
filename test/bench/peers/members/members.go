package members

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"paxos/internal/cluster/local"
)

const (
	// DefaultReadyTimeout bounds how long a cluster may take until it has answered a write.
	DefaultReadyTimeout = 30 * time.Second
	// DefaultStopGrace is how long a member may take to end after SIGTERM.
	DefaultStopGrace = 10 * time.Second
	// logTailBytes is how much of a member's log an error quotes.
	logTailBytes = 1 << 10
)

// Program describes how to start a member.
type Program struct {
	Name string // names its log file, and appears in errors
	Path string
	Args []string
	Env  []string // nil inherits this process's environment
}

// Group runs the members of one cluster, each as a process.
type Group struct {
	// ReadyTimeout and StopGrace are used instead of the constants if they are not 0.
	ReadyTimeout, StopGrace time.Duration

	mu      sync.Mutex
	running []*member
}

type member struct {
	Program
	log     string
	process *exec.Cmd
	exited  chan struct{} // closed when the process has been reaped
}

// Start starts all programs. Each logs to dir/NAME.log.
func (g *Group) Start(dir string, programs ...Program) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, p := range programs {
		m, err := start(dir, p)
		if err != nil {
			return fmt.Errorf("starting %s: %w", p.Name, err)
		}
		g.running = append(g.running, m)
	}
	return nil
}

func start(dir string, p Program) (*member, error) {
	path := filepath.Join(dir, p.Name+".log")
	log, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.Close() }() // the child has its own descriptor
	c := exec.Command(p.Path, p.Args...)
	c.Stdout, c.Stderr, c.Dir, c.Env = log, log, dir, p.Env
	if err := local.Spawn(c); err != nil {
		return nil, err
	}
	m := &member{p, path, c, make(chan struct{})}
	go func() {
		_ = c.Wait() // the log shows why it exited
		close(m.exited)
	}()
	return m, nil
}

func (m *member) hasExited() bool {
	select {
	case <-m.exited:
		return true
	default:
		return false
	}
}

// Processes returns the running processes, in order.
func (g *Group) Processes() []int {
	g.mu.Lock()
	defer g.mu.Unlock()
	var ids []int
	for _, m := range g.running {
		if !m.hasExited() {
			ids = append(ids, m.process.Process.Pid)
		}
	}
	return ids
}

// KillOrPause kills the named member and waits for its exit. If silently is set, it instead pauses the member until
// Stop. It returns the process id.
func (g *Group) KillOrPause(name string, silently bool) (int, error) {
	g.mu.Lock()
	i := slices.IndexFunc(g.running, func(m *member) bool { return m.Name == name })
	if i < 0 || g.running[i].hasExited() {
		g.mu.Unlock()
		return 0, fmt.Errorf("there is no running member %q to kill", name)
	}
	m := g.running[i]
	g.mu.Unlock()
	if silently {
		return m.process.Process.Pid, m.process.Process.Signal(syscall.SIGSTOP)
	}
	if err := m.process.Process.Kill(); err != nil {
		return 0, fmt.Errorf("killing %s: %w", name, err)
	}
	<-m.exited
	return m.process.Process.Pid, nil
}

// Restart kills all members at once, and starts them again.
func (g *Group) Restart() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range g.running {
		if err := m.process.Process.Kill(); err != nil {
			return fmt.Errorf("killing %s: %w", m.Name, err)
		}
	}
	for i := range g.running {
		if err := g.startAgain(i); err != nil {
			return err
		}
	}
	return nil
}

// StartAgain starts the member with this number, which must have been killed.
func (g *Group) StartAgain(number int) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.startAgain(number)
}

func (g *Group) startAgain(number int) error {
	m := g.running[number]
	<-m.exited
	restarted, err := start(filepath.Dir(m.log), m.Program)
	if err != nil {
		return fmt.Errorf("starting %s: %w", m.Name, err)
	}
	g.running[number] = restarted
	return nil
}

// Stop sends SIGTERM to all members, and SIGKILL to any that still run after the grace period.
func (g *Group) Stop() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	var problems []error
	for _, m := range g.running {
		for _, sig := range []os.Signal{syscall.SIGTERM, syscall.SIGCONT} {
			if err := m.process.Process.Signal(sig); err != nil && !errors.Is(err, os.ErrProcessDone) {
				problems = append(problems, fmt.Errorf("stopping %s: %w", m.Name, err))
			}
		}
	}
	graceTimer := time.NewTimer(cmp.Or(g.StopGrace, DefaultStopGrace))
	defer graceTimer.Stop()
	for _, m := range g.running {
		select {
		case <-m.exited:
			continue
		case <-graceTimer.C:
			graceTimer.Reset(0) // the remaining members get no further grace
		}
		if err := m.process.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
			problems = append(problems, fmt.Errorf("killing %s: %w", m.Name, err))
		}
		<-m.exited
	}
	g.running = nil
	return errors.Join(problems...)
}

// WaitFor calls try until it succeeds, a member has exited, or ReadyTimeout has passed. The error quotes the ends of
// the members' logs.
func (g *Group) WaitFor(ctx context.Context, what string, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(g.ReadyTimeout, DefaultReadyTimeout))
	defer cancel()
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for {
		tryCtx, cancel := context.WithTimeout(ctx, 2*time.Second)
		err := try(tryCtx)
		cancel()
		if err == nil {
			return nil
		}
		if name, ended := g.firstExited(); ended {
			return fmt.Errorf("waiting for %s: %s has ended: %w\n%s", what, name, err, g.Logs())
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s: %w\n%s", what, errors.Join(ctx.Err(), err), g.Logs())
		case <-ticker.C:
		}
	}
}

func (g *Group) firstExited() (string, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range g.running {
		if m.hasExited() {
			return m.Name, true
		}
	}
	return "", false
}

// Logs returns the end of each member's log.
func (g *Group) Logs() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	var b bytes.Buffer
	for _, m := range g.running {
		fmt.Fprintf(&b, "--- the end of %s\n", m.log)
		if err := tail(&b, m.log); err != nil {
			fmt.Fprintln(&b, err)
		}
	}
	return b.String()
}

func tail(to io.Writer, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	if info, err := f.Stat(); err != nil {
		return err
	} else if info.Size() > logTailBytes {
		if _, err := f.Seek(-logTailBytes, io.SeekEnd); err != nil {
			return err
		}
	}
	_, err = io.Copy(to, f)
	return err
}

// Addresses returns n different addresses of 127.0.0.1 whose ports are free now.
func Addresses(n int) ([]string, error) {
	var addresses []string
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer func() { _ = l.Close() }()
		addresses = append(addresses, l.Addr().String())
	}
	return addresses, nil
}
