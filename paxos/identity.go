package paxos

import (
	"fmt"
	"slices"
)

// StoreOf identifies a disk by its acceptor and store id. Quorums are sets of disks, so an acceptor
// with a new disk is a different voter.
type StoreOf struct {
	Acceptor NodeID  `json:"acceptor"`
	Store    StoreID `json:"store"`
}

// Standing is the membership state of an acceptor's disk. Only a Member votes.
type Standing uint8

const (
	Blank   Standing = iota // empty
	Forming                 // taking part in init
	Member                  // listed in the configuration
	Mute                    // damaged, or belongs to someone else
	Waiting                 // waiting to be added to an existing cluster
	Left                    // removed permanently
)

var standings = []string{"blank", "forming", "member", "mute", "waiting", "left"}

func (s Standing) String() string { return enumName(standings, int(s)) }

func (s Standing) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

func (s *Standing) UnmarshalText(text []byte) error {
	return parseEnum(standings, text, (*uint8)(s), "standing")
}

// Identity describes an acceptor's disk. It is made durable before the acceptor acts on it.
type Identity struct {
	Standing Standing  `json:"standing"`
	Cluster  ClusterID `json:"cluster"`
	Node     NodeID    `json:"node"`
	Store    StoreID   `json:"store"`
	Config   Seeds     `json:"config"`
	// Stores lists the disks of the first members. It is empty during init, and empty again once Configuration is set.
	Stores []StoreOf `json:"stores"`
	// Configuration is the newest known, or nil until one is in the log.
	Configuration *Configuration `json:"configuration,omitempty"`
}

func (id *Identity) Disk() StoreOf { return StoreOf{id.Node, id.Store} }

// StoreIn returns the store id of an acceptor in stores, or 0.
func StoreIn(stores []StoreOf, id NodeID) StoreID {
	for _, s := range stores {
		if s.Acceptor == id {
			return s.Store
		}
	}
	return 0
}

func enumName(names []string, i int) string {
	if i < 0 || i >= len(names) {
		return fmt.Sprintf("unknown(%d)", i)
	}
	return names[i]
}

func parseEnum(names []string, text []byte, to *uint8, what string) error {
	i := slices.Index(names, string(text))
	if i < 0 {
		return fmt.Errorf("unknown %s %q: one of %q is needed", what, text, names)
	}
	*to = uint8(i)
	return nil
}
