package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/backups"
	"paxos/internal/disk/salvage"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/paxos"
)

// A source is anything from which a state can be rebuilt: a backup, an archive, or a node's data directory. Package
// salvage makes a plan from the sources: it takes the newest saved state as the base, and adds the later slots from
// journals and archives. A place is a directory or bucket of backups. A target is the state that --until or --revision
// names.

const (
	allowOlderFlag = "--allow-older"
	skipLostFlag   = "--skip-lost-values"
	addSourcesHint = "add any other backups, and the directories of other learners and acceptors, to the command"
)

// sourceFlags adds the flags of a command that takes sources.
func (l *loader) sourceFlags(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&l.allowOlder, allowOlderFlag[2:], false,
		"accept a state that is empty, or older than one of the sources proves")
	cmd.Flags().BoolVar(&l.skipLost, skipLostFlag[2:], false,
		"leave out the keys whose values are damaged in all sources")
	l.accessFlags(cmd)
}

// accessFlags adds the flags that reading any backup may need.
func (l *loader) accessFlags(cmd *cobra.Command) {
	s3Flag(cmd, l.Printer, &l.s3)
	cmd.Flags().Var(&l.identities, "identity", "decrypt with the secret keys of age in this file; may be repeated")
}

// restoreFlags is sourceFlags for a command that has no running nodes among its sources.
func (l *loader) restoreFlags(cmd *cobra.Command) {
	l.sourceFlags(cmd)
	l.clusterFlag(cmd)
	cmd.Flags().Var(&l.until, "until", "of an archive: the state just before this moment, such as '10 minutes ago'")
	cmd.Flags().Uint64Var(&l.revision, "revision", 0, "of an archive: the state at this revision")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if cmd.Flags().Changed("revision") && (l.revision == 0 || !l.until.IsZero()) {
			return exit.Usagef("--revision takes a number from 1 on, and cannot be combined with --until")
		}
		return nil
	}
}

func (l *loader) wantedCluster() (id paxos.ClusterID, _ error) {
	if l.fromCluster != "" && (id.UnmarshalText([]byte(l.fromCluster)) != nil || id.IsZero()) {
		return id, exit.Usagef("--from-cluster: %.40q is not the id of a cluster, which has 32 digits", l.fromCluster)
	}
	return id, nil
}

func (l *loader) clusterFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&l.fromCluster, "from-cluster", "",
		"use only the sources of the cluster with this id, such as the files that a recovery has put aside")
}

// sourceArgs accepts one source or more.
func sourceArgs(cmd *cobra.Command, args []string) error {
	return cli.ExactArgs("FILE|-")(cmd, args[:min(len(args), 1)])
}

// distinctSources returns the first name of each source. A source may be named twice, and in different spellings.
func distinctSources(names []string) (distinct []string) {
	for _, name := range names {
		if !slices.ContainsFunc(distinct, func(other string) bool { return isSameSource(name, other) }) {
			distinct = append(distinct, name)
		}
	}
	return distinct
}

func isSameSource(a, b string) bool {
	if isBucket(a) && isBucket(b) {
		return path.Clean(a) == path.Clean(b)
	}
	infoA, _ := os.Stat(a) // after an error it is nil, which matches no file
	infoB, _ := os.Stat(b)
	return a == b || os.SameFile(infoA, infoB)
}

func isDirectory(name string) bool {
	info, err := os.Stat(name)
	return name != "-" && err == nil && info.IsDir()
}

// isOneBackup reports whether args name a single backup file, which needs no plan.
func (l *loader) isOneBackup(args []string) bool {
	return len(args) == 1 && !isDirectory(args[0]) && l.fromCluster == "" && len(l.places) == 0
}

