package undo

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"paxos/client"
	"paxos/client/api"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/kv"
	"paxos/paxos"
)

// result is the report of an undo, which writes keys of an old state (the source) back into the running store.
type result struct {
	Source         string          `json:"source"`
	SourceCluster  paxos.ClusterID `json:"source_cluster,omitzero"`
	SourceTime     time.Time       `json:"source_time,omitzero"`
	SourceRevision paxos.Number    `json:"source_revision"`
	Cluster        paxos.ClusterID `json:"cluster,omitzero"`
	// ComparedAt is the revision of the comparison. The undo does not overwrite a key that changed later. Revision is
	// the revision of the last write, or ComparedAt if nothing was written.
	ComparedAt paxos.Number `json:"compared_at"`
	Revision   paxos.Number `json:"revision"`

	// These count the keys by how the store compared with the source.
	Missing      int `json:"missing"`
	Different    int `json:"different"`
	Equal        int `json:"equal"`
	CreatedSince int `json:"created_since"`

	// These count the keys by the outcome of their writes: written, changed by another writer since the comparison, or
	// refused by the cluster.
	Written   int `json:"keys"`
	Conflicts int `json:"changed_meanwhile"`
	Refused   int `json:"refused,omitempty"`
	LeftOut   int `json:"left_out"` // the printed notes say why
	// LeaseEnded counts the missing and different keys whose lease has ended. LeftOut includes them.
	LeaseEnded int `json:"lease_ended"`
	// Registrations counts the catalog's instances and nodes that were written. Written does not include them.
	Registrations int `json:"registrations,omitempty"`
	// Repaired counts the keys whose values the learners had lost to disk damage, and received from the source.
	Repaired int          `json:"repaired,omitempty"`
	Millis   paxos.Number `json:"took_ms"`
	// List holds the keys that are shown one by one: those of a plan that is only printed, or those whose writes
	// failed.
	List []listedKey `json:"list,omitempty"`

	reasons map[string]int // splits LeftOut by reason
}

type listedKey struct {
	State     keyState     `json:"state"`
	Key       string       `json:"key"`
	KeyBase64 client.Bytes `json:"key_base64,omitempty"`
	// These are the revisions of the key's last change, in the source and in the store. 0 means that it is missing.
	SourceMod paxos.Number `json:"source_revision"`
	LiveMod   paxos.Number `json:"revision"`
}

func (u *undoRun) newResult(p *plan, repaired int) *result {
	r := &result{
		Source:         u.source.Name,
		SourceCluster:  u.source.Cluster,
		SourceTime:     u.source.Time.UTC(),
		SourceRevision: paxos.Number(u.source.State.Revision()),
		Cluster:        u.clusterID,
		ComparedAt:     paxos.Number(p.comparedAt),
		Revision:       paxos.Number(p.comparedAt),
		Missing:        p.count(missing),
		Different:      p.count(different),
		Equal:          p.equal,
		CreatedSince:   p.count(createdSince),
		LeaseEnded:     p.count(leaseEnded),
		Repaired:       repaired,
		reasons:        map[string]int{},
	}
	_, leased := u.catalogKeys(u.source.State)
	r.leaveOut(leased, whyLeased)
	r.leaveOut(u.countReserved(u.source.State), whyReserved)
	r.leaveOut(r.LeaseEnded, whyLeaseEnded)
	r.leaveOut(p.unblockedCount, whyUnblocked)
	if repaired > 0 {
		u.note("handed the lost values of %s to the learners", human.Count(repaired, "key"))
	}
	return r
}

func (r *result) leaveOut(keys int, why string) {
	if keys > 0 {
		r.LeftOut, r.reasons[why] = r.LeftOut+keys, r.reasons[why]+keys
	}
}

// addOutcomes counts the outcomes of the plan's writes, the last of which made revision. Keys whose lease has ended
// since the comparison are added to those that are left out.
func (r *result) addOutcomes(p *plan, revision uint64) {
	r.Written, r.Conflicts, r.Refused = p.count(written), p.count(changedSince), p.count(refused)
	r.Revision = max(r.Revision, paxos.Number(revision))
	ended := p.count(leaseEnded)
	r.leaveOut(ended-r.LeaseEnded, whyLeaseEnded)
	r.LeaseEnded = ended
}

