package cli

import (
	"context"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/ctl/exit"
)

// Streams are a command's standard streams. Out gets results and nothing else.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
}

// Env is what a command needs to reach a cluster: the values of the common flags, and a Printer.
type Env struct {
	LocalDir
	Timeout time.Duration
	Login   credentials
	Kube    KubeFlags
	Cluster *Cluster // the cluster that the command found, or nil
	Started bool     // the command line was parsed

	endpoints, proposers, acceptors []string
	tls                             client.TLSFiles
}

// NewEnv returns the Env of one command line. newRoot must build a fresh tree of all commands.
func NewEnv(s Streams, newRoot func() *cobra.Command) *Env {
	env := &Env{}
	env.Streams, env.newRoot, env.rewrite = s, newRoot, env.Rewrite
	return env
}

// Begin is called when the command line is understood, before the command.
func (env *Env) Begin(cmd *cobra.Command) error {
	env.Started = true
	if err := env.checkFormat(cmd); err != nil {
		return err
	}
	if err := positiveTimeout(cmd); err != nil {
		return err
	}
	for group := range strings.SplitSeq(cmd.Annotations["exclusive"], ";") {
		var set []string
		for name := range strings.SplitSeq(group, ",") {
			if cmd.Flags().Changed(name) {
				set = append(set, "--"+name)
			}
		}
		if len(set) > 1 {
			return exit.Usagef("%s do not go together", strings.Join(set, " and "))
		}
	}
	if err := env.resolveKube(cmd); err != nil {
		return err
	}
	env.DataGiven = cmd.Flags().Changed("data")
	if dir := os.Getenv("PAXOS_DATA"); dir != "" && !env.DataGiven {
		env.Data = dir
	}
	if cmd.Flags().Lookup("password-file") == nil {
		return nil
	}
	return env.resolveUser(cmd)
}

// positiveTimeout refuses what is no time to wait, as ?timeout= does.
func positiveTimeout(cmd *cobra.Command) error {
	flag := cmd.Flags().Lookup("timeout")
	if flag == nil || !flag.Changed {
		return nil
	}
	if d, err := time.ParseDuration(flag.Value.String()); err == nil && d < time.Millisecond {
		return exit.Usagef("--timeout %v is no time to wait: 1ms is the least", d)
	}
	return nil
}

// RemoteFlags adds what commands need that speak to a cluster.
func (env *Env) RemoteFlags(cmd *cobra.Command, formats ...string) {
	cmd.Flags().StringSliceVar(&env.endpoints, "endpoints", nil,
		"host:port of client services, comma separated ($PAXOS_ENDPOINTS)")
	cmd.Flags().DurationVar(&env.Timeout, "timeout", 0,
		"how long to wait, such as 500ms or 10s (default: the service's own, 1.5s)")
	env.tlsFlags(cmd)
	env.userFlags(cmd)
	env.DataFlag(cmd)
	env.kubeFlags(cmd)
	env.OutputFlag(cmd, formats...)
}

// CommandContext ends when --timeout does.
func (env *Env) CommandContext(cmd *cobra.Command) (context.Context, context.CancelFunc) {
	return env.WithTimeout(cmd.Context())
}

func (env *Env) WithTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if env.Timeout == 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, env.Timeout)
}

// FromEnvironment gives the addresses in an environment variable.
func FromEnvironment(name string) []string {
	var list []string
	for _, address := range strings.Split(os.Getenv(name), ",") {
		if address = strings.TrimSpace(address); address != "" {
			list = append(list, address)
		}
	}
	return list
}

// completionTimeout is how long a person waits for a completion at most.
const completionTimeout = 500 * time.Millisecond

// ConnectForCompletion gives the cluster while a command line is typed, nil if it cannot
// be found. Whatever fails then is nothing to complain about.
func (env *Env) ConnectForCompletion(cmd *cobra.Command) (context.Context, *Cluster, func()) {
	env.DataGiven = cmd.Flags().Changed("data")
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
	p, err := (*Cluster)(nil), env.resolveKube(cmd)
	if err == nil {
		p, err = env.FindCluster(ctx)
	}
	if err != nil {
		cancel()
		return nil, nil, func() {}
	}
	return ctx, p, func() { cancel(); p.Close() }
}
