package cli

import (
	"cmp"
	"context"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/network"
	"paxos/internal/store/storeconfig"
)

// Streams are a command's standard streams. Out gets only results; notes and errors go to Err.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
	Network  *network.Network // reaches the endpoints; nil means the operating system's
	Now      func() time.Time // the clock for stored timestamps; nil means time.Now
	// TakeSignals redirects signals to a channel, after which no signal interrupts the command. It is nil unless the
	// command is the whole process.
	TakeSignals func(chan<- os.Signal, ...os.Signal)
}

// Env is what a command needs to reach a cluster: the values of the common flags, and a Printer.
type Env struct {
	LocalDir
	Timeout time.Duration
	Login   credentials
	Kube    KubeFlags
	Cluster *Cluster // the cluster that the command found, or nil
	Line    []string // the arguments, without the program's name
	Started bool     // the command line was parsed

	endpoints, proposers, acceptors []string
	node                            string
	tls                             client.TLSFiles
	target                          target
}

// NewEnv returns the Env of one command line. newRoot must build a fresh tree of all commands.
func NewEnv(s Streams, newRoot func() *cobra.Command) *Env {
	if s.Network == nil {
		s.Network = network.New(network.OS())
	}
	if s.Now == nil {
		s.Now = time.Now
	}
	env := &Env{}
	env.Streams, env.newRoot, env.rewrite = s, newRoot, env.AddClusterFlags
	return env
}

// Begin checks the common flags. It runs after parsing, before the command.
func (env *Env) Begin(cmd *cobra.Command) error {
	env.Started = true
	if err := env.resolveFormat(cmd); err != nil {
		return err
	}
	if err := cmp.Or(refuseMisreadFlags(cmd, env.Line), checkTimeout(cmd)); err != nil {
		return err
	}
	// The function Exclusive has stored the groups of flags that exclude each other in this annotation.
	for group := range strings.SplitSeq(cmd.Annotations["exclusive"], ";") {
		var set []string
		for name := range strings.SplitSeq(group, ",") {
			if cmd.Flags().Changed(name) {
				set = append(set, "--"+name)
			}
		}
		if len(set) > 1 {
			return exit.Usagef("%s cannot be combined", strings.Join(set, " and "))
		}
	}
	for _, v := range storeconfig.UnknownVariables() {
		env.Warn("warning: %s", v)
	}
	if err := env.resolveTarget(cmd.Flags()); err != nil {
		return err
	}
	if cmd.Flags().Lookup("password-file") == nil {
		return nil
	}
	return env.resolveUser(cmd)
}

func checkTimeout(cmd *cobra.Command) error {
	flag := cmd.Flags().Lookup("timeout")
	if flag == nil || !flag.Changed {
		return nil
	}
	if d, err := time.ParseDuration(flag.Value.String()); err == nil && d < time.Millisecond {
		return exit.Usagef("--timeout %v is too short: the minimum is 1ms", d)
	}
	return nil
}

// RemoteFlags adds the flags of commands that talk to a cluster.
func (env *Env) RemoteFlags(cmd *cobra.Command, formats ...string) {
	cmd.Flags().StringSliceVar(&env.endpoints, "endpoints", nil,
		"host:port of client services, comma separated ($PAXOS_ENDPOINTS)")
	cmd.Flags().DurationVar(&env.Timeout, "timeout", 0,
		"how long to wait (default: 10s for keys, leases and users, else 1.5s)")
	env.tlsFlags(cmd)
	env.userFlags(cmd)
	env.DataFlag(cmd)
	env.kubeFlags(cmd)
	env.OutputFlag(cmd, formats...)
}

// CommandContext returns the command's context, limited by --timeout.
func (env *Env) CommandContext(cmd *cobra.Command) (context.Context, context.CancelFunc) {
	return env.WithTimeout(cmd.Context())
}

// WithTimeout limits ctx by --timeout, if that is set.
func (env *Env) WithTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if env.Timeout == 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, env.Timeout)
}

// WithinTimeout calls request with a context that ends after --timeout. A long command uses it for each request.
func WithinTimeout[T any](ctx context.Context, env *Env, request func(context.Context) (T, error)) (T, error) {
	ctx, cancel := env.WithTimeout(ctx)
	defer cancel()
	return request(ctx)
}

const completionTimeout = 500 * time.Millisecond

// ConnectForCompletion finds the cluster for shell completion. It returns a nil Cluster on any error.
func (env *Env) ConnectForCompletion(cmd *cobra.Command) (context.Context, *Cluster, func()) {
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
	p, err := (*Cluster)(nil), env.resolveTarget(cmd.Flags())
	if err == nil {
		p, err = env.FindCluster(ctx)
	}
	if err != nil {
		cancel()
		return nil, nil, func() {}
	}
	return ctx, p, func() { cancel(); p.Close() }
}
