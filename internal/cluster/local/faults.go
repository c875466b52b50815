package local

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"paxos/paxos"
)

// DirVariable names the environment variable that tells a node the directory of its local cluster.
const DirVariable = "PAXOS_LOCAL_DIR"

// FaultsChanged tells a node to read the faults again. Unlike SIGUSR1, it does not kill a process that has no handler
// yet.
const FaultsChanged = syscall.SIGWINCH

// healTimeout limits how long it may take to undo one fault.
const healTimeout = time.Minute

// FaultKind says what a fault does to its nodes.
type FaultKind string

// The kinds of faults.
const (
	Kill     FaultKind = "kill"
	Stop     FaultKind = "stop"
	Pause    FaultKind = "pause"
	Cut      FaultKind = "cut"       // no protocol message passes between Nodes and From
	LostDisk FaultKind = "lost-disk" // an acceptor starts again with an empty directory
	Guests   FaultKind = "guests"    // temporary acceptors (guests) are started, and become members
)

// Fault is a change to a cluster that is undone after a time.
type Fault struct {
	ID    string         `json:"id"`
	Kind  FaultKind      `json:"kind"`
	Nodes []paxos.NodeID `json:"nodes"`
	From  []paxos.NodeID `json:"from,omitempty"` // the other side of a cut; by default all other nodes
	// IsOneWay limits a cut to the messages that Nodes send.
	IsOneWay bool `json:"one_way,omitempty"`
	// Scene names the web page's demonstration (scene) that injected the fault, if any.
	Scene string    `json:"scene,omitempty"`
	Until time.Time `json:"until"`
}

// CutFrom returns the nodes to which the fault keeps a node from sending.
func (f Fault) CutFrom(id paxos.NodeID) []paxos.NodeID {
	switch {
	case f.Kind == Cut && slices.Contains(f.Nodes, id):
		return f.From
	case f.Kind == Cut && !f.IsOneWay && slices.Contains(f.From, id):
		return f.Nodes
	}
	return nil
}

// ErrBadFault means that the description of a fault is invalid.
var ErrBadFault = errors.New("invalid fault")

// Faults injects faults into the cluster in Dir, and undoes them. It records each fault in Dir before it acts, so any
// process can undo it. Client services undo the faults that have expired.
type Faults struct {
	Dir string
	// Authorization is sent as that HTTP header in requests that change members. A store with users needs it.
	Authorization string
}

func (f *Faults) file() string { return filepath.Join(f.Dir, "run", "faults") }

// List returns the active faults, oldest first.
func (f *Faults) List() (list []Fault, err error) {
	text, err := os.ReadFile(f.file())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &list)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", f.file(), err)
	}
	return list, nil
}

// Cluster loads the cluster's saved options and program, so that the result can start nodes.
func (f *Faults) Cluster() (*Cluster, error) {
	o, _, err := LoadOptions(f.Dir)
	if err != nil {
		return nil, err
	}
	if text, err := os.ReadFile(programFile(f.Dir)); err == nil {
		_ = json.Unmarshal(text, &o.Program) // Start reports a missing program
	}
	return New(o)
}

func programFile(dir string) string { return filepath.Join(dir, "run", "program") }

func (c *Cluster) saveProgram() error {
	text, err := json.Marshal(c.opts.Program)
	if err != nil {
		return err
	}
	return replaceFile(programFile(c.opts.Dir), text, 0o644)
}

// editFile changes the file of faults, and signals all nodes to read it again.
func (f *Faults) editFile(change func([]Fault) []Fault) error {
	unlock, err := lock(filepath.Dir(f.file()))
	if err != nil {
		return err
	}
	defer unlock()
	list, err := f.List()
	if err != nil {
		return err
	}
	text, err := json.Marshal(change(list))
	if err != nil {
		return err
	}
	if err := replaceFile(f.file(), text, 0o644); err != nil {
		return err
	}
	c, err := f.Cluster()
	if err != nil {
		return err
	}
	for _, n := range c.processes(c.nodes) {
		err = errors.Join(err, c.signal(n, FaultsChanged))
	}
	return err
}

