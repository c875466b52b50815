package assembly

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"paxos/gossip"
	"paxos/internal/base/metrics"
	"paxos/internal/node"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// scrapeTimeout is how long a scrape waits for the loop. If the loop does not answer, the page says so, and omits the
// loop's metrics instead of showing old values.
const scrapeTimeout = time.Second

// registerMetrics registers the metrics that are read at each scrape. Some can be read at any time, and the others only
// in the loop. It returns the group of the latter.
func (r *instance) registerMetrics() *metrics.Group {
	set := r.meter.set
	version, commit, _ := strings.Cut(r.Version, " ")
	set.Info("paxos_build_info",
		"The program's version and commit. Always 1.", map[string]string{"version": version, "commit": commit})
	r.loopMetrics(set)
	r.networkMetrics(set)
	r.securityMetrics(set)
	r.configurationMetrics(set)
	g := set.Group(func(read func()) error {
		ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
		defer cancel()
		return r.loop.Inspect(ctx, read)
	})
	g.Answered("paxos_loop_answered",
		"1 if the loop answered this scrape within a second. At 0, the loop's metrics are left out.")
	g.Gauge("paxos_cluster_known", "1 once this node knows which cluster it belongs to: the network is initialised.",
		func() float64 { return metrics.Bool(!r.role.Core().Header().Cluster.IsZero()) })
	switch {
	case r.role.Proposer != nil:
		r.proposerMetrics(g)
	case r.role.Acceptor != nil:
		r.acceptorMetrics(g)
		r.journalMetrics(set)
	case r.role.Learner != nil:
		r.learnerMetrics(g)
		r.archiveMetrics(g)
		r.snapshotMetrics(set)
	default:
		r.clientMetrics(g)
	}
	return g
}

func (r *instance) loopMetrics(set *metrics.Set) {
	loop := r.loop
	counts := loop.Counts()
	set.Counter("paxos_loop_turns_total", "Turns of the loop.", func() float64 { return float64(counts.Turns.Load()) })
	set.Gauge("paxos_loop_idle_seconds", "Time since the loop's last turn ended, normally milliseconds. Above a "+
		"second the loop is stuck, usually on its disk.",
		func() float64 { return loop.Idle().Seconds() })
	set.Gauge("paxos_inbox_messages",
		"Messages and queries waiting for the loop, at most 4096. Bundled commands count as one.",
		func() float64 { return float64(loop.Waiting()) })
	set.Counters("paxos_messages_stepped_total",
		"Messages that the role handled, by kind.", "kind", func(emit metrics.Emit) {
			for kind := range counts.StepsOf {
				emit(paxos.Kind(kind).String(), float64(counts.StepsOf[kind].Load()))
			}
		})
	set.Counters("paxos_messages_sent_total", "Messages that the role sent to other nodes, by kind.", "kind", func(emit metrics.Emit) {
		for kind := range counts.SentOf {
			if paxos.Kind(kind) != paxos.KindLocal {
				emit(paxos.Kind(kind).String(), float64(counts.SentOf[kind].Load()))
			}
		}
	})
	set.Counter("paxos_messages_rejected_total", "Messages that were not meant for this node, its cluster or its configuration.",
		func() float64 { return float64(counts.Rejected.Load()) })
}

// memberStates are the states that a member can have in gossip.
var memberStates = []gossip.State{gossip.Alive, gossip.Suspect, gossip.Dead, gossip.Left}

