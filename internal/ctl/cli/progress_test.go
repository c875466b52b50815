package cli

import (
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestProgressWithoutATerminalPrintsLinesOnlyInLongRuns(t *testing.T) {
	for name, c := range map[string]struct {
		format  string
		seconds int
		want    string
	}{
		"a short run": {"", 4, `^$`},
		"JSON":        {"json", 11, `^$`},
		"a long run": {"", 11, `^\[=+> +\]  25%  250 of 1000 keys written  \?/s  \? left\n` +
			`\[=+> +\]  50%  500 of 1000 keys written  50/s  10s left\n$`},
	} {
		synctest.Test(t, func(t *testing.T) {
			var stderr strings.Builder
			pr := &Printer{Streams: Streams{Err: &stderr}, Format: c.format}
			bar := pr.StartProgress("written", 1000)
			<-time.After(time.Millisecond) // so that no Add coincides with a line
			for range c.seconds {
				bar.Add(50)
				<-time.After(time.Second)
			}
			bar.Finish()
			bar.Finish()
			if !regexp.MustCompile(c.want).MatchString(stderr.String()) {
				t.Errorf("%s: got %q, want %q", name, stderr.String(), c.want)
			}
		})
	}
}
