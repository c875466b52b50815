//go:build full

package cli

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestWarnIfSlowWarnsOnceUnlessTheOutputIsJSON(t *testing.T) {
	for _, c := range []struct {
		took   time.Duration
		output string
		told   bool
	}{{time.Second, "table", false}, {3 * time.Second, "table", true}, {3 * time.Second, "value", true}, {3 * time.Second, "json", false}, {3 * time.Second, "ndjson", false}} {
		synctest.Test(t, func(t *testing.T) {
			var stderr bytes.Buffer
			a := &Printer{Streams: Streams{Err: &stderr}, Format: c.output}
			heard := a.WarnIfSlow()
			<-time.After(c.took)
			heard()
			if said := strings.Contains(stderr.String(), "paxosctl explain"); said != c.told || strings.Count(stderr.String(), "\n") > 1 {
				t.Errorf("-o %s, %v: %q", c.output, c.took, &stderr)
			}
		})
	}
}

// The warning must not appear once the output has begun, however long the rest takes.
func TestWarnIfSlowIsSilentOnceOutputHasBegun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stdout, stderr bytes.Buffer
		a := &Printer{Streams: Streams{Out: &stdout, Err: &stderr}, Format: "table"}
		heard := a.WarnIfSlow()
		<-time.After(time.Second)
		_ = a.Print(nil, func(row func(...any)) { row("the first") })
		<-time.After(time.Minute)
		heard()
		if file, ok := a.Out.(notifyingWriter); !ok || file.Writer != &stdout {
			t.Error("whether a person looks at the output cannot be told any more")
		}
		if stderr.Len() > 0 || stdout.String() != "the first\n" {
			t.Errorf("it says %q, and %q", &stdout, &stderr)
		}
	})
}
