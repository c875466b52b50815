//go:build full

package observe

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"paxos/test/support/testutil"
)

func TestFeedNumbersItsChangesAndResyncsAfterAGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := newFeed()
		s := subscribe(t, f)
		defer s.Close()
		begun := time.Now()
		for i := 1; i <= 100; i++ {
			want := fmt.Sprintf("event: change\nid: %d\n", i)
			if i == 1 {
				want = "event: snapshot\nid: 1\n"
			}
			if got := string(<-s.Frames()); !strings.HasPrefix(got, want) {
				t.Fatalf("got %.40q, want %q", got, want)
			}
		}
		if took := time.Since(begun); took < 5*time.Second {
			t.Errorf("100 updates in %v are more than 20 a second", took)
		}
		<-time.After(testutil.Size(5*time.Minute, time.Hour))
		got := string(<-s.Frames())
		if !strings.HasPrefix(got, "event: resync\ndata: {}\n\nevent: snapshot\n") ||
			strings.Count(got, `"accepted"`) != keptEvents {
			t.Errorf("after falling behind: got %d events in %.60q, want a resync and a full snapshot",
				strings.Count(got, `"accepted"`), got)
		}
	})
}
