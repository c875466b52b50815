package gossip

import (
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

// delegate implements memberlist's callbacks. memberlist calls them with its lock held or from its
// receive loop, so they must not block or call memberlist.
type delegate struct {
	table      *processTable
	log        *asyncLog
	roster     roster                   // the client services with etcd's API, even while they are down
	refreshing atomic.Bool              // refreshStates is running
	refresh    chan struct{}            // requests refreshStates; capacity 1
	rejoin     chan struct{}            // wakes Gossip.rejoin; capacity 1
	sightings  sightings                // recently seen processes of other clusters
	announced  atomic.Pointer[metadata] // the metadata that NodeMeta last returned
}

func (d *delegate) NodeMeta(limit int) []byte {
	own := d.table.ownMetadata()
	d.announced.Store(&own)
	b := own.encode()
	if len(b) > limit {
		// Start, SetLeader and SetEtcd reject metadata this large, because memberlist would panic.
		d.log.warnf("gossip: own metadata has %d bytes, the limit is %d: sending none", len(b), limit)
		return nil
	}
	return b
}

func (d *delegate) NotifyJoin(n *memberlist.Node) {
	if m, ok := d.recordProcess(n); ok && n.Name != d.table.self && !d.table.ownMetadata().Lineage.Excludes(m.Lineage) {
		for _, m := range m.nodes() {
			d.log.infof("gossip: %s %s joined from %s, REST at %s", m.Role, m.ID, n.Address(), m.REST)
		}
	}
}

func (d *delegate) NotifyUpdate(n *memberlist.Node) { d.recordProcess(n) }

// NotifyLeave records that a process is gone. n.State does not say whether it died or left.
func (d *delegate) NotifyLeave(n *memberlist.Node) {
	d.table.markGone(n.Name, time.Now())
	d.sightings.remove(n.Name)
	wake(d.refresh)
	wake(d.rejoin) // the process may only be cut off
}

// recordProcess adds a process to the table and reports whether its metadata is readable. If not, the
// process is stored but hidden, so that rejoin does not contact it again and again.
func (d *delegate) recordProcess(n *memberlist.Node) (metadata, bool) {
	m, err := decodeMetadata(n.Meta)
	if err == nil && !strings.HasPrefix(n.Name, string(m.ID)+"/") {
		err = errors.New("the metadata belongs to another node: " + string(m.ID))
	}
	if err != nil {
		m = metadata{}
		d.log.warnf("gossip: ignoring process %q at %s: %v", n.Name, n.Address(), err)
	}
	for _, node := range m.nodes() {
		if node.Etcd != "" && !d.table.ownMetadata().Lineage.Excludes(m.Lineage) {
			d.roster.update(node.ID, rosterEntry{node.Etcd, time.Now()})
		}
	}
	d.table.markAlive(n.Name, n.Address(), m, err != nil)
	return m, err == nil
}

// NotifyMerge decides whether to merge another process's member list. Normally checkMemberList decides. But while
// refreshStates runs, this node joins itself and so receives its own member list (see echo.go). NotifyMerge then copies
// each process's state (alive, suspect, dead or left) from that list into the table, and rejects the merge.
func (d *delegate) NotifyMerge(nodes []*memberlist.Node) error {
	if !d.refreshing.Load() {
		return d.checkMemberList(nodes)
	}
	names := make([]string, len(nodes))
	for i, n := range nodes {
		names[i] = n.Name
	}
	if !d.table.hasAll(names) {
		return d.checkMemberList(nodes) // a new process is joining during the refresh
	}
	for _, n := range nodes {
		if state, ok := stateByMemberlist[n.State]; ok {
			d.table.refineState(n.Name, state)
		}
	}
	return errEcho
}

var stateByMemberlist = map[memberlist.NodeStateType]State{
	memberlist.StateAlive: Alive, memberlist.StateSuspect: Suspect,
	memberlist.StateDead: Dead, memberlist.StateLeft: Left,
}

// LocalState returns the roster, for memberlist's periodic exchange of state.
func (d *delegate) LocalState(bool) []byte {
	return d.roster.encode(d.table.ownMetadata().Lineage, time.Now())
}

func (d *delegate) MergeRemoteState(b []byte, _ bool) {
	if d.roster.merge(b, d.table.ownMetadata().Lineage, time.Now()) {
		d.table.notify()
	}
}

// The rest of memberlist's Delegate is not used.

func (d *delegate) NotifyMsg([]byte)                {}
func (d *delegate) GetBroadcasts(_, _ int) [][]byte { return nil }

// wake sends on c without blocking. Signals that are not yet received coalesce.
func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
