package transfer

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/keyfile"
	"paxos/internal/store/catalog"
	"paxos/kv"
	"paxos/paxos"
)

// PrefixRestore writes some keys of a backup into an existing cluster. Its fields are the flags of restore.
type PrefixRestore struct {
	*cli.Env
	Prefix, From string
	Anew, Exact  bool
}

type PrefixResult struct {
	Prefix string       `json:"prefix"`
	Keys   int          `json:"keys"`
	Left   int          `json:"left_out"` // keys; standard error says why
	Leased int          `json:"without_lease"`
	Last   paxos.Number `json:"revision"`
	Millis paxos.Number `json:"took_ms"`
	// Registrations are the catalog's instances and nodes that were written. Keys does not count them.
	Registrations int `json:"registrations,omitempty"`
	// Repaired counts the keys whose lost values were handed to the learners.
	Repaired int `json:"repaired,omitempty"`

	reasons map[string]int // divides Left
	catalog []kv.KeyValue  // to write
}

// Why keys are left out.
const (
	whyReserved   = "only the store writes below values/, locks/ and elections/"
	whyLeased     = "Consul's sessions, reports of TTL checks and services with a lease end with their leases"
	whyRegistered = "their services or nodes are registered now"
)

func (out *PrefixResult) leaveOut(keys int, why string) {
	if out.reasons == nil {
		out.reasons = map[string]int{}
	}
	out.Left += keys
	out.reasons[why] += keys
}

// Run hands the learners the lost values that state or base has, and writes the keys of state. base is the state from
// which state was replayed, or nil.
func (r *PrefixRestore) Run(cmd *cobra.Command, name string, state, base *kv.View) error {
	begun := time.Now()
	out := PrefixResult{Prefix: r.Prefix}
	keys := r.selectKeys(state, &out)
	var noKeys error
	if len(keys)+len(out.catalog) == 0 {
		noKeys = r.errNoKeys(name, state)
	}
	s := &supplier{env: r.Env, states: []*kv.View{state}}
	if base != nil {
		s.states = append(s.states, base)
	}
	err := r.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
		s.cluster = p
		if err := s.run(ctx); err != nil {
			return err
		}
		if out.Repaired = len(s.repaired); out.Repaired > 0 {
			noKeys = nil
			r.Note("handed the lost values of %s to the learners", human.Count(out.Repaired, "key"))
		} else if noKeys != nil {
			return noKeys
		}
		if len(s.resumed) > 0 {
			r.Note("the learners go on with the writes that have waited, so %s will not be written again",
				human.Count(len(s.resumed), "key"))
		}
		keys = slices.DeleteFunc(keys, func(k kv.KeyValue) bool {
			return s.resumed[strings.TrimPrefix(k.Key, LastingPrefix)]
		})
		if len(keys)+len(out.catalog) > 0 {
			f := &importCmd{Env: r.Env, anew: r.Anew, source: ofBackup(state, keys), repeat: "repeat the command"}
			w := &importWriter{importCmd: f, to: p, begun: begun}
			if err := r.write(ctx, cmd, w, &out); err != nil {
				return err
			}
			r.Changed("%s of %s are written", human.Count(out.Keys, "key"), name)
			if err := r.writeCatalog(ctx, p, &out); err != nil {
				return fmt.Errorf("the keys are written, but not all services: %w", err)
			}
			r.tellOmissions(state, &out)
		}
		out.Millis = paxos.Number(max(time.Since(begun).Milliseconds(), 1))
		return r.Print(out, func(row func(...any)) {
			row("KEYS", "LEFT OUT", "REVISION", "TIME")
			row(out.Keys, out.Left, out.Last, time.Duration(out.Millis)*time.Millisecond)
		})
	})
	if s.cluster == nil { // the cluster was not found
		return cmp.Or(noKeys, err)
	}
	return err
}

func (r *PrefixRestore) write(ctx context.Context, cmd *cobra.Command, w *importWriter, out *PrefixResult) (err error) {
	if w.plan, err = w.importCmd.plan(keyfile.JSONLines); err != nil {
		return err
	}
	r.Timeout = cmp.Or(r.Timeout, importTimeout)
	if err = w.tryLimits(ctx); err == nil {
		err = w.run(ctx)
	}
	if err != nil {
		return w.stopped(cmd.Context(), err)
	}
	done := w.result()
	w.tellBefore(done)
	out.Keys, out.Last = done.Keys, done.Revision
	return nil
}

