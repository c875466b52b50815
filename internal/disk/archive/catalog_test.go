package archive

import (
	"testing"
	"time"

	"paxos/paxos"
)

var timeline = Timeline{paxos.ClusterID{1}, "0a"}

// timeOf returns the time of a slot. In these tests, one slot is chosen each second.
func timeOf(slot paxos.Slot) time.Time { return time.Unix(int64(slot), 0).UTC() }

func base(last paxos.Slot) *File {
	return &File{Timeline: timeline, IsBase: true, First: 1, Last: last, Time: timeOf(last)}
}

func segment(first, last paxos.Slot) *File {
	return &File{Timeline: timeline, First: first, Last: last, Time: timeOf(last)}
}

func TestParseNameAcceptsOnlyArchiveNames(t *testing.T) {
	for _, f := range append(in("0ax", "e1", base(7)), base(7), segment(3, 9), segment(1, 0)) {
		if got, ok := parseName(f.Name()); !ok || *got != *f {
			t.Errorf("%s is read as %+v, %v", f.Name(), got, ok)
		}
	}
	for _, name := range []string{base(7).Name() + ".bak", "copy of " + base(7).Name(), segment(9, 3).Name(),
		"paxos-"} {
		if _, ok := parseName(name); ok {
			t.Errorf("%s was accepted", name)
		}
	}
}

// in moves files to a timeline and an era.
func in(id, era string, files ...*File) Catalog {
	for _, f := range files {
		f.ID, f.Era = id, era
	}
	return files
}

func names(c Catalog) (all []string) {
	for _, f := range c {
		all = append(all, f.Name()+" "+f.Damage)
	}
	return all
}
