package paxos

import (
	"fmt"
	"slices"
)

// StoreOf is a disk: an acceptor's id with a store id. Quorums are sets of disks, so an acceptor that lost its disk is
// another voter.
type StoreOf struct {
	Acceptor NodeID  `json:"acceptor"`
	Store    StoreID `json:"store"`
}

// Standing is how far an acceptor's disk has come: only a member votes.
type Standing uint8

// The standings. A blank disk becomes forming by init, or waiting beside a cluster. It is a member while it is listed,
// and has left for good after that. A mute one is damaged, or somebody else's.
const (
	Blank Standing = iota
	Forming
	Member
	Mute
	Waiting
	Left
)

var standings = []string{"blank", "forming", "member", "mute", "waiting", "left"}

// String gives the standing's word.
func (s Standing) String() string { return word(standings, int(s)) }

// MarshalText implements encoding.TextMarshaler.
func (s Standing) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Standing) UnmarshalText(text []byte) error {
	return parseWord(standings, text, (*uint8)(s), "standing")
}

// Identity is what an acceptor's disk knows of itself. It is written before
// the acceptor speaks as what it says.
type Identity struct {
	Standing Standing  `json:"standing"`
	Cluster  ClusterID `json:"cluster"`
	Node     NodeID    `json:"node"`
	Store    StoreID   `json:"store"`
	Config   Seeds     `json:"config"`
	// Stores are the disks of the first members; empty while forming, and once there is a Configuration.
	Stores []StoreOf `json:"stores"`
	// Configuration is the newest that the disk was told of, nil while none is in the log.
	Configuration *Configuration `json:"configuration,omitempty"`
}

// Disk is the disk that has this identity.
func (id *Identity) Disk() StoreOf { return StoreOf{id.Node, id.Store} }

// StoreIn gives the member disk of an acceptor, 0 when there is none.
func StoreIn(stores []StoreOf, id NodeID) StoreID {
	for _, s := range stores {
		if s.Acceptor == id {
			return s.Store
		}
	}
	return 0
}

func word(words []string, i int) string {
	if i < 0 || i >= len(words) {
		return fmt.Sprintf("unknown(%d)", i)
	}
	return words[i]
}

func parseWord(words []string, text []byte, to *uint8, what string) error {
	i := slices.Index(words, string(text))
	if i < 0 {
		return fmt.Errorf("%q is no %s: one of %q is needed", text, what, words)
	}
	*to = uint8(i)
	return nil
}
