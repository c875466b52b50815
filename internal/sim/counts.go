package sim

import (
	"maps"
	"slices"
)

// Counts says how often things happened in the simulation of one seed, or of many. The counts show that a run has
// exercised the code (see Sums.Enough).
type Counts struct {
	// Events counts the scheduled events that came due: arrivals of messages (even if no process runs there), ticks,
	// wake-ups, snapshot tasks, users' calls and their answers, starts, beginnings and ends of faults, and rounds of
	// discovery.
	Events          int64
	SimulatedMicros int64               // simulated time, in microseconds
	Faults          map[FaultKind]int64 // injected faults that took effect

	// The network.

	Messages           int64 // messages that arrived
	MessagesLost       int64 // messages that were dropped
	MessagesDuplicated int64 // messages that were sent twice
	MessagesDelayed    int64 // messages with an extra delay
	ClosedPortHints    int64 // reports to a node, true or false, that a proposer's port is closed

	// Processes and disks.

	Ticks           int64 // ticks of the processes' clocks
	ProcessStarts   int64 // processes that started
	ProcessEnds     int64 // processes that ended, for any reason
	KillsAfterSync  int64 // processes killed after a sync, when they may not have sent all their messages
	DiskOps         int64 // operations on disks
	DisksFilled     int64 // times that an acceptor's journal neared the limit of a small disk
	DisksFreed      int64 // times that such a disk had room again
	DisksRolledBack int64 // acceptors' disks that were replaced by an old copy, at the end of a simulation
	DisksHealed     int64 // changes of members by which learners replaced lost disks, without an operator
	DisksPutAside   int64 // damaged disks whose files were put aside, so that the node restarted blank

	// The log and the cluster.

	Slots              int64 // slots that were chosen
	Leaders            int64 // ballots under which something was proposed
	SlotsApplied       int64 // slots applied, summed over all learners
	SnapshotTasks      int64 // steps of saving, sending or receiving a snapshot
	SnapshotsInstalled int64 // snapshots that learners loaded, from their disks or from other learners
	MemberChanges      int64 // configurations after the first
	CompletedChanges   int64 // the MemberChanges that were completed
	ClustersRestored   int64 // clusters that were formed from a backup
	ClustersRecovered  int64 // the ClustersRestored that began as after paxosctl recover

	// The calls of the simulated users.

	Calls               int64 // requests sent, including retries
	Writes              int64 // writes that were acknowledged
	WritesBeforeUpgrade int64 // the Writes that were acknowledged before the cluster version was raised
	Reads               int64 // reads that were answered
	BoundedReads        int64 // the Reads that allowed a state of a limited age
	CallsChecked        int64 // calls that were checked for linearizability

	// The kinds of cluster. A seed may count for several.

	SeedsWithFixedMembers     int64
	SeedsWithUpgrade          int64
	SeedsWithPacks            int64
	SeedsWithMachines         int64
	SeedsWithMachinesAndPacks int64

	// These occur only with packs. A root is a snapshot whose values are in packs.

	RootsSaved    int64 // roots that learners saved
	RootsFetched  int64 // roots that learners fetched from other learners
	DamagedPacks  int64 // times that a learner found a pack damaged
	DamagedValues int64 // times that a learner asked the others for a value that it could not read

	QuotaCalls int64 // calls that set or remove a quota, or run into one

	// These occur only with machines.

	OldVolumes      int64 // machines whose disks were replaced by old copies
	ConditionalPuts int64 // conditional puts in bundles that were acknowledged
	TicksPostponed  int64 // ticks that an idle node put off
	// MachineFaults counts the Faults that hit whole machines, in the order of machineFaults.
	MachineFaults [len(machineFaults)]int64
}

