package keys

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/human"
	"paxos/internal/base/sleep"
	"paxos/internal/ctl/cli"
	"paxos/internal/wire/httpcall"
)

// serviceWait is the timeout of one long poll for changes.
const serviceWait = 30 * time.Second

func serviceWatch(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "watch [NAME]", Short: "Shows instances, and then their changes.",
		Long:    "A status is passing, warning, critical or gone. Quick changes may be shown as one.",
		Example: "  paxosctl service watch web",
		Args:    cobra.MaximumNArgs(1),
	}
	env.StoreFlags(cmd, "how long to try the first read (default 10s)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			w := serviceWatcher{Env: env, cluster: p, name: optionalName(args)}
			if err := w.showChanges(ctx); err != nil {
				return err
			}
			return w.follow(cmd.Context())
		})
	}
	return cmd
}

type serviceWatcher struct {
	*cli.Env
	cluster  *cli.Cluster
	name     string
	revision uint64
	shown    map[string]client.Instance // by name, node and ID
}

// follow shows changes until ctx ends. It keeps retrying during an outage, and prints when the outage begins and ends.
func (w *serviceWatcher) follow(ctx context.Context) error {
	for note := newOutageReporter(ctx, w.Env); ; {
		attempt, cancel := context.WithTimeout(ctx, serviceWait)
		err := w.showChanges(attempt)
		cancel()
		switch {
		case ctx.Err() != nil:
			return nil
		case httpcall.IsCertificateRefused(err): // its files may be renewed at any moment
			sleep.For(ctx, time.Second)
		case err != nil && !errors.Is(err, client.ErrUnavailable) && !errors.Is(err, client.ErrUnknown):
			return err
		}
		note(err)
	}
}

func (w *serviceWatcher) showChanges(ctx context.Context) error {
	list, err := w.cluster.Services(ctx, w.name, w.revision)
	if err != nil {
		return err
	}
	before := w.shown
	w.revision, w.shown = uint64(list.Revision), map[string]client.Instance{}
	var changed []client.Instance
	for _, i := range list.Instances {
		key := fmt.Sprintf("%q %q %q", i.Name, i.Node, i.ID)
		if w.shown[key] = i; !reflect.DeepEqual(before[key], i) {
			changed = append(changed, i)
		}
		delete(before, key)
	}
	for _, key := range slices.Sorted(maps.Keys(before)) {
		changed = append(changed, client.Instance{Registration: before[key].Registration, Node: before[key].Node,
			Status: "gone"})
	}
	for _, i := range changed {
		if err := w.show(i); err != nil {
			return err
		}
	}
	return nil
}

func (w *serviceWatcher) show(i client.Instance) error {
	line := fmt.Sprintf("%-8s  %s  %s  %s  %s", human.Cell(i.Status), human.Cell(i.Name), human.Cell(i.ID),
		human.Cell(endpointOf(i)), human.OptionalCell(unhealthyReason(i)))
	return w.PrintLine(i, "%s", strings.TrimSpace(line))
}
