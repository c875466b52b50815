package keys

import (
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/kv"
	"paxos/paxos"
)

// writeFlags holds the flags that all writing commands share: the idempotency key, conditions and fences. A fence names
// a lock and a token, and lets the write succeed only while the lock is held with that token.
type writeFlags struct {
	key     string
	mod     uint64
	missing bool
	exists  bool
	fences  []string
}

// addFlags adds the flags of all writes. If conditions is set, it also adds --if-match, --if-missing and --if-exists.
func (f *writeFlags) addFlags(cmd *cobra.Command, conditions bool) {
	cmd.Flags().StringVar(&f.key, "key", "", "idempotency key (default: random)")
	cmd.Flags().StringArrayVar(&f.fences, "fence", nil, "NAME:TOKEN of a lock that must be held; repeatable")
	if conditions {
		cmd.Flags().Uint64Var(&f.mod, "if-match", 0, "only if the key was last changed at this revision")
		cmd.Flags().BoolVar(&f.missing, "if-missing", false, "only if the key is not there")
		cmd.Flags().BoolVar(&f.exists, "if-exists", false, "only if the key is there")
		cli.Exclusive(cmd, "if-match", "if-missing", "if-exists")
	}
}

func (f *writeFlags) options(cmd *cobra.Command) ([]client.WriteOption, error) {
	var opts []client.WriteOption
	if f.key != "" {
		opts = append(opts, client.Key(f.key))
	}
	if flag := cmd.Flags().Lookup("if-match"); flag != nil && flag.Changed {
		opts = append(opts, client.IfRevision(f.mod))
	}
	if f.missing {
		opts = append(opts, client.IfMissing())
	}
	if f.exists {
		opts = append(opts, client.IfExists())
	}
	for _, text := range f.fences {
		at := strings.LastIndexByte(text, ':')
		if at < 1 {
			return nil, exit.Usagef("--fence %q is not NAME:TOKEN", text)
		}
		name, err := url.PathUnescape(text[:at])
		token, tokenErr := paxos.ParseUint(text[at+1:])
		if err != nil || tokenErr != nil {
			return nil, exit.Usagef("--fence %q is not NAME:TOKEN", text)
		}
		opts = append(opts, client.Fenced(name, token))
	}
	return opts, nil
}

// fenceOf formats a held lock for --fence and the header If-Fence.
func fenceOf(p client.Place) string {
	return url.PathEscape(p.Name) + ":" + strconv.FormatUint(uint64(p.Token), 10)
}

type leaseFlag struct{ id kv.LeaseID }

func (l *leaseFlag) String() string {
	if l.id == 0 {
		return ""
	}
	return l.id.String()
}

func (l *leaseFlag) Set(text string) error { return l.id.UnmarshalText([]byte(text)) }

func (l *leaseFlag) Type() string { return "lease" }

func printWriteResult(env *cli.Env, w client.Written) error {
	return env.Print(w, func(row func(...any)) {
		row("KEY", "REVISION", "VERSION", "SLOT")
		if w.Key != nil {
			row(human.Cell(w.Key.Key), w.Revision, w.Key.Version, w.Slot)
		}
		prevRows(row, w.Prev)
	})
}

func prevRows(row func(...any), keys []client.KV) {
	if len(keys) == 0 {
		return
	}
	row()
	row("BEFORE", "VALUE", "REVISION", "VERSION", "LEASE")
	for _, k := range keys {
		row(human.Cell(k.Key), cli.ShortValue(k), k.Mod, k.Version, leaseOf(k))
	}
}

func leaseOf(k client.KV) string {
	if k.Lease == nil {
		return "-"
	}
	return k.Lease.String()
}

// recordWrite records that the write took effect, so that a later failure, such as one to print, can say so.
func recordWrite(env *cli.Env, what string, w client.Written) {
	if w.Key != nil {
		what = human.Cell(w.Key.Key) + " " + what
	}
	env.RecordChange("%s, at revision %d", strings.TrimSpace(what), w.Revision)
}
