package archive

import (
	"testing"
	"time"

	"paxos/paxos"
)

var testTimeline = Timeline{paxos.ClusterID{1}, "0a"}

// timeOf returns the time of a slot. In these tests, one slot is chosen each second.
func timeOf(slot paxos.Slot) time.Time { return time.Unix(int64(slot), 0).UTC() }

// baseFile returns a base: a full backup of the state after slot last.
func baseFile(last paxos.Slot) *File {
	return &File{Timeline: testTimeline, IsBase: true, First: 1, Last: last, Time: timeOf(last)}
}

// segmentFile returns a segment: a file with the log entries of the slots first to last.
func segmentFile(first, last paxos.Slot) *File {
	return &File{Timeline: testTimeline, First: first, Last: last, Time: timeOf(last)}
}

func TestParseNameAcceptsOnlyArchiveNames(t *testing.T) {
	for _, f := range append(withTimeline("0ax", "e1", baseFile(7)), baseFile(7),
		segmentFile(3, 9), segmentFile(1, 0)) {
		if got, ok := parseName(f.Name()); !ok || *got != *f {
			t.Errorf("parseName(%s) = %+v, %v; want the original file", f.Name(), got, ok)
		}
	}
	for _, name := range []string{baseFile(7).Name() + ".bak", "copy of " + baseFile(7).Name(),
		segmentFile(9, 3).Name(),
		"paxos-"} {
		if _, ok := parseName(name); ok {
			t.Errorf("%s was accepted", name)
		}
	}
}

// withTimeline sets the timeline id and the era of files, and returns them as a catalog. A timeline is a series of
// files that form one continuous log. An era is a hash that identifies the log up to a file's last slot.
func withTimeline(id, era string, files ...*File) Catalog {
	for _, f := range files {
		f.ID, f.Era = id, era
	}
	return files
}

func describeFiles(c Catalog) (all []string) {
	for _, f := range c {
		all = append(all, f.Name()+" "+f.Damage)
	}
	return all
}
