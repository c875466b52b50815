// Package service runs the key-value store: it is the assembly.Application whose state machine is kv, and whose users
// connect by REST, etcd's API and Consul's. It also handles everything that belongs to a whole process: flags, signals,
// exit codes and systemd. The programs in cmd/ are thin wrappers around it.
package service

import (
	"context"
	"io"
	"os"
	"sync"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/gin-gonic/gin"

	"paxos/internal/audit"
	"paxos/internal/base/failpoint"
	"paxos/internal/base/ginmode"
	"paxos/internal/base/logging"
	"paxos/internal/cluster/local"
	"paxos/internal/node/assembly"
	"paxos/internal/node/routes"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
)

// In its default mode gin prints to standard output, where the audit log may go.
func init() {
	gin.SetMode(gin.ReleaseMode)
	ginmode.Restore()  // restores GIN_MODE for child processes
	failpoint.Enable() // lets tests crash the process at named points, by an environment variable
}

// Environment is what a process of the store gets from its host.
type Environment struct {
	assembly.Environment
	Log io.Writer
	// Systemd sends a state to systemd (sd_notify(3)). It is nil if systemd does not listen.
	Systemd func(state string) error
	// OfferCut, if set, is called at each node's start with the function that sets the node's simulated network cuts.
	// It serves clusters in simulated time, which cannot get the signals of paxosctl local cut.
	OfferCut func(id paxos.NodeID, cut func(from []paxos.NodeID))
}

// OS returns the operating system's environment, with this log.
func OS(log io.Writer) Environment {
	e := Environment{Environment: assembly.OS(), Log: log}
	if os.Getenv("NOTIFY_SOCKET") != "" {
		e.Systemd = func(state string) error {
			_, err := daemon.SdNotify(false, state)
			return err
		}
	}
	return e
}

// Run runs a node. It returns nil when ctx ends, or an error if the node cannot continue.
func Run(ctx context.Context, s *storeconfig.Settings, env Environment) error {
	p := &process{Environment: env, nodes: []*storeconfig.Settings{s}}
	return p.run(s.ID, func(o assembly.Options) error { return assembly.Run(ctx, s.Settings, o) })
}

// RunMachine is like Run, for a machine: one node of each role in this process.
func RunMachine(ctx context.Context, s *storeconfig.Machine, env Environment) error {
	p := &process{Environment: env, nodes: s.Nodes}
	return p.run(paxos.NodeID(s.Name), func(o assembly.Options) error {
		m := assembly.NewMachine(s.Machine, o)
		var reporting sync.WaitGroup
		defer reporting.Wait()
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		reporting.Go(func() { env.reportToSystemd(ctx, routes.HostHealth{Host: m}, o.Log) })
		return m.Run(ctx)
	})
}

// run makes the log of the process with this name, and calls run with the options that all its nodes share.
func (p *process) run(name paxos.NodeID, run func(assembly.Options) error) error {
	s := p.nodes[0]
	log, err := logging.New(p.Log, s.LogLevel, s.LogFormat, string(name))
	if err != nil {
		return err
	}
	if s.AuditLog != "" { // report a wrong path before a large state is loaded
		out, err := openAuditLog(s)
		if err != nil {
			return err
		}
		_ = out.Close() // nothing was written
	}
	err = run(assembly.Options{Environment: p.Environment.Environment, Application: p, Log: log, Version: Version(),
		TraceDir: os.Getenv(audit.TraceVariable)})
	if err == nil {
		log.Info(local.CleanStopMessage) // this must be the last line
	}
	return err
}
