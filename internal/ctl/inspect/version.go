package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/silence"
	"paxos/internal/base/sleep"
	"paxos/internal/ctl/cli"
	"paxos/internal/service"
	"paxos/paxos"
)

const (
	versionTimeout = time.Second // applies if the user named no cluster
	// raisePoll is the pause between two requests to raise the version.
	raisePoll = 100 * time.Millisecond
)

var errNoCluster = errors.New("no cluster is known")

type versionResult struct {
	Version string                 `json:"version"`
	Cluster *client.ClusterVersion `json:"cluster,omitempty"`
}

// Version returns the command paxosctl version. It always prints the program's version. A cluster that does not answer
// is an error only if the command line names a cluster, or asks to raise its version.
func Version(env *cli.Env) *cobra.Command {
	raise := false
	cmd := &cobra.Command{
		Use: "version", Short: "Shows the version of this program and of the cluster.", Args: cli.ExactArgs(),
		Long: `Nodes write no format newer than the cluster's version. Until it rises, you can
downgrade one node at a time. The version rises once all nodes have run a newer
release for --raise-after (a setting of learners, 10m). After that an older program refuses the
data, and leaves it untouched. paxosctl status shows each node's release.`,
		Example: "  paxosctl version\n  paxosctl version --raise\n  paxosctl version -o json",
	}
	env.RemoteFlags(cmd)
	cmd.Flags().BoolVar(&raise, "raise", false,
		"raise the cluster's version now; this rules out a downgrade")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		result := versionResult{Version: service.Version()}
		onKube := env.Kube.Enabled && (env.Kube.Plugin || cmd.Flags().Changed("kube") || cmd.Flags().Changed("context"))
		clusterNamed := raise || onKube || env.DataGiven || cmd.Flags().Changed("endpoints")
		v, err := clusterVersion(env, cmd, clusterNamed, raise)
		if err == nil {
			result.Cluster = &v
			if raise {
				env.RecordChange("the cluster has version %d", v.Version)
			}
		}
		printErr := env.Print(result, func(row func(...any)) {
			row("paxosctl version " + result.Version)
			if result.Cluster != nil {
				row("cluster version " + describeVersion(v))
			}
		})
		if err != nil && !clusterNamed && !env.IsJSON() {
			env.Warn("no cluster has answered; name yours with --endpoints, --data or --context")
		}
		if printErr != nil || !clusterNamed {
			return printErr
		}
		return err
	}
	return cmd
}

// clusterVersion asks the learners for the version, and raises it if raise is set. Unless the command line names a
// cluster (clusterNamed), it asks only a cluster that is saved or named by a variable, and waits at most
// versionTimeout.
func clusterVersion(env *cli.Env, cmd *cobra.Command, clusterNamed, raise bool) (v client.ClusterVersion, err error) {
	ctx, cancel := env.CommandContext(cmd)
	defer cancel()
	if !clusterNamed {
		if c, err := env.SavedCluster(); err != nil || c == nil && !env.NamesCluster() {
			return v, cmp.Or(err, errNoCluster)
		}
		ctx, cancel = context.WithTimeout(ctx, versionTimeout)
		defer cancel()
	}
	p, err := env.FindCluster(ctx)
	if err != nil {
		return v, err
	}
	defer p.Close()
	learners, err := env.AddressesOf(ctx, p, paxos.LearnerRole)
	if err != nil {
		return v, err
	}
	var last error
	for _, address := range learners {
		if raise {
			v, err = raiseFully(ctx, p, address)
		} else {
			v, err = p.Nodes.ClusterVersion(ctx, address)
		}
		if err == nil {
			return v, nil
		}
		last = silence.Pick(err, last)
	}
	return v, cmp.Or(last, exit.Errorf(exit.Unavailable, "paxosctl members lists the nodes", "no learner is known"))
}

// raiseFully raises the cluster version to the highest that the learner supports, and waits until the learner reports
// it. A request may raise the version only partly, if some node is not known to support the next version. The learner
// then refuses the next request.
func raiseFully(ctx context.Context, p *cli.Cluster, address string) (v client.ClusterVersion, _ error) {
	for range sleep.Every(ctx, raisePoll) {
		raised, err := p.Nodes.RaiseVersion(ctx, address)
		if errors.Is(err, client.ErrConflict) {
			return raised, exit.Errorf(exit.Conflict, "start the nodes that are down, upgrade those of an older "+
				"release, and repeat the command", "%s", cli.Sentence(err))
		} else if err != nil {
			return raised, err
		}
		v, err = p.Nodes.ClusterVersion(ctx, address)
		if err != nil || v.Next == 0 && v.Version >= raised.Version {
			return v, err
		}
	}
	return v, context.Cause(ctx)
}

func describeVersion(v client.ClusterVersion) string {
	text := fmt.Sprint(v.Version)
	switch {
	case v.Next == 0:
	case v.Version < v.Oldest:
		text += fmt.Sprintf("; raised to %d as soon as the cluster is made and a quorum runs", v.Next)
	case len(v.Missing) > 0:
		text += fmt.Sprintf("; not known to read version %d: %s", v.Next, human.List(v.Missing))
	case v.RaisedIn > 0:
		text += fmt.Sprintf("; all nodes read version %d, raised in %s", v.Next, formatSeconds(v.RaisedIn))
	default:
		text += fmt.Sprintf("; all nodes read version %d; to raise it, run paxosctl version --raise", v.Next)
	}
	return text
}

// formatSeconds returns a rounded duration such as "8m" or "40s".
func formatSeconds(seconds float64) string {
	d := time.Duration(seconds * float64(time.Second))
	if d < 2*time.Minute {
		return max(d.Round(time.Second), time.Second).String()
	}
	return strings.TrimSuffix(d.Round(time.Minute).String(), "0s")
}
