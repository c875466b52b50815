package proposer

import "paxos/paxos"

// Status describes a proposer for /leader and /view-logs.
type Status struct {
	Phase   Phase           `json:"phase"`
	Leading bool            `json:"leading"`
	Cluster paxos.ClusterID `json:"cluster"`
	Ballot  paxos.Ballot    `json:"ballot"`
	// Leader is the presumed leader, or "" if it is unknown.
	Leader    paxos.NodeID `json:"leader"`
	Chosen    paxos.Slot   `json:"chosen_watermark"`
	Next      paxos.Slot   `json:"next_slot"`
	InFlight  int          `json:"slots_in_flight"`
	Waiting   int          `json:"commands_waiting"`
	Answering int          `json:"acceptors_answering"`
	Needed    int          `json:"acceptors_needed"`
	// Fresh means that the proposer has not surveyed long enough to know which acceptors answer.
	// Answering is then the count from when it last led, or 0 if it never did.
	Fresh     bool   `json:"fresh"`
	Acceptors []Seen `json:"acceptors"`
	// Configuration is the newest known, or nil until a cluster is adopted.
	Configuration *paxos.Configuration `json:"configuration,omitempty"`
	// MovedMillis is how long the leader took to move to a new configuration. The move delayed proposals by at most
	// this time. MovedMillis is 0 if the last election did not change the configuration.
	MovedMillis paxos.Number `json:"moved_ms,omitempty"`
	// Retired means that Stop was called: the proposer will not campaign again.
	Retired bool `json:"retired,omitempty"`
	// HeldMillis is how long a Hold still keeps the proposer from campaigning.
	HeldMillis paxos.Number `json:"held_ms,omitempty"`
}

// Status returns the current status.
func (p *Proposer) Status() Status {
	millis := func(ticks int) paxos.Number { return paxos.Number(ticks) * paxos.Number(p.cfg.TickMillis) }
	s := Status{
		Phase: p.phase, Leading: p.phase == Leading, Cluster: p.adoption.Cluster, Ballot: p.ballot, Leader: p.leader(),
		Chosen: p.proposals.Chosen, Next: p.proposals.Next, Waiting: p.queue.len(),
		Answering: p.countAnswering(), Needed: p.quorumNeeded(), Fresh: p.phase != Leading &&
			p.election.justBeganFollowing(p.tick),
		Acceptors: p.acceptors(), Configuration: p.adoption.Configuration,
		Retired:    p.stopping != nil && !p.stopping.isHold(),
		HeldMillis: millis(p.stopping.heldTicks(p.tick)), MovedMillis: millis(p.stats.moveTicks),
	}
	if p.lead != nil {
		s.InFlight = len(p.lead.inflight)
	}
	return s
}

// Ballot returns the ballot and the phase that Status reports. It is cheap enough for every turn of a loop.
func (p *Proposer) Ballot() (paxos.Ballot, Phase) { return p.ballot, p.phase }

// Tolerated returns how many more acceptors may fail. An acceptor with a full disk counts as failed. The result is
// negative only if too few answer.
func (s *Status) Tolerated() int {
	spare := s.Answering - s.Needed
	for _, a := range s.Acceptors {
		if a.Answering && a.Full && spare > 0 {
			spare--
		}
	}
	return spare
}

// Seen is a proposer's view of one acceptor. It helps operators find out why there is no quorum;
// the protocol does not use it.
type Seen struct {
	Node paxos.NodeID `json:"node"`
	// Answering means that the acceptor answers and may vote.
	Answering bool `json:"answering"`
	// Heard means that it has ever answered. SilentMillis is the time since it last did.
	Heard        bool         `json:"heard"`
	SilentMillis paxos.Number `json:"silent_ms"`
	// Standing, Why and Promise come from the acceptor's last reply to a Survey, if any. A Survey asks for an
	// acceptor's state. A proposer sends no Survey while it leads.
	Standing string       `json:"standing"`
	Why      string       `json:"why"`
	Promise  paxos.Ballot `json:"promise"`
	// Stranger means that its disk is not the one in the configuration.
	Stranger bool `json:"stranger"`
	// Cloned is the evidence that its disk was rolled back or copied, or "". Such a disk never counts towards a
	// quorum again.
	Cloned string `json:"cloned"`
	// Full means that its last heartbeat reply reported a nearly full disk. Only a leader sets it.
	Full bool `json:"disk_full"`
}

// statusData holds the data that is only reported in Status. No rule depends on it.
type statusData struct {
	contacts   map[paxos.NodeID]contact
	heartbeats paxos.Number // sent since the start
	moveTicks  int          // how long the last election took, rounded up, if it changed the configuration
}

// contact records when an acceptor last answered, and its last survey reply, even if it may not vote.
type contact struct {
	tick  int
	reply *paxos.Surveyed // or nil
}

func (d *statusData) noteContact(id paxos.NodeID, now int) {
	d.contacts[id] = contact{now, d.contacts[id].reply}
}

func (d *statusData) noteSurvey(id paxos.NodeID, m *paxos.Surveyed, now int) {
	d.contacts[id] = contact{now, m}
}

// noteElection records an election that we have won. before is the leadership that it continues, or nil.
func (d *statusData) noteElection(before *leadership, now int) {
	if d.moveTicks = 0; before != nil {
		d.moveTicks = now - before.moving.since + 1
	}
}

// acceptors describes the acceptors of the active configuration, or the seeds until a cluster is adopted.
func (p *Proposer) acceptors() []Seen {
	var disks []paxos.StoreOf
	if p.adoption.Done() {
		disks = p.activeConfig().Disks
	} else {
		disks = p.cfg.Seeds.Unformed().Disks
	}
	list := make([]Seen, len(disks))
	for i, disk := range disks {
		s, id := &list[i], disk.Acceptor
		s.Node, s.Answering = id, p.isAnswering(disk)
		s.Full = p.phase == Leading && p.lead.full[disk]
		s.Cloned = p.trust.evidence(disk, p.adoption.Configuration)
		c, heard := p.stats.contacts[id]
		if !heard {
			continue
		}
		s.Heard = true
		s.SilentMillis = paxos.Number(p.tick-c.tick) * paxos.Number(p.cfg.TickMillis)
		if m := c.reply; m != nil {
			s.Standing, s.Why, s.Promise = m.Standing.String(), m.Why, m.Promise
			s.Stranger = m.Standing == paxos.Member && p.adoption.Done() && !p.adoption.IsVoter(id, m.Store)
		}
	}
	return list
}
