package ctl

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/local"
	"paxos/paxos"
)

// nodeStatus is a node and what it says of itself.
type nodeStatus struct {
	target
	// Health is nil for a node that does not answer; Problem says why.
	Health  *client.Health `json:"health"`
	Problem string         `json:"problem,omitempty"`

	err error // that it is told by
}

// clusterStatus is all nodes, and who leads.
type clusterStatus struct {
	Leader paxos.NodeID `json:"leader"`
	Nodes  []nodeStatus `json:"nodes"`
}

func (a *app) status() *cobra.Command {
	cmd := &cobra.Command{
		Use: "status", Short: "Shows every node: its health, its role's state, and who leads.", Args: exactly(),
		Long: `Shows every node: its health, its role's state, and who leads; those that do not answer too. Every
slot below a node's watermark is chosen, at learners and clients applied too. The exit code is 5
when no proposer leads or a disk is full, which means that nothing can be written, and when no
learner or no client service is ready, which means that nothing is answered.`,
		Example: "  paxosctl status\n  paxosctl status -o json | jq -r .leader",
	}
	a.proposersFlag(cmd)
	a.acceptorsFlag(cmd)
	a.remoteFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		ctx, p, leave, err := a.reach(cmd)
		if err != nil {
			return err
		}
		defer leave()
		list, err := a.nodes(ctx, p)
		if err != nil {
			return err
		}
		st := examine(ctx, p, list)
		if err := st.notAsked(false); err != nil {
			return err
		}
		if err := a.printStatus(st); err != nil {
			return err
		}
		return a.useless(st)
	}
	return cmd
}

// useless is the error of a cluster that is of no use, nil for one that is: what
// is missing, what follows from it, and how it is mended.
func (a *app) useless(st clusterStatus) error {
	ready := slices.ContainsFunc(st.Nodes, func(n nodeStatus) bool {
		return n.Role == paxos.LearnerRole && n.Health != nil && n.Health.Status == "ok"
	})
	served := !slices.ContainsFunc(st.Nodes, func(n nodeStatus) bool { return n.Role == paxos.ClientRole }) ||
		slices.ContainsFunc(st.Nodes, func(n nodeStatus) bool { return n.Role == paxos.ClientRole && n.Health != nil })
	const unread = "no learner is ready: nothing can be read, and nobody tells whether what is sent was applied"
	const unsent = "no proposer leads: nothing can be sent"
	const quorum = "a quorum of acceptors and one proposer are needed; "
	switch all := a.start(st.silent("")); {
	case st.Leader == "" && !ready:
		return failed(ExitUnavailable, quorum+cmp.Or(all, startLearner), "%s; %s", unsent, unread)
	case st.Leader == "":
		return failed(ExitUnavailable, quorum+cmp.Or(all, "paxosctl explain tells what is missing"), "%s", unsent)
	case !ready && len(st.silent(paxos.LearnerRole)) == 0:
		// They may wait for acceptors that the leader does not miss yet.
		return failed(ExitUnavailable, cmp.Or(all, "they say above what they wait for"), "%s", unread)
	case !ready:
		return failed(ExitUnavailable, cmp.Or(all, startLearner), "%s", unread)
	case !served:
		return failed(ExitUnavailable, cmp.Or(a.start(st.silent(paxos.ClientRole)), "start a client service"), "no client service answers: nobody takes a write or a read")
	}
	if full, hint := st.fullDisks(); len(full) > 0 {
		return failed(ExitUnavailable, hint, "%s", aboutFull(full))
	}
	return nil
}

// aboutFull says of acceptors with full disks what follows from that.
func aboutFull(ids []paxos.NodeID) string {
	return fmt.Sprintf("the %s of %s full: nothing can be written, only deleted and compacted",
		oneOrMany(ids, "disk", "disks"), joined(ids)+oneOrMany(ids, " is", " are"))
}

const startLearner = "start a learner; paxosctl members shows who is there"

