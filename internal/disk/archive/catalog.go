package archive

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unique"

	"paxos/internal/disk/backups"
	"paxos/paxos"
)

// An archive is a set of files in a place: a directory or a bucket. A follower (paxosctl backup --follow) writes them.
// The file names are the only index, and this file parses and sorts them.

const (
	namePrefix = "paxos-archive-"
	// BaseSuffix ends the name of a base, which is a full backup.
	BaseSuffix    = ".base"
	segmentSuffix = ".log"
	// forkSuffix ends the id of a timeline that began because the cluster's log contradicted the archive.
	forkSuffix = "x"
)

// Timeline identifies a series of files that successive followers have written as one continuous log.
type Timeline struct {
	Cluster paxos.ClusterID `json:"cluster"`
	ID      string          `json:"timeline"`
}

func (t Timeline) isFork() bool { return strings.HasSuffix(t.ID, forkSuffix) }

// File describes a base (a full backup) or a segment (a range of log entries) by the fields of its name.
type File struct {
	Timeline
	// Writer is a random id, so that no name is written twice. Era is a hash that identifies the log up to slot Last
	// (see eraOf), or "".
	Writer, Era string
	// First and Last are the slots that the file covers. First is 1 for a base, and Last + 1 for a mark (see IsMark).
	First, Last paxos.Slot
	// Time is at or after the moment at which the value of slot Last was proposed, if the writer's clock was right.
	Time time.Time
	Size int64
	// Damage says why the file cannot be used, or is empty.
	Damage string
	IsBase bool
	// isSuspect means that Damage comes from the listing, and not from reading the file. hasDamageNote means that a
	// reader has stored a small file beside this one, which records the damage.
	isSuspect, hasDamageNote bool

	// isUnverifiable marks a base that the follower cannot check. It may be intact, but pruning does not rely on it.
	isUnverifiable bool

	correctedTime *time.Time // set by Survey if Time is wrong
}

// IsMark reports whether the file is a mark: a segment without entries, which records that the log was idle until Time.
func (f *File) IsMark() bool { return f.First > f.Last }

// EffectiveTime returns Time, or the time of a later file if Catalog.Survey has found that the writer's clock was
// wrong.
func (f *File) EffectiveTime() time.Time { return *cmp.Or(f.correctedTime, &f.Time) }

// IsMistimed reports whether Survey has found that the writer's clock was wrong.
func (f *File) IsMistimed() bool { return f.correctedTime != nil }

// eraOf returns a short hash that identifies the log up to a slot, or "" if h does not cover that slot.
func eraOf(h *paxos.History, slot paxos.Slot) string {
	if era, known := h.At(slot); known && era.Sum != 0 {
		return fmt.Sprintf("%016x", uint64(era.Sum))
	}
	return ""
}

// Name returns the file's name in its place.
func (f *File) Name() string {
	suffix := segmentSuffix
	if f.IsBase {
		suffix = BaseSuffix
	}
	if f.Era != "" {
		suffix = "." + f.Era + suffix
	}
	return fmt.Sprintf("%s%s-%s-%d-%d-%s-%s%s", namePrefix, f.Cluster, f.ID, f.First, f.Last,
		f.Time.UTC().Format(backups.TimeForm), f.Writer, suffix)
}

func parseName(name string) (_ *File, ok bool) {
	stem, isBase := strings.CutSuffix(name, BaseSuffix)
	fields := strings.Split(strings.TrimPrefix(strings.TrimSuffix(stem, segmentSuffix), namePrefix), "-")
	if len(fields) != 6 {
		return nil, false
	}
	// Parse errors are ignored here: they make f.Name() differ from name, which is checked below.
	f := &File{IsBase: isBase}
	_ = f.Cluster.UnmarshalText([]byte(fields[0]))
	first, _ := strconv.ParseUint(fields[2], 10, 63)
	last, _ := strconv.ParseUint(fields[3], 10, 63)
	f.Time, _ = time.Parse(backups.TimeForm, fields[4])
	f.First, f.Last = paxos.Slot(first), paxos.Slot(last)
	writer, era, _ := strings.Cut(fields[5], ".")
	// Intern the substrings, so that they do not keep the whole name in memory.
	f.ID, f.Writer, f.Era = unique.Make(fields[1]).Value(), unique.Make(writer).Value(), unique.Make(era).Value()
	return f, f.Name() == name && first > 0 && first <= last+1
}

