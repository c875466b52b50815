package figures

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// figurePattern matches a generated figure in a page. "<!-- sum: TEST/NAME -->12,345<!-- -->" shows a sum from
// TEST.json. "<!-- run: TEST -->2026-01-02, 3 s<!-- -->" shows when the test's legs (runs) ran, and for how long.
var figurePattern = regexp.MustCompile(`(<!-- (?:sum: ([a-z-]+)/([^>]+)|run: ([a-z-]+)) -->)[^<]*<!-- -->`)

// Page returns a page's text with its figures updated from the files of a directory. It refuses a file that has no
// figure in the page, because nobody would see its sums.
func Page(text, dir string) (string, error) {
	var errs []error
	shown := map[string]bool{}
	text = figurePattern.ReplaceAllStringFunc(text, func(old string) string {
		m := figurePattern.FindStringSubmatch(old)
		mark, test, name := m[1], m[2]+m[4], m[3]
		shown[test] = true
		f, err := Read(filepath.Join(dir, test+".json"))
		n, known := f.Sums()[name]
		switch {
		case err != nil:
			errs = append(errs, err)
		case len(f.Legs) == 0:
			errs = append(errs, fmt.Errorf("%s.json has no leg", test))
		case name == "":
			return mark + f.datesAndDuration() + "<!-- -->"
		case !known:
			errs = append(errs, fmt.Errorf("%s.json has no sum %q", test, name))
		}
		return mark + formatCount(name, n) + "<!-- -->"
	})
	return text, errors.Join(errors.Join(errs...), checkAllShown(dir, shown))
}

func checkAllShown(dir string, shown map[string]bool) error {
	files, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, f := range files {
		if test, ok := strings.CutSuffix(f.Name(), ".json"); ok && !shown[test] {
			return fmt.Errorf("%s is shown nowhere: the page needs a figure of it, such as <!-- run: %s --><!-- -->",
				f.Name(), test)
		}
	}
	return nil
}

// Rewrite updates a page's figures, and reports whether they changed. If dryRun is set, it writes nothing.
func Rewrite(page, dir string, dryRun bool) (changed bool, err error) {
	old, err := os.ReadFile(page)
	if err != nil {
		return false, err
	}
	text, err := Page(string(old), dir)
	if err != nil || text == string(old) {
		return false, err
	}
	if dryRun {
		return true, nil
	}
	return true, ReplaceFile(page, []byte(text))
}

// datesAndDuration returns the days on which the legs ran, and their wall time.
func (f File) datesAndDuration() string {
	dates := map[string]bool{}
	for _, leg := range f.Legs {
		dates[leg.Date] = true
	}
	days := slices.Sorted(maps.Keys(dates))
	when := days[0]
	if len(days) > 1 {
		when += " to " + days[len(days)-1]
	}
	return when + ", " + formatDuration(f.Seconds())
}

// formatCount formats a count. A count of seconds is also shown in years, days or hours.
func formatCount(name string, n int64) string {
	s := Grouped(n)
	if !strings.HasSuffix(name, "seconds") {
		return s
	}
	for _, u := range []struct {
		name    string
		seconds float64
	}{{"years", 365.25 * 86400}, {"days", 86400}, {"hours", 3600}} {
		if v := float64(n) / u.seconds; v >= 1 {
			return fmt.Sprintf("%s (%.1f %s)", s, v, u.name)
		}
	}
	return s
}

// Grouped formats a number with commas: 12,345.
func Grouped(n int64) string {
	s := strconv.FormatInt(n, 10)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

func formatDuration(seconds float64) string {
	d := time.Duration(seconds * float64(time.Second))
	switch {
	case d >= time.Hour:
		return fmt.Sprintf("%d h %d min", int(d.Hours()), int(d.Minutes())%60)
	case d >= time.Minute:
		return fmt.Sprintf("%d min %d s", int(d.Minutes()), int(d.Seconds())%60)
	}
	return fmt.Sprintf("%.0f s", seconds)
}
