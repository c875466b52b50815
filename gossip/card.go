package gossip

import (
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/memberlist"

	"paxos/internal/codec"
	"paxos/paxos"
)

// Hint is who leads, in the eyes of one node. The zero Hint is "nobody known".
type Hint struct {
	Leader paxos.NodeID `json:"leader"`
	Ballot paxos.Ballot `json:"ballot"`
}

// check keeps the hint within the size that the metadata has room for.
func (h Hint) check() error {
	for _, id := range []paxos.NodeID{h.Leader, h.Ballot.Proposer} {
		if id == "" {
			continue
		}
		if err := paxos.CheckNodeID(id); err != nil {
			return err
		}
	}
	return nil
}

// A card is what a process tells about itself: its metadata in memberlist.
type card struct {
	ID      paxos.NodeID
	Role    paxos.RoleName
	REST    string
	Started uint64 // milliseconds since 1970, by the process's own clock
	Hint    Hint
	Etcd    string // its URL for etcd's clients; "" is not written, so that releases of version 1 read the card
}

// cardVersion is the first byte of every card. A card of another version is
// not guessed at: its process stays out of the address book.
const cardVersion = 1

var roles = []paxos.RoleName{paxos.AcceptorRole, paxos.ClientRole, paxos.LearnerRole, paxos.ProposerRole}

func (c card) encode() []byte {
	b := []byte{cardVersion}
	b = codec.PutBytes(codec.PutBytes(codec.PutBytes(b, c.ID), c.Role), c.REST)
	b = codec.PutBytes(codec.PutUint(b, c.Started), c.Hint.Leader)
	ballot := c.Hint.Ballot
	b = codec.PutID(codec.PutBytes(codec.PutUint(b, ballot.Number), ballot.Proposer), ballot.Start)
	if c.Etcd != "" {
		b = codec.PutBytes(b, c.Etcd)
	}
	return b
}

func decodeCard(b []byte) (card, error) {
	if len(b) == 0 {
		return card{}, errors.New("the metadata is empty")
	}
	if b[0] != cardVersion {
		return card{}, fmt.Errorf("the metadata has version %d, this node reads version %d", b[0], cardVersion)
	}
	r := codec.NewReader(b[1:])
	c := card{
		ID:      paxos.NodeID(r.String("id")),
		Role:    paxos.RoleName(r.String("role")),
		REST:    r.String("address"),
		Started: r.Uint("start"),
		Hint:    Hint{Leader: paxos.NodeID(r.String("leader"))},
	}
	c.Hint.Ballot = paxos.Ballot{Number: paxos.Number(r.Uint("ballot number")),
		Proposer: paxos.NodeID(r.String("ballot proposer")), Start: paxos.StartID(r.ID("ballot start"))}
	if r.Len() > 0 {
		if c.Etcd = r.String("etcd"); c.Etcd == "" {
			r.Fail("etcd")
		}
	}
	if r.Failed() || r.Len() > 0 {
		return card{}, fmt.Errorf("the metadata (%d bytes) is garbled", len(b))
	}
	return c, c.check()
}

// check holds for our own card and for those of others: what is refused at our
// start is not believed when it comes over the wire.
func (c card) check() error {
	if err := paxos.CheckNodeID(c.ID); err != nil {
		return err
	}
	if !slices.Contains(roles, c.Role) {
		return fmt.Errorf("role %q: one of %q is needed", string(c.Role), roles)
	}
	if err := checkREST(c.REST); err != nil {
		return err
	}
	return c.Hint.check()
}

func checkREST(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("REST address %q: host:port is needed", address)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return fmt.Errorf("REST address %q: a port from 1 to 65535 is needed", address)
	}
	if ip, err := netip.ParseAddr(host); host == "" || err == nil && ip.IsUnspecified() {
		return fmt.Errorf("REST address %q: others need a host that they can reach", address)
	}
	return nil
}

// checkSize makes sure that the card fits with the longest hint that it may
// ever carry: memberlist panics on metadata over its limit, at any update.
func (c card) checkSize() error {
	longest := paxos.NodeID(strings.Repeat("x", 63))
	c.Hint = Hint{longest, paxos.Ballot{Number: math.MaxUint64, Proposer: longest}}
	if n := len(c.encode()); n > memberlist.MetaMaxSize {
		return fmt.Errorf("the metadata of this node may grow to %d bytes and only %d travel: its REST address has %d bytes, shorten it by %d",
			n, memberlist.MetaMaxSize, len(c.REST), n-memberlist.MetaMaxSize)
	}
	return nil
}
