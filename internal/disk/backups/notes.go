package backups

import (
	"context"
	"errors"
	"slices"
	"strings"
)

// A note is a small file about another file. Its name is that file's name plus a suffix. Each name is written only
// once, because a bucket with a retention lock allows no file to be replaced or removed.
const (
	// The unverifiedSuffix note is written before a file is committed, and removed after the file was read back. So a
	// kill in between leaves no file that looks good. An empty note counts as absent, because release 6 emptied this
	// note if it could not remove it.
	unverifiedSuffix = ".unverified"
	// A verifiedSuffix note overrides an unverifiedSuffix note that cannot be removed.
	verifiedSuffix = ".verified"
	// A damagedSuffix note overrides both.
	damagedSuffix = ".damaged"
	// A sumSuffix note has the size and checksum of an encrypted file, so that the file can be checked without its key.
	sumSuffix = ".sum"
)

var noteSuffixes = []string{unverifiedSuffix, verifiedSuffix, damagedSuffix, sumSuffix}

// Files lists the files in p, a directory or bucket, whose names begin with prefix. Unlike Place.List, it omits the
// notes, and sets Entry.Unverified and Entry.Damaged from them.
func Files(ctx context.Context, p Place, prefix string) ([]Entry, error) {
	list, err := p.List(ctx, prefix)
	notes := map[string]bool{}
	list = slices.DeleteFunc(list, func(e Entry) bool {
		isNote := slices.ContainsFunc(noteSuffixes, func(s string) bool { return strings.HasSuffix(e.Name, s) })
		if isNote && e.Size > 0 {
			notes[e.Name] = true
		}
		return isNote
	})
	for i := range list {
		e := &list[i]
		e.Unverified = notes[e.Name+unverifiedSuffix] && !notes[e.Name+verifiedSuffix]
		e.Damaged = notes[e.Name+damagedSuffix]
	}
	return list, err
}

// NoteDamage marks a file as unusable for all later listings.
func NoteDamage(ctx context.Context, p Place, name, why string) error {
	return putSmall(ctx, p, name+damagedSuffix, []byte(name+" cannot be used: "+why+"\n"))
}

// NoteIntact marks a file as verified. Call it after the whole file was read.
func NoteIntact(ctx context.Context, p Place, name string) error {
	if err := p.Remove(ctx, name+damagedSuffix); err != nil && !errors.Is(err, ErrRefused) {
		return err
	}
	return noteVerified(ctx, p, name)
}

func noteVerified(ctx context.Context, p Place, name string) error {
	err := p.Remove(ctx, name+unverifiedSuffix)
	if errors.Is(err, ErrRefused) { // a retention lock, or credentials that may not delete
		return putSmall(ctx, p, name+verifiedSuffix, []byte("paxosctl has read "+name+" back\n"))
	}
	return err
}

// Remove removes a file, and then its notes.
func Remove(ctx context.Context, p Place, name string) error {
	if err := p.Remove(ctx, name); err != nil {
		return err
	}
	for _, suffix := range noteSuffixes {
		// A note is newer than its file, so its retention lock ends later. A leftover note does no harm.
		if err := p.Remove(ctx, name+suffix); err != nil && !errors.Is(err, ErrRefused) {
			return err
		}
	}
	return nil
}
