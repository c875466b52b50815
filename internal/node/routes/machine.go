package routes

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/metrics"
	"paxos/internal/node/httpio"
	"paxos/paxos"
)

// Host is the machine that a node runs on (docs/operate/machines.md).
type Host interface {
	// Nodes returns all nodes of the machine, running or not.
	Nodes() []HostNode
	// Metrics returns the metrics of the process and of all its nodes.
	Metrics() *metrics.Page
	// IsAlone reports whether the machine would initialise a new cluster if it were started on an empty directory.
	IsAlone() bool
}

// HostNode is one node of a machine.
type HostNode struct {
	ID      paxos.NodeID
	Role    paxos.RoleName
	Server  *Server // nil while the node starts, and after it has stopped
	Stopped string  // why the node has stopped permanently, or ""
}

// machineRoutes adds the routes that every port of a machine has.
func (s *Server) machineRoutes(g Groups) {
	g.Open.GET("/machine/livez", s.getMachineLivez)
	g.Open.GET("/machine/readyz", s.getMachineReadyz)
	g.Open.Mount("/machine/metrics", gin.WrapH(s.port.Host.Metrics()))
}

func (s *Server) getMachineLivez(c *gin.Context) error {
	if err := (HostHealth{s.port.Host}).CheckLive(); err != nil {
		return err
	}
	return replyOK(c)
}

// headerAllow is a request header with which a readiness probe names a state that it accepts as ready. Its only value
// is "uninitialised".
const headerAllow = "Paxos-Allow"

func (s *Server) getMachineReadyz(c *gin.Context) error {
	if err := (HostHealth{s.port.Host}).checkReadyz(c.Request); err != nil {
		return err
	}
	return replyOK(c)
}

// checkReadyz returns nil if all nodes are ready members, and the machine serves writes. With headerAllow, a machine
// that waits for init or member add is ready too, because Helm runs these commands only after the machine is ready.
func (h HostHealth) checkReadyz(r *http.Request) error {
	allow := r.Header.Get(headerAllow)
	lenient := allow != ""
	if lenient && allow != "uninitialised" {
		return httpio.BadRequest(fmt.Errorf("%s: %.40q is unknown", headerAllow, allow),
			"the only value is uninitialised")
	}
	for _, n := range h.Nodes() {
		if n.Server != nil && n.Server.checkCertificate() != nil {
			return n.Server.checkCertificate()
		}
	}
	ctx := r.Context()
	if err := h.CheckReady(ctx); err != nil {
		return err
	}
	if err := h.JudgeUnderLoad(ctx).Err(); err != nil && (!lenient || !h.awaitsInit(ctx)) {
		return err
	}
	for _, n := range h.Nodes() {
		// A probe with headerAllow skips the following checks, so that the machine stays ready.
		if n.Server == nil || lenient { // a pod that is removed from its Service gets no more lease renewals
			continue
		}
		if err := n.Server.checkConnections(); err != nil {
			return err
		}
		if !n.Server.isMember() {
			return httpio.NewProblem("unavailable", http.StatusServiceUnavailable,
				fmt.Sprintf("%s is not a member, so this machine cannot stand in for another", n.ID),
				"paxosctl member list shows the members, and paxosctl member add adds this machine")
		}
	}
	return h.CheckRoom(ctx)
}

// isMember reports whether the configuration lists this node. It is always true for a proposer or client service.
func (s *Server) isMember() bool {
	c, id := s.Configuration(), s.Settings.ID
	return s.role.Acceptor == nil && s.Learner == nil || c.ListsAcceptor(id) || c.ListsLearner(id)
}

// HostHealth checks all nodes of a machine.
type HostHealth struct{ Host }

// CheckLive returns an error if a running loop is stuck. A learner that loads its snapshot, or has stopped, is not
// stuck: a restart would not help it, and would interrupt the acceptor.
func (h HostHealth) CheckLive() error {
	for _, n := range h.Nodes() {
		if n.Server == nil {
			continue
		}
		if err := n.Server.CheckLive(); err != nil {
			return err
		}
	}
	return nil
}

