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
	NotCompared  int `json:"not_compared,omitempty"` // the user may not read them

	// These count the keys by the outcome of their writes: written, or changed by another writer since the comparison.
	Written   int `json:"keys"`
	Conflicts int `json:"changed_meanwhile"`
	LeftOut   int `json:"left_out"` // the printed notes say why
	// LeaseEnded counts the missing and different keys whose lease has ended. LeftOut includes them.
	LeaseEnded int `json:"lease_ended"`
	// Registrations counts the catalog's instances and nodes that were written. Written does not include them.
	Registrations int `json:"registrations,omitempty"`
	// Repaired counts the keys whose values the learners had lost to disk damage, and received from the source.
	Repaired int          `json:"repaired,omitempty"`
	Millis   paxos.Number `json:"took_ms"`
	// Unchecked says what the plan could not check.
	Unchecked []string `json:"unchecked,omitempty"`
	// List holds the keys that are shown one by one: those of a plan that is only printed, or those whose writes
	// failed.
	List []listedKey `json:"list,omitempty"`

	reasons map[string]int // splits LeftOut by reason
}

type listedKey struct {
	State     keyState     `json:"state"`
	Key       string       `json:"key"`
	KeyBase64 client.Bytes `json:"key_base64,omitempty"`
	// These are the revisions of the key's last change, in the source and in the store. 0 means that it is missing, or
	// that the source is a file.
	SourceMod paxos.Number `json:"source_revision"`
	LiveMod   paxos.Number `json:"revision"`
}

func (p *plan) newResult() *result {
	r := &result{
		Source:         p.source.Name,
		SourceCluster:  p.source.Cluster,
		SourceTime:     p.source.Time.UTC(),
		SourceRevision: paxos.Number(p.source.State.Revision()),
		Cluster:        p.clusterID,
		ComparedAt:     paxos.Number(p.comparedAt),
		Revision:       paxos.Number(p.comparedAt),
		Missing:        p.count(missing),
		Different:      p.count(different),
		Equal:          p.equal + p.count(equal),
		CreatedSince:   p.count(createdSince),
		NotCompared:    p.count(notCompared),
		LeaseEnded:     p.count(leaseEnded),
		Repaired:       len(p.supplier.repaired),
		reasons:        map[string]int{},
	}
	_, leased := p.catalogKeys(p.source.State)
	r.leaveOut(leased, whyLeased)
	r.leaveOut(p.countReserved(p.source.State), whyReserved)
	for i := range p.items {
		if it := &p.items[i]; it.state == leaseEnded {
			r.leaveOut(1, p.leases[it.lease].whyNot)
		}
	}
	if f := p.source.File; f != nil {
		r.SourceRevision = paxos.Number(f.EtcdRevision)
		r.leaveOut(f.Leased, whyLeasedInFile)
		r.leaveOut(countOrphans(p.source.State), whyNoSubject)
	}
	r.leaveOut(p.unblockedCount, whyUnblocked)
	if r.Repaired > 0 {
		p.Inform("handed the lost values of %s to the learners", human.Count(r.Repaired, "key"))
	}
	return r
}

func (r *result) leaveOut(keys int, why string) {
	if keys > 0 {
		r.LeftOut, r.reasons[why] = r.LeftOut+keys, r.reasons[why]+keys
	}
}

// addOutcomes counts the outcomes of the plan's writes. Keys whose lease has ended since the comparison are added to
// those that are left out.
func (r *result) addOutcomes(p *plan) {
	r.Written, r.Conflicts = p.count(written), p.count(changedSince)
	for _, it := range p.writes {
		r.Revision = max(r.Revision, paxos.Number(it.liveMod))
	}
	ended := p.count(leaseEnded)
	r.leaveOut(ended-r.LeaseEnded, whyLeaseRanOut)
	r.LeaseEnded = ended
}

