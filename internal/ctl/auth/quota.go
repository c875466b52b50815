package auth

import (
	"context"
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/kv"
	"paxos/paxos"
)

// Quota returns the command quota.
func Quota(env *cli.Env) *cobra.Command {
	return cli.Group(&cobra.Command{
		Use: "quota", Short: "Bounds what the keys with a prefix may hold.",
		Long: `Beyond its quota, only the writes that make a prefix grow are refused. A quota also slows a prefix that
overwrites its keys so fast that others would lose their history.`,
		Example: "  paxosctl quota set /team-b/ 4GiB\n  paxosctl quota list\n  paxosctl quota remove /team-b/",
	}, quotaSet(env), showCommand(env,
		&cobra.Command{Use: "list", Short: "Lists the quotas, and how much of each is used.", Args: cli.ExactArgs(),
			Example: "  paxosctl quota list"}, listQuotas), changeCommand(env,
		&cobra.Command{Use: "remove PREFIX", Short: "Removes a quota, and keeps its keys.",
			Args: cli.ExactArgs("PREFIX"), Example: "  paxosctl quota remove /team-b/"},
		"the quota of %s is removed",
		func(ctx context.Context, p *cli.Cluster, args []string) (client.UsersChanged, error) {
			written, err := p.RemoveQuota(ctx, args[0])
			return client.UsersChanged{Command: written.Command}, err
		}))
}

func quotaSet(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{Use: "set PREFIX SIZE", Short: "Adds or replaces the quota of a prefix.",
		Long: `SIZE is a number of bytes, such as 500MB or 2GiB. A key counts its name, its value and 320 bytes. Exit
code 4: the prefix overlaps that of another quota, or the label is taken.`,
		Example: "  paxosctl quota set /team-b/ 4GiB\n  paxosctl quota set /team-b/ 4GiB --keys 100000 --label b"}
	keys := cmd.Flags().Uint64("keys", 0, "also allow only this many keys; 0: any number (default: as before, or 0)")
	label := cmd.Flags().String("label", "",
		"the quota's name in metrics and alerts, which anybody can read (default: as before, or quota-N)")
	var quota client.Quota
	cmd.Args = cobra.MatchAll(cli.ExactArgs("PREFIX", "SIZE"), func(_ *cobra.Command, args []string) (err error) {
		quota, err = parseQuota(args[0], args[1], *label)
		quota.Keys = paxos.Number(*keys)
		return err
	})
	return changeCommand(env, cmd, "the quota of %s is %s",
		func(ctx context.Context, p *cli.Cluster, args []string) (client.UsersChanged, error) {
			if !cmd.Flags().Changed("keys") {
				old, err := overlappingQuota(ctx, p, args[0])
				if err != nil {
					return client.UsersChanged{}, err
				}
				quota.Keys = old.Keys
			}
			return setQuota(ctx, env, p, args[0], quota)
		})
}

// parseQuota checks the words of a quota before anything is changed.
func parseQuota(prefix, size, label string) (client.Quota, error) {
	if prefix == "" {
		return client.Quota{}, exit.Usagef("the prefix is empty: is a variable not set?")
	}
	bytes, err := humanize.ParseBytes(size)
	if err != nil || bytes > kv.MaxQuotaBytes || strings.Contains(size, ",") { // ParseBytes reads 1,5 as 15
		return client.Quota{}, exit.Usagef("%q is not a size up to 1PiB, such as 500MB or 1.5GiB", size)
	}
	if err := (kv.Quota{Prefix: prefix, Label: label, Bytes: int(bytes)}).Check(); err != nil {
		return client.Quota{}, exit.Usagef("%v", err)
	}
	return client.Quota{Label: label, Bytes: paxos.Number(bytes)}, nil
}

// overlappingQuota returns a quota that bounds some keys of the prefix, or the zero value.
func overlappingQuota(ctx context.Context, p *cli.Cluster, prefix string) (client.QuotaUsage, error) {
	list, err := p.Quotas(ctx)
	for _, q := range list.Quotas {
		if strings.HasPrefix(q.Prefix, prefix) || strings.HasPrefix(prefix, q.Prefix) {
			return q, nil
		}
	}
	return client.QuotaUsage{}, err
}

// setQuota sets a quota, and warns if its prefix is beyond it already.
func setQuota(ctx context.Context, env *cli.Env, p *cli.Cluster, prefix string,
	quota client.Quota) (client.UsersChanged, error) {
	written, err := p.SetQuota(ctx, prefix, quota)
	if err != nil {
		return client.UsersChanged{}, err
	}
	list, _ := p.Quotas(ctx) // the quota is set, even if the warning cannot be given
	for _, q := range list.Quotas {
		if q.Prefix == prefix && q.Percent() >= 100 {
			env.Warn("%s uses %d %% of this quota, so writes that make it grow are refused",
				human.Cell(prefix), q.Percent())
		}
	}
	return client.UsersChanged{Command: written.Command}, nil
}

func listQuotas(ctx context.Context, p *cli.Cluster, _ []string) (any, func(func(...any)), error) {
	list, err := p.Quotas(ctx)
	return list, func(row func(...any)) {
		row("PREFIX", "LABEL", "USED", "BYTES", "KEYS", "HISTORY")
		for _, q := range list.Quotas {
			keys := fmt.Sprint(q.Used.Keys)
			if q.Keys > 0 {
				keys += fmt.Sprint(" of ", q.Keys)
			}
			row(human.Cell(q.Prefix), q.Label, fmt.Sprintf("%d %%", q.Percent()),
				size(q.Used.Bytes)+" of "+size(q.Bytes), keys, size(q.Used.History))
		}
	}, err
}

// size formats bytes in the units in which quotas are usually given.
func size(bytes paxos.Number) string { return humanize.IBytes(uint64(bytes)) }

// Usage returns the command usage.
func Usage(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{Use: "usage [PREFIX]", Short: "Shows the keys, bytes and history below each name, like du.",
		Long: `A name is a key, or a folder that ends with a slash. The largest comes first. BYTES counts the name and the
value of each key, and 320 bytes. HISTORY counts earlier values and deletions, until they are compacted.`,
		Example: "  paxosctl usage\n  paxosctl usage /team-b/"}
	limit := cmd.Flags().Int("limit", 20, "how many names to show, 1 to 1000")
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		switch {
		case *limit < 1 || *limit > 1000:
			return exit.Usagef("--limit %d is not between 1 and 1000", *limit)
		case len(args) > 1:
			return cli.ExactArgs("PREFIX")(cmd, args)
		}
		return nil
	}
	show := func(ctx context.Context, p *cli.Cluster, args []string) (any, func(func(...any)), error) {
		report, err := p.Usage(ctx, append(args, "")[0], *limit)
		return report, func(row func(...any)) {
			add := func(u client.Usage, name string) { row(u.Keys, size(u.Bytes), size(u.History), name) }
			row("KEYS", "BYTES", "HISTORY", "NAME")
			for _, part := range report.Largest {
				add(part.Usage, human.Cell(part.Key))
			}
			add(report.Total, fmt.Sprintf("(total of %s)", human.Count(report.Names, "name")))
		}, err
	}
	return showCommand(env, cmd, show)
}
