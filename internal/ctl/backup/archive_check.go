package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"paxos/internal/disk/archive"
	"paxos/internal/disk/backups"
	"paxos/internal/disk/snapshot"
)

// This file checks the files of an archive: its bases (full backups) and segments (files with consecutive log entries).

const (
	// parallelChecks is how many segments are checked concurrently.
	parallelChecks = 8
	// maxDamageReported is how many damaged files a command names while it skips them.
	maxDamageReported = 10
)

// unreadableError marks a failure to read a source, as opposed to a failure of this host's temporary files.
type unreadableError struct{ error }

func (e unreadableError) Unwrap() error { return e.error }

// isSourceFault reports whether loading a backup failed because of the backup's file itself.
func isSourceFault(err error) bool {
	return errors.As(err, new(*snapshot.DamageError)) || errors.As(err, new(unreadableError)) ||
		errors.Is(err, errUndecryptable) || errors.Is(err, errNotBackup)
}

// recordDamage takes the result of reading a file of an archive. If the file itself is at fault, it marks the file as
// damaged and returns nil. It returns only errors that would affect other files too.
func (l *loader) recordDamage(ctx context.Context, a *openPlace, f *archive.File, result error) error {
	lacksKey := errors.Is(result, backups.ErrEncrypted)
	if lacksKey && len(a.Identities) == 0 {
		if !f.IsBase { // the error of a base has its name
			return fmt.Errorf("%s: %w", sourceName(a.Place.Address(f.Name())), result)
		}
		return result
	}
	damage, err := a.RecordReadResult(ctx, f, result)
	if damage == nil {
		return err
	}
	if a.damagedCount++; a.damagedCount <= maxDamageReported {
		l.Inform("%v", damage)
	}
	if lacksKey {
		a.missingKeyErr = damage
	}
	// A timeline is a series of files that are encrypted to the same keys. So if no key opens a segment, mark its whole
	// timeline. A segment has already passed its checksum here. A base has not, and a damaged header would cause the
	// same error, so a base says nothing about the other files.
	if lacksKey && !f.IsBase {
		for _, other := range a.catalog.Where(func(other *archive.File) bool { return other.Timeline == f.Timeline }) {
			other.Damage = f.Damage
		}
	}
	return nil
}

// recordBaseDamage is like recordDamage, for the result of loading a base. Loading may also fail because of this host's
// temporary files, so it returns such an error without marking the base.
func (l *loader) recordBaseDamage(ctx context.Context, a *openPlace, base *archive.File, result error) error {
	if result != nil && !isSourceFault(result) && !errors.Is(result, backups.ErrEncrypted) {
		return result
	}
	return l.recordDamage(ctx, a, base, result)
}

// checkSegments verifies the segments that are not yet known to be intact or damaged. With checkKeys, it also verifies
// that a key from --identity decrypts them.
func (l *loader) checkSegments(ctx context.Context, a *openPlace, files archive.Catalog, checkKeys bool,
	onChecked func(bytes int)) error {
	for batch := range slices.Chunk(files, parallelChecks) {
		var checking sync.WaitGroup
		segments, results := make([]*archive.Segment, len(batch)), make([]error, len(batch))
		for i, f := range batch {
			if _, known := a.intact[f]; !known && f.Damage == "" {
				checking.Go(func() {
					if segments[i], results[i] = a.Check(ctx, f); results[i] == nil && checkKeys {
						results[i] = a.CanOpen(segments[i])
					}
				})
			}
		}
		checking.Wait()
		for i, f := range batch {
			if results[i] == nil && segments[i] != nil {
				a.intact[f] = segments[i].Revision
				onChecked(int(f.Size))
			} else if f.Damage == "" {
				if err := l.recordDamage(ctx, a, f, results[i]); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