// Inject applies a fault, and returns it with its ID. If the returned fault has an ID, the caller must undo it with
// Heal, even after an error.
func (f *Faults) Inject(ctx context.Context, fault Fault) (Fault, error) {
	c, err := f.Cluster()
	if err != nil {
		return Fault{}, err
	}
	if err := c.completeFault(&fault); err != nil {
		return Fault{}, err
	}
	if fault.Kind == Cut {
		// A demonstration writes to a cut-off leader before the leader steps down, which leaves no time for handshakes.
		// So connect first.
		if err := c.connect(ctx); err != nil {
			return Fault{}, err
		}
		defer c.keepAlive.Close()
	}
	if err := f.editFile(func(list []Fault) []Fault { return append(list, fault) }); err != nil {
		return fault, err
	}
	switch fault.Kind {
	case Kill:
		err = c.Kill(fault.Nodes...)
	case Stop:
		err = c.Stop(ctx, fault.Nodes...)
	case Pause:
		err = c.Pause(fault.Nodes...)
	case Cut:
		err = f.awaitCuts(ctx, c)
	case LostDisk:
		err = c.loseDisk(ctx, fault.Nodes[0])
	case Guests:
		// Ignore the caller's cancellation: a change of members that was abandoned in flight could be applied after
		// Heal has deleted the guests' disks.
		addCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), healTimeout)
		defer cancel()
		err = f.addGuests(addCtx, c, fault.Nodes)
	}
	return fault, err
}

// completeFault checks a fault, and sets its ID and defaults.
func (c *Cluster) completeFault(f *Fault) error {
	f.ID, f.Nodes, f.From = rand.Text(), paxos.Union(f.Nodes), paxos.Union(f.From)
	if f.Kind == Kill || f.Kind == Stop || f.Kind == Pause {
		f.Nodes = NodesOf(f.Nodes...)
	}
	isNamed := func(id paxos.NodeID) bool { return slices.Contains(f.Nodes, id) }
	if len(f.Nodes) == 0 {
		return fmt.Errorf("%w: no node is named", ErrBadFault)
	}
	if f.Kind == Guests {
		if slices.ContainsFunc(c.nodes, func(n Node) bool { return isNamed(n.ID) }) {
			return fmt.Errorf("%w: the cluster already has one of %v", ErrBadFault, f.Nodes)
		}
		return nil
	}
	if _, err := c.selectNodes(slices.Concat(f.Nodes, f.From)); err != nil {
		return err
	}
	if f.Kind == Cut && len(f.From) == 0 {
		for _, n := range c.nodes {
			if !isNamed(n.ID) {
				f.From = append(f.From, n.ID)
			}
		}
	}
	if f.Kind == Cut && (len(f.From) == 0 || slices.ContainsFunc(f.From, isNamed)) {
		return fmt.Errorf("%w: a cut needs two sides that share no node", ErrBadFault)
	}
	return nil
}

func (c *Cluster) runningNodes() []Node {
	return slices.DeleteFunc(c.Nodes(), func(n Node) bool { return c.State(n.ID).Status != Running })
}

// connect opens a connection to each running node, for later requests. No other goroutine may be using c.
func (c *Cluster) connect(ctx context.Context) error {
	operator, err := c.NodeClient()
	if err != nil {
		return err
	}
	operator.HTTP.Transport.(*http.Transport).DisableKeepAlives = false
	c.keepAlive = operator
	c.probeNodes(ctx, c.runningNodes(), func(ctx context.Context, n Node) string {
		_, _ = c.Health(ctx, n.ID) // after an error, a later request connects again
		return ""
	})
	return nil
}

