package assembly

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"paxos/acceptor"
	"paxos/gossip"
	"paxos/internal/base/sleep"
	"paxos/internal/base/tuning"
	"paxos/internal/disk/wal"
	"paxos/internal/node/config"
	"paxos/paxos"
)

const (
	// peersName is a file in the directory of an acceptor or a learner.
	peersName = "peers.json"
	// peersEvery is how often a node compares that file with its configuration. A change in gossip also triggers this.
	peersEvery = time.Second
)

// peersFile is what a node remembers of gossip, so that it finds its cluster when its seeds are gone. It is only a
// hint: a node also starts without it, and a stranger at one of its addresses is refused.
type peersFile struct {
	// Origin is the id that the node's cluster had before any recovery.
	Origin paxos.ClusterID `json:"origin"`
	// Address is the node's ownAddress.
	Address string `json:"address"`
	// Members has the gossip address at which each acceptor and learner of another process was last alive.
	Members map[paxos.NodeID]string `json:"members"`
}

// ownAddress returns the address that a node advertises. It resolves a host name to its lowest IP address, because two
// clusters may use the same names for different hosts.
func (e Environment) ownAddress(ctx context.Context, s *config.Settings) string {
	host, port, _ := net.SplitHostPort(s.Advertise) // the settings are checked
	ips, err := e.Network.Resolve(ctx, host)
	if err != nil || host == "" || net.ParseIP(host) != nil {
		return s.Advertise
	}
	lowest := slices.MinFunc(ips, func(a, b netip.Addr) int { return cmp.Compare(a.String(), b.String()) })
	return net.JoinHostPort(lowest.String(), port)
}

// readPeers returns the peersFile of a node, or the zero value if the file is missing or unreadable.
func (e Environment) readPeers(s *config.Settings) (f peersFile, err error) {
	text, err := wal.ReadFile(e.Disk, filepath.Join(s.Data, peersName))
	if errors.Is(err, fs.ErrNotExist) {
		return f, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &f)
	}
	if err != nil {
		return peersFile{}, err
	}
	return f, nil
}

func (e Environment) writePeers(s *config.Settings, f peersFile) error {
	text, _ := json.MarshalIndent(f, "", "  ") // strings always encode
	return wal.WriteFile(e.Disk, filepath.Join(s.Data, peersName), append(text, '\n'))
}

// isMoved reports whether f was written while the node had another address than here, its present one. The directory
// may then belong to another cluster, and contacting its addresses would make this node serve that cluster's data at
// this address.
func (f peersFile) isMoved(here string) bool { return f.Address != "" && f.Address != here }

func (f peersFile) addresses() []string { return slices.Compact(slices.Sorted(maps.Values(f.Members))) }

// currentMembers returns the gossip addresses of the acceptors and learners that are alive in other processes, and
// reports whether there are any. It adds the last known address of each other node that c lists, or of all other nodes
// in f if c is nil.
func (f peersFile) currentMembers(c *paxos.Configuration, g *gossip.Gossip) (members map[paxos.NodeID]string,
	anyAlive bool) {
	members = map[paxos.NodeID]string{}
	for id, address := range f.Members {
		if c == nil || c.ListsLearner(id) || slices.Contains(c.ListedAcceptors(), id) {
			members[id] = address
		}
	}
	for _, m := range g.Members() {
		hasDisk := m.Role == paxos.AcceptorRole || m.Role == paxos.LearnerRole
		if hasDisk && m.State == gossip.Alive && m.Gossip != g.Address() {
			members[m.ID], anyAlive = m.Gossip, true
		}
	}
	return members, anyAlive
}

// rememberPeers keeps the node's peersFile and gossip's remembered addresses current, until ctx ends.
func (r *instance) rememberPeers(ctx context.Context) {
	stored, _ := r.readPeers(r.settings) // readHints has logged the error
	here := r.ownAddress(ctx, r.settings)
	for failing := false; ctx.Err() == nil; {
		changed := r.gossip.Changed()
		err := r.updatePeers(&stored, here)
		if err != nil && !failing {
			r.Log.Warnf("cannot save the members' addresses, retrying: %v", err)
		}
		failing = err != nil
		select {
		case <-changed:
		case <-time.After(tuning.UntilNext(peersEvery)):
		case <-ctx.Done():
			return
		}
	}
}

// rememberLives keeps an acceptor's node.LivesFile current, and saves it once more when ctx ends. That file holds the
// disks' counts of starts and records, which reveal clones.
func (r *instance) rememberLives(ctx context.Context) {
	for isRunning, isFailing := true, false; isRunning; {
		isRunning = sleep.For(ctx, tuning.UntilNext(peersEvery))
		if c := r.configuration(); c != nil {
			err := r.lives.Save(r.hub.Memory.All(), c, !isRunning)
			if err != nil && !isFailing {
				r.Log.Warnf("cannot save the file lives, retrying: %v", err)
			}
			isFailing = err != nil
		}
	}
}

