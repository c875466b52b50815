package archive

import (
	"context"
	"errors"
	"io/fs"

	"paxos/internal/disk/backups"
	"paxos/internal/disk/snapshot"
)

// When a reader finds a file of the archive damaged, it stores a damage note: a small file beside the damaged one.
// Other readers see the note in a listing of the place (the directory or bucket), and skip the file.

var errNewer = errors.New("is intact, but from a newer release: read it with that one")

// DamageError says that a file of an archive cannot be used. Other files may cover the same slots.
type DamageError struct {
	File *File
	Err  error
}

func (e *DamageError) Error() string { return e.File.Name() + " cannot be used: " + e.reason() }

func (e *DamageError) Unwrap() error { return e.Err }

func (e *DamageError) reason() string {
	switch {
	case errors.Is(e.Err, fs.ErrNotExist):
		return "it is gone"
	case errors.As(e.Err, new(*snapshot.DamageError)):
		return "it is damaged or cut off"
	}
	return e.Err.Error()
}

// isWorthNoting reports whether the failure needs a damage note: other readers would meet it too, and could not see it
// in a listing. Another reader may have the right or the key that this one lacks, and a listing shows that a file is
// gone. A file in cold storage is refused to every reader, so it does get a note.
func (e *DamageError) isWorthNoting() bool {
	lacksRight := errors.Is(e.Err, backups.ErrRefused) && !errors.Is(e.Err, backups.ErrCold)
	return !lacksRight && !errors.Is(e.Err, backups.ErrEncrypted) && !errors.Is(e.Err, fs.ErrNotExist)
}

// asDamage wraps a failure to read a file in a *DamageError, unless reading other files would fail too.
func (r Reader) asDamage(ctx context.Context, f *File, err error) error {
	isNewer := errors.Is(err, errNewer) || errors.As(err, new(*snapshot.UnknownError))
	if isNewer || errors.As(err, new(*DamageError)) || !backups.IsFileSpecific(ctx, r.Place, err) {
		return err
	}
	return &DamageError{f, err}
}

// RecordReadResult records the result of reading a file. A failure that concerns only this file is damage:
// RecordReadResult returns it, sets File.Damage, and stores a note beside the file. Other failures are returned as err.
// Calls for different files may be concurrent.
func (r Reader) RecordReadResult(ctx context.Context, f *File, result error) (damage *DamageError, err error) {
	err = r.asDamage(ctx, f, result)
	damage, isDamaged := errors.AsType[*DamageError](err)
	if !isDamaged {
		return nil, err
	}
	if f.Damage = damage.reason(); damage.isWorthNoting() && !f.hasDamageNote {
		// Ignore a failure, because a reader may lack the right to write. Each reader then finds the damage itself.
		f.hasDamageNote = backups.NoteDamage(ctx, r.Place, f.Name(), f.Damage) == nil
	}
	return damage, nil
}

// ClearDamageNotes removes the notes of damage from a file that was just read completely, if the place allows that.
func (r Reader) ClearDamageNotes(ctx context.Context, f *File) {
	if f.isSuspect && f.Damage == "" {
		f.isSuspect = backups.NoteIntact(ctx, r.Place, f.Name()) != nil
	}
}
