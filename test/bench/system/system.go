// Package system defines what the benchmark needs from a cluster: to start on an empty directory, to serve users, and
// to stop. It implements that for our cluster; the systems that ours is compared with are in test/bench/peers.
//
// It runs no benchmark: test/bench/load runs the users, and test/bench/run orders the runs and measures the processes.
package system

import (
	"context"
	"errors"
	"time"
)

// System is a cluster of one kind, started anew for each measurement.
type System interface {
	// Name is "paxos" or "etcd", for example.
	Name() string
	// Start starts real processes with their data below dir, which is empty, and
	// returns when a write has succeeded.
	Start(ctx context.Context, dir string) error
	// Processes returns the processes of all servers, to measure CPU, memory and I/O.
	Processes() []int
	// Stop ends all servers and waits for them. It may be called twice, and without Start.
	Stop() error
	// LoseLeader removes the leader without warning. It kills the leader's process, or, if silently is set, pauses it
	// with all connections open.
	LoseLeader(ctx context.Context, silently bool) (pid int, err error)
	// Connect returns a Connector whose users connect over protocol: "http", "grpc", or "client" for our Go client. It
	// returns ErrUnsupported for an unsupported protocol.
	Connect(protocol string) (Connector, error)
}

// Connector creates users and owns their connections. It is safe for concurrent use.
type Connector interface {
	// User returns the nth user. It connects either now or at its first request.
	User(n int) (User, error)
	// Close ends the connections of all its users.
	Close() error
}

// User sends one request after another, from one goroutine. An answer without an error is an acknowledgement: the write
// is durable on a quorum. A method's result is valid until the user's next call.
type User interface {
	Put(ctx context.Context, key string, value []byte) error
	// Get is linearizable. It returns ErrMissing if the key does not exist.
	Get(ctx context.Context, key string) ([]byte, error)
	// PutAll sends one request, which is atomic if the system supports that.
	PutAll(ctx context.Context, keys []string, values [][]byte) error
}

// Restarter is a system whose servers can be killed and started again.
type Restarter interface {
	// KillAndRestart kills all servers, starts them again, and returns when a write has succeeded.
	KillAndRestart(ctx context.Context) error
	// StartMachine starts a machine that was killed, and returns when its own state has the key.
	StartMachine(ctx context.Context, machine int, key string) error
}

// ConditionalPutter is a user that can compare and swap, as Kubernetes does for its writes.
type ConditionalPutter interface {
	// PutIfUnchanged puts a value if the key is as this user last saw it. Otherwise it reads the key, and fails.
	PutIfUnchanged(ctx context.Context, key string, value []byte) error
}

// Networked is a system on simulated machines. User n runs on machine n mod the number of machines.
type Networked interface {
	// LeaderMachine returns the number of the machine that leads.
	LeaderMachine(ctx context.Context) (int, error)
	// Delay returns a quantile of the time that packets between machines have taken so far, one way.
	Delay(q float64) time.Duration
	// LimitSending limits the bits a second that each machine sends to the others. The links must have no delay.
	LimitSending(bits int) error
	// LimitReceiving limits in the same way what one machine receives.
	LimitReceiving(machine, bits int) error
	// KillMachine kills the server on a machine.
	KillMachine(machine int) error
}

// ElectionCounter is a system that counts its elections.
type ElectionCounter interface {
	// Elections returns how many elections were started since the servers' start.
	Elections(ctx context.Context) (int64, error)
}

// Profiler is a system whose processes can write CPU profiles.
type Profiler interface {
	// Profile profiles the next seconds, and writes one file per process into dir.
	Profile(ctx context.Context, dir string, seconds int) error
}

var (
	// ErrUnsupported means that a system does not support an operation or protocol.
	ErrUnsupported = errors.New("this system cannot do that")
	// ErrMissing means that a key does not exist.
	ErrMissing = errors.New("there is no such key")
)
