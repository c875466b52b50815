package local

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"paxos/paxos"
)

// Status says whether a node's process runs.
type Status string

// The states of a process.
const (
	Running Status = "running"
	Paused  Status = "paused"
	Stopped Status = "stopped"
)

// State describes a node's process.
type State struct {
	Status Status
	// PID is 0 for a stopped node.
	PID int
	// Hint says why a node ended by itself, from the last line of its log. It is "" if the node was told to stop, was
	// killed through this package, or never started.
	Hint string
}

// process is the content of a pid file: a process id, and the start time of that process. The id alone is not enough,
// because the system reuses it.
type process struct {
	pid       int
	startTime string
}

func (c *Cluster) pidFile(id paxos.NodeID) string {
	return filepath.Join(c.opts.Dir, "run", string(ProcessOf(id))+".pid")
}

// readPIDFile returns the process that a node's pid file names, whether or not it still exists.
func (c *Cluster) readPIDFile(id paxos.NodeID) (p process, found bool, err error) {
	text, err := os.ReadFile(c.pidFile(id))
	if errors.Is(err, fs.ErrNotExist) {
		return p, false, nil
	}
	if err != nil {
		return p, false, err
	}
	if _, err := fmt.Sscanf(string(text), "%d %s\n", &p.pid, &p.startTime); err != nil || p.pid <= 1 {
		return p, false, fmt.Errorf("%s does not name a process: %q", c.pidFile(id), text)
	}
	return p, true, nil
}

// writePIDFile records a process that was just started.
func (c *Cluster) writePIDFile(id paxos.NodeID, pid int) error {
	startTime, _, err := inspectProcess(pid)
	if err != nil {
		return err
	}
	return replaceFile(c.pidFile(id), fmt.Appendf(nil, "%d %s\n", pid, startTime), 0o644)
}

// removePIDFile removes a node's pid file, unless it now names a process other than p.
func (c *Cluster) removePIDFile(id paxos.NodeID, p process) {
	if now, found, err := c.readPIDFile(id); err == nil && found && now == p {
		_ = os.Remove(c.pidFile(id))
	}
}

// status returns the status of the process. It is Stopped if the process is gone, or if its id has been reused.
func (p process) status() Status {
	startTime, status, err := inspectProcess(p.pid)
	if err != nil || startTime != p.startTime {
		return Stopped
	}
	return status
}

// send signals the process, unless its id has been reused. It opens the handle before the check, so that the signal
// cannot reach a process that gets the id in between.
func (p process) send(sig os.Signal) error {
	handle, err := os.FindProcess(p.pid)
	if err != nil {
		return err
	}
	defer func() { _ = handle.Release() }()
	if p.status() == Stopped {
		return os.ErrProcessDone
	}
	return handle.Signal(sig)
}

// findProcess returns a node's process and its status.
func (c *Cluster) findProcess(id paxos.NodeID) (process, Status, error) {
	p, found, err := c.readPIDFile(id)
	if err != nil || !found {
		return p, Stopped, err
	}
	return p, p.status(), nil
}

// State returns the state of a node's process.
func (c *Cluster) State(id paxos.NodeID) State {
	p, found, err := c.readPIDFile(id)
	switch {
	case err != nil:
		return State{Status: Stopped, Hint: err.Error()}
	case !found:
		return State{Status: Stopped}
	}
	if status := p.status(); status != Stopped {
		return State{Status: status, PID: p.pid}
	}
	return State{Status: Stopped, Hint: c.exitReason(id)}
}

// CleanStopMessage is the message of the last log line of a node that shut down on request, without an error.
const CleanStopMessage = "stopped"

// exitReason says why a node's process ended, from the last line of its log. It returns "" after a shutdown on request.
func (c *Cluster) exitReason(id paxos.NodeID) string {
	f, err := os.Open(c.LogFile(id))
	if err != nil {
		return "its process is gone, and it left no log"
	}
	defer func() { _ = f.Close() }()
	const tail = 8 << 10
	if size, err := f.Seek(0, io.SeekEnd); err == nil {
		_, _ = f.Seek(max(0, size-tail), io.SeekStart)
	}
	last := ""
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if text := strings.TrimSpace(lines.Text()); text != "" && text != "see --help" {
			last = text
		}
	}
	var line struct {
		Level   string `json:"level"`
		Message string `json:"msg"`
		Error   string `json:"error"`
	}
	if bytes.HasPrefix([]byte(last), []byte("{")) && json.Unmarshal([]byte(last), &line) == nil && line.Message != "" {
		last = line.Message
		if line.Error != "" {
			last += ": " + line.Error
		}
		if line.Message == CleanStopMessage {
			return ""
		}
		if line.Level == "info" || line.Level == "debug" {
			return "probably killed: it logged no reason" // a node that exits logs why
		}
	}
	if last == "" {
		return "its process is gone, and its log is empty"
	}
	return last
}

// StatusIn returns the status of a node's process in the cluster in dir.
func StatusIn(dir string, id paxos.NodeID) Status {
	_, status, _ := (&Cluster{opts: Options{Dir: dir}}).findProcess(id) // Stopped after an error
	return status
}
