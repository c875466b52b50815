package ctl

import (
	"net/http"
	"strings"
	"testing"
)

func TestPasswordIsReadFromCommonFileForms(t *testing.T) {
	addr := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if name, password, _ := r.BasicAuth(); name != "ann" || password != "é 1" {
			t.Errorf("%q logs in with %q", name, password)
		}
		_, _ = w.Write([]byte(`{"enabled":true,"revision":"1"}`))
	})
	for _, file := range []string{"é 1", "é 1\n\n", "é 1\r\n", "\ufeffé 1\r",
		"\xff\xfe\xe9\x00 \x001\x00\r\x00\n\x00"} {
		got := run(t.Context(), strings.NewReader(file), "auth", "status", "--endpoints", addr, "--user=ann",
			"--password-file=-")
		if got.code != ExitOK {
			t.Errorf("%q: %v", file, got)
		}
	}
}

func TestPasswordMistakesGetAHint(t *testing.T) {
	addr := startServer(t, func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("unexpected request for %s", r.URL)
	})
	for line, want := range map[string]string{
		"get k --user ann:sesame":            "--password-file FILE",
		"get k --user ann --password-file -": "is empty",
		"login ann":                          "--password-file FILE",
		"user add ann":                       "--new-password-file FILE",
	} {
		got := run(t.Context(), strings.NewReader("\nsesame"), append(strings.Fields(line), "--endpoints", addr)...)
		if got.code != ExitUsage || !strings.Contains(got.stderr, want) || strings.Contains(got.stderr, "sesame") {
			t.Errorf("%s: want %q and no password, got %v", line, want, got)
		}
	}
}
