package page

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"paxos/client"
	"paxos/gossip"
	"paxos/internal/base/human"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/cluster/local"
	"paxos/internal/node/transport"
	"paxos/internal/page/observe"
	"paxos/internal/security/certs"
	"paxos/internal/store/storeio"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
)

// Cluster holds the parts with which a client service finds and reaches the other nodes.
type Cluster struct {
	Gossip *gossip.Gossip
	Hub    *transport.Hub
	Faults *local.Faults // nil unless the cluster is local
}

// Server has the handlers of the page.
type Server struct {
	*storeio.Endpoint
	Cluster
	source *observe.Source
	feed   *observe.Feed

	playing atomic.Pointer[sceneRun] // the running demonstration, or nil
	next    chan struct{}            // continues that demonstration
}

// maxAnswerBytes limits the size of a node's answer.
const maxAnswerBytes = 4 << 20

// New returns a server. It does nothing until it gets a request.
func New(e *storeio.Endpoint, c Cluster) *Server {
	s := &Server{Endpoint: e, Cluster: c, next: make(chan struct{}, 1)}
	nodes := &http.Transport{DialContext: s.dial, DisableCompression: true, MaxIdleConnsPerHost: 4,
		IdleConnTimeout: 10 * time.Second}
	s.source = &observe.Source{Targets: s.targets, Platform: s.platform(), Deployment: s.describeDeployment,
		Nodes: &nodeclient.Client{MaxBytes: maxAnswerBytes,
			HTTP: &http.Client{Transport: c.Hub.Dialer.Bind(nodes), Timeout: time.Minute}},
		Timing: observe.Timing{Tick: e.Settings.Tick, Heartbeat: e.Settings.Heartbeat, Election: e.Settings.Election}}
	s.feed = observe.NewFeed(s.source)
	return s
}

func (s *Server) clientFor(address, authorization string) (*client.Client, error) {
	options := []client.Option{client.WithHTTPClient(s.source.Nodes.HTTP)}
	if authorization != "" {
		options = append(options, client.WithAuthorization(authorization))
	}
	return client.New([]string{"http://" + address}, options...) // dial adds TLS, if the node has it
}

// dial connects only to nodes of the cluster. With TLS, it checks that the certificate names the node.
func (s *Server) dial(ctx context.Context, _, address string) (net.Conn, error) {
	members := s.Gossip.Members()
	for _, state := range []gossip.State{gossip.Alive, gossip.Suspect, gossip.Dead, gossip.Left} {
		for _, m := range members {
			if m.REST == address && m.State == state {
				return s.Hub.Dialer.Dial(ctx, address, certs.Node{Role: m.Role, ID: m.ID})
			}
		}
	}
	return nil, fmt.Errorf("no node has the address %s", address)
}

// targets lists the nodes that gossip knows, except former members. It adds the nodes that should be running.
func (s *Server) targets() (list []diagnose.Target) {
	config := s.Configuration()
	for _, m := range s.Gossip.Members() {
		stateless := m.Role == paxos.ProposerRole || m.Role == paxos.ClientRole
		if m.State == gossip.Alive || stateless || config.ListsAcceptor(m.ID) || config.ListsLearner(m.ID) {
			list = append(list, diagnose.Target{ID: m.ID, Role: m.Role, Address: m.REST, Gossip: string(m.State)})
		}
	}
	add := func(role paxos.RoleName, ids ...paxos.NodeID) {
		for _, id := range ids {
			if !slices.ContainsFunc(list, func(t diagnose.Target) bool { return t.ID == id }) {
				list = append(list, diagnose.Target{ID: id, Role: role})
			}
		}
	}
	add(paxos.AcceptorRole, config.Acceptors()...)
	add(paxos.LearnerRole, config.Learners...)
	if c := s.localCluster(); c != nil {
		list = slices.DeleteFunc(list, func(t diagnose.Target) bool {
			_, has := c.Node(t.ID)
			return !has && t.Gossip != string(gossip.Alive) && t.Gossip != ""
		})
		for _, n := range c.Nodes() {
			add(n.Role, n.ID)
		}
	}
	slices.SortFunc(list, diagnose.Target.Compare)
	return list
}

