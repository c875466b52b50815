package transcripts

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var rewrite = flag.Bool("rewrite", false, "write the transcripts anew, with the conversation that comes out now")

// TestTranscripts runs every transcript of testdata, and compares the resulting conversation with the one in the file.
func TestTranscripts(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no transcripts: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			stored, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			got, failures := Play(string(stored))
			for _, f := range failures {
				t.Errorf("%s:%d: %s", file, f.Line, f.Text)
			}
			if again, _ := Play(string(stored)); again != got {
				t.Errorf("%s: two runs of the script differ:\n%s", file, firstDifference(got, again))
			}
			if *rewrite {
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
				return
			}
			if got != string(stored) {
				t.Errorf("%s: the conversation differs (go test ./test/transcripts -rewrite writes it anew):\n%s",
					file, firstDifference(string(stored), got))
			}
		})
	}
}

// firstDifference shows the first line in which two texts differ, with the lines
// before it.
func firstDifference(want, got string) string {
	a, b := strings.Split(want, "\n"), strings.Split(got, "\n")
	i := 0
	for i < len(a) && i < len(b) && a[i] == b[i] {
		i++
	}
	line := func(lines []string) string {
		if i < len(lines) {
			return lines[i]
		}
		return "(the end)"
	}
	before := strings.Join(a[max(0, i-4):i], "\n")
	return before + "\n- " + line(a) + "\n+ " + line(b)
}