// awaitCuts waits until every running node that answers has applied the recorded cuts.
func (f *Faults) awaitCuts(ctx context.Context, c *Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, killTimeout)
	defer cancel()
	return poll(ctx, pollInterval, func() (bool, string, error) {
		list, err := f.List()
		pending := c.probeNodes(ctx, c.runningNodes(), func(ctx context.Context, n Node) string {
			var want []paxos.NodeID
			for _, fault := range list {
				if time.Now().Before(fault.Until) {
					want = paxos.Union(want, fault.CutFrom(n.ID))
				}
			}
			if h, err := c.Health(ctx, n.ID); err == nil && !slices.Equal(h.CutFrom, want) {
				return string(n.ID)
			}
			return ""
		})
		return len(pending) == 0 && err == nil, fmt.Sprintf("%v to apply the cuts", pending), err
	})
}

// Extend sets the time at which the matching faults expire.
func (f *Faults) Extend(match func(Fault) bool, until time.Time) error {
	_, err := f.update(match, func(fault *Fault) { fault.Until = until })
	return err
}

// update changes the matching faults, and returns them.
func (f *Faults) update(match func(Fault) bool, change func(*Fault)) (found []Fault, err error) {
	if list, err := f.List(); err != nil || !slices.ContainsFunc(list, match) {
		return nil, err
	}
	err = f.editFile(func(list []Fault) []Fault {
		for i := range list {
			if match(list[i]) {
				change(&list[i])
				found = append(found, list[i])
			}
		}
		return list
	})
	return found, err
}

// dropTransient drops the faults that end when the whole cluster stops. A lost disk and guests outlast a stop, so these
// faults stay recorded.
func (f *Faults) dropTransient() error {
	if list, err := f.List(); len(list) == 0 {
		return err
	}
	return f.editFile(func(list []Fault) []Fault {
		return slices.DeleteFunc(list, func(fault Fault) bool { return fault.Kind != LostDisk && fault.Kind != Guests })
	})
}

// HealExpired undoes the faults that have expired.
func (f *Faults) HealExpired(ctx context.Context) error {
	_, err := f.Heal(ctx, func(fault Fault) bool { return !time.Now().Before(fault.Until) })
	return err
}

// Heal undoes the matching faults, newest first, and returns them. A fault that cannot be undone stays recorded, and
// expires again a minute later.
func (f *Faults) Heal(ctx context.Context, match func(Fault) bool) ([]Fault, error) {
	// Extend the faults, so that client services do not undo them at the same time. Cuts are not extended, because
	// nodes would apply an expired cut again.
	found, err := f.update(match, func(fault *Fault) {
		if fault.Kind != Cut {
			fault.Until = time.Now().Add(healTimeout)
		}
	})
	for _, fault := range slices.Backward(found) {
		if failed := f.undo(ctx, fault); failed != nil {
			err = errors.Join(err, fmt.Errorf("undo %s of %v: %w", fault.Kind, fault.Nodes, failed))
		}
	}
	return found, err
}

// undo reverses one fault, and removes it from the file of faults.
func (f *Faults) undo(ctx context.Context, fault Fault) error {
	ctx, cancel := context.WithTimeout(ctx, healTimeout)
	defer cancel()
	c, err := f.Cluster()
	if err != nil {
		return err
	}
	removed := func(id paxos.NodeID) bool { _, has := c.Node(id); return !has }
	switch nodes := slices.DeleteFunc(slices.Clone(fault.Nodes), removed); {
	case len(nodes) == 0:
	case fault.Kind == Kill, fault.Kind == Stop:
		err = c.startAndWait(ctx, nodes)
	case fault.Kind == Pause:
		err = c.Resume(nodes...)
	case fault.Kind == LostDisk:
		err = f.admitDisk(ctx, c, nodes[0])
	case fault.Kind == Guests:
		err = f.removeGuests(ctx, c, nodes)
	}
	if err != nil {
		return err
	}
	err = f.editFile(func(list []Fault) []Fault {
		return slices.DeleteFunc(list, func(other Fault) bool { return other.ID == fault.ID })
	})
	if err == nil && fault.Kind == Cut {
		err = f.awaitCuts(ctx, c)
	}
	return err
}

func (c *Cluster) startAndWait(ctx context.Context, ids []paxos.NodeID) error {
	if err := c.Start(ids...); err != nil {
		return err
	}
	return c.WaitAnswering(ctx, nil, ids...)
}