// localCluster returns the local cluster, or nil.
func (s *Server) localCluster() *local.Cluster {
	if s.Faults == nil {
		return nil
	}
	c, _ := s.Faults.Cluster()
	return c
}

func onKubernetes() bool { return os.Getenv("KUBERNETES_SERVICE_HOST") != "" }

// kubectl returns a command line for the nodes' namespace. A node does not know the name of its user's context.
func kubectl(args string) string {
	return "kubectl -n " + human.Quote(cmp.Or(os.Getenv("POD_NAMESPACE"), "paxos")) + " " + args
}

// startOnKubernetes returns the command that starts silent nodes. A single node is a Deployment. A machine is a pod of
// a StatefulSet, and is named after the set and its ordinal, which counts from 1.
func startOnKubernetes(ids []paxos.NodeID, all []diagnose.Target) string {
	if ids[0].Machine() == "" {
		return kubectl("scale deployment" + processArgs(ids) + " --replicas=1")
	}
	set, replicas := "", 0
	for _, t := range all {
		at := strings.LastIndexByte(t.ID.Machine(), '-')
		if ordinal, err := strconv.Atoi(t.ID.Machine()[at+1:]); err == nil && at > 0 {
			set, replicas = t.ID.Machine()[:at], max(replicas, ordinal)
		}
	}
	if set == "" {
		return ""
	}
	return kubectl(fmt.Sprintf("scale statefulset %s --replicas=%d", human.Quote(set), replicas))
}

// platform describes how the nodes are run, so that the diagnosis can suggest commands.
func (s *Server) platform() (p diagnose.Platform) {
	p.Endpoints = []string{s.Settings.Advertise} // the page writes through its own client service
	switch {
	case s.Faults != nil:
		p.Local, p.State, p.Heal = true, s.processState, s.localCommand("heal", nil)
		p.Start = func(state string, ids []paxos.NodeID) string {
			verbs := map[string]string{string(local.Paused): "resume", string(local.Stopped): "start"}
			if verbs[state] == "" {
				return ""
			}
			return s.localCommand(verbs[state], ids)
		}
		p.Restart = func(ids []paxos.NodeID) string {
			return s.localCommand("stop", ids) + " && " + s.localCommand("start", ids)
		}
	case onKubernetes():
		p.Start = func(_ string, ids []paxos.NodeID) string { return startOnKubernetes(ids, s.targets()) }
	}
	return p
}

func (s *Server) processState(id paxos.NodeID) string {
	if status := local.StatusIn(s.Faults.Dir, id); status != local.Running {
		return string(status)
	}
	return ""
}

func (s *Server) localCommand(verb string, ids []paxos.NodeID) string {
	if filepath.Base(s.Faults.Dir) != "paxos-data" {
		verb += " --data " + human.Quote(s.Faults.Dir)
	}
	return "paxosctl local " + verb + processArgs(ids)
}

// processArgs returns the names of the nodes' processes for a command line, each after a space.
func processArgs(ids []paxos.NodeID) (text string) {
	for _, id := range ids {
		text += " " + human.Quote(string(local.ProcessOf(id)))
	}
	return text
}

// deployment describes where the page is served, and which faults are active. It is the feed's field "place".
type deployment struct {
	Node     paxos.NodeID  `json:"node"`
	Platform string        `json:"platform"` // "local", "kubernetes" or "other"
	Faults   []local.Fault `json:"faults"`
	Kubectl  string        `json:"kubectl,omitempty"` // the beginning of a command line
	// Services has the addresses of the client services, by id.
	Services map[paxos.NodeID]string `json:"services"`
}

func (s *Server) describeDeployment() any {
	p := deployment{Node: s.Settings.ID, Platform: "other", Faults: []local.Fault{},
		Services: map[paxos.NodeID]string{}}
	for _, m := range s.Gossip.Members() {
		if m.Role == paxos.ClientRole && m.State == gossip.Alive {
			p.Services[m.ID] = m.REST
		}
	}
	switch {
	case s.Faults != nil:
		list, _ := s.Faults.List() // the node logs this error
		p.Platform, p.Faults = "local", append(p.Faults, list...)
	case onKubernetes():
		p.Platform, p.Kubectl = "kubernetes", kubectl("")
	}
	return p
}
