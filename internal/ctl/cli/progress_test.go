//go:build full

package cli

import (
	"testing"
	"time"
)

func TestProgressSaysHowLongItTakes(t *testing.T) {
	p := &Progress{verb: "written", total: 1000}
	for _, x := range []struct {
		done int
		want string
	}{
		{0, "[                        ]   0%  0 of 1000 keys written  0/s"},
		{250, "[======                  ]  25%  250 of 1000 keys written  125/s  6s left"},
		{750, "[========================] 100%  1000 of 1000 keys written  500/s"},
	} {
		p.Add(x.done)
		if got := p.line(2 * time.Second); got != x.want {
			t.Errorf("%q\nwant %q", got, x.want)
		}
	}
}
