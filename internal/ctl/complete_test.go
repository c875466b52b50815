package ctl

import (
	"bytes"
	"runtime"
	"strings"
	"testing"
	"weak"
)

// The last line of a completion is cobra's directive to the shell. :4 means that no file names are offered.
func TestFlagsAreCompleted(t *testing.T) {
	for line, want := range map[string]string{
		"__complete get --consistency":     "linearizable\nsession\nbounded\nstale\n:4\n",
		"__completeNoDesc import --format": "jsonl\ncsv\netcd\nconsul\n:4\n",
		"__complete status -o":             "table\njson\n:4\n",
		"__complete status --namespace":    ":4\n",
	} {
		if got := run(t.Context(), nil, append(strings.Fields(line), "")...); got.stdout != want {
			t.Errorf("%s prints %q, want %q", line, got.stdout, want)
		}
	}
}

// Tests of whole clusters run thousands of commands in one process. A leaked stream would keep its cluster in memory.
func TestRunKeepsNoReferenceToItsStreams(t *testing.T) {
	out := new(bytes.Buffer)
	kept := weak.Make(out)
	Run(t.Context(), []string{"paxosctl", "help"}, Streams{Out: out, Err: out})
	if runtime.GC(); kept.Value() != nil {
		t.Error("the output is still reachable")
	}
}
