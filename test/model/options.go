package model

import (
	"errors"
	"fmt"
	"time"

	"paxos/acceptor"
	"paxos/paxos"
	"paxos/proposer"
)

// Options bound the state space and the run.
type Options struct {
	// Campaigns is how often each of the two proposers stands for election.
	Campaigns [2]int
	// Commands is how many commands clients have; each may be submitted to each proposer once. Slots is the last slot
	// that gets a command. With OneProposerEach, each command is submitted to only one proposer, and the proposers
	// alternate.
	Commands        int
	Slots           int
	OneProposerEach bool
	// Crashes is the total number of acceptor crashes, and Restarts that of proposer restarts.
	Crashes  int
	Restarts int
	// Window is how many slots a leader may have in flight.
	Window int
	// Pages makes acceptors report their votes one slot at a time.
	Pages bool
	// Heartbeats lets leaders send heartbeats. Finish lets a learner ask a leader to propose all slots again.
	Heartbeats bool
	Finish     bool
	// Learner makes the search explore the learner like any other node, with each order in which votes can reach it.
	// Without it the search is smaller: whenever a vote is sent, a fresh learner gets all votes so far in a few orders,
	// and what it applies is checked.
	Learner bool
	// Lives makes acceptors' messages carry their life: the count of their starts and records. Without it, all messages
	// carry the same life, so even a late message from before a restart is accepted.
	Lives bool
	// NoSymmetry turns off the symmetry reduction, so that states that differ only in the acceptors' names are all
	// visited.
	NoSymmetry bool
	// Change, unless it is empty, lets the acceptors change (change.go). It lists the sets in their order, with a digit
	// for each acceptor: "123,124". In "1,2+3" the second set is either 2 or 3. "123r1w3" has a read quorum of 1 and a
	// write quorum of 3. Decided starts the search with the first change already in the log.
	Change  string
	Decided bool
	// Depth is the most steps from the initial state; 0 means no bound.
	Depth int

	Workers int
	// States, For and Megabytes end the run; 0 means no bound.
	States    uint64
	For       time.Duration
	Megabytes uint64

	// Progress, if not nil, is called with the progress every few seconds.
	Progress func(Result)

	bug plantedBug
}

// plantedBug holds the hooks through which tests plant bugs.
type plantedBug struct {
	acceptor func(*acceptor.Acceptor) acceptorRole
	proposer func(*proposer.Proposer) proposerRole
	// losesRecord selects the records that the disk acknowledges but does not store.
	losesRecord func(paxos.Record) bool
	// rewrite changes a message before the node at index receives it.
	rewrite func(index uint8, e paxos.Envelope) paxos.Envelope
	// onlyChecker names the one checker that may report; "" means all.
	onlyChecker string
}

// Default returns the options of the long run, which takes more than a night.
func Default() Options {
	return Options{Campaigns: [2]int{2, 2}, Commands: 2, Slots: 2, Crashes: 1, Restarts: 1, Window: 2, Heartbeats: true,
		Workers: 2}
}

// Short returns the small state spaces that are searched before a release, each completely or up to its Depth.
func Short() []Options {
	return append([]Options{
		{Campaigns: [2]int{1, 1}, Commands: 1, Slots: 1, Window: 1, Workers: 2},
		{Campaigns: [2]int{1, 0}, Commands: 2, Slots: 2, Window: 2, Crashes: 1, Workers: 2},
		{Campaigns: [2]int{1, 1}, Commands: 2, OneProposerEach: true, Slots: 2, Window: 1, Crashes: 1, Depth: 19,
			Workers: 2},
		{Campaigns: [2]int{1, 0}, Commands: 1, Slots: 1, Window: 1, Finish: true, Workers: 2},
		{Campaigns: [2]int{2, 0}, Commands: 1, Slots: 1, Window: 1, Restarts: 1, Workers: 2},
		{Campaigns: [2]int{1, 0}, Commands: 1, Slots: 1, Window: 1, Crashes: 1, Heartbeats: true, Learner: true,
			Workers: 2},
		{Campaigns: [2]int{1, 0}, Commands: 1, Slots: 1, Window: 1, Crashes: 1, Lives: true, Learner: true, Workers: 2},
	}, shortChanges()...)
}

// shortChanges returns the small state spaces in which the acceptors change.
func shortChanges() []Options {
	oneLeader, twoLeaders := [2]int{2, 0}, [2]int{1, 1} // campaigns: two by one proposer, or one by each
	list := []Options{
		{Change: "1,2", Campaigns: twoLeaders, Commands: 1, Slots: 3},
		{Change: "1,2", Campaigns: oneLeader, Commands: 1, Slots: 3},
		{Change: "1,2", Decided: true, Campaigns: twoLeaders, Commands: 2, OneProposerEach: true, Slots: 4},
		{Change: "1,2", Decided: true, Campaigns: twoLeaders, Commands: 1, OneProposerEach: true, Slots: 3,
			Finish: true},
		{Change: "1,2+3", Campaigns: [2]int{2, 1}, Slots: 2},
		{Change: "1,2,3", Decided: true, Campaigns: oneLeader, Slots: 5},
		{Change: "123,124", Decided: true, Campaigns: twoLeaders, Commands: 1, OneProposerEach: true, Slots: 3,
			Depth: 16},
		{Change: "123,1", Decided: true, Campaigns: twoLeaders, Commands: 1, OneProposerEach: true, Slots: 3},
		{Change: "123r1w3,124r3w1", Decided: true, Campaigns: twoLeaders, Commands: 1, OneProposerEach: true, Slots: 3,
			Depth: 16},
	}
	for i := range list {
		list[i].Window, list[i].Workers = 1, 1
	}
	return list
}

// These bounds are the most that the tables of a state can hold.
const (
	maxCampaigns = 3
	maxCommands  = 4
	maxSlots     = 8
	maxCrashes   = 6
)

// Check returns an error, with a remedy, if the options are invalid.
func (o Options) Check() error {
	for _, c := range o.Campaigns {
		if c < 0 || c > maxCampaigns {
			return fmt.Errorf("%d campaigns of a proposer: 0 to %d are possible", c, maxCampaigns)
		}
	}
	switch {
	case o.Campaigns == [2]int{}:
		return errors.New("without a campaign no message is ever sent; give one proposer 1")
	case o.Commands < 0 || o.Commands > maxCommands:
		return fmt.Errorf("%d commands: 0 to %d are possible", o.Commands, maxCommands)
	case o.Slots < 1 || o.Slots > maxSlots:
		return fmt.Errorf("%d slots: 1 to %d are possible", o.Slots, maxSlots)
	case o.Crashes < 0 || o.Crashes > maxCrashes:
		return fmt.Errorf("%d crashes of acceptors: 0 to %d are possible", o.Crashes, maxCrashes)
	case o.Restarts < 0 || o.Restarts > maxCrashes:
		return fmt.Errorf("%d restarts of proposers: 0 to %d are possible", o.Restarts, maxCrashes)
	case o.Window < 1:
		return fmt.Errorf("a window of %d: a leader needs at least 1 slot", o.Window)
	case o.Workers < 1 || o.Workers > 64:
		return fmt.Errorf("%d workers: 1 to 64 are possible", o.Workers)
	case o.Lives && (o.Heartbeats || o.Finish):
		return errors.New("-lives excludes -beats and -finish, whose replies have a fixed life; leave one of them out")
	case o.Depth < 0:
		return fmt.Errorf("a depth of %d: it cannot be negative", o.Depth)
	case o.For < 0:
		return fmt.Errorf("for %v: a time cannot be negative", o.For)
	}
	return o.checkChange()
}
