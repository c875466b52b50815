package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"filippo.io/age"

	"paxos/internal/disk/backups"
	"paxos/paxos"
)

// anyPrefix begins the names of an archive's files, and of separate backups.
const anyPrefix = "paxos-"

// ErrWasEncrypted is the refusal of a writer that does not encrypt.
var ErrWasEncrypted = errors.New("this command would store values in clear")

// Destination is a place (a directory or a bucket) that is open for a writer of single, periodic or continuous
// backups. It owns the rule that no writer in clear follows one that encrypts: see Admit.
type Destination struct {
	backups.Place
	// Recipients are the keys to which the writer encrypts, if any.
	Recipients []age.Recipient
	anew       bool // the user accepts the encrypted files that are there at the start

	// encrypts maps a Timeline to whether it is encrypted, which never changes.
	encrypts sync.Map
	// admitted maps a cluster's id to the *usage of its encrypted files when the writer was first admitted.
	admitted sync.Map
}

// OpenDestination opens the place at an address for writing. It sends no request.
func OpenDestination(address string, s3 backups.S3, recipients []age.Recipient, anew bool) (*Destination, error) {
	place, err := backups.At(address, s3)
	return &Destination{Place: place, Recipients: recipients, anew: anew}, err
}

// Admit returns ErrWasEncrypted if the writer must not store a cluster's values. It lists the place, so call it before
// each large file, and again before that file is committed.
//
// The first call refuses a writer in clear if the cluster's newest file is encrypted. It also does so if the newest
// full backup is, because a follower in clear may have stored more segments before it noticed the other writer. With
// anew, the first call refuses nothing. Later calls refuse the writer if any encrypted file has appeared since,
// whatever the clocks say.
func (d *Destination) Admit(ctx context.Context, cluster paxos.ClusterID) error {
	if len(d.Recipients) > 0 {
		return nil
	}
	_, err := d.list(ctx, cluster)
	return err
}

// list returns the files of a cluster's archive, and refuses as Admit does.
func (d *Destination) list(ctx context.Context, cluster paxos.ClusterID) (Catalog, error) {
	entries, err := backups.Files(ctx, d.Place, anyPrefix)
	if err != nil {
		return nil, err
	}
	return d.admit(ctx, cluster, entries)
}

// admit is like list, for a caller that has listed the place.
func (d *Destination) admit(ctx context.Context, cluster paxos.ClusterID, entries []backups.Entry) (Catalog, error) {
	catalog := CatalogOf(entries).Of(cluster)
	if len(d.Recipients) > 0 {
		return catalog, nil
	}
	encrypted, plain, err := d.usageOf(ctx, cluster, catalog, backups.ParseBackups(entries))
	if err != nil {
		return nil, err
	}
	before, isAdmitted := d.admitted.Load(cluster)
	if isAdmitted && encrypted.hasGrownSince(before.(*usage)) ||
		!isAdmitted && !d.anew && encrypted.isNewerThan(plain) {
		return nil, fmt.Errorf("the cluster's latest backups in %s are encrypted, and %w", d.Address(""),
			ErrWasEncrypted)
	}
	d.admitted.LoadOrStore(cluster, encrypted)
	return catalog, nil
}

// needsBaseInClear reports whether the writer is in clear, and an encrypted file of the archive is newer than every
// base in clear. A restore may then choose that file, and ask for a key.
func (d *Destination) needsBaseInClear(ctx context.Context, cluster paxos.ClusterID, catalog Catalog) (bool, error) {
	if len(d.Recipients) > 0 {
		return false, nil
	}
	encrypted, plain, err := d.usageOf(ctx, cluster, catalog, nil)
	return err == nil && encrypted.newestFile.After(plain.newestFullBackup), err
}

// usage sums up a cluster's encrypted files, or its files in clear.
type usage struct {
	newestFile, newestFullBackup time.Time
	// ends has the time of each separate backup, by name, and of each timeline's newest file, by id.
	ends map[string]time.Time
}

func (u *usage) add(series string, t time.Time, isFullBackup bool) {
	u.ends[series], u.newestFile = maxTime(u.ends[series], t), maxTime(u.newestFile, t)
	if isFullBackup {
		u.newestFullBackup = maxTime(u.newestFullBackup, t)
	}
}

func (u *usage) isNewerThan(other *usage) bool {
	return u.newestFile.After(other.newestFile) || u.newestFullBackup.After(other.newestFullBackup)
}

func (u *usage) hasGrownSince(before *usage) bool {
	for series, end := range u.ends {
		if end.After(before.ends[series]) {
			return true
		}
	}
	return false
}

// usageOf sorts a cluster's files by whether they are encrypted. It ignores a file in clear that is dated in the
// future, because that file would hide all encrypted files until then.
func (d *Destination) usageOf(ctx context.Context, cluster paxos.ClusterID, catalog Catalog,
	separate []backups.Backup) (encrypted, plain *usage, _ error) {
	encrypted, plain = &usage{ends: map[string]time.Time{}}, &usage{ends: map[string]time.Time{}}
	future := maxTime(time.Now(), d.Clock().Date).Add(ClockSlack)
	add := func(isEncrypted bool, series string, t time.Time, isFullBackup bool) {
		if isEncrypted {
			encrypted.add(series, t, isFullBackup)
		} else if t.Before(future) {
			plain.add(series, t, isFullBackup)
		}
	}
	for _, b := range separate {
		if b.Cluster == cluster {
			add(strings.HasSuffix(b.Name, backups.EncryptedSuffix), b.Name, b.Time, true)
		}
	}
	for _, files := range catalog.timelines() {
		isEncrypted, err := d.isEncrypted(ctx, files)
		if err != nil {
			return nil, nil, err
		}
		for _, f := range files {
			add(isEncrypted, f.ID, f.Time, f.IsBase)
		}
	}
	return encrypted, plain, nil
}

// isEncrypted reports whether a timeline's files are encrypted, which their names do not show. It asks the last file
// that can tell. A base that seems to be in clear cannot, because its first bytes may be damaged.
func (d *Destination) isEncrypted(ctx context.Context, timeline Catalog) (bool, error) {
	if known, ok := d.encrypts.Load(timeline[0].Timeline); ok {
		return known.(bool), nil
	}
	reader := Reader{Place: d.Place}
	for _, f := range slices.Backward(timeline.Where(func(f *File) bool { return f.Damage == "" })) {
		var isEncrypted bool
		var segment *Segment
		var err error
		if f.IsBase {
			isEncrypted, err = backups.IsEncrypted(ctx, d.Place, f.Name())
		} else if segment, err = reader.Check(ctx, f); err == nil {
			isEncrypted = segment.recipientsID != ""
		}
		switch err = reader.asDamage(ctx, f, err); {
		case err == nil && (isEncrypted || !f.IsBase):
			d.encrypts.Store(f.Timeline, isEncrypted)
			return isEncrypted, nil
		case err != nil && !errors.As(err, new(*DamageError)):
			return false, err
		}
	}
	return false, nil
}
