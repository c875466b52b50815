package salvage

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"paxos/internal/kv"
	"paxos/paxos"
)

// A salvaged state is a base, which is a saved state, plus the log entries after it. Both come from sources: nodes,
// snapshots, backups, journals or archives. A hole is a value that the base lacks, and any source may fill it. To spill
// a value is to move it from memory to a temporary file.

// DamageError is the error of Source.Load for a base that cannot be read. Choose then takes the next best base.
type DamageError struct{ error }

func (e DamageError) Unwrap() error { return e.error }

// Choose returns a plan whose base is intact or belongs to a running node. It loads the best base, and plans again if
// that base is damaged.
func Choose(ctx context.Context, sources []*Source, o Options) (*Plan, error) {
	for {
		holdings := make([]Holding, len(sources))
		for i, s := range sources {
			holdings[i] = s.Holding
		}
		p, err := NewPlan(holdings, o)
		if err != nil || p.Base < 0 || sources[p.Base].Running {
			return p, err
		}
		s := sources[p.Base]
		if _, err = s.load(ctx); !errors.As(err, new(DamageError)) {
			return p, err
		}
		s.Damage = err.Error()
	}
}

func (s *Source) load(ctx context.Context) (*Base, error) {
	if s.base == nil {
		base, err := s.Load(ctx)
		if err != nil {
			return nil, err
		}
		s.base = base
	}
	if view, ok := s.base.State.(*kv.View); ok && view.OnDisk() {
		s.PackBytes = int64(view.Sizes().StoredBytes)
	}
	return s.base, nil
}

// Builder has what Plan.Build needs besides the sources.
type Builder struct {
	// Spill moves values out of memory, to a temporary file.
	Spill kv.Spill
	// Applied is called with the size of each applied entry.
	Applied func(bytes int)
	// SkipLost leaves out the keys whose values no source has. Otherwise they cause a *LostError.
	SkipLost bool
	// Revision, if not 0, ends the replay before the command that would make a higher revision.
	Revision kv.Revision
	// Changed, if not nil, is called after each entry that has raised the revision. before is the previous revision.
	Changed func(m *kv.Machine, before kv.Revision) error
}

// Result is the state that Plan.Build has built.
type Result struct {
	// Base has the built state. Its digest is that of the plan's base if nothing was added or left out.
	Base
	// Complete is the state before any entry was added, for its slot, revision and time. It may lack values.
	Complete paxos.State
	// Skipped lists the keys that were left out.
	Skipped []string
	// Guessed is the revision at which a command first read a lost value, for which zeros were substituted, or 0. From
	// then on, commands may have had different effects than in the original cluster.
	Guessed kv.Revision
}

// LostError lists keys whose values are damaged in all sources.
type LostError struct {
	Keys []string
	// Revision, if not 0, is where the replay stopped, because the next command needs the one value in Keys. More
	// values may be lost.
	Revision kv.Revision
}

func (e *LostError) Error() string {
	if e.Revision != 0 {
		return fmt.Sprintf("a write after revision %d needs the value of %s, which is damaged in all copies",
			e.Revision, QuoteKeys(e.Keys))
	}
	return fmt.Sprintf("values that are damaged in all copies: %d, those of %s", len(e.Keys), QuoteKeys(e.Keys))
}

// QuoteKeys lists keys for a message.
func QuoteKeys(keys []string) string {
	quoted := make([]string, len(keys))
	for i, key := range keys {
		quoted[i] = strconv.Quote(key)
	}
	return strings.Join(quoted, ", ")
}

// Build loads the base, fills its holes from all sources, and applies the entries.
func (p *Plan) Build(ctx context.Context, sources []*Source, b Builder) (_ *Result, err error) {
	defer kv.Catch(&err) // reading a temporary file may fail too
	base := &Base{State: kv.New().View()}
	if p.Base >= 0 {
		if base, err = sources[p.Base].load(ctx); err != nil {
			return nil, err
		}
		if base.State.Applied()-1 != p.Holdings[p.Base].Base {
			return nil, fmt.Errorf("the state of %s has changed since the plan was made", p.Holdings[p.Base].Name)
		}
	}
	r := &Result{Base: *base, Complete: base.State}
	view, hasKeys := base.State.(*kv.View)
	if !hasKeys {
		return r, nil
	}
	holes := findHoles(view, b.Spill)
	for _, s := range sources {
		if s.Offer != nil && !holes.AreFilled() {
			if err := cmp.Or(s.Offer(ctx, holes), ctx.Err()); err != nil {
				return nil, err
			}
		}
	}
	if len(p.Steps) > 0 {
		if view, err = p.replay(ctx, view, sources, b, r); err != nil {
			return nil, err
		}
	}
	if r.State = view; !holes.AreFilled() {
		err = r.dropLost(view, b.SkipLost)
	}
	return r, err
}

// dropLost removes the keys whose current values are lost. Lost values of old revisions do not matter, because a new
// cluster begins without history.
func (r *Result) dropLost(view *kv.View, skipLost bool) error {
	for c := range view.Changes() {
		if isLost(c) && view.Shows(c) {
			r.Skipped = append(r.Skipped, c.Head().Key)
		}
	}
	if r.Skipped = slices.Compact(slices.Sorted(slices.Values(r.Skipped))); len(r.Skipped) > 0 && !skipLost {
		return &LostError{Keys: r.Skipped}
	}
	r.State = view.WithoutKeys(r.Skipped)
	r.Digest = sha256.Sum256(append(r.Digest[:], "without "+QuoteKeys(r.Skipped)...))
	return nil
}