// writeCatalog writes each registration that the cluster lacks. An existing one describes a running program, and stays.
func (r *PrefixRestore) writeCatalog(ctx context.Context, p *cli.Cluster, out *PrefixResult) error {
	for _, keys := range catalog.GroupKeys(out.catalog) {
		var txn client.Txn
		for _, k := range keys {
			txn.If, txn.Then = append(txn.If, client.Missing(k.Key)), append(txn.Then, client.ThenPut(k.Key, k.Value))
		}
		done, err := withTimeout(ctx, r.Env, func(ctx context.Context) (client.Written, error) {
			return p.Txn(ctx, txn)
		})
		switch {
		case err != nil:
			return err
		case done.Succeeded:
			out.Registrations, out.Last = out.Registrations+1, done.Revision
		default:
			out.leaveOut(len(keys), whyRegistered)
		}
	}
	if out.Registrations > 0 {
		r.Note("restored %s in the catalog of services", human.Count(out.Registrations, "registration"))
	}
	return nil
}

// tellOmissions names all that the backup has below the prefix, and that is not restored.
func (r *PrefixRestore) tellOmissions(state *kv.View, out *PrefixResult) {
	if out.Leased > 0 {
		r.Note("%s had a lease in the backup, and will now stay until deleted", human.Count(out.Leased, "key"))
	}
	for _, why := range slices.Sorted(maps.Keys(out.reasons)) {
		r.Note("%s left out: %s", human.Count(out.reasons[why], "key"), why)
	}
	users, roles, leases := len(state.Users().Names()), len(state.Users().Roles()), state.Sizes().Leases
	if r.Prefix == "" && users+roles+leases > 0 {
		r.Note("%s, %s and %s left out: only a restore of the whole cluster brings them back",
			human.Count(users, "user"), human.Count(roles, "role"), human.Count(leases, "lease"))
	}
}

func (r *PrefixRestore) errNoKeys(name string, state *kv.View) error {
	from := r.From
	r.From = ""
	var found PrefixResult
	if behind := len(r.selectKeys(state, &found)); behind > 0 {
		return exit.Errorf(exit.NotFound, "nothing was changed; leave --from out to write them all",
			"--from %s leaves out %s: no key sorts at or after that value",
			human.Quote(from), human.Count(behind, "key"))
	}
	if found.Left > 0 {
		return exit.Errorf(exit.NotFound,
			"nothing was changed; they come back only with a restore of the whole cluster",
			"%s left out on purpose: %s", human.Count(found.Left, "key"),
			strings.Join(slices.Sorted(maps.Keys(found.reasons)), "; "))
	}
	return exit.Errorf(exit.NotFound,
		"nothing was changed; paxosctl backup show "+human.Quote(name)+" shows its contents",
		"%s has no key to write that begins with %s", human.Cell(name), human.Cell(r.Prefix))
}

// selectKeys returns the keys to write, without values, each followed by its annotation. It puts the catalog's keys
// into out.
func (r *PrefixRestore) selectKeys(state *kv.View, out *PrefixResult) (keys []kv.KeyValue) {
	all, _ := state.Range(kv.Range{Span: kv.Prefix(r.Prefix), KeysOnly: true}) // the present is never compacted
	found, _ := state.Range(kv.Range{Span: kv.Prefix(LastingPrefix + r.Prefix), KeysOnly: true})
	lasting := annotations{}
	for _, a := range found.KVs {
		lasting.add(a)
	}
	for _, k := range all.KVs {
		switch {
		case k.Key < r.From, r.Exact && k.Key != r.Prefix:
		case kv.Reserved(k.Key):
			out.leaveOut(1, whyReserved)
		case copiedAlone(k.Key, k.Lease != 0, r.Prefix):
			keys = append(keys, k)
			if k.Lease != 0 {
				out.Leased++
			}
			if a, has := lasting.of(k.Key, k.Create); has {
				keys = append(keys, a)
			}
		case r.Prefix != "" || strings.HasPrefix(k.Key, LastingPrefix): // it goes with its subject
		case k.Lease != 0:
			out.leaveOut(1, whyLeased)
		default:
			k.Value = valueOf(state, k.Key)
			out.catalog = append(out.catalog, k)
		}
	}
	return keys
}

// Needs reports whether Run may read the value of a key.
func (r *PrefixRestore) Needs(key string) bool {
	return strings.HasPrefix(key, r.Prefix) || strings.HasPrefix(key, LastingPrefix+r.Prefix)
}

// valueOf loads the value of a key that exists.
func valueOf(state *kv.View, key string) string {
	found, _ := state.Range(kv.Range{Span: kv.Span{Key: key}})
	return found.KVs[0].Value
}

// ofBackup loads one value at a time.
func ofBackup(state *kv.View, keys []kv.KeyValue) keySource {
	load := func(key string) (_ keyfile.Entry, err error) {
		defer kv.Catch(&err)
		return keyfile.Entry{Key: key, Value: valueOf(state, key)}, nil
	}
	return func(*importPlan) iter.Seq2[keyfile.Entry, error] {
		return func(yield func(keyfile.Entry, error) bool) {
			for _, k := range keys {
				if e, err := load(k.Key); !yield(e, err) || err != nil {
					return
				}
			}
		}
	}
}
