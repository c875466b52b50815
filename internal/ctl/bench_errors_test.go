//go:build release

package ctl

import (
	"strings"
	"testing"

	"paxos/test/support/ports"
)

func TestBenchReportsClusterErrors(t *testing.T) {
	for line, x := range map[string]struct {
		addr     string
		code     int
		wantText string
	}{
		"bench mixed --timeout 300ms":       {ports.Closed(t), ExitUnavailable, "connection refused"},
		"bench --size 4000000":              {serveProblem(t, 413, "too-large", "too large"), ExitUsage, "too large"},
		"bench get --size 4000 --clients 1": {serveProblem(t, 413, "too-large", "too large"), ExitUsage, "too large"},
		"bench --clients 2 --prefix a//b": {serveProblem(t, 400, "bad-request", "no such key"), ExitUsage,
			"no such key"},
		"bench --timeout 300ms -o json put ": {ports.Closed(t), ExitUnavailable, `"exit_code":5`},
	} {
		got := run(t.Context(), nil, append(strings.Fields(line), "--endpoints", x.addr)...)
		if got.code != x.code || !strings.Contains(got.stderr, x.wantText) || got.stdout != "" {
			t.Errorf("%s: %v", line, got)
		}
	}
}

func TestBenchRefusesInvalidArguments(t *testing.T) {
	t.Chdir(t.TempDir())
	for line, want := range map[string]string{
		"bench delete":                     `"delete" is not one of put, get, mixed`,
		"bench put get":                    `"get" is not expected`,
		"bench --clients 0":                "--clients 0 is not between 1 and 1024",
		"bench --clients 1025":             "--clients 1025 is not",
		"bench --for 999ms":                "--for 999ms is not between 1s and 10m0s",
		"bench --for 11m":                  "--for 11m0s is not",
		"bench --size 0":                   "--size 0 is not between 1 and 4194304 bytes",
		"bench --size 4194305":             "--size 4194305 is not",
		"bench --keys 0":                   "--keys 0 is not between 1 and 100000",
		"bench --keys 100001":              "--keys 100001 is not",
		"bench get --keys 20000":           "1280000 keys of 256 bytes would be written first",
		"bench get --size 100000":          "64000 keys of 100000 bytes would be written first",
		"bench --consistency stale":        "apply only to bench get",
		"bench get --consistency old":      "not one of linearizable",
		"bench get --consistency bounded":  "needs a maximum age",
		"bench --prefix=":                  "must not be empty",
		"bench --prefix locks/x":           "--prefix locks/x/ is reserved",
		"bench --prefix values":            "--prefix values/ is reserved",
		"bench --prefix elections/":        "written only by the store",
		"bench --timeout 1us":              "the minimum is 1ms",
		"bench -o yaml":                    "neither table nor json",
		"bench --for soon":                 `--for "soon" is not a duration`,
		"bench --clients many":             `--clients "many" is not a whole number`,
		"bench mixed --endpoints nowhere ": "not host:port",
	} {
		got := run(t.Context(), nil, strings.Fields(line)...)
		if got.code != ExitUsage || !strings.Contains(got.stderr, want) ||
			!strings.HasSuffix(got.stderr, "see --help\n") || got.stdout != "" {
			t.Errorf("%s: want %q\n%v", line, want, got)
		}
	}
	if got := run(t.Context(), nil, "__complete", "bench", ""); !strings.HasPrefix(got.stdout, "put\nget\nmixed\n") {
		t.Errorf("unexpected result: %v", got)
	}
}
