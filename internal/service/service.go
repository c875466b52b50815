// Package service runs the store: it is the assembly.Application whose state machine is kv, and whose users come by
// REST, etcd's API and Consul's. It also has what belongs to a whole process: flags, signals, exit codes and systemd.
// The programs in cmd/ are a few lines around it.
package service

import (
	"context"
	"io"
	"os"
	"sync"

	"github.com/gin-gonic/gin"

	"paxos/audit"
	"paxos/internal/base/failpoint"
	"paxos/internal/base/logging"
	"paxos/internal/cluster/local"
	"paxos/internal/http/ginmode"
	"paxos/internal/node/assembly"
	"paxos/internal/node/config"
	"paxos/internal/node/routes"
	"paxos/paxos"
)

// In its default mode gin prints to standard output, where the audit log may go.
func init() {
	gin.SetMode(gin.ReleaseMode)
	ginmode.Restore()
	failpoint.Enable()
}

// Run runs a node until ctx ends (nil) or until it must not go on.
func Run(ctx context.Context, s *config.Settings, env assembly.Environment, log io.Writer) error {
	return runProcess(s, env, log, func(o assembly.Options) error { return assembly.Run(ctx, s, o) })
}

// RunMachine is Run for a machine.
func RunMachine(ctx context.Context, s *config.Machine, env assembly.Environment, log io.Writer) error {
	common := *s.Common
	common.ID = paxos.NodeID(s.Name)
	return runProcess(&common, env, log, func(o assembly.Options) error {
		m := assembly.NewMachine(s, o)
		var reporting sync.WaitGroup
		defer reporting.Wait()
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		reporting.Go(func() { tellSystemd(ctx, routes.HostHealth{Host: m}, o.Log) })
		return m.Run(ctx)
	})
}

func runProcess(s *config.Settings, env assembly.Environment, out io.Writer, run func(assembly.Options) error) error {
	log, err := logging.New(out, s.LogLevel, s.LogFormat, s.ID)
	if err != nil {
		return err
	}
	err = run(assembly.Options{Environment: env, Application: new(process).begin, Log: log, Version: Version(),
		TraceDir: os.Getenv(audit.TraceVariable)})
	if err == nil {
		log.Info(local.ToldToStop) // after all else
	}
	return err
}
