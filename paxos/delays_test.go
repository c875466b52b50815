package paxos

import "testing"

func TestDelayGrowsAfterDuplicateAndLateReplies(t *testing.T) {
	d := NewDelays(30)
	for times, want := range []int{30, 30, 60, 90, 90, 90} {
		if got := d.Wait(times); got != want {
			t.Errorf("sent %d times it waits %d ticks, not %d", times, got, want)
		}
	}
	if got := d.Wait(1000); got != 90 {
		t.Errorf("sent often it waits %d ticks", got)
	}
	d.Note(50)
	d.Note(1)
	if got := d.Wait(1); got < 30+40 || got > 30+50 {
		t.Errorf("one was answered after 50 ticks, and it waits %d", got)
	}
	for range 100 {
		d.Note(1)
	}
	if got := d.Wait(1); got != 31 {
		t.Errorf("all are answered at once again, and it waits %d ticks", got)
	}
	d.Note(100_000)
	if got := d.Wait(9); got != 90+90 {
		t.Errorf("however late answers are, it does not wait %d ticks", got)
	}
	for range 10 {
		d.Note(1)
	}
	if got := d.Wait(1); got > 30+30 {
		t.Errorf("10 answers after a very late one it still waits %d ticks", got)
	}
}