// Add adds the counts of another run.
func (c *Counts) Add(o Counts) {
	for _, f := range []struct {
		to   *int64
		from int64
	}{
		{&c.Events, o.Events},
		{&c.Messages, o.Messages},
		{&c.MessagesLost, o.MessagesLost},
		{&c.MessagesDuplicated, o.MessagesDuplicated},
		{&c.MessagesDelayed, o.MessagesDelayed},
		{&c.ClosedPortHints, o.ClosedPortHints},
		{&c.Ticks, o.Ticks},
		{&c.DiskOps, o.DiskOps},
		{&c.ProcessStarts, o.ProcessStarts},
		{&c.ProcessEnds, o.ProcessEnds},
		{&c.KillsAfterSync, o.KillsAfterSync},
		{&c.SnapshotTasks, o.SnapshotTasks},
		{&c.SlotsApplied, o.SlotsApplied},
		{&c.SnapshotsInstalled, o.SnapshotsInstalled},
		{&c.Calls, o.Calls},
		{&c.Writes, o.Writes},
		{&c.Reads, o.Reads},
		{&c.BoundedReads, o.BoundedReads},
		{&c.CallsChecked, o.CallsChecked},
		{&c.Slots, o.Slots},
		{&c.Leaders, o.Leaders},
		{&c.DisksRolledBack, o.DisksRolledBack},
		{&c.SimulatedMicros, o.SimulatedMicros},
		{&c.DisksFilled, o.DisksFilled},
		{&c.DisksFreed, o.DisksFreed},
		{&c.ClustersRestored, o.ClustersRestored},
		{&c.MemberChanges, o.MemberChanges},
		{&c.CompletedChanges, o.CompletedChanges},
		{&c.DisksHealed, o.DisksHealed},
		{&c.DisksPutAside, o.DisksPutAside},
		{&c.SeedsWithFixedMembers, o.SeedsWithFixedMembers},
		{&c.ClustersRecovered, o.ClustersRecovered},
		{&c.SeedsWithMachines, o.SeedsWithMachines},
		{&c.QuotaCalls, o.QuotaCalls},
		{&c.OldVolumes, o.OldVolumes},
		{&c.ConditionalPuts, o.ConditionalPuts},
		{&c.TicksPostponed, o.TicksPostponed},
		{&c.SeedsWithPacks, o.SeedsWithPacks},
		{&c.RootsSaved, o.RootsSaved},
		{&c.RootsFetched, o.RootsFetched},
		{&c.DamagedPacks, o.DamagedPacks},
		{&c.DamagedValues, o.DamagedValues},
		{&c.SeedsWithUpgrade, o.SeedsWithUpgrade},
		{&c.WritesBeforeUpgrade, o.WritesBeforeUpgrade},
		{&c.SeedsWithMachinesAndPacks, o.SeedsWithMachinesAndPacks},
	} {
		*f.to += f.from
	}
	for i, n := range o.MachineFaults {
		c.MachineFaults[i] += n
	}
	if c.Faults == nil {
		c.Faults = map[FaultKind]int64{}
	}
	for kind, n := range o.Faults {
		c.Faults[kind] += n
	}
}

// AllFaults returns the number of faults of all kinds. Lost, late and duplicated messages do not count as faults.
func (c *Counts) AllFaults() (n int64) {
	for _, count := range c.Faults {
		n += count
	}
	return n
}

// Named returns the counts by their labels, as test/cmd/sim prints them.
func (s *Sums) Named() map[string]int64 {
	named := map[string]int64{
		"seeds":                    s.Seeds,
		"events":                   s.Events,
		"messages":                 s.Messages,
		"messages lost":            s.MessagesLost,
		"messages doubled":         s.MessagesDuplicated,
		"messages late":            s.MessagesDelayed,
		"ports found closed":       s.ClosedPortHints,
		"ticks":                    s.Ticks,
		"disk operations":          s.DiskOps,
		"starts":                   s.ProcessStarts,
		"slots chosen":             s.Slots,
		"slots applied":            s.SlotsApplied,
		"snapshots installed":      s.SnapshotsInstalled,
		"disks put back":           s.DisksRolledBack,
		"disks full":               s.DisksFilled,
		"disks with room again":    s.DisksFreed,
		"clusters restored":        s.ClustersRestored,
		"leaders":                  s.Leaders,
		"writes acknowledged":      s.Writes,
		"reads answered":           s.Reads,
		"bounded reads answered":   s.BoundedReads,
		"changes of members":       s.MemberChanges,
		"changes completed":        s.CompletedChanges,
		"disks healed":             s.DisksHealed,
		"disks put aside":          s.DisksPutAside,
		"writes before an upgrade": s.WritesBeforeUpgrade,
		"clusters recovered":       s.ClustersRecovered,
		"calls judged":             s.CallsChecked,
		"simulated seconds":        s.SimulatedMicros / second,
		"faults":                   s.AllFaults(),
		"violations":               int64(len(s.Failures)),
	}
	for _, kind := range slices.Sorted(maps.Keys(s.Faults)) {
		named["fault: "+string(kind)] = s.Faults[kind]
	}
	maps.Copy(named, s.variantCounts())
	if s.SeedsWithMachines > 0 {
		maps.Copy(named, s.machineCounts())
	}
	if s.SeedsWithPacks > 0 {
		maps.Copy(named, s.packCounts())
	}
	return named
}
