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
		took        time.Duration
		output      string
		wantWarning bool
	}{{time.Second, "table", false}, {3 * time.Second, "table", true}, {3 * time.Second, "value", true}, {3 * time.Second, "json", false}, {3 * time.Second, "ndjson", false}} {
		synctest.Test(t, func(t *testing.T) {
			var stderr bytes.Buffer
			pr := &Printer{Streams: Streams{Err: &stderr}, Format: c.output}
			stop := pr.WarnIfSlow()
			<-time.After(c.took)
			stop()
			if warned := strings.Contains(stderr.String(), "paxosctl explain"); warned != c.wantWarning ||
				strings.Count(stderr.String(), "\n") > 1 {
				t.Errorf("-o %s after %v: stderr = %q, want one warning: %v", c.output, c.took, &stderr, c.wantWarning)
			}
		})
	}
}

// The warning must not appear once the output has begun, however long the rest takes.
func TestWarnIfSlowIsSilentOnceOutputHasBegun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stdout, stderr bytes.Buffer
		pr := &Printer{Streams: Streams{Out: &stdout, Err: &stderr}, Format: "table"}
		stop := pr.WarnIfSlow()
		<-time.After(time.Second)
		_ = pr.Print(nil, func(row func(...any)) { row("the first") })
		<-time.After(time.Minute)
		stop()
		if file, ok := pr.Out.(notifyingWriter); !ok || file.Writer != &stdout {
			t.Error("the wrapper hides the real stdout from IsTerminal")
		}
		if stderr.Len() > 0 || stdout.String() != "the first\n" {
			t.Errorf("stdout = %q, stderr = %q; want only the row on stdout", &stdout, &stderr)
		}
	})
}
