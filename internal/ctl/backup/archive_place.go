package backup

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/disk/archive"
	"paxos/internal/disk/backups"
	"paxos/internal/disk/salvage"
	"paxos/paxos"
)

// openArchive is a place with an archive.
type openArchive struct {
	archive.Reader
	address   string
	catalog   archive.Catalog
	revisions map[string]paxos.Number // of the segments that were checked, by name; 0 is unknown
	log       *archive.Log            // of the last sources
}

func (a *openArchive) close() {
	if a.log != nil {
		a.log.Close()
	}
	a.Place.Close()
}

// findArchives lists the places among the sources of a command.
func (l *loader) findArchives(ctx context.Context, args []string) error {
	l.archives = map[string]*openArchive{}
	for _, name := range args {
		isFile := slices.Contains([]string{".backup", backups.EncryptedSuffix, archive.BaseSuffix}, path.Ext(name))
		if !isDirectory(name) && (!strings.HasPrefix(name, "s3://") || isFile) {
			continue
		}
		place, err := backups.At(name, l.s3)
		if err != nil {
			return placeError(err)
		}
		catalog, err := archive.List(ctx, place)
		if err == nil && len(catalog) > 0 {
			l.archives[name] = &openArchive{Reader: archive.Reader{Place: place, Identities: l.identities.all},
				address: name, catalog: catalog, revisions: map[string]paxos.Number{}}
			continue
		}
		// The name may be that of a file, which needs no right to list.
		if place.Close(); err != nil && (!errors.Is(err, backups.ErrRefused) || l.hasGoal()) {
			return placeError(err)
		}
	}
	switch {
	case !l.hasGoal():
	case len(args) > 1:
		return exit.Usagef("--until and --revision take one archive, and no other source")
	case len(l.archives) == 0:
		return errNoArchive(args[0])
	}
	return nil
}

func errNoArchive(name string) error {
	return exit.Errorf(exit.Usage, "name the place into which paxosctl backup --follow writes; a single backup has "+
		"one state, and takes no --until or --revision",
		"%s is not an archive", sourceName(name))
}

// narrow keeps the files of one cluster. It never guesses, because unrelated clusters may share a place.
func (l *loader) narrow(a *openArchive, wanted paxos.ClusterID) error {
	clusters := a.catalog.Clusters()
	if len(clusters) == 1 && wanted.IsZero() {
		return nil
	} else if slices.Contains(clusters, wanted) {
		a.catalog = a.catalog.Of(wanted)
		return nil
	}
	var ends []string
	for _, id := range clusters {
		ends = append(ends, fmt.Sprintf("%s until %s", id, utcTime(a.catalog.Of(id).Newest().Time)))
	}
	return exit.Errorf(exit.Usage, "choose one of them with --from-cluster ID",
		"%s has the files of %s: %s", human.Cell(a.address), human.Count(len(clusters), "cluster"),
		strings.Join(ends, ", "))
}

// openArchived returns the sources in a place with an archive. The place may have single backups too. isAlone
// means that the command has no other source.
func (l *loader) openArchived(ctx context.Context, a *openArchive, wanted paxos.ClusterID,
	isAlone bool) ([]*salvage.Source, error) {
	if l.hasGoal() {
		if err := l.narrow(a, wanted); err != nil {
			return nil, err
		}
		return l.archiveSources(ctx, a, l.chooseGoal)
	}
	single, err := backups.Newest(ctx, a.Place, wanted)
	if err != nil {
		return nil, placeError(err)
	}
	if l.hasRunningSources { // the planner refuses the newest cluster if the nodes are of another
		if wanted = a.catalog.Newest().Cluster; single.Time.After(a.catalog.Newest().Time) {
			wanted = single.Cluster
		}
	}
	if single.Name != "" { // it counts among the place's clusters, and is in no span
		a.catalog = append(a.catalog, archive.File{Timeline: archive.Timeline{Cluster: single.Cluster}, IsBase: true,
			Time: single.Time, Damage: "it is a single backup"})
	}
	if err := l.narrow(a, wanted); err != nil {
		return nil, err
	}
	a.catalog = a.catalog.Where(func(f archive.File) bool { return f.First > 0 })
	hasSingle := single.Name != "" && (wanted.IsZero() || single.Cluster == wanted)
	sources, end, err := l.openEnd(ctx, a, isAlone && !hasSingle)
	if err != nil || !hasSingle || !single.Time.After(end) {
		return sources, err
	} else if isDirectory(a.address) && !single.Encrypted {
		return sources, nil // openDirectory adds it
	}
	one, err := l.openBackup(ctx, a.Place.Address(single.Name))
	return append(sources, one), err
}

// openEnd returns an archive's newest base and all of the log after it. end is the last moment that they restore
// without the help of other sources.
func (l *loader) openEnd(ctx context.Context, a *openArchive, needsBase bool) (_ []*salvage.Source, end time.Time,
	_ error) {
	var last selection
	newest := a.catalog.Newest()
	sources, err := l.archiveSources(ctx, a, func(context.Context, *openArchive) (selection, error) {
		if spans := a.catalog.Spans(); len(spans) > 0 {
			last = wholeOf(spans[len(spans)-1])
		} else if last = (selection{span: archive.Span{Timeline: newest.Timeline}}); needsBase {
			return last, errNoBase(a)
		}
		all := a.catalog.AcrossGaps(last.span)
		return selection{all, last.base, all.Last}, nil
	})
	if end = last.span.To; err != nil {
		return nil, end, err
	} else if last.base.IsBase {
		progress(l.Printer, "the archive ends at %s, %v ago", bothTimes(end), time.Since(end).Round(time.Second))
	}
	if newest.Time.After(end) && newest.Last < last.last && newest.Timeline != last.span.Timeline && !l.allowOlder {
		return nil, end, errOlder(exit.Failure, "after that, the cluster went on with another history, of "+
			"which the archive has no base")
	}
	log := sources[len(sources)-1]
	log.Chosen = max(log.Chosen, newest.Last) // after a gap at the end, the planner finds its result too old
	return sources, end, nil
}
