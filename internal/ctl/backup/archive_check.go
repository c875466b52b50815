package backup

import (
	"context"
	"errors"
	"slices"
	"sync"

	"paxos/internal/disk/archive"
	"paxos/internal/disk/backups"
	"paxos/internal/disk/snapshot"
)

const (
	// checksAtOnce is how many segments are checked at once.
	checksAtOnce = 8
	// toldDamage is how many damaged files are named while a command goes round them.
	toldDamage = 10
)

// unreadableError says that a source could not be read, as opposed to this host's own temporary files.
type unreadableError struct{ error }

func (e unreadableError) Unwrap() error { return e.error }

// isSourceFault reports whether loading a backup has failed because of that file.
func isSourceFault(err error) bool {
	return errors.As(err, new(*snapshot.DamageError)) || errors.As(err, new(unreadableError)) ||
		errors.Is(err, errUndecryptable) || errors.Is(err, errNotBackup)
}

// judge takes the result of reading a file of an archive. It returns only the errors that other files would have too.
func (l *loader) judge(ctx context.Context, a *openPlace, f *archive.File, result error) error {
	lacksKey := errors.Is(result, backups.ErrEncrypted)
	if lacksKey && len(a.Identities) == 0 {
		return result
	}
	damage, err := a.Judge(ctx, f, result)
	if damage == nil {
		return err
	}
	if a.damaged++; a.damaged <= toldDamage {
		progress(l.Printer, "%v", damage)
	}
	if lacksKey {
		a.lacksKey = damage
	}
	if lacksKey && !f.IsBase { // a base with a damaged header looks the same, but a segment has passed its checksum
		for _, other := range a.catalog.Where(func(other *archive.File) bool { return other.Timeline == f.Timeline }) {
			other.Damage = f.Damage
		}
	}
	return nil
}

// judgeBase is judge for the result of loading a base.
func (l *loader) judgeBase(ctx context.Context, a *openPlace, base *archive.File, result error) error {
	if result != nil && !isSourceFault(result) && !errors.Is(result, backups.ErrEncrypted) {
		return result
	}
	return l.judge(ctx, a, base, result)
}

// checkSegments verifies the segments that are not known to be intact or damaged. With opens, it also verifies that an
// identity opens them.
func (l *loader) checkSegments(ctx context.Context, a *openPlace, files archive.Catalog, opens bool,
	checked func(bytes int)) error {
	for some := range slices.Chunk(files, checksAtOnce) {
		var checking sync.WaitGroup
		segments, results := make([]*archive.Segment, len(some)), make([]error, len(some))
		for i, f := range some {
			if _, known := a.checked[f]; !known && f.Damage == "" {
				checking.Go(func() {
					if segments[i], results[i] = a.Check(ctx, f); results[i] == nil && opens {
						results[i] = a.CanOpen(segments[i])
					}
				})
			}
		}
		checking.Wait()
		for i, f := range some {
			if results[i] == nil && segments[i] != nil {
				a.checked[f] = segments[i].Revision
				checked(int(f.Size))
			} else if f.Damage == "" {
				if err := l.judge(ctx, a, f, results[i]); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
