package paxos_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"paxos/paxos"
)

// life returns what an acceptor reports with a message: it is in its start number starts, with the random id run. Its
// journal had began records at that start, and has position records now. Lives.Hear reports whether such a message
// counts. It refuses a disk whose reports show that it was rolled back or copied.
func life(starts paxos.Number, run paxos.StartID, began, position paxos.Number) paxos.Life {
	return paxos.Life{Starts: starts, Run: run, Began: began, Position: position}
}

func TestLivesOfOneDiskAreAcceptedInAnyOrder(t *testing.T) {
	for name, c := range map[string]struct {
		lives []paxos.Life
		count []bool
	}{
		"a growing journal": {[]paxos.Life{life(1, 7, 0, 0), life(1, 7, 0, 5), life(1, 7, 0, 9)},
			[]bool{true, true, true}},
		"a restart": {[]paxos.Life{life(1, 7, 0, 5), life(2, 8, 5, 5), life(2, 8, 5, 6)},
			[]bool{true, true, true}},
		"unreported records":      {[]paxos.Life{life(1, 7, 0, 5), life(2, 8, 6, 6)}, []bool{true, true}},
		"starts without messages": {[]paxos.Life{life(1, 7, 0, 5), life(9, 8, 5, 5)}, []bool{true, true}},
		"reordered within a start": {[]paxos.Life{life(1, 7, 0, 5), life(1, 7, 0, 3), life(1, 7, 0, 5),
			life(2, 8, 5, 5)}, []bool{true, true, true, true}},
		"late, from the last start": {[]paxos.Life{life(2, 8, 5, 9), life(1, 7, 0, 5), life(2, 8, 5, 7)},
			[]bool{true, false, true}},
		"late, from earlier starts": {[]paxos.Life{life(4, 8, 5, 9), life(2, 6, 1, 5), life(1, 7, 0, 1),
			life(4, 8, 5, 9)}, []bool{true, false, false, true}},
		"a start count of zero": {[]paxos.Life{{}, life(0, 7, 0, 99), life(1, 7, 0, 0)},
			[]bool{false, false, true}},
	} {
		var l paxos.Lives
		for i, message := range c.lives {
			if got := l.Hear("a1", 11, message); got != c.count[i] {
				t.Errorf("%s: message %d counts: %v", name, i+1, got)
			}
		}
		if why := l.Why("a1", 11); why != "" {
			t.Errorf("%s: refused: %s", name, why)
		}
	}
}

func TestDiskThatContradictsItselfIsRefusedPermanently(t *testing.T) {
	for name, c := range map[string]struct {
		before []paxos.Life
		life   paxos.Life
		want   string
	}{
		"one state was started twice": {[]paxos.Life{life(3, 7, 5, 5)}, life(3, 8, 5, 5),
			"start 3 is both run 0000000000000007 and run 0000000000000008"},
		"an old image was put back": {[]paxos.Life{life(3, 7, 5, 9)}, life(4, 8, 8, 8),
			"it had 9 records before, and 8 when start 4 began"},
		"an old image that has grown": {[]paxos.Life{life(3, 7, 5, 9)}, life(4, 8, 8, 20),
			"it had 9 records before, and 8 when start 4 began"},
		"an old image after a late message": {[]paxos.Life{life(3, 7, 5, 9), life(3, 7, 5, 6)}, life(4, 8, 8, 8),
			"it had 9 records before"},
		"an old image after a restart": {[]paxos.Life{life(3, 7, 5, 9), life(4, 8, 9, 9)}, life(5, 9, 8, 8),
			"it had 9 records before"},
		"the original writes after a copy started": {[]paxos.Life{life(4, 8, 9, 9)}, life(3, 7, 5, 10),
			"start 3 has 10 records, and start 4 began with 9"},
		"the copy has written more": {[]paxos.Life{life(4, 8, 9, 30)}, life(3, 7, 5, 10),
			"start 3 has 10 records, and start 4 began with 9"},
	} {
		var l paxos.Lives
		for _, message := range c.before {
			if !l.Hear("a1", 11, message) {
				t.Errorf("%s: %+v does not count", name, message)
			}
		}
		if l.Hear("a1", 11, c.life) || !strings.Contains(l.Why("a1", 11), c.want) {
			t.Errorf("%s: %q", name, l.Why("a1", 11))
		}
		for _, message := range append(c.before, c.life, life(99, 1, 1<<40, 1<<40)) {
			if l.Hear("a1", 11, message) {
				t.Errorf("%s: %+v counts again", name, message)
			}
		}
		if got := l.Why("a1", 11); !strings.Contains(got, c.want) {
			t.Errorf("%s: the reason became %q", name, got)
		}
	}
}

