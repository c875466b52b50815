package ctl

import (
	"strings"
	"testing"
)

// storedArchive is an archive written at version 6. Its base has one key. It then records two puts below config/, a
// delete of both, and one more put.
const storedArchive = "testdata/archive"

func TestStoredArchiveIsReadable(t *testing.T) {
	for line, want := range map[string]string{
		"backup verify":                                     "yes",
		"backup show --revision 4 -o json":                  `"keys": 3`,
		"backup show --revision 6 -o json":                  `"keys": 2`,
		"backup changes --since 2027-01-01T00:00Z --prefix": "delete  config/host and 1 more",
	} {
		args := append(strings.Fields(line), storedArchive)
		if args[1] == "changes" {
			args = append(args, "config/")
		}
		if got := run(t.Context(), nil, args...); got.code != ExitOK || !strings.Contains(got.stdout, want) {
			t.Errorf("%s: want %q\n%v", line, want, got)
		}
	}
}

func TestArchiveRefusesWrongCommands(t *testing.T) {
	for line, want := range map[string]struct {
		code     int
		wantText string
	}{
		"backup --follow":                                    {ExitUsage, "--follow requires --to"},
		"backup --to x --follow --keep 3":                    {ExitUsage, "use --keep-for"},
		"backup --to x --keep-for 7d":                        {ExitUsage, "--keep-for requires --follow"},
		"backup --to x --follow --keep-for 7":                {ExitUsage, "such as 36h or 7d"},
		"backup --to x --follow --keep-for 0s":               {ExitUsage, "the minimum is 1m"},
		"backup --to x --follow --keep-for 6M":               {ExitUsage, "M is ambiguous"},
		"backup --to x --follow --stale":                     {ExitUsage, "cannot be combined"},
		"backup --to x --encrypt-to age1wrong":               {ExitUsage, "--encrypt-to"},
		"backup --to no/such/x --follow":                     {ExitNotFound, "no/such"},
		"restore ARCHIVE --until yesterday":                  {ExitUsage, "10 minutes ago"},
		"restore ARCHIVE --until 1h --revision 3":            {ExitUsage, "cannot be combined"},
		"restore ARCHIVE testdata --until 1h":                {ExitUsage, "one archive"},
		"restore testdata --until 1h":                        {ExitUsage, "is not an archive"},
		"restore ARCHIVE --until 2020-01-01T00:00Z":          {ExitNotFound, "the archive begins after"},
		"restore ARCHIVE --revision 7":                       {ExitNotFound, "its last earlier one is 6"},
		"restore ARCHIVE --revision 1":                       {ExitNotFound, "begins after revision 1"},
		"restore ARCHIVE --identity testdata/no-such-secret": {ExitUsage, "no such file"},
	} {
		got := run(t.Context(), nil, strings.Fields(strings.ReplaceAll(line, "ARCHIVE", storedArchive))...)
		if got.code != want.code || !strings.Contains(got.stderr, want.wantText) || got.stdout != "" {
			t.Errorf("%s: want exit code %d and %q\n%v", line, want.code, want.wantText, got)
		}
	}
}
