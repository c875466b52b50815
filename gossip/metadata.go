package gossip

import (
	"cmp"
	"encoding/base32"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/memberlist"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// Hint names the leader that a node knows of. The zero Hint means that it knows of none. Ballot.Proposer is not sent:
// other processes fill it in from Leader.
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

// metadata is what a process publishes about itself through memberlist. For a machine, ID is its name, Role is empty
// and REST is its host, because four ids with four addresses might exceed memberlist's size limit.
type metadata struct {
	ID      paxos.NodeID
	Role    paxos.RoleName
	REST    string
	Started uint64 // Unix milliseconds, by the process's own clock
	Hint    Hint
	Etcd    string        // URL of the etcd API; omitted if empty
	Ports   [4]uint16     // of a machine's nodes, in the order of roles; 0 for a role that it does not run
	Lineage paxos.Lineage // zero while the process has no cluster
}

// On the wire, the lineage takes the place of the hint's Ballot.Proposer, which only repeats the hint's Leader. It has
// the form of a node id: lineagePrefix, and then the cluster and the origin in base32.
const lineagePrefix = "cluster-"

var lineageEncoding = base32.StdEncoding.WithPadding(base32.NoPadding)

func encodeLineage(l paxos.Lineage) paxos.NodeID {
	return paxos.NodeID(lineagePrefix + lineageEncoding.EncodeToString(slices.Concat(l.Cluster[:], l.Origin[:])))
}

// decodeLineage moves the lineage out of the decoded hint, and reports whether it was there.
func (m *metadata) decodeLineage() bool {
	ballot := &m.Hint.Ballot
	text, found := strings.CutPrefix(string(ballot.Proposer), lineagePrefix)
	b, err := lineageEncoding.DecodeString(text)
	const size = len(paxos.ClusterID{})
	if !found || err != nil || len(b) != 2*size {
		return false
	}
	if ballot.Proposer = ""; !ballot.IsZero() {
		ballot.Proposer = m.Hint.Leader
	}
	m.Lineage = paxos.Lineage{Cluster: paxos.ClusterID(b[:size]), Origin: paxos.ClusterID(b[size:])}
	return true
}

// The first byte of encoded metadata is its version. A process with an unknown version is ignored.
const (
	metadataVersion = 1
	machineVersion  = 2 // has Ports in place of Role
)

func (m metadata) isMachine() bool { return m.Ports != [4]uint16{} }

// nodes returns the metadata of each node in the process.
func (m metadata) nodes() []metadata {
	if !m.isMachine() {
		return []metadata{m}
	}
	var list []metadata
	for i, role := range roles {
		if m.Ports[i] == 0 {
			continue
		}
		n := metadata{ID: paxos.NodeOf(string(m.ID), role), Role: role, Started: m.Started,
			REST: net.JoinHostPort(m.REST, strconv.Itoa(int(m.Ports[i])))}
		switch role {
		case paxos.ProposerRole:
			n.Hint = m.Hint
		case paxos.ClientRole:
			n.Etcd = m.Etcd
		}
		list = append(list, n)
	}
	return list
}

var roles = []paxos.RoleName{paxos.AcceptorRole, paxos.ClientRole, paxos.LearnerRole, paxos.ProposerRole}

func (m metadata) encode() []byte {
	b := codec.PutBytes([]byte{metadataVersion}, m.ID)
	if m.isMachine() {
		b[0] = machineVersion
		for _, port := range m.Ports {
			b = codec.PutUint(b, uint64(port))
		}
	} else {
		b = codec.PutBytes(b, m.Role)
	}
	b = codec.PutBytes(b, m.REST)
	b = codec.PutBytes(codec.PutUint(b, m.Started), m.Hint.Leader)
	ballot := m.Hint.Ballot
	b = codec.PutID(codec.PutBytes(codec.PutUint(b, ballot.Number), encodeLineage(m.Lineage)), ballot.Start)
	if m.Etcd != "" {
		b = codec.PutBytes(b, m.Etcd)
	}
	return b
}

func decodeMetadata(b []byte) (metadata, error) {
	if len(b) == 0 {
		return metadata{}, errors.New("the metadata is empty")
	}
	if b[0] != metadataVersion && b[0] != machineVersion {
		return metadata{}, fmt.Errorf("the metadata has version %d, this node reads up to version %d",
			b[0], machineVersion)
	}
	r := codec.NewReader(b[1:])
	m := metadata{ID: paxos.NodeID(r.String("id"))}
	if b[0] == machineVersion {
		for i := range m.Ports {
			port := r.Uint("port")
			if m.Ports[i] = uint16(port); port > math.MaxUint16 {
				r.Fail("port")
			}
		}
	} else {
		m.Role = paxos.RoleName(r.String("role"))
	}
	m.REST, m.Started, m.Hint.Leader = r.String("address"), r.Uint("start"), paxos.NodeID(r.String("leader"))
	m.Hint.Ballot = paxos.Ballot{Number: paxos.Number(r.Uint("ballot number")),
		Proposer: paxos.NodeID(r.String("ballot proposer")), Start: paxos.StartID(r.ID("ballot start"))}
	if !m.decodeLineage() {
		r.Fail("lineage")
	}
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
	if m.isMachine() {
		err := cmp.Or(paxos.CheckMachine(string(m.ID)), m.Hint.check())
		for _, n := range m.nodes() {
			err = cmp.Or(err, n.check())
		}
		return err
	}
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
	m.Hint = Hint{longest, paxos.Ballot{Number: math.MaxUint64}}
	if n := len(m.encode()); n > memberlist.MetaMaxSize {
		return fmt.Errorf("metadata may grow to %d bytes (limit %d): the REST address has %d bytes, shorten it by %d",
			n, memberlist.MetaMaxSize, len(m.REST), n-memberlist.MetaMaxSize)
	}
	return nil
}
