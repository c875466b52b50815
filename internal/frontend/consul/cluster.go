package consul

import (
	"context"
	"net"
	"slices"
	"strconv"

	"paxos/internal/frontend/edge"
)

// consulVersion is the release of Consul whose API the routes follow. Nomad places no service below 1.8.
const consulVersion = "1.20.0"

// addClusterRoutes adds the routes that describe the cluster. The proposers stand for Consul's servers, because one of
// them leads.
func (s *Server) addClusterRoutes() {
	add := func(path string, describe func(*request) any) {
		s.addRoute("GET /v1/"+path, "", func(_ context.Context, r *request) (answer, error) {
			return jsonAnswer(describe(r)), nil
		}, otherBytes)
	}
	add("status/leader", func(*request) any { return s.Status().Leader })
	add("status/peers", s.describePeers)
	add("operator/raft/configuration", s.describeServers)
	add("agent/members", s.describeMembers)
	add("agent/self", s.describeAgent)
}

func (s *Server) describePeers(*request) any {
	addresses := []string{}
	for _, p := range s.Status().Proposers {
		addresses = append(addresses, p.Address)
	}
	slices.Sort(addresses)
	return addresses
}

type serverShape struct {
	ID, Node, Address string
	Leader, Voter     bool
	ProtocolVersion   string
}

func (s *Server) describeServers(*request) any {
	status, servers := s.Status(), []serverShape{}
	for _, p := range status.Proposers {
		servers = append(servers, serverShape{ID: string(p.ID), Node: string(p.ID), Address: p.Address,
			Leader: p.Address == status.Leader, Voter: true, ProtocolVersion: "3"})
	}
	return map[string]any{"Servers": servers, "Index": index(s.Store.Revision())}
}

type memberShape struct {
	Name, Addr   string
	Port, Status int
	Tags         map[string]string
}

func newMember(name, host, port, role string) memberShape {
	const alive = 1
	number, _ := strconv.Atoi(port)
	return memberShape{Name: name, Addr: host, Port: number, Status: alive,
		Tags: map[string]string{"role": role, "dc": datacenter, "build": consulVersion, "vsn": "2", "segment": ""}}
}

func shapeProposer(p edge.Proposer) memberShape {
	host, port, _ := net.SplitHostPort(p.Address) // a leader behind a cut may have no known address
	return newMember(string(p.ID), host, port, "consul")
}

func (s *Server) describeMembers(*request) any {
	members := []memberShape{}
	for _, p := range s.Status().Proposers {
		members = append(members, shapeProposer(p))
	}
	return members
}

// describeAgent describes the caller's node, on which the other routes below agent/ act.
func (s *Server) describeAgent(r *request) any {
	n, status := shapeNode(s.Catalog.NodeOf(r.peer.Address)), s.Status()
	return map[string]any{
		"Config": map[string]any{"NodeName": n.Node, "NodeID": n.ID, "Datacenter": datacenter,
			"PrimaryDatacenter": datacenter, "Version": consulVersion, "Revision": "", "Server": false},
		"Member": newMember(n.Node, n.Address, "", "node"),
		"Stats": map[string]map[string]string{
			"build": {"version": consulVersion},
			"consul": {"server": "false", "known_servers": strconv.Itoa(len(status.Proposers)),
				"leader_addr": status.Leader},
		},
	}
}
