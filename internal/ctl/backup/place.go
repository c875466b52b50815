package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/archive"
	"paxos/internal/disk/backups"
	"paxos/internal/disk/salvage"
	"paxos/paxos"
)

// openPlace is an opened place: a directory or a bucket that holds an archive, separate backups (from backup --to
// without --follow), or both. An archive consists of bases (full backups) and segments (parts of the log). A span is a
// base and the unbroken log after it. A source is anything from which package salvage can build a state.
type openPlace struct {
	archive.Reader
	address string
	// catalog lists the archive's files.
	catalog archive.Catalog
	backups []backups.Backup // the separate backups, oldest first
	// selectedCluster is the cluster that was chosen among several, or zero.
	selectedCluster paxos.ClusterID

	// intact has the files that were checked and found intact. The value is a segment's revision, or 0 if that is
	// unknown.
	intact           map[*archive.File]paxos.Number
	damagedCount     int
	undecryptedBases int          // bases that verify could check only by checksum
	missingKeyErr    error        // from the first file that no key from --identity decrypts
	log              *archive.Log // the log that was opened last
}

func (a *openPlace) close() {
	if a.log != nil {
		a.log.Close()
	}
	a.Place.Close()
}

// now returns the later of this host's clock and the bucket's. Otherwise a host whose clock is behind would think that
// the newest files are from the future.
func (a *openPlace) now() time.Time {
	return slices.MaxFunc([]time.Time{time.Now(), a.Place.Clock().Date}, time.Time.Compare)
}

// survey returns the spans that the archive can restore.
func (a *openPlace) survey() archive.Survey { return a.catalog.Survey(a.now()) }

// archiveIn returns the place of that name if it has an archive, or nil.
func (l *loader) archiveIn(name string) *openPlace {
	if a := l.places[name]; a != nil && len(a.catalog) > 0 {
		return a
	}
	return nil
}

// findPlaces opens those of a command's arguments that are places, and stores them in l.places. If the command has a
// target, an earlier state that --until or --revision names, its only argument must be an archive.
func (l *loader) findPlaces(ctx context.Context, args []string) error {
	l.places = map[string]*openPlace{}
	for _, name := range args {
		if mayBePlace(name) {
			if err := l.findPlace(ctx, name); err != nil {
				return err
			}
		}
	}
	switch {
	case !l.hasTarget():
	case len(args) > 1:
		return exit.Usagef("--until and --revision take one archive, and no other source")
	case l.archiveIn(args[0]) == nil:
		return errNoArchive(args[0])
	}
	return nil
}

func isBucket(name string) bool { return strings.HasPrefix(name, "s3://") }

// findPlace stores the place of that name in l.places, if it has an archive or separate backups.
func (l *loader) findPlace(ctx context.Context, name string) error {
	place, err := backups.At(name, l.s3)
	if err != nil {
		return placeError(err)
	}
	entries, err := backups.Files(ctx, place, "paxos-")
	a := &openPlace{Reader: archive.Reader{Place: place, Identities: l.identities.all}, address: name,
		catalog: archive.CatalogOf(entries), backups: backups.ParseBackups(entries),
		intact: map[*archive.File]paxos.Number{}}
	if err == nil && len(a.catalog)+len(a.backups) > 0 {
		l.places[name] = a
		return nil
	}
	place.Close()
	isFolder := isBucket(name) && strings.HasSuffix(name, "/")
	switch {
	case err == nil && isFolder && !l.hasTarget():
		return errNoBackup(name)
	case errors.Is(err, backups.ErrRefused) && !isFolder && !l.hasTarget():
		// Listing is forbidden, but the name may be a single file that can be read.
		return nil
	}
	return placeError(err)
}

func mayBePlace(name string) bool {
	isFile := slices.Contains([]string{".backup", backups.EncryptedSuffix, archive.BaseSuffix}, path.Ext(name))
	return isDirectory(name) || isBucket(name) && !isFile
}