func (r *instance) networkMetrics(set *metrics.Set) {
	hub := r.hub
	set.Counter("paxos_messages_lost_total",
		"Messages dropped because a queue was full or the receiver was unknown.",
		func() float64 { return float64(hub.Lost.Load()) })
	set.Counter("paxos_streams_opened_total",
		"Streams opened in either direction. Growth means that connections break.",
		func() float64 { return float64(hub.Opened.Load()) })
	set.Gauge("paxos_streams",
		"Peers with an open stream in either direction.", func() float64 { return float64(len(hub.Streams())) })
	set.Gauges("paxos_gossip_members", "Nodes as gossip sees them from here, this one included, by state.", "state", func(emit metrics.Emit) {
		seen := map[gossip.State]int{}
		if r.gossip != nil {
			for _, m := range r.gossip.Members() {
				seen[m.State]++
			}
		}
		for _, state := range memberStates {
			emit(string(state), float64(seen[state]))
		}
	})
	if r.role.Proposer == nil && r.role.Session == nil {
		set.Gauge("paxos_leader_known", leaderKnownHelp, func() float64 { return metrics.Bool(r.leaderHint() != "") })
	}
}

// configurationMetrics registers the metrics of the newest configuration that the node knows.
func (r *instance) configurationMetrics(set *metrics.Set) {
	gauge := func(name, help string, value func(*paxos.Configuration) float64) {
		set.Gauge(name, help, func() float64 {
			return value(cmp.Or(r.loop.Configuration(), r.settings.Seeds().Unformed()))
		})
	}
	gauge("paxos_configuration_number",
		"Number of the newest known configuration; each change of members raises it.",
		func(c *paxos.Configuration) float64 { return float64(c.Number) })
	gauge("paxos_configuration_complete", "0 while members change: the leaving members are still needed.",
		func(c *paxos.Configuration) float64 { return metrics.Bool(c.Complete()) })
}

func (r *instance) securityMetrics(set *metrics.Set) {
	set.Gauge("paxos_certificate_left_seconds",
		"Time until this node's certificate, its authority, or the etcd port's certificate expires. +Inf without TLS.",
		func() float64 { return min(secondsLeft(r.hub.Dialer.Identity), secondsLeft(r.service.Identity())) })
	set.Gauges("paxos_caller_certificate_left_seconds",
		"Time left for the ten callers whose certificates expire first.", "caller", r.emitCallers)
}

// maxCallerSeries bounds the series of paxos_caller_certificate_left_seconds.
const maxCallerSeries = 10

func (r *instance) emitCallers(emit metrics.Emit) {
	callers := append(r.hub.Dialer.Identity.Callers(), r.service.Identity().Callers()...)
	if len(callers) == 0 {
		emit("none", math.Inf(1))
	}
	slices.SortFunc(callers, func(a, b tlsnet.Caller) int {
		return cmp.Or(a.Ends.Compare(b.Ends), cmp.Compare(a.Name, b.Name))
	})
	shown := map[string]bool{}
	for _, c := range callers {
		if !shown[c.Name] && len(shown) < maxCallerSeries {
			shown[c.Name] = true
			emit(c.Name, time.Until(c.Ends).Seconds())
		}
	}
}

func secondsLeft(identity *tlsnet.Identity) float64 {
	if identity == nil {
		return math.Inf(1)
	}
	return time.Until(identity.Expiry()).Seconds()
}

const leaderKnownHelp = "1 if this node knows the leader. A proposer learns it from the acceptors, other nodes from " +
	"gossip or the last reply."

func (r *instance) leaderHint() paxos.NodeID {
	if r.gossip == nil {
		return ""
	}
	return r.gossip.Leader().Leader
}

const diskFullHelp = "1 while the node counts as failed for lack of room: an acceptor from 90 % until below 85 %, " +
	"a learner while no snapshot fits."

func (r *instance) journalMetrics(set *metrics.Set) {
	counts, disk := r.loop.Counts(), r.disk
	set.Counter("paxos_records_kept_total", "Records made durable.", func() float64 { return float64(counts.Records.Load()) })
	set.Counter("paxos_journal_written_bytes_total", "Bytes written to the journal, framing included.", func() float64 { return float64(disk.Stats().WrittenBytes) })
	set.Gauge("paxos_disk_bytes", "Bytes of this node on its disk.", func() float64 { return float64(disk.Stats().DiskBytes) })
	set.Gauge("paxos_journal_segments", "Segment files of the journal, including the one prepared for later writes.",
		func() float64 { return float64(disk.Stats().Segments) })
	set.Gauge("paxos_disk_limit_bytes", "Bytes that the journal may have; 0 is no limit.", func() float64 { return float64(r.settings.DiskLimit) })
	set.Gauge("paxos_disk_used_ratio", "How full the disk is, from 0 to 1: the journal against its limit, or the "+
		"file system, whichever is fuller.", r.space.ratio)
	set.Gauge("paxos_disk_full", diskFullHelp, func() float64 { return metrics.Bool(r.space.full.Load()) })
}

