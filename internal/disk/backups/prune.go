package backups

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"paxos/internal/disk/snapshot"
	"paxos/paxos"
)

// Backup is a file with a backup's name, and the facts from its header and trailer.
type Backup struct {
	Entry
	Cluster paxos.ClusterID
	Time    time.Time
	Slot    paxos.Slot // the last slot that it includes; 0 if that is unknown, or the file is not this cluster's
	// Encrypted means that the file is encrypted, so only its beginning was checked, and Slot is unknown.
	Encrypted bool
	// Damage is the defect that was found, or nil. Only the header and the trailer are checked: the rest was verified
	// when the file was stored.
	Damage error
	// ReadError says why the file cannot be read, for example because it is in cold storage.
	ReadError error
}

// IsGood reports whether Inspect has found nothing wrong.
func (b *Backup) IsGood() bool { return b.Damage == nil && b.ReadError == nil }

// Backups returns a cluster's backups in a place (a directory or a bucket), oldest first. The zero cluster selects all
// clusters. Files with other names are left out.
func Backups(ctx context.Context, p Place, cluster paxos.ClusterID) ([]Backup, error) {
	list, err := listBackups(ctx, p, cluster)
	if err != nil {
		return nil, err
	}
	existing := list[:0]
	for _, b := range list {
		err := b.Inspect(ctx, p)
		if errors.Is(err, fs.ErrNotExist) {
			continue // it was removed since the listing
		}
		if err != nil {
			return nil, err
		}
		existing = append(existing, b)
	}
	return existing, nil
}

// Newest returns the newest good backup of a cluster, or the zero Backup.
func Newest(ctx context.Context, p Place, cluster paxos.ClusterID) (Backup, error) {
	list, err := listBackups(ctx, p, cluster)
	if err != nil {
		return Backup{}, err
	}
	for _, b := range slices.Backward(list) {
		err := b.Inspect(ctx, p)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return Backup{}, err
		}
		if err == nil && b.IsGood() {
			return b, nil
		}
	}
	return Backup{}, nil
}

// listBackups lists a cluster's backups without reading them.
func listBackups(ctx context.Context, p Place, cluster paxos.ClusterID) ([]Backup, error) {
	prefix := namePrefix
	if !cluster.IsZero() {
		prefix = clusterPrefix(cluster)
	}
	entries, err := Files(ctx, p, prefix)
	return ParseBackups(entries), err
}

// ParseBackups returns the entries that have the name of a backup, the oldest first. It reads no file.
func ParseBackups(entries []Entry) (list []Backup) {
	for _, e := range entries {
		var err error
		b := Backup{Entry: e}
		name := strings.TrimSuffix(e.Name, EncryptedSuffix)
		id, at, _ := strings.Cut(strings.TrimSuffix(strings.TrimPrefix(name, namePrefix), nameSuffix), "-")
		if b.Time, err = time.Parse(TimeForm, at); err != nil || b.Cluster.UnmarshalText([]byte(id)) != nil {
			continue
		}
		if NameOf(b.Cluster, b.Time) == name {
			list = append(list, b)
		}
	}
	slices.SortStableFunc(list, func(a, b Backup) int { return a.Time.Compare(b.Time) })
	return list
}

// Inspect reads the header and the trailer. It fails only if the file is gone or the place does not answer: one bad
// file must not keep the others from being listed, restored and removed.
func (b *Backup) Inspect(ctx context.Context, p Place) error {
	err := b.readEnds(ctx, p)
	if !errors.Is(err, fs.ErrNotExist) && IsFileSpecific(ctx, p, err) {
		b.ReadError, err = err, nil
	}
	if b.Unverified && b.Damage == nil {
		b.Damage = errors.New("not verified: it was stored, but not read back")
	}
	return err
}

func (b *Backup) readEnds(ctx context.Context, p Place) error {
	f, err := p.Peek(ctx, b.Name)
	if err != nil {
		return err
	}
	defer f.Close()
	if strings.HasSuffix(b.Name, EncryptedSuffix) {
		return b.readEncrypted(f)
	}
	h, _, err := snapshot.ReadEnds(f, f.Size, p.Address(b.Name))
	switch {
	case errors.As(err, new(*snapshot.DamageError)), errors.As(err, new(*snapshot.UnknownError)):
		b.Damage = err
	case err != nil:
		return err
	}
	if h.Slot != 0 && h.Cluster != b.Cluster {
		b.Damage = fmt.Errorf("%s: it is a backup of the cluster %s", p.Address(b.Name), h.Cluster)
		return nil
	}
	b.Slot = h.Slot
	return nil
}

func (b *Backup) readEncrypted(f *File) (err error) {
	if b.Encrypted, err = isEncrypted(f); err == nil && !b.Encrypted {
		b.Damage = errors.New("it is not encrypted with age, as its name says")
	}
	return err
}

// Prune removes old backups of a cluster, and returns their names. The argument keep is how many good backups to keep,
// counted from the newest. A backup is good if its header and trailer are intact. The argument verified names a backup
// that the caller has just stored and read back, which counts as good without another check.
//
// Prune never removes a file that is unreadable, or does not begin like a backup of this cluster. Nor does it remove
// the verified backup or a newer backup, so concurrent calls always leave a good backup. The zero cluster id is an
// error, because it would select all clusters.
func Prune(ctx context.Context, p Place, cluster paxos.ClusterID, keep int,
	verified string) (removed []string, err error) {
	if cluster.IsZero() {
		return nil, errors.New("cannot remove backups without a cluster id")
	}
	list, err := listBackups(ctx, p, cluster)
	if err != nil {
		return nil, err
	}
	kept, newer := 0, true
	for _, b := range slices.Backward(list) {
		if b.Name == verified {
			kept, newer = kept+1, false
			continue
		}
		err := b.Inspect(ctx, p)
		switch {
		case errors.Is(err, fs.ErrNotExist): // another process has removed it
		case err != nil:
			return removed, err
		case newer, kept < keep:
			if b.IsGood() {
				kept++
			}
		case b.Slot != 0 || b.Encrypted:
			if err := Remove(ctx, p, b.Name); err != nil {
				return removed, err
			}
			removed = append(removed, b.Name)
		}
	}
	return removed, nil
}