func errNoArchive(name string) error {
	return exit.Errorf(exit.Usage, "name the place into which paxosctl backup --follow writes; a single backup "+
		"takes no --until, and --revision only as in restore NAME.backup --prefix", "%s is not an archive",
		sourceName(name))
}

func errNoBackup(address string) error {
	return exit.Errorf(exit.NotFound, "paxosctl backup list shows what is there", "%s has no backup that can be used",
		human.Cell(address))
}

// clusters returns the time of each cluster's newest file.
func (a *openPlace) clusters() map[paxos.ClusterID]time.Time {
	ends := map[paxos.ClusterID]time.Time{}
	update := func(id paxos.ClusterID, t time.Time) {
		if t.After(ends[id]) {
			ends[id] = t
		}
	}
	for _, f := range a.catalog {
		update(f.Cluster, f.Time)
	}
	for _, b := range a.backups {
		update(b.Cluster, b.Time)
	}
	return ends
}

// selectCluster keeps only the files of one cluster: the one in --from-cluster, the place's only one, or the running
// one. It never guesses, because unrelated clusters may share a place.
func (l *loader) selectCluster(ctx context.Context, a *openPlace) error {
	wanted, err := l.wantedCluster()
	ends, why := a.clusters(), ""
	if err != nil || len(ends) == 1 && (wanted.IsZero() || wanted == a.selectedCluster) {
		return err
	} else if wanted.IsZero() && l.runningCluster != nil {
		wanted, why = l.runningCluster(ctx), ", which is running; --from-cluster takes another"
	}
	if _, has := ends[wanted]; has {
		l.Inform("%s: taking the files of the cluster %s%s", human.Cell(a.address), wanted, why)
		a.selectedCluster, a.catalog = wanted, a.catalog.Of(wanted)
		a.backups = slices.DeleteFunc(a.backups, func(b backups.Backup) bool { return b.Cluster != wanted })
		return nil
	}
	var list []string
	for id, end := range ends {
		list = append(list, fmt.Sprintf("%s until %s", id, utcTime(end)))
	}
	slices.Sort(list)
	return exit.Errorf(exit.Usage, "nothing was changed; choose one of them with --from-cluster ID",
		"%s has the files of %s: %s", human.Cell(a.address), human.Count(len(ends), "cluster"),
		strings.Join(list, ", "))
}

// useRunningCluster makes selectCluster default to the running cluster, if a place has the files of several.
func (l *loader) useRunningCluster(env *cli.Env) {
	l.s3.Timeout = env.Timeout
	l.runningCluster = func(ctx context.Context) paxos.ClusterID {
		ctx, cancel := context.WithTimeout(ctx, 8*time.Second)
		defer cancel()
		p, err := env.FindCluster(ctx)
		if err != nil {
			return paxos.ClusterID{} // then the user must choose
		}
		defer p.Close()
		id, _ := fetchClusterID(ctx, p) // zero after an error
		return id
	}
}

// needsLoading reports whether a place's separate backups must be read as a stream, because they are in a bucket or
// encrypted. Package salvage reads the plain backups of a directory itself.
func (a *openPlace) needsLoading() bool {
	return len(a.backups) > 0 &&
		(isBucket(a.address) || strings.HasSuffix(a.backups[len(a.backups)-1].Name, backups.EncryptedSuffix))
}

// tryNewestBackup calls load with a place's separate backups, from the newest on, until one can be read. It stops at a
// backup for which isStale holds, and then returns false.
func (l *loader) tryNewestBackup(ctx context.Context, a *openPlace, isStale func(backups.Backup) bool,
	load func(address string) error) (found bool, _ error) {
	for _, b := range slices.Backward(a.backups) {
		address := a.Place.Address(b.Name)
		if err := b.Inspect(ctx, a.Place); errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return false, placeError(err)
		} else if !b.IsGood() {
			l.Note("%s cannot be used: %v", human.Cell(address), cmp.Or(b.Damage, b.ReadError))
			continue
		} else if isStale != nil && isStale(b) {
			break
		}
		l.Inform("taking %s, of the cluster %s", human.Cell(address), b.Cluster)
		err := load(address)
		if !isSourceFault(err) || !backups.IsFileSpecific(ctx, a.Place, err) {
			return true, err
		}
		l.Note("%s", cli.Sentence(err))
	}
	return false, nil
}

