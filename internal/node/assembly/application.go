// Package assembly puts a node together: disk, role, loop, streams, gossip and HTTP, in the order in which they must
// start and stop. It runs single nodes, and machines with one node of each role.
//
// It holds no rule of Paxos, and does not know the state machine: an Application supplies that. The store's programs
// (internal/service) and the library (package replica) are the two applications. It never exits, handles no signal,
// and changes nothing that belongs to the whole process.
package assembly

import (
	"context"
	"errors"

	"github.com/sirupsen/logrus"

	"paxos/internal/base/metrics"
	"paxos/internal/node"
	"paxos/internal/node/routes"
	"paxos/paxos"
)

// ErrUsage is wrapped by errors that mean a wrong setting.
var ErrUsage = errors.New("usage")

// Options are the same for all nodes of a process.
type Options struct {
	Environment
	Application Application
	Log         *logrus.Entry
	Version     string // of the program
	TraceDir    string // where nodes write their traces, or ""
	// Custom is true for a program's own state machine. Its nodes and the store's share no stream and no directory:
	// one command of the wrong kind in the log would stop all learners for good.
	Custom bool
}

// Application is called at the beginning of each life of each node. It must set p.Rules. The assembly sets the other
// parts while it builds the node: all are there when it calls Service.Start.
type Application func(p *routes.Parts) (Service, error)

// Service is the application's part of one life of a node. Its methods are listed in the order of their calls.
type Service interface {
	// NewMachine returns a learner's state machine, before the first slot.
	NewMachine() node.Machine
	// AddMetrics may add metrics that are read in the loop to g, and others to Parts.Metrics.
	AddMetrics(g *metrics.Group)
	// Start is called before the loop runs. Its frontend may be nil.
	Start() (routes.Frontend, error)
	// Run runs beside the loop, until ctx ends.
	Run(ctx context.Context, server *routes.Server)
	// HoldsRaise reports whether the cluster must not be raised to this version unless an operator asks for it.
	HoldsRaise(paxos.Number) bool
	// Shutdown begins to end the users' requests, until ctx ends. The loop runs until wait has returned.
	Shutdown(ctx context.Context) (wait func())
	// Close is called last, even if the node has never started.
	Close()
}
