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

// addClusterRoutes adds the routes that describe the cluster. The proposers are presented as Consul's servers, because
// one of them leads.
func (s *Server) addClusterRoutes() {
	add := func(path string, describe func(*request) any) {
		s.addRoute("GET /v1/"+path, "", func(_ context.Context, r *request) (answer, error) {
			return jsonAnswer(describe(r)), nil
		}, maxOtherBodyBytes)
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

type serverJSON struct {
	ID, Node, Address string
	Leader, Voter     bool
	ProtocolVersion   string
}

func (s *Server) describeServers(*request) any {
	status, servers := s.Status(), []serverJSON{}
	for _, p := range status.Proposers {
		servers = append(servers, serverJSON{ID: string(p.ID), Node: string(p.ID), Address: p.Address,
			Leader: p.Address == status.Leader, Voter: true, ProtocolVersion: "3"})
	}
	return map[string]any{"Servers": servers, "Index": index(s.Store.Revision())}
}

type memberJSON struct {
	Name, Addr   string
	Port, Status int
	Tags         map[string]string
}

func newMember(name, host, port, role string) memberJSON {
	const alive = 1
	number, _ := strconv.Atoi(port)
	return memberJSON{Name: name, Addr: host, Port: number, Status: alive,
		Tags: map[string]string{"role": role, "dc": datacenter, "build": consulVersion, "vsn": "2", "segment": ""}}
}

func proposerMember(p edge.Proposer) memberJSON {
	host, port, _ := net.SplitHostPort(p.Address) // an unreachable leader's address may be unknown
	return newMember(string(p.ID), host, port, "consul")
}

func (s *Server) describeMembers(*request) any {
	members := []memberJSON{}
	for _, p := range s.Status().Proposers {
		members = append(members, proposerMember(p))
	}
	return members
}

// describeAgent describes the caller's node, on which the other routes below agent/ act.
func (s *Server) describeAgent(r *request) any {
	n, status := toNodeJSON(s.Catalog.NodeOf(r.peer.Address)), s.Status()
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