func TestLivesOfDifferentDisksAreIndependent(t *testing.T) {
	var l paxos.Lives
	l.Hear("a1", 11, life(1, 7, 0, 5))
	l.Hear("a1", 11, life(1, 8, 0, 5))
	for _, disk := range []paxos.StoreOf{{Acceptor: "a2", Store: 12}, {Acceptor: "a1", Store: 21},
		{Acceptor: "a2", Store: 11}} {
		if l.Why(disk.Acceptor, disk.Store) != "" || !l.Hear(disk.Acceptor, disk.Store, life(1, 9, 0, 0)) {
			t.Errorf("%+v is refused because of another disk", disk)
		}
	}
	want := []paxos.Clone{{Node: "a1", Why: l.Why("a1", 11)}}
	if diff := cmp.Diff(want, l.Clones(memberDisks)); diff != "" {
		t.Error(diff)
	}
	if got := new(paxos.Lives).Clones(memberDisks); got == nil || len(got) > 0 {
		t.Errorf("clones before any message: %v", got)
	}
}

// fakeDisk counts starts and records, as a real disk does.
type fakeDisk struct {
	starts, records paxos.Number
	current         paxos.Life
}

var lastRunID paxos.StartID

func (d *fakeDisk) start() {
	d.starts++
	lastRunID++
	d.current = life(d.starts, lastRunID, d.records, d.records)
}

func (d *fakeDisk) write(n int) paxos.Life {
	d.records += paxos.Number(n)
	d.current.Position = d.records
	return d.current
}

// Once a disk and its copy have both written, no observer counts messages from both histories, in
// any order and whichever message it sees first.
func TestTwoHistoriesOfADiskAreNeverBothCounted(t *testing.T) {
	refused := 0
	rapid.Check(t, func(t *rapid.T) {
		var disk fakeDisk
		disk.start()
		for range rapid.IntRange(0, 4).Draw(t, "before") {
			if disk.write(rapid.IntRange(0, 2).Draw(t, "records")); rapid.Bool().Draw(t, "restart") {
				disk.start()
			}
		}
		image, common := disk, disk.records
		image.start()
		if rapid.Bool().Draw(t, "the first is started again too") {
			disk.start()
		}
		var lives [2][]paxos.Life
		for i, d := range []*fakeDisk{&disk, &image} {
			for range rapid.IntRange(1, 4).Draw(t, "messages") {
				lives[i] = append(lives[i], d.write(rapid.IntRange(1, 3).Draw(t, "records")))
			}
		}
		var l paxos.Lives
		var counted [2]bool
		for n := range rapid.IntRange(2, 12).Draw(t, "heard") {
			i := rapid.IntRange(0, 1).Draw(t, "which")
			message := rapid.SampledFrom(lives[i]).Draw(t, "message")
			if message.Position > common && l.Hear("a1", 11, message) {
				counted[i] = true
			}
			if counted[0] && counted[1] {
				t.Fatalf("after %d messages both histories have counted: %+v", n+1, lives)
			}
		}
		if l.Why("a1", 11) != "" {
			refused++
		}
	})
	if refused < 30 {
		t.Errorf("only %d disks were refused", refused)
	}
}
