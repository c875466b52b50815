package ctl

import (
	"cmp"
	"iter"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/keyfile"
	"paxos/kv"
	"paxos/paxos"
)

// rewritten says which keys of a backup were written.
type rewritten struct {
	Prefix string       `json:"prefix"`
	Keys   int          `json:"keys"`
	Left   int          `json:"left_out"` // of locks, elections and the log of values
	Leased int          `json:"without_lease"`
	Last   paxos.Number `json:"revision"`
	Millis paxos.Number `json:"took_ms"`
}

// write writes the keys below the prefix into the cluster that is there.
func (r *restoring) write(cmd *cobra.Command, b *loaded) error {
	begun := time.Now()
	out := rewritten{Prefix: r.prefix}
	keys := r.wanted(b.state, &out)
	if len(keys) == 0 {
		return r.nothing(b)
	}
	f := &importing{app: r.app, anew: r.anew, source: ofBackup(keys), repeat: "say the same again"}
	plan, err := f.plan(keyfile.JSONLines)
	if err != nil {
		return err
	}
	ctx, p, leave, err := r.reach(cmd)
	if err != nil {
		return err
	}
	defer leave()
	r.timeout = cmp.Or(r.timeout, importPatience)
	w := &importWriter{importing: f, to: p, plan: plan, begun: begun}
	if err = w.tryLimits(ctx); err == nil {
		err = w.run(ctx)
	}
	if err != nil {
		return w.stopped(cmd.Context(), err)
	}
	done := w.result()
	f.tellBefore(done)
	out.Keys, out.Last = done.Keys, done.Revision
	r.changes("%s of %s are written", counted(out.Keys, "key"), b.name)
	if out.Leased > 0 {
		r.note("%s had a lease in the backup, and stay until somebody deletes them", counted(out.Leased, "key"))
	}
	out.Millis = paxos.Number(max(time.Since(begun).Milliseconds(), 1))
	return r.print(out, func(row func(...any)) {
		row("KEYS", "LEFT OUT", "REVISION", "TIME")
		row(out.Keys, out.Left, out.Last, time.Duration(out.Millis)*time.Millisecond)
	})
}

// nothing says why there is no key to write.
func (r *restoring) nothing(b *loaded) error {
	from := r.from
	r.from = ""
	var found rewritten
	if behind := len(r.wanted(b.state, &found)); behind > 0 {
		return failed(ExitNotFound, "nothing was changed; leave --from out to write them all",
			"--from %s leaves out %s: none comes after it", quoted(from), counted(behind, "key"))
	}
	if found.Left > 0 {
		return failed(ExitNotFound, "nothing was changed; they come back only with a restore of the whole cluster",
			"%s left out on purpose: the store alone writes below values/, locks/ and elections/",
			counted(found.Left, "key"))
	}
	return failed(ExitNotFound, "nothing was changed; paxosctl backup show "+quoted(b.name)+" tells how much is in it",
		"%s has no key to write that begins with %s", cell(b.name), cell(r.prefix))
}

// wanted gives the keys that are to be written, with their annotations, in their order.
func (r *restoring) wanted(state *kv.View, out *rewritten) (keys []kv.KeyValue) {
	all, _ := state.Range(kv.Range{Span: kv.Prefix(r.prefix)}) // of the present revision, which is there
	found, _ := state.Range(kv.Range{Span: kv.Prefix(lastingPrefix + r.prefix)})
	lasting := annotations{}
	for _, a := range found.KVs {
		lasting.add(a)
	}
	for _, k := range all.KVs {
		switch {
		case k.Key < r.from || !goesByItself(k.Key, k.Lease != 0, r.prefix):
		case kv.Reserved(k.Key):
			out.Left++
		default:
			keys = append(keys, k)
			if k.Lease != 0 {
				out.Leased++
			}
			if a, has := lasting.of(k.Key, k.Create); has {
				keys = append(keys, a)
			}
		}
	}
	return keys
}

// ofBackup gives keys as an import takes them.
func ofBackup(keys []kv.KeyValue) keySource {
	return func(*importPlan) iter.Seq2[keyfile.Entry, error] {
		return func(yield func(keyfile.Entry, error) bool) {
			for _, k := range keys {
				if !yield(keyfile.Entry{Key: k.Key, Value: k.Value}, nil) {
					return
				}
			}
		}
	}
}
