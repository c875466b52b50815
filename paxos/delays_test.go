package paxos

import "testing"

func TestDelayGrowsAfterDuplicateAndLateReplies(t *testing.T) {
	d := NewDelays(30)
	for times, want := range []int{30, 30, 60, 90, 90, 90} {
		if got := d.Wait(times); got != want {
			t.Errorf("Wait(%d) = %d, want %d", times, got, want)
		}
	}
	if got := d.Wait(1000); got != 90 {
		t.Errorf("Wait(1000) = %d, want 90", got)
	}
	d.Note(50)
	d.Note(1)
	if got := d.Wait(1); got < 30+40 || got > 30+50 {
		t.Errorf("after a reply that took 50 ticks, Wait(1) = %d", got)
	}
	for range 100 {
		d.Note(1)
	}
	if got := d.Wait(1); got != 31 {
		t.Errorf("after many fast replies, Wait(1) = %d, want 31", got)
	}
	d.Note(100_000)
	if got := d.Wait(9); got != 90+90 {
		t.Errorf("after a very late reply, Wait(9) = %d, want the cap of 180", got)
	}
	for range 10 {
		d.Note(1)
	}
	if got := d.Wait(1); got > 30+30 {
		t.Errorf("10 fast replies after a very late one, Wait(1) = %d, want at most 60", got)
	}
}