// updatePeers writes the peersFile if it differs from stored, and then updates stored. here is the node's address. The
// file of a directory that has moved (see isMoved) stays as it is until an acceptor or a learner of another process is
// alive.
func (r *instance) updatePeers(stored *peersFile, here string) error {
	s, process := r.settings, r.gossip.Lineage()
	if own := r.cluster.Load(); own == nil || *own != process.Cluster || r.gossip.AmongStrangers() {
		return nil // the disk is blank, or its cluster differs from that of its machine or its seeds
	}
	members, anyAlive := stored.currentMembers(r.configuration(), r.gossip)
	next := peersFile{Origin: process.Origin, Address: here, Members: members}
	if stored.isMoved(here) && !anyAlive || reflect.DeepEqual(next, *stored) {
		return nil
	}
	r.gossip.Remember(next.addresses())
	if err := r.writePeers(s, next); err != nil {
		return err
	}
	*stored = next
	return nil
}

// rememberOrigin saves the origin (peersFile.Origin) of a node whose disk is blank. If that node crashed just after it
// has joined a recovered cluster, it would otherwise be a stranger to all nodes that have not joined yet.
func (r *instance) rememberOrigin() error {
	origin := r.lineage().Origin
	if r.cluster.Load() != nil || origin.IsZero() {
		return nil // rememberPeers saves the origin once the node has a cluster
	}
	return r.writePeers(r.settings, peersFile{Origin: origin})
}

// readHints returns the cluster and the members' addresses that are stored in a node's directory. moved reports whether
// the directory was last used at another address, in which case no addresses are returned.
func (o Options) readHints(ctx context.Context, s *config.Settings) (cluster paxos.Lineage, addresses []string,
	moved bool) {
	f, err := o.readPeers(s)
	if err != nil {
		o.Log.Warnf("ignoring %s: %v", filepath.Join(s.Data, peersName), err)
	}
	if id := o.clusterOnDisk(s); !id.IsZero() {
		cluster = paxos.Lineage{Cluster: id, Origin: cmp.Or(f.Origin, id)}
	}
	if f.isMoved(o.ownAddress(ctx, s)) {
		o.Log.Infof("%s was last used at %s: only the seeds are tried, not the addresses in its %s", s.Data, f.Address,
			peersName)
		return cluster, nil, true
	}
	return cluster, f.addresses(), false
}

// An acceptor polls the learners and proposers, to learn whether they count its votes (see routes.Role.AwaitPoll).
const (
	// slowPollInterval is the usual time between two polls.
	slowPollInterval = 5 * time.Second
	// settleTime is how long the other nodes may need to notice an activity that the acceptor has noticed.
	settleTime = time.Second
	// idlePollInterval is the longest time between two polls.
	idlePollInterval = 6 * slowPollInterval
)

// activity changes with the events that can change a poll's result or a disk's paxos.Life: a write, and a process that
// starts, stops or connects. The zero value means that the acceptor could miss such an event.
type activity struct {
	chosen           paxos.Slot
	records, streams uint64
	gossip           <-chan struct{} // gossip replaces this channel at each change
}

// observeActivity returns the acceptor's activity. An acceptor that hears no leader does not learn of writes, and a
// second process with its id may open a copy of its disk at any time.
func (r *instance) observeActivity(ctx context.Context) activity {
	var own acceptor.Status
	if r.loop.Inspect(ctx, func() { own = r.role.Acceptor.Status() }) != nil ||
		int(own.Silent) >= r.settings.Ticks(r.settings.Election) || len(r.gossip.Addresses(r.settings.ID)) > 1 {
		return activity{}
	}
	return activity{own.Chosen, r.loop.Counts().Records.Load(), r.hub.Opened.Load(), r.gossip.Changed()}
}

// pollSchedule times an acceptor's slow polls. A poll opens a connection to every learner and proposer, so an idle
// acceptor leaves out the polls that would only repeat the last one.
type pollSchedule struct {
	observe func(context.Context) activity
	settled activity // observed settleTime before the last poll
}

// wait returns when the next poll is due, or ctx ends. isConclusive says whether the last poll left no question open.
func (p *pollSchedule) wait(ctx context.Context, isConclusive bool) {
	// The last poll's result reflects all activity up to covered. Another poll can tell more only after new activity.
	covered := p.settled
	for waited := slowPollInterval; sleep.For(ctx, slowPollInterval-settleTime); waited += slowPollInterval {
		p.settled = p.observe(ctx)
		sleep.For(ctx, settleTime)
		if !isConclusive || covered == (activity{}) || p.observe(ctx) != covered || waited >= idlePollInterval {
			return
		}
	}
}
