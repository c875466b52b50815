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
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"paxos/internal/base/budget"
	"paxos/internal/base/metrics"
	"paxos/internal/base/network"
	"paxos/internal/disk/snapshot"
	"paxos/internal/node"
	"paxos/internal/node/httpio"
	"paxos/internal/node/routes"
	"paxos/internal/rsm"
	"paxos/internal/security/tlsnet"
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
	// Custom is true for a program's own state machine, and false for the key-value store. Nodes of the two kinds share
	// no stream and no directory: one command of the wrong kind in the log would stop all learners for good.
	Custom bool
	// Busy, if not nil, reports whether the learner is waiting for that state machine. No timeout applies while it is.
	Busy func() bool

	budget  budget.Budget                  // set by Run and NewMachine
	serving *atomic.Pointer[routes.Server] // set by Run: the node, while it serves
}

// Application supplies a node's state machine, and the services for its users.
type Application interface {
	// Rules returns the rules for the state machine's commands and states.
	Rules() rsm.Rules
	// NewMachine returns a learner's state machine, before the first slot.
	NewMachine(disk *node.LearnerDisk, log *logrus.Entry) node.Machine
	// Start is called each time a node starts or restarts, after the node is built and before its loop runs.
	Start(Node) (Service, error)
}

// Shelver is an Application that stores large states in separate data files. A snapshot.Shelf manages these files.
type Shelver interface {
	// NewShelf returns the shelf for the keeper (the snapshot writer) with these options. It is called before
	// NewMachine.
	NewShelf(keeper snapshot.Options, log *logrus.Entry) snapshot.Shelf
}

// Node is a node as an application sees it, from one start until the next stop.
type Node struct {
	*httpio.Endpoint
	routes.Role
	routes.Links
	Host    routes.Host // nil if the process has one node
	Network *network.Network
	Guard   *httpio.Guard
	Faults  *httpio.Faults
	// Start may add metrics to both sets. LoopMetrics are read in the loop's goroutine.
	Metrics     *metrics.Set
	LoopMetrics *metrics.Group
}

// Service is the application's part of a node, from one start until the next stop.
type Service interface {
	// Frontend returns the routes of the application's users, or nil.
	Frontend() routes.Frontend
	// Identity returns the certificate of a port that does not share the node's, or nil.
	Identity() *tlsnet.Identity
	// Run runs beside the loop, until ctx ends.
	Run(ctx context.Context, server *routes.Server)
	// Shutdown starts to drain the users' requests, for as long as ctx lasts. The loop runs until wait has returned.
	Shutdown(ctx context.Context) (wait func())
	// Close is called last.
	Close()
}
