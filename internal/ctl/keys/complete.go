package keys

import (
	"context"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/ctl/cli"
	"paxos/internal/kv"
)

// completeKeys completes the first keyArgCount arguments of a command with existing keys, up to the next slash.
func completeKeys(env *cli.Env, keyArgCount int) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) >= keyArgCount {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		ctx, p, disconnect := env.ConnectForCompletion(cmd)
		defer disconnect()
		if p == nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		names := slices.DeleteFunc(keysBelow(ctx, p, typed), func(name string) bool { return !utf8.ValidString(name) })
		directive := cobra.ShellCompDirectiveNoFileComp
		if slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, "/") }) {
			directive |= cobra.ShellCompDirectiveNoSpace
		}
		return names, directive
	}
}

// completeQueue completes the name of a lock or an election. root is the prefix of their keys.
func completeQueue(env *cli.Env, root string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		ctx, p, disconnect := env.ConnectForCompletion(cmd)
		defer disconnect()
		if p == nil || len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		names := keysBelow(ctx, p, root+typed)
		for i, name := range names {
			names[i] = strings.TrimSuffix(strings.TrimPrefix(name, root), "/")
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

func completeLeases(env *cli.Env) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		ctx, p, disconnect := env.ConnectForCompletion(cmd)
		defer disconnect()
		if p == nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		list, err := p.Leases(ctx, client.Stale)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		var ids []cobra.Completion
		for _, id := range list.Leases {
			ids = append(ids, id.String())
		}
		return ids, cobra.ShellCompDirectiveNoFileComp
	}
}

// keysBelow lists the keys that begin with typed, cut at the next slash like a directory listing.
func keysBelow(ctx context.Context, p *cli.Cluster, typed string) (names []cobra.Completion) {
	end := kv.Prefix(typed).End
	for from := typed; ; {
		span := client.From(from, end)
		page, err := p.Page(ctx, span, "", client.Stale, client.KeysOnly(), client.PageSize(100))
		if err != nil {
			return names
		}
		for _, k := range page.Keys {
			name := k.Key
			if at := strings.IndexByte(name[len(typed):], '/'); at >= 0 {
				name = name[:len(typed)+at+1]
			}
			if len(names) == 0 || names[len(names)-1] != name {
				names = append(names, name)
			}
		}
		if !page.More || len(page.Keys) == 0 {
			return names
		}
		// A directory may have a million keys, so skip to its end.
		last := names[len(names)-1]
		if from = page.Keys[len(page.Keys)-1].Key + "\x00"; strings.HasSuffix(last, "/") {
			from = kv.Prefix(last).End
		}
	}
}