// openSources opens directories, files, buckets and standard input, in three passes: first the places, then the
// directories, and then the single files that were not already opened with a directory. With a target, the first place
// is the only source. If the first argument is a learner's snapshot or SLOT.root file inside one of the directories,
// only that file may serve as the base.
func (l *loader) openSources(ctx context.Context, args []string) (all []*salvage.Source, o salvage.Options, err error) {
	args = distinctSources(args)
	l.needsValue = nil // applying the log may need any value
	if o.Cluster, err = l.wantedCluster(); err != nil {
		return nil, o, err
	}
	for _, name := range args {
		if a := l.places[name]; a != nil {
			found, err := l.openPlaceSources(ctx, a, len(args) == 1 && !l.hasRunningSources)
			if all = append(all, found...); err != nil || l.hasTarget() {
				return all, o, err
			}
		}
	}
	checked := l.NewMeter("checked")
	l.salvage = salvage.Files{Load: l.loadBase, Checked: checked.Add,
		Warn: func(err error) { l.Inform("%v", err) }}
	for _, dir := range slices.DeleteFunc(slices.Clone(args), func(name string) bool { return !isDirectory(name) }) {
		found, err := l.openDirectory(ctx, dir)
		if a := l.places[dir]; a != nil && !a.selectedCluster.IsZero() {
			found = slices.DeleteFunc(found, func(s *salvage.Source) bool { return s.Cluster != a.selectedCluster })
		}
		if l.archiveIn(dir) != nil { // an archive's directory may hold separate backups too
			found = slices.DeleteFunc(found, func(s *salvage.Source) bool { s.Optional = true; return !hasContent(s) })
		}
		if all = append(all, found...); err != nil {
			return nil, o, err
		}
	}
	// known is the name under which the file was already opened with its directory, or "".
	for i, name := range args {
		if known := l.salvage.NameOf(name); known != "" && i == 0 && filepath.Ext(name) != ".backup" {
			o.Only = known
		} else if !isDirectory(name) && l.places[name] == nil &&
			(known == "" || filepath.Base(name) == salvage.DivergedBackup) {
			opened, err := l.openBackup(ctx, name)
			if all = append(all, opened); err != nil {
				return nil, o, err
			}
		}
	}
	if o.NoEntries = l.salvage.HasOwnState; len(args) > 0 && !slices.ContainsFunc(all, hasContent) {
		return nil, o, exit.Errorf(exit.Usage, "name a backup, or the data directory of each node or machine, "+
			"such as paxos-data/data/*",
			"%s is a directory without a learner's state or a journal", human.Cell(args[0]))
	}
	return all, o, nil
}

// hasContent reports whether a source has a state, votes or a problem to report.
func hasContent(s *salvage.Source) bool {
	return s.Base > 0 || len(s.Votes) > 0 || s.Damage != "" || s.Unused != ""
}

// openDirectory returns the sources in a node's or a machine's data directory. A directory without any yields one empty
// source.
func (l *loader) openDirectory(ctx context.Context, dir string) ([]*salvage.Source, error) {
	if db := filepath.Join(dir, "member", "snap", "db"); isDirectory(filepath.Dir(db)) {
		return nil, exit.Errorf(exit.Usage, "stop that member, and name "+human.Quote(db),
			"%s is a data directory of etcd", human.Cell(dir))
	}
	found, err := l.salvage.Directory(ctx, dir)
	if err != nil {
		return nil, cmp.Or(ctx.Err(), exit.Usagef("%w", err))
	}
	if len(found) == 0 {
		found = append(found, &salvage.Source{Holding: salvage.Holding{Name: dir}})
	}
	return found, nil
}

// openBackup opens one backup as a source. A regular file is read later, and only if the plan needs it. A stream must
// be read at once. A damaged backup causes only a warning, and yields a source that names the damage.
func (l *loader) openBackup(ctx context.Context, name string) (*salvage.Source, error) {
	if info, err := os.Stat(name); name != "-" && err == nil && info.Mode().IsRegular() {
		if s, err := l.salvage.Backup(name); err == nil && s.Base > 0 {
			return s, nil
		}
	}
	s, err := l.loadAsSource(ctx, name)
	// A missing file, or one of another kind, is the user's mistake and ends the command.
	if code := cli.ExitCode(err); isSourceFault(err) && ctx.Err() == nil && code != exit.NotFound &&
		(code != exit.Usage || errors.Is(err, backups.ErrCold)) {
		l.Note("warning: %s; if it was the newest source, the result lacks its last writes", cli.Sentence(err))
		return &salvage.Source{Holding: salvage.Holding{Name: sourceName(name), Damage: cli.Sentence(err)}}, nil
	}
	return s, err
}

// loadAsSource reads a whole backup of the key-value store now, and returns it as a source.
func (l *loader) loadAsSource(ctx context.Context, name string) (*salvage.Source, error) {
	b, err := l.loadNamed(ctx, name)
	if err != nil {
		return nil, err
	}
	if _, hasKeys := b.state.(*kv.View); b.etcd != nil || !hasKeys {
		return nil, exit.Errorf(exit.Usage, "name it alone, with paxosctl restore",
			"%s cannot be combined with other sources", sourceName(name))
	}
	return salvage.SourceFromBase(sourceName(b.name), b.header.Cluster, b.base()), nil
}

