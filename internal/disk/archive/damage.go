package archive

import (
	"context"
	"errors"
	"io/fs"

	"paxos/internal/disk/backups"
	"paxos/internal/disk/snapshot"
)

var errNewer = errors.New("is intact, but from a newer release: read it with that one")

// DamageError says that a file of an archive cannot be used. Others may make up for it.
type DamageError struct {
	File *File
	Err  error
}

func (e *DamageError) Error() string { return e.File.Name() + " cannot be used: " + e.why() }

func (e *DamageError) Unwrap() error { return e.Err }

func (e *DamageError) why() string {
	switch {
	case errors.Is(e.Err, fs.ErrNotExist):
		return "it is gone"
	case errors.As(e.Err, new(*snapshot.DamageError)):
		return "it is damaged or cut off"
	}
	return e.Err.Error()
}

// isForOthers reports whether another reader would meet the same failure, and cannot see it in a listing.
func (e *DamageError) isForOthers() bool {
	lacksRight := errors.Is(e.Err, backups.ErrRefused) && !errors.Is(e.Err, backups.ErrCold)
	return !lacksRight && !errors.Is(e.Err, backups.ErrEncrypted) && !errors.Is(e.Err, fs.ErrNotExist)
}

// blame turns a failure to read a file into a *DamageError, unless other files would fail too.
func (r Reader) blame(ctx context.Context, f *File, err error) error {
	isNewer := errors.Is(err, errNewer) || errors.As(err, new(*snapshot.UnknownError))
	if isNewer || errors.As(err, new(*DamageError)) || !backups.IsOfFile(ctx, r.Place, err) {
		return err
	}
	return &DamageError{f, err}
}

// Judge takes the result of reading a file. Any failure of that one file is damage: Judge returns it, sets File.Damage,
// and leaves a note in the place. Other failures are returned as err. Calls for different files may be concurrent.
func (r Reader) Judge(ctx context.Context, f *File, result error) (damage *DamageError, err error) {
	err = r.blame(ctx, f, result)
	damage, isDamaged := errors.AsType[*DamageError](err)
	if !isDamaged {
		return nil, err
	}
	if f.Damage = damage.why(); damage.isForOthers() && !f.isNoted {
		// Reading needs no right to write. Without the note, each reader finds the damage itself.
		f.isNoted = backups.NoteDamage(ctx, r.Place, f.Name(), f.Damage) == nil
	}
	return damage, nil
}

// Acquit removes the notes of a file that was just read whole, as far as the place allows that.
func (r Reader) Acquit(ctx context.Context, f *File) {
	if f.isDoubted && f.Damage == "" {
		f.isDoubted = backups.NoteIntact(ctx, r.Place, f.Name()) != nil
	}
}
