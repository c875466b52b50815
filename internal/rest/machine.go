package rest

import (
	"context"
	"fmt"
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/internal/httpbase"
	"paxos/paxos"
)

// Host is the machine that a node runs on (docs/operate/machines.md).
type Host interface {
	// Nodes returns all nodes of the machine, running or not.
	Nodes() []HostNode
	// Metrics shows the process and all its nodes.
	Metrics() http.Handler
	// IsAlone reports whether the machine would initialise a new cluster if it were started on an empty directory.
	IsAlone() bool
}

// HostNode is one node of a machine.
type HostNode struct {
	ID      paxos.NodeID
	Server  *Server // nil while the node starts, and after it has stopped
	Stopped string  // why it has stopped for good, or ""
}

// machineRoutes adds the routes that every port of a machine has.
func (s *Server) machineRoutes(g groups) {
	g.open.GET("/machine/livez", s.getMachineLivez)
	g.open.GET("/machine/readyz", s.getMachineReadyz)
	g.open.mount("/machine/metrics", gin.WrapH(s.parts.Host.Metrics()))
}

func (s *Server) getMachineLivez(c *gin.Context) error {
	if err := (HostHealth{s.parts.Host}).CheckLive(); err != nil {
		return err
	}
	return replyOK(c)
}

func (s *Server) getMachineReadyz(c *gin.Context) error {
	if err := (HostHealth{s.parts.Host}).CheckReady(c.Request.Context()); err != nil {
		return err
	}
	return replyOK(c)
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

// CheckReady returns nil if all nodes are ready, so that the next machine may be stopped.
func (h HostHealth) CheckReady(ctx context.Context) error {
	for _, n := range h.Nodes() {
		switch {
		case n.Stopped != "":
			return httpbase.NewProblem("stopped", http.StatusServiceUnavailable,
				fmt.Sprintf("%s has stopped: %s", n.ID, n.Stopped),
				"the machine's other nodes continue; remove the cause, and restart the machine")
		case n.Server == nil:
			return httpbase.NewProblem("starting", http.StatusServiceUnavailable,
				fmt.Sprintf("%s is reading its data directory", n.ID), "the machine's other nodes may already answer")
		}
		if err := n.Server.CheckReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

// stoppedNeighbours returns why nodes of this machine have stopped, or nil.
func (s *Server) stoppedNeighbours() (stopped map[paxos.NodeID]string) {
	if s.parts.Host == nil {
		return nil
	}
	for _, n := range s.parts.Host.Nodes() {
		if n.Stopped != "" {
			stopped = map[paxos.NodeID]string{n.ID: n.Stopped} // only a learner stops alone
		}
	}
	return stopped
}
