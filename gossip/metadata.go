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

// Hint names the leader that a node knows of. The zero Hint means that it knows of none.
type Hint struct {
	Leader paxos.NodeID `json:"leader"`
	Ballot paxos.Ballot `json:"ballot"`
}

// check validates the hint's ids, which bounds its size in the metadata.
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

// metadata is what a process publishes about itself through memberlist.
type metadata struct {
	ID      paxos.NodeID
	Role    paxos.RoleName
	REST    string
	Started uint64 // Unix milliseconds, by the process's own clock
	Hint    Hint
	Etcd    string // URL of the etcd API; omitted if empty, so that release 1 can decode the rest
}

// metadataVersion is the first byte of encoded metadata. A process with another version is ignored.
const metadataVersion = 1

var roles = []paxos.RoleName{paxos.AcceptorRole, paxos.ClientRole, paxos.LearnerRole, paxos.ProposerRole}

func (m metadata) encode() []byte {
	b := []byte{metadataVersion}
	b = codec.PutBytes(codec.PutBytes(codec.PutBytes(b, m.ID), m.Role), m.REST)
	b = codec.PutBytes(codec.PutUint(b, m.Started), m.Hint.Leader)
	ballot := m.Hint.Ballot
	b = codec.PutID(codec.PutBytes(codec.PutUint(b, ballot.Number), ballot.Proposer), ballot.Start)
	if m.Etcd != "" {
		b = codec.PutBytes(b, m.Etcd)
	}
	return b
}

func decodeMetadata(b []byte) (metadata, error) {
	if len(b) == 0 {
		return metadata{}, errors.New("the metadata is empty")
	}
	if b[0] != metadataVersion {
		return metadata{}, fmt.Errorf("the metadata has version %d, this node reads version %d", b[0], metadataVersion)
	}
	r := codec.NewReader(b[1:])
	m := metadata{
		ID:      paxos.NodeID(r.String("id")),
		Role:    paxos.RoleName(r.String("role")),
		REST:    r.String("address"),
		Started: r.Uint("start"),
		Hint:    Hint{Leader: paxos.NodeID(r.String("leader"))},
	}
	m.Hint.Ballot = paxos.Ballot{Number: paxos.Number(r.Uint("ballot number")),
		Proposer: paxos.NodeID(r.String("ballot proposer")), Start: paxos.StartID(r.ID("ballot start"))}
	if r.Len() > 0 {
		if m.Etcd = r.String("etcd"); m.Etcd == "" {
			r.Fail("etcd")
		}
	}
	if r.Failed() || r.Len() > 0 {
		return metadata{}, fmt.Errorf("the metadata (%d bytes) is malformed", len(b))
	}
	return m, m.check()
}

// check validates metadata: our own at the start, and that of other processes on arrival.
func (m metadata) check() error {
	if err := paxos.CheckNodeID(m.ID); err != nil {
		return err
	}
	if !slices.Contains(roles, m.Role) {
		return fmt.Errorf("role %q must be one of %q", string(m.Role), roles)
	}
	if err := checkREST(m.REST); err != nil {
		return err
	}
	return m.Hint.check()
}

func checkREST(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("REST address %q is not host:port", address)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return fmt.Errorf("REST address %q: the port must be from 1 to 65535", address)
	}
	if ip, err := netip.ParseAddr(host); host == "" || err == nil && ip.IsUnspecified() {
		return fmt.Errorf("REST address %q: the host must be one that other nodes can reach", address)
	}
	return nil
}

// checkSize checks that the metadata fits even with the longest possible hint, because memberlist
// panics on any update that exceeds its limit.
func (m metadata) checkSize() error {
	longest := paxos.NodeID(strings.Repeat("x", 63))
	m.Hint = Hint{longest, paxos.Ballot{Number: math.MaxUint64, Proposer: longest}}
	if n := len(m.encode()); n > memberlist.MetaMaxSize {
		return fmt.Errorf("metadata may grow to %d bytes (limit %d): the REST address has %d bytes, shorten it by %d",
			n, memberlist.MetaMaxSize, len(m.REST), n-memberlist.MetaMaxSize)
	}
	return nil
}
