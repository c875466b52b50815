package figures

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A figure is a generated number between two HTML comments in a page. It comes from a JSON file that holds the legs
// (finished runs) of one test.

// The figures in docs/design/testing.md are generated from files, and must not be edited by hand.
func TestPageMatchesTheFigureFiles(t *testing.T) {
	changed, err := Rewrite("../../../docs/design/testing.md", "../../../docs/figures", true)
	if err != nil {
		t.Fatal(err)
	}
	if changed {
		t.Error("docs/design/testing.md differs from docs/figures/*.json; go run ./test/cmd/figures writes it anew")
	}
}

const blankPage = "# Testing\n\n| <!-- sum: simulation/events -->0<!-- --> events | <!-- run: simulation -->never" +
	"<!-- --> |\n"

func TestFiguresAreWrittenFromTheirFiles(t *testing.T) {
	dir := t.TempDir()
	second := testLeg(999_995)
	second.Date = "2026-01-05"
	addLegs(t, dir, "simulation", testLeg(5), second)
	got, err := Page(blankPage+"<!-- sum: simulation/simulated seconds --><!-- -->", dir)
	want := "# Testing\n\n| <!-- sum: simulation/events -->1,000,000<!-- --> events | <!-- run: simulation " +
		"-->2026-01-02 to 2026-01-05, 3 s<!-- --> |\n" +
		"<!-- sum: simulation/simulated seconds -->80,000,000 (2.5 years)<!-- -->"
	if err != nil || got != want {
		t.Errorf("%v: got\n%s\nwant\n%s", err, got, want)
	}
	if again, err := Page(got, dir); err != nil || again != got {
		t.Errorf("the regenerated page differs (%v):\n%s", err, again)
	}
}

func TestPageWithMissingOrUnknownFiguresIsRefused(t *testing.T) {
	for text, why := range map[string]string{
		"no figure at all": "simulation.json is shown nowhere",
		blankPage + "<!-- sum: simulation/elephants -->7<!-- -->": `no sum "elephants"`,
		blankPage + "<!-- run: model --><!-- -->":                 "model.json has no leg",
		blankPage + "<!-- run: broken --><!-- -->":                "broken.json is not a file of sums",
	} {
		dir := t.TempDir()
		addLegs(t, dir, "simulation", testLeg(5))
		if strings.Contains(text, "broken") {
			writeFile(t, dir, "broken.json", "{")
		}
		if page, err := Page(text, dir); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%q gave %q and the error %v, which should say %q", text, page, err, why)
		}
	}
}

func TestTheCommandChecksAndWritesThePage(t *testing.T) {
	dir := t.TempDir()
	page := filepath.Join(dir, "testing.md")
	writeFile(t, dir, "testing.md", blankPage)
	sums := filepath.Join(dir, "figures")
	addLegs(t, sums, "simulation", testLeg(5))
	run := func(want int, wantText string, args ...string) {
		t.Helper()
		var out, errs bytes.Buffer
		if got := Run(args, &out, &errs); got != want || !strings.Contains(out.String()+errs.String(), wantText) {
			t.Errorf("%v: exit code %d, want %d; output %q and %q, want %q", args, got, want, out.String(),
				errs.String(), wantText)
		}
	}
	run(1, "differs from the files", "-check", "-page", page, "-dir", sums)
	if text, _ := os.ReadFile(page); string(text) != blankPage {
		t.Errorf("-check wrote %s", text)
	}
	run(0, "written", "-page", page, "-dir", sums)
	run(0, "", "-check", "-page", page, "-dir", sums)
	run(0, "", "-page", page, "-dir", sums)
	run(1, "no such file", "-page", page+"x", "-dir", sums)
	file := filepath.Join(sums, "simulation.json")
	run(0, "1,005 events", "add", "-test", "simulation", "-sums", file, "-command", "x.sh", "-seconds", "2", "events=1000")
	run(1, "differs from the files", "-check", "-page", page, "-dir", sums)
	for why, args := range map[string][]string{
		"neither a flag":             {"ad"},
		"the words add and commit":   {"commit", "x"},
		"flag provided but":          {"-chek"},
		"needs its command":          {"add", "-test", "a", "-sums", file, "n=1"},
		"at least one sum":           {"add", "-test", "a", "-sums", file, "-command", "c"},
		`"n" is not COUNT=NUMBER`:    {"add", "-test", "a", "-sums", file, "-command", "c", "n"},
		`"n=x" is not COUNT=NUMBER`:  {"add", "-test", "a", "-sums", file, "-command", "c", "n=x"},
		`"n=2" is not COUNT=NUMBER`:  {"add", "-test", "a", "-sums", file, "-command", "c", "n=1", "n=2"},
		"-test and -sums are needed": {"add", "-sums", file, "-command", "c", "n=1"},
	} {
		run(2, why, args...)
	}
	run(0, "1,006 events", "add", "-test", "simulation", "-sums", file, "-command", "y.sh", "-commit", "abc9999", "-seconds", "2", "events=1")
	if f, err := Read(file); err != nil || f.Legs[2].Commit != "abc9999" || f.Legs[1].Commit != Commit() {
		t.Errorf("legs = %+v, %v; want the commit of the tree, and then the given one", f.Legs, err)
	}
	replaced := filepath.Join(t.TempDir(), "allocations.json")
	for _, count := range []string{"3", "2"} {
		run(0, count+" bytes", "add", "-last", "-test", "allocations", "-sums", replaced, "-command", "z.sh",
			"bytes="+count)
	}
	run(0, Commit()+"\n", "commit")
	run(1, `not of "a"`, "add", "-test", "a", "-sums", file, "-command", "c", "n=1")
	for _, args := range [][]string{{"-check", "-page", page, "-dir", sums + "x"}, {"-page", page, "-dir", file}} {
		run(2, "-dir: open "+args[len(args)-1], args...)
	}
	for _, args := range [][]string{{"-h"}, {"add", "-h"}} {
		var out, errs bytes.Buffer
		if code := Run(args, &out, &errs); code != 0 || errs.Len() > 0 || !strings.Contains(out.String(), "usage: figures") {
			t.Errorf("%v: exit code %d, %q, %q", args, code, out.String(), errs.String())
		}
	}
}