// heading names the source and the cluster.
func (r *result) heading() string {
	source, target := r.Source, "the cluster"
	if r.SourceRevision != 0 {
		source += fmt.Sprintf(", at revision %d", r.SourceRevision)
	}
	if !r.SourceTime.IsZero() {
		source += r.SourceTime.Format(", of " + time.DateTime + " UTC")
	}
	if !r.SourceCluster.IsZero() && r.SourceCluster == r.Cluster {
		source += ", of the same cluster"
	} else if !r.SourceCluster.IsZero() {
		source += fmt.Sprintf(", of cluster %s", r.SourceCluster)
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

// printPlan prints the number of keys in each state, and lists those that differ. The dry run of a restore lists all
// keys that are not equal.
func (p *plan) printPlan(r *result) error {
	if p.dryRun && p.raisesRevision() {
		p.Inform("the import would raise the revision above etcd's, and end the watches of %q", p.source.File.Prefixes)
	}
	r.fillList(p, func(s keyState) bool { return s == different || s != equal && p.dryRun && p.source.File == nil })
	defer p.noteOmissions(r)
	return p.Print(r, func(row func(...any)) {
		row(r.heading() + "\n")
		r.listRows(row, "NOW")
		titles, counts := []any{"MISSING", "DIFFERENT", "EQUAL", "CREATED SINCE", "LEFT OUT"},
			[]any{r.Missing, r.Different, r.Equal, r.CreatedSince, r.LeftOut}
		if r.NotCompared > 0 {
			titles, counts = append(titles, "NOT COMPARED"), append(counts, r.NotCompared)
		}
		row(titles...)
		row(counts...)
	})
}

// report prints what the writer has done. It returns an error if another writer has changed a key.
func (p *plan) report(r *result) error {
	p.RecordChange("%s of %s are written", human.Count(r.Written, "key"), r.Source)
	if r.Registrations > 0 {
		p.Inform("restored %s in the catalog of services", human.Count(r.Registrations, "registration"))
	}
	r.fillList(p, func(s keyState) bool { return s == changedSince })
	r.Millis = paxos.Number(max(time.Since(p.startTime).Milliseconds(), 1))
	err := p.Print(r, func(row func(...any)) {
		r.listRows(row, "WHEN COMPARED")
		row("WRITTEN", "MISSING", "DIFFERENT", "EQUAL", "CREATED SINCE", "LEFT OUT", "REVISION", "TIME")
		row(r.Written, r.Missing, r.Different, r.Equal, r.CreatedSince, r.LeftOut, r.Revision,
			time.Duration(r.Millis)*time.Millisecond)
	})
	if p.noteOmissions(r); err == nil && r.Conflicts > 0 {
		return exit.Errorf(exit.Conflict, "the other keys are written; --dry-run compares again",
			"another writer has changed %s meanwhile, and that change stays", human.Count(r.Conflicts, "key"))
	}
	return err
}

// noteOmissions prints what was not checked, and then the selected data of the source that the undo does not restore.
// Call it after the table, so that a user sees these lines last.
func (p *plan) noteOmissions(r *result) {
	for _, doubt := range r.Unchecked {
		p.Inform("not checked: %s", doubt)
	}
	state := p.source.State
	for _, flag := range p.unmatchedFlags(state) {
		p.Note("warning: %s has no key for %s: check the spelling", p.source.Name, flag)
	}
	users, roles, leases := len(state.Users().Names()), len(state.Users().Roles()), state.Sizes().Leases
	if slices.Contains(p.prefixes, "") && p.source.File == nil && users+roles+leases > 0 {
		p.Note("%s, %s and %s left out: only a restore of the whole cluster brings them back",
			human.Count(users, "user"), human.Count(roles, "role"), human.Count(leases, "lease"))
	}
	for _, why := range slices.Sorted(maps.Keys(r.reasons)) {
		p.Note("%s left out: %s", human.Count(r.reasons[why], "key"), why)
	}
}