func (b *loadedBackup) base() *salvage.Base {
	return &salvage.Base{State: b.state, Digest: b.digest, Bytes: b.bytes}
}

func (l *loader) loadBase(ctx context.Context, name string, file io.ReaderAt) (*salvage.Base, error) {
	b, err := l.loadFile(ctx, name, file)
	if err != nil {
		return nil, err
	}
	return b.base(), nil
}

func choosePlan(ctx context.Context, sources []*salvage.Source, o salvage.Options) (*salvage.Plan, error) {
	plan, err := salvage.Choose(ctx, sources, o)
	if errors.As(err, new(*salvage.ConflictError)) {
		return nil, exit.Errorf(exit.Conflict, "nothing was changed; leave the wrong one out of the command, or name "+
			"it in --without if it is a running learner", "%w", err)
	}
	return plan, err
}

func errNeedsAllowOlder(code int, why string) error {
	return exit.Errorf(code, addSourcesHint+"; to go on with what there is, add "+allowOlderFlag, "%s", why)
}

// build carries out a plan. It refuses an empty result, unless mayBeEmpty or --allow-older is set.
func (l *loader) build(ctx context.Context, plan *salvage.Plan, sources []*salvage.Source, mayBeEmpty bool,
	onProgress func()) (*salvage.Result, error) {
	applied := l.NewMeter("of the log applied")
	result, err := plan.Build(ctx, sources, salvage.Builder{Spill: l.spool.Spill, SkipLost: l.skipLost,
		Revision: kv.Revision(l.revision), Applied: func(bytes int) { applied.Add(bytes); onProgress() }})
	if errors.As(err, new(*salvage.LostError)) {
		return nil, exit.Errorf(exit.Failure, addSourcesHint+"; to go on without such keys, add "+skipLostFlag, "%w",
			err)
	} else if err != nil {
		return nil, archiveError(err)
	}
	if view, hasKeys := result.State.(*kv.View); hasKeys && view.Empty() && !mayBeEmpty && !l.allowOlder {
		return nil, errNeedsAllowOlder(exit.Failure, "the result would be AN EMPTY STORE")
	}
	if len(result.Skipped) > 0 {
		l.Note("left out, because their values are damaged in all copies: %s", salvage.QuoteKeys(result.Skipped))
	}
	if result.Guessed != 0 {
		l.Note("a write after revision %d needs a lost value, so it and later writes may have had other effects",
			result.Guessed)
	}
	return result, nil
}

// loadSources builds the newest possible state from several sources, or from a directory.
func (l *loader) loadSources(ctx context.Context, args []string) (*loadedBackup, error) {
	sources, options, err := l.openSources(ctx, args)
	if err != nil {
		return nil, err
	}
	plan, err := choosePlan(ctx, sources, options)
	if err != nil {
		return nil, err
	}
	for _, line := range plan.Sources() {
		l.Inform("%s", line)
	}
	if len(plan.Foreign) > 0 && l.fromCluster == "" {
		l.Inform("to take the sources of another cluster instead, name it with --from-cluster ID")
	}
	switch {
	case plan.Last == 0:
		return nil, exit.Errorf(exit.Failure, addSourcesHint,
			"no state can be read, and no journal goes back to the first write")
	case plan.LacksChosenSlots() && !l.allowOlder:
		for _, a := range l.places {
			if a.missingKeyErr != nil { // the missing writes are in encrypted files
				return nil, archiveError(a.missingKeyErr)
			}
		}
		return nil, errNeedsAllowOlder(exit.Failure, plan.Shortfall())
	}
	result, err := l.build(ctx, plan, sources, l.hasTarget(), func() {})
	if err != nil {
		return nil, err
	}
	b := &loadedBackup{name: args[0], header: snapshot.Header{Cluster: plan.Cluster, Slot: result.State.Applied() - 1},
		state: result.State, digest: result.Digest, bytes: result.Bytes, replayedFrom: result.Complete}
	if view, hasKeys := result.State.(*kv.View); hasKeys && l.hasTarget() {
		if b.time, err = l.reportTarget(l.places[args[0]], plan, view); err != nil {
			return nil, err
		}
	} else {
		end := "later writes"
		if hasKeys {
			end = fmt.Sprint("writes after revision ", view.Revision())
		}
		l.Inform("%s; it lacks all %s", plan.Result(), end)
		for _, line := range plan.Warnings(time.Now()) {
			l.Inform("%s", line)
		}
	}
	if plan.Base >= 0 && l.archiveIn(args[0]) == nil {
		b.name = plan.Holdings[plan.Base].Name
	}
	return b, nil
}
