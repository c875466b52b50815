package undo

import (
	"context"
	"fmt"
	"strings"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/kv"
	"paxos/internal/store/catalog"
)

// These are the reasons for which an undo leaves out keys of its source, each with the way to get the keys.
//
// whyUnblocked concerns a cluster that has lost values to disk damage. A learner that needs such a value stops applying
// commands, until the restore sends it the value from the source. The learner then applies the commands that were
// waiting, and these may change the key. Writing the source's value would undo those commands, so the restore leaves
// the key out.
const (
	whyReserved = "only the store writes below values/, locks/ and elections/" + wholeRestore
	whyLeased   = "Consul's sessions, reports of TTL checks and services with a lease end with their leases" +
		wholeRestore
	whyRegistered = "their services or nodes are registered now; deregister these, and repeat the command"
	whyUnblocked  = "the learners go on with the commands that have waited for their values; repeat the command " +
		"to compare them"
	whySharedLease = "their shared leases have ended or serve other keys; to get them without a lease, export them " +
		"from an old revision or a restored cluster, and import that file with --leased"
	whyNoTimeLeft   = "their leases have ended, and the time left is unknown or over; --ttl DURATION gives them one"
	whyOldNodes     = "their leases have ended; to give them a time to live, upgrade the nodes"
	whyNoSubject    = "they hold Consul's flags of keys that the file lacks; import them with those keys"
	whyLeaseRanOut  = "their leases have ended during this run; repeat the command"
	whyLeasedInFile = "the file does not say when their leases end; --leased writes them without a lease"

	wholeRestore = "; they come back only with a restore of the whole cluster"
)

// countReserved counts the selected keys that only the store itself may write: those under a reserved prefix. A key can
// have both a selected and a reserved prefix only if one of the two begins with the other. Those keys are then the keys
// under the longer prefix, which max returns because it sorts last.
func (s *Selection) countReserved(state *kv.View) (n int) {
	for _, reserved := range cli.ReservedPrefixes {
		var spans []kv.Span
		for _, prefix := range s.prefixes {
			if !s.exact && (strings.HasPrefix(reserved, prefix) || strings.HasPrefix(prefix, reserved)) {
				spans = append(spans, kv.Prefix(max(reserved, prefix)))
			}
		}
		for _, span := range mergeSpans(spans) {
			if span.Key = max(span.Key, s.from); span.Key < span.End {
				found, _ := state.Range(kv.Range{Span: span, CountOnly: true})
				n += found.Count
			}
		}
	}
	return n
}

// catalogKeys returns the selected keys of the catalog of services, which are annotations (hidden keys). It leaves out
// the annotations that have a lease or belong to a session, and counts them.
func (s *Selection) catalogKeys(state *kv.View) (keys []kv.KeyValue, leased int) {
	if !s.hasCatalog() {
		return nil, 0
	}
	for _, kind := range []kv.Annotation{kv.Catalog, kv.Leased, kv.Owner, kv.Public} {
		found, _ := state.Range(kv.Range{Span: kv.Prefix(kind.Key(""))})
		for _, k := range found.KVs {
			if k.Lease == 0 && catalog.HasKey(k.Key) {
				keys = append(keys, k)
			} else {
				leased++
			}
		}
	}
	return keys, leased
}

// countOrphans counts the annotations with Consul's flags whose keys a state lacks.
func countOrphans(state *kv.View) (n int) {
	flags, _ := state.Range(kv.Range{Span: kv.Lasting.Span(kv.Prefix("")), KeysOnly: true})
	for _, a := range flags.KVs {
		if _, has := state.Get(strings.TrimPrefix(a.Key, kv.Lasting.Key(""))); !has {
			n++
		}
	}
	return n
}

// writeCatalog writes each registration that the cluster lacks. It keeps existing registrations, because they describe
// running programs.
func (u *undoRun) writeCatalog(ctx context.Context, r *result) error {
	all, _ := u.catalogKeys(u.source.State)
	for _, keys := range catalog.GroupKeys(all) {
		var txn client.Txn
		for _, k := range keys {
			txn.If, txn.Then = append(txn.If, client.Missing(k.Key)), append(txn.Then, client.ThenPut(k.Key, k.Value))
		}
		switch done, err := u.txn(ctx, txn); {
		case err != nil:
			return fmt.Errorf("the keys are written, but not all services: %w", err)
		case done.Succeeded:
			r.Registrations, r.Revision = r.Registrations+1, done.Revision
		default:
			r.leaveOut(len(keys), whyRegistered)
		}
	}
	return nil
}

// checkHasKeys returns an error that says why, if the source has nothing to restore. A file may be empty.
func (c *Command) checkHasKeys(source *Source) error {
	if source.File != nil {
		return nil
	}
	services, leased := c.catalogKeys(source.State)
	if c.count(source.State)+len(services) > 0 {
		return nil
	}
	withoutFrom := c.Selection
	withoutFrom.from = ""
	if before := withoutFrom.count(source.State); before > 0 {
		return exit.Errorf(exit.NotFound, "nothing was changed; leave --from out to write them all",
			"--from %s leaves out %s: no key sorts at or after that value", human.Quote(c.from),
			human.Count(before, "key"))
	}
	const hint = "nothing was changed"
	if reserved := withoutFrom.countReserved(source.State); reserved > 0 {
		return exit.Errorf(exit.NotFound, hint, "%s left out on purpose: %s", human.Count(reserved, "key"), whyReserved)
	} else if leased > 0 {
		return exit.Errorf(exit.NotFound, hint, "%s left out on purpose: %s", human.Count(leased, "key"), whyLeased)
	}
	return exit.Errorf(exit.NotFound, "nothing was changed; check the spelling, or take an earlier state; --exact "+
		"and --match need the whole name, and only --match takes *",
		"%s has no key for %s", source.Name, c.Selection.String())
}