// loadNewestBackup loads the newest separate backup that is intact.
func (l *loader) loadNewestBackup(ctx context.Context, a *openPlace) (b *loadedBackup, _ error) {
	found, err := l.tryNewestBackup(ctx, a, nil, func(address string) (err error) {
		b, err = l.loadNamed(ctx, address)
		return err
	})
	if err == nil && !found {
		err = errNoBackup(a.address)
	}
	return b, err
}

// openPlaceSources returns the sources in a place: the archive's base and log, and the newest separate backup unless
// the archive already reaches as far. It leaves out the plain backups of a directory (see needsLoading). isAlone means
// that the command has no other source.
func (l *loader) openPlaceSources(ctx context.Context, a *openPlace, isAlone bool) (sources []*salvage.Source,
	err error) {
	if err := l.selectCluster(ctx, a); err != nil {
		return nil, err
	}
	// Forget the damage that was only guessed from the listing, because each file is read before it is used.
	a.catalog.IgnoreSuspicions()
	if l.hasTarget() {
		return l.archiveSources(ctx, a, l.chooseTarget)
	}
	var end archive.Span
	if len(a.catalog) > 0 {
		if sources, end, err = l.openNewest(ctx, a, isAlone && len(a.backups) == 0); err != nil {
			return nil, err
		}
	}
	if !a.needsLoading() {
		return sources, nil
	}
	isStale := func(b backups.Backup) bool {
		return !b.Encrypted && b.Slot <= end.Last || b.Encrypted && !b.Time.After(end.To)
	}
	_, err = l.tryNewestBackup(ctx, a, isStale, func(address string) error {
		single, err := l.loadAsSource(ctx, address)
		if err == nil {
			sources = append(sources, single)
		}
		return err
	})
	return sources, err
}

// openNewest returns an archive's newest base and all of the log after it, even beyond gaps, which other sources may
// fill. end is the span that they can restore without other sources. If needsBase is set, an archive without a base is
// an error. Unless --allow-older is given, so is an archive whose cluster has since lost writes and gone on with
// another history, of which there is no base.
func (l *loader) openNewest(ctx context.Context, a *openPlace, needsBase bool) (_ []*salvage.Source, end archive.Span,
	_ error) {
	var last selection
	var newest *archive.History
	sources, err := l.archiveSources(ctx, a, func(context.Context, *openPlace) (selection, error) {
		survey := a.survey()
		if newest = survey.Newest(); len(survey.Spans) > 0 {
			last = selectWholeSpan(survey.Spans[len(survey.Spans)-1])
		} else if last = (selection{span: archive.Span{History: newest}}); needsBase {
			return last, errNoBase(a)
		}
		all := last.span.AcrossGaps()
		return selection{all, last.base, all.Last}, nil
	})
	if end = last.span; err != nil {
		return nil, end, err
	} else if last.base != nil {
		l.Inform("the archive ends at %s, %v ago", utcAndLocalTime(end.Latest()),
			time.Since(end.Latest()).Round(time.Second))
	}
	lastKnownSlot := newest.Files[len(newest.Files)-1].Last
	if newest != end.History && newest.Ended.After(end.To) && lastKnownSlot < last.last && !l.allowOlder {
		return nil, end, errNeedsAllowOlder(exit.Failure, "after that, the cluster went on with another history, of "+
			"which the archive has no base")
	}
	log := sources[len(sources)-1]
	log.Chosen = max(log.Chosen, lastKnownSlot) // so that package salvage notices a gap at the end
	return sources, end, nil
}