// CheckReady returns nil if each node is ready in its own role. Use HostHealth.Judge to find out whether the machine
// can serve writes, which takes a quorum.
func (h HostHealth) CheckReady(ctx context.Context) error {
	for _, n := range h.Nodes() {
		switch {
		case n.Stopped != "":
			return httpio.NewProblem("stopped", http.StatusServiceUnavailable,
				fmt.Sprintf("%s has stopped: %s", n.ID, n.Stopped),
				"the machine's other nodes continue; remove the cause, and restart the machine")
		case n.Server == nil:
			return httpio.NewProblem("starting", http.StatusServiceUnavailable,
				fmt.Sprintf("%s is reading its data directory, or waits for room in it", n.ID),
				"the machine's other nodes may already answer")
		}
		if err := n.Server.CheckReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

// CheckRoom returns an error if the machine counts as failed, because its acceptor's disk is full. If no quorum has
// room, full machines stay ready, because deletes must reach them.
func (h HostHealth) CheckRoom(ctx context.Context) error {
	for _, n := range h.Nodes() {
		if n.Server == nil {
			continue
		}
		if err := n.Server.CheckRoom(ctx); err != nil && h.JudgeUnderLoad(ctx).QuorumHasRoom {
			return err
		}
	}
	return nil
}

// stoppedNodesOfMachine returns why nodes of this machine have stopped, or nil.
func (s *Server) stoppedNodesOfMachine() (stopped map[paxos.NodeID]string) {
	if s.port.Host == nil {
		return nil
	}
	for _, n := range s.port.Host.Nodes() {
		if n.Stopped != "" {
			stopped = map[paxos.NodeID]string{n.ID: n.Stopped} // only a learner stops alone
		}
	}
	return stopped
}

// Probes serves --metrics-listen, a port without TLS or users for a kubelet, a load balancer or Prometheus. The port is
// open for the whole life of the process, even while none of its nodes serves.
type Probes struct {
	// Host is set if the process is a machine. Otherwise Node returns the process's only node, or nil while that node
	// starts.
	Host Host
	Node func() *Server
}

const probeTimeout = 10 * time.Second

// NewServer returns a server that is not started yet.
func (p Probes) NewServer() *http.Server {
	mux := http.NewServeMux()
	probe := func(path string, check func(*http.Request) error) {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) {
			if err := check(r); err != nil {
				http.Error(w, httpio.Problem(err).Detail, http.StatusServiceUnavailable)
			} else {
				_, _ = fmt.Fprintln(w, "ok")
			}
		})
	}
	probe("/livez", p.checkLive)
	probe("/readyz", p.checkReady)
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, r *http.Request) {
		if p.Host != nil {
			p.Host.Metrics().ServeHTTP(w, r)
		} else if s := p.Node(); s != nil {
			s.port.Metrics.ServeHTTP(w, r)
		} else {
			http.Error(w, errStarting.Detail, http.StatusServiceUnavailable)
		}
	})
	return &http.Server{Handler: mux, ReadTimeout: probeTimeout, WriteTimeout: probeTimeout,
		MaxHeaderBytes: httpio.SmallRequestBytes}
}

var errStarting = httpio.NewProblem("starting", http.StatusServiceUnavailable,
	"the node is reading its data directory, or waits for room in it", "")

func (p Probes) checkLive(*http.Request) error {
	if p.Host != nil {
		return HostHealth{p.Host}.CheckLive()
	} else if s := p.Node(); s != nil {
		return s.CheckLive()
	}
	return nil
}

func (p Probes) checkReady(r *http.Request) error {
	if p.Host != nil {
		return HostHealth{p.Host}.checkReadyz(r)
	} else if s := p.Node(); s != nil {
		return s.checkReadyz(r.Context())
	}
	return errStarting
}