// silent lists the nodes of a role, or of all of them, that do not answer.
func (st clusterStatus) silent(role paxos.RoleName) (ids []paxos.NodeID) {
	for _, n := range st.Nodes {
		if n.Health == nil && (role == "" || role == n.Role) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// start is the command line that brings silent nodes back at this place, "" if there
// is none. On this machine it depends on what their processes do.
func (a *app) start(silent []paxos.NodeID) string {
	p := a.spokenTo
	if p == nil || p.local == nil {
		return a.bringBack(p, silent)
	}
	if c, err := a.saved(); err != nil || c == nil {
		return a.localHint("up", nil)
	}
	if paused := inState(p.local, silent, local.Paused); len(paused) > 0 {
		return a.localHint("resume", paused)
	}
	stopped := inState(p.local, silent, local.Stopped)
	switch len(stopped) {
	case 0:
		return ""
	case count(p.local, local.Stopped):
		return a.localHint("start", nil) // those that are stopped are what it starts
	}
	return a.localHint("start", stopped)
}

// fullDisks lists the acceptors whose disks are full, and says what to do. Who leads
// knows it of acceptors that do not say it themselves.
func (st clusterStatus) fullDisks() (full []paxos.NodeID, hint string) {
	hint = "paxosctl del what is not needed, then paxosctl compact --keep 1"
	for _, n := range st.Nodes {
		if n.full(st) {
			full = append(full, n.ID)
			if room := n.room(); room != nil && room.Why != "" {
				hint = room.Why
			}
		}
	}
	return full, hint
}

// full reports whether an acceptor's disk takes no more writes.
func (n nodeStatus) full(st clusterStatus) bool {
	if n.Health == nil || n.Role != paxos.AcceptorRole {
		return false
	}
	if room := n.room(); room != nil {
		return room.Full
	}
	for _, other := range st.Nodes {
		if other.ID == st.Leader && other.Health != nil {
			return slices.ContainsFunc(other.about().Acceptors, func(seen client.Seen) bool {
				return seen.Node == n.ID && seen.Answering && seen.Full
			})
		}
	}
	return false
}

// room is what a node says of its disk, nil if it does not say.
func (n nodeStatus) room() *client.Disk { return n.Health.Disk }

// aboutDisks is what the states of roles say of disks.
type aboutDisks struct {
	Acceptors []client.Seen `json:"acceptors"` // of a proposer
}

func (n nodeStatus) about() (state aboutDisks) {
	if text, err := json.Marshal(n.Health.State); err == nil {
		_ = json.Unmarshal(text, &state) // whoever answers something else is no node of ours
	}
	return state
}

// examine asks every node for its health, all at once.
func examine(ctx context.Context, p *place, list []target) clusterStatus {
	ctx, cancel := context.WithTimeout(ctx, p.answerLimit())
	defer cancel()
	st := clusterStatus{Nodes: make([]nodeStatus, len(list))}
	done := make(chan struct{})
	for i, t := range list {
		go func() {
			st.Nodes[i] = ask(ctx, p, t)
			done <- struct{}{}
		}()
	}
	for range list {
		<-done
	}
	st.findLeader()
	return st
}

// answerLimit is how long a node may take to say how it is. On Kubernetes a port-forward may have to be opened first.
func (p *place) answerLimit() time.Duration {
	if p.kube != nil {
		return 3 * answerLimit
	}
	return answerLimit
}

// findLeader finds out who leads by what the nodes say.
func (st *clusterStatus) findLeader() {
	var best paxos.Number
	for _, n := range st.Nodes {
		// A leader that was cut off may not have noticed yet: the higher ballot.
		if n.Health != nil && leads(*n.Health) && ballot(*n.Health) >= best {
			st.Leader, best = n.ID, ballot(*n.Health)
		}
	}
}

func ask(ctx context.Context, p *place, t target) nodeStatus {
	h, err := p.Health(ctx, t.Address)
	switch {
	case err != nil:
		sentence, _ := explain(err)
		if p.kube != nil {
			if n := p.kube.Node(string(t.ID)); !n.Up() {
				sentence = n.State()
			}
		}
		return nodeStatus{target: t, Problem: sentence, err: err}
	case h.Node != t.ID:
		return nodeStatus{target: t, Problem: fmt.Sprintf("%s answers there", h.Node)}
	}
	return nodeStatus{target: t, Health: &h}
}

func ballot(h client.Health) paxos.Number {
	state, _ := h.State.(map[string]any)
	b, _ := state["ballot"].(map[string]any)
	n, _ := paxos.ParseUint(fmt.Sprint(b["number"]))
	return paxos.Number(n)
}

func (a *app) printStatus(st clusterStatus) error {
	return a.print(st, func(row func(...any)) {
		row("NODE", "ADDRESS", "GOSSIP", "HEALTH", "WATERMARK", "VERSION", "STATE")
		for _, n := range st.Nodes {
			if n.Health == nil {
				row(n.ID, n.Address, dash(n.Gossip), "silent", "-", "-", n.Problem)
				continue
			}
			health, words := n.Health.Status, n.words()
			if room := n.room(); n.full(st) || room != nil && room.Full { // of a learner too
				health, words = "full", "its disk is full; "+words
			}
			row(n.ID, n.Address, dash(n.Gossip), health, n.watermark(), dash(shortVersion(n.Health.Version)), words)
		}
	})
}

// shortVersion is a version's name, or the commit if it has none: "v1.2.0" of
// "v1.2.0 0b28590d8281", and "0b28590d8281" of "(devel) 0b28590d8281".
func shortVersion(version string) string {
	name, commit, _ := strings.Cut(version, " ")
	if commit != "" && (name == "(devel)" || strings.HasPrefix(name, "v0.0.0-")) {
		return commit
	}
	return name
}

// field gives a field of the role's state as text, "" if there is none.
func (n nodeStatus) field(name string) string {
	state, _ := n.Health.State.(map[string]any)
	if v, ok := state[name]; ok && v != nil {
		return fmt.Sprint(v)
	}
	return ""
}

// watermark is how far the log is chosen or applied, as the role counts it.
func (n nodeStatus) watermark() string {
	return cmp.Or(n.field("applied_watermark"), n.field("chosen_watermark"), "-")
}

// words is a role's state in a few words.
func (n nodeStatus) words() string {
	if n.Health.Why != "" {
		return n.Health.Why
	}
	switch n.Role {
	case paxos.ProposerRole:
		if leads(*n.Health) {
			answer, need := "acceptors answer", "are"
			if n.field("acceptors_answering") == "1" {
				answer = "acceptor answers"
			}
			if n.field("acceptors_needed") == "1" {
				need = "is"
			}
			in := ""
			if c := n.Health.Configuration; c != nil && c.Number > 0 {
				in = fmt.Sprintf(" in configuration %d", c.Number)
			}
			return fmt.Sprintf("leads with ballot %d%s; %s %s, %s %s needed", ballot(*n.Health), in,
				n.field("acceptors_answering"), answer, n.field("acceptors_needed"), need)
		}
		return "follows " + cmp.Or(n.field("leader"), "nobody")
	case paxos.AcceptorRole:
		return fmt.Sprintf("%s, %s slots accepted, highest %s", n.field("standing"), n.field("accepted"), n.field("highest"))
	case paxos.ClientRole:
		words := fmt.Sprintf("%s pending, sends to %s", n.field("pending"), cmp.Or(n.field("leader"), "whoever leads"))
		for _, l := range n.Health.Listeners {
			words += "; " + aboutListener(l)
		}
		return words
	}
	return "applies"
}

// aboutListener says where a client service answers an API, or why it does not.
func aboutListener(l client.Listener) string {
	switch {
	case l.Error == "":
		return l.API + " at " + l.Address
	case portTaken(l):
		return fmt.Sprintf("no %s API: %s is taken", l.API, l.Address)
	}
	return fmt.Sprintf("no %s API: %s", l.API, l.Error)
}

func portTaken(l client.Listener) bool { return strings.HasSuffix(l.Error, syscall.EADDRINUSE.Error()) }