// heading names the source and the cluster.
func (r *result) heading() string {
	source, target := fmt.Sprintf("%s, at revision %d", r.Source, r.SourceRevision), "the cluster"
	if !r.SourceTime.IsZero() {
		source += r.SourceTime.Format(", of " + time.DateTime + " UTC")
	}
	if !r.SourceCluster.IsZero() && r.SourceCluster == r.Cluster {
		source += ", of the same cluster"
	} else if !r.SourceCluster.IsZero() {
		source += fmt.Sprintf(", of another cluster: %s", r.SourceCluster)
	}
	if !r.Cluster.IsZero() {
		target = "cluster " + r.Cluster.String()
	}
	return fmt.Sprintf("from  %s\ninto  %s, at revision %d, of %s UTC", source, target, r.Revision,
		time.Now().UTC().Format(time.DateTime))
}

func (r *result) fillList(p *plan, isListed func(keyState) bool) {
	for _, it := range p.items {
		if name := kv.FlatName(it.key); isListed(it.state) {
			r.List = append(r.List,
				listedKey{it.state, name, api.BinaryKey(name), paxos.Number(it.sourceMod), paxos.Number(it.liveMod)})
		}
	}
}

// listRows prints the listed keys. liveTitle is the title of the column with their revisions in the store.
func (r *result) listRows(row func(...any), liveTitle string) {
	if len(r.List) == 0 {
		return
	}
	cell := func(revision paxos.Number) any {
		if revision == 0 {
			return "-"
		}
		return revision
	}
	row("STATE", "REVISION THEN", liveTitle, "KEY")
	for _, k := range r.List {
		row(k.State, cell(k.SourceMod), cell(k.LiveMod), human.Cell(k.Key))
	}
	row()
}

// printPlan prints the keys whose state passes isListed, and the number of keys in each state.
func (u *undoRun) printPlan(r *result, p *plan, isListed func(keyState) bool) error {
	r.fillList(p, isListed)
	u.noteOmissions(r)
	return u.Print(r, func(row func(...any)) {
		row(r.heading() + "\n")
		r.listRows(row, "NOW")
		row("MISSING", "DIFFERENT", "EQUAL", "CREATED SINCE", "LEFT OUT")
		row(r.Missing, r.Different, r.Equal, r.CreatedSince, r.LeftOut)
	})
}

// report prints what the writer has done. It returns an error if a key was refused, or was changed by another writer.
func (u *undoRun) report(r *result, p *plan, refusal error) error {
	u.RecordChange("%s of %s are written", human.Count(r.Written, "key"), r.Source)
	if r.Registrations > 0 {
		u.note("restored %s in the catalog of services", human.Count(r.Registrations, "registration"))
	}
	u.noteOmissions(r)
	r.fillList(p, func(s keyState) bool { return s == changedSince || s == refused })
	r.Millis = paxos.Number(max(time.Since(u.startTime).Milliseconds(), 1))
	err := u.Print(r, func(row func(...any)) {
		r.listRows(row, "WHEN COMPARED")
		row("WRITTEN", "MISSING", "DIFFERENT", "EQUAL", "CREATED SINCE", "LEFT OUT", "REVISION", "TIME")
		row(r.Written, r.Missing, r.Different, r.Equal, r.CreatedSince, r.LeftOut, r.Revision,
			time.Duration(r.Millis)*time.Millisecond)
	})
	switch {
	case err != nil:
		return err
	case refusal != nil:
		return exit.Errorf(exit.Failure, "the other keys are written; raise --max-key-bytes or --max-value-bytes, and "+
			"repeat the command", "the cluster has refused %s; the first is %w", human.Count(r.Refused, "key"), refusal)
	case r.Conflicts > 0:
		return exit.Errorf(exit.Conflict, "the other keys are written; --dry-run compares again",
			"another writer has changed %s meanwhile, and that change stays", human.Count(r.Conflicts, "key"))
	}
	return nil
}

// noteOmissions prints notes about the selected data of the source that the undo does not restore.
func (u *undoRun) noteOmissions(r *result) {
	for _, why := range slices.Sorted(maps.Keys(r.reasons)) {
		u.Note("%s left out: %s", human.Count(r.reasons[why], "key"), why)
	}
	state := u.source.State
	for _, flag := range u.unmatchedFlags(state) {
		u.Note("warning: %s has no key for %s: check the spelling", u.source.Name, flag)
	}
	users, roles, leases := len(state.Users().Names()), len(state.Users().Roles()), state.Sizes().Leases
	if slices.Contains(u.prefixes, "") && users+roles+leases > 0 {
		u.Note("%s, %s and %s left out: only a restore of the whole cluster brings them back",
			human.Count(users, "user"), human.Count(roles, "role"), human.Count(leases, "lease"))
	}
}