func (r *instance) snapshotMetrics(set *metrics.Set) {
	stats := r.learner.disk.Keeper.Stats
	set.Gauge("paxos_disk_bytes", "Bytes of this node on its disk.", func() float64 { return float64(stats().DiskBytes) })
	set.Gauge("paxos_disk_full", diskFullHelp, func() float64 {
		d := r.diskStatus()
		return metrics.Bool(d != nil && d.Full)
	})
	set.Gauge("paxos_snapshot_slot", "Slot of the last snapshot on disk, 0 for none.", func() float64 { return float64(stats().Last) })
	set.Gauge("paxos_snapshot_previous_slot",
		"Slot of the second newest snapshot, 0 if none is verified. Acceptors keep the log from the lowest of these.",
		func() float64 { return float64(stats().Previous) })
	set.Gauge("paxos_snapshot_every_slots",
		"The most slots between two snapshots.", func() float64 { return float64(r.settings.SnapshotSlots) })
	set.Gauge("paxos_snapshot_bytes", "Size of the last snapshot.", func() float64 { return float64(stats().LastBytes) })
	set.Gauge("paxos_snapshot_seconds", "How long the last snapshot took to save, pauses included.", func() float64 { return stats().LastTook.Seconds() })
	set.Counter("paxos_snapshots_saved_total", "Snapshots made of this node's own state.", func() float64 { return float64(stats().Saved) })
	set.Counter("paxos_snapshots_taken_total",
		"Snapshots fetched from other learners.", func() float64 { return float64(stats().Taken) })
	set.Counter("paxos_snapshot_parts_read_total", "Parts of snapshots read for other learners.", func() float64 { return float64(stats().PartsRead) })
	set.Counter("paxos_snapshot_parts_dropped_total",
		"Requests for snapshot parts dropped because too many were waiting.",
		func() float64 { return float64(stats().PartsDropped) })
	counts := r.loop.Counts()
	set.Counter("paxos_catch_up_pulls_total",
		"Requests to other learners and to acceptors for missing slots.", sentCounter(counts, paxos.KindCatchUp))
}

func sentCounter(counts *node.Counts, kind paxos.Kind) func() float64 {
	return func() float64 { return float64(counts.SentOf[kind].Load()) }
}

func (r *instance) archiveMetrics(g *metrics.Group) {
	g.Gauges("paxos_archive_age_seconds", "The continuous backup in this place can restore all writes that are older.",
		"place", func(emit metrics.Emit) {
			for _, a := range r.role.Archives.Watched() {
				if a.Empty {
					a.Age = math.Inf(1)
				}
				emit(a.Place, a.Age)
			}
		})
	g.Gauges("paxos_archive_gap_timestamp_seconds", "When the newest period ended that the continuous backup in this "+
		"place cannot restore, in Unix time. 0 if there is none.", "place", func(emit metrics.Emit) {
		for _, a := range r.role.Archives.Watched() {
			emit(a.Place, float64(max(a.GapEnded.Unix(), 0)))
		}
	})
	g.Gauges("paxos_archive_other_history", "1 for a day after the follower has found that the cluster lacks writes "+
		"which the continuous backup in this place has.", "place", func(emit metrics.Emit) {
		for _, a := range r.role.Archives.Watched() {
			emit(a.Place, float64(min(max(a.Forked.Unix(), 0), 1)))
		}
	})
}
