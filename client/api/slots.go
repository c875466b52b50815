package api

import (
	"paxos/paxos"
)

// These are the default and the maximum number of slots in a Row.
const (
	DefaultSlots = 100
	MaxSlots     = 2000
)

// Row is the answer to GET /slots: a part of one acceptor's or learner's log, without the values. It is one row of a
// table that has a row for each node and a Cell for each slot.
type Row struct {
	Node paxos.NodeID   `json:"node"`
	Role paxos.RoleName `json:"role"`
	// Floor is the first slot that the node still keeps.
	Floor paxos.Slot `json:"floor"`
	// Highest is the last slot in which an acceptor has voted.
	Highest paxos.Slot `json:"highest,omitempty"`
	// Applied is a learner's applied watermark.
	Applied paxos.Slot `json:"applied_watermark,omitempty"`
	Slots   []Cell     `json:"slots"`
}

// Cell is an acceptor's vote, or a slot that a learner knows to be chosen.
type Cell struct {
	Slot   paxos.Slot `json:"slot"`
	Ballot string     `json:"ballot"`
	NoOp   bool       `json:"no_op,omitempty"`
}