// Catalog lists the files of an archive. Each Catalog or Survey that is derived from it shares its *File values.
type Catalog []*File

// List returns the catalog of a place.
func List(ctx context.Context, p backups.Place) (Catalog, error) {
	entries, err := backups.Files(ctx, p, namePrefix)
	return CatalogOf(entries), err
}

// CatalogOf returns the catalog of a listing. It skips entries that are not named like archive files.
func CatalogOf(entries []backups.Entry) (c Catalog) {
	for _, e := range entries {
		f, ok := parseName(e.Name)
		if !ok {
			continue
		}
		switch f.Size, f.hasDamageNote = e.Size, e.Damaged; {
		case e.Size == 0:
			f.Damage = "it is empty"
		case e.Cold:
			f.Damage, f.isSuspect = "it is in cold storage", true
		case e.Damaged:
			f.Damage, f.isSuspect = "it was found damaged, or could not be read", true
		case e.Unverified:
			f.Damage, f.isSuspect = "it was stored, but not read back", true
		}
		c = append(c, f)
	}
	return c
}

// IgnoreSuspicions clears the damage that is known only from the listing. It is for a caller that reads each file
// completely before it relies on the file.
func (c Catalog) IgnoreSuspicions() {
	for _, f := range c {
		if f.isSuspect {
			f.Damage = ""
		}
	}
}

// WithoutDamage returns copies of the files with Damage cleared.
func (c Catalog) WithoutDamage() (copies Catalog) {
	for _, f := range c {
		copies = append(copies, new(*f))
		copies.lastFile().Damage = ""
	}
	return copies
}

// Of returns the files of one cluster.
func (c Catalog) Of(cluster paxos.ClusterID) Catalog {
	return c.Where(func(f *File) bool { return f.Cluster == cluster })
}

// Where returns the files for which keep holds.
func (c Catalog) Where(keep func(*File) bool) Catalog {
	return slices.DeleteFunc(slices.Clone(c), func(f *File) bool { return !keep(f) })
}

// Clusters returns the clusters that have files, in the order of their newest files.
func (c Catalog) Clusters() (all []paxos.ClusterID) {
	newest := map[paxos.ClusterID]time.Time{}
	for _, f := range c {
		if _, known := newest[f.Cluster]; !known {
			all = append(all, f.Cluster)
		}
		newest[f.Cluster] = maxTime(newest[f.Cluster], f.Time)
	}
	slices.SortFunc(all, func(a, b paxos.ClusterID) int { return newest[a].Compare(newest[b]) })
	return all
}

// compareByLastSlot orders files by their last slots, and then by their times.
func compareByLastSlot(a, b *File) int {
	return cmp.Or(cmp.Compare(a.Last, b.Last), a.Time.Compare(b.Time))
}

// timelines returns the files of each timeline, sorted by last slot. The longest timeline comes first.
func (c Catalog) timelines() (all []Catalog) {
	index := map[Timeline]int{}
	for _, f := range c {
		if _, known := index[f.Timeline]; !known {
			index[f.Timeline], all = len(all), append(all, nil)
		}
		all[index[f.Timeline]] = append(all[index[f.Timeline]], f)
	}
	for _, files := range all {
		slices.SortFunc(files, compareByLastSlot)
	}
	slices.SortFunc(all, func(a, b Catalog) int {
		return cmp.Or(compareByLastSlot(b.lastFile(), a.lastFile()), cmp.Compare(a[0].ID, b[0].ID))
	})
	return all
}

// lastFile returns the last file. The catalog must not be empty.
func (c Catalog) lastFile() *File { return c[len(c)-1] }

func maxTime(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

func minTime(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
