package report

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"paxos/internal/base/figures"
)

// blocks are the generated parts of a page, by the name that stands in its marks:
// "<!-- bench: rows -->" … "<!-- end -->", as internal/base/figures has them.
var blocks = map[string]func([]Comparison) string{
	"rows":    func(list []Comparison) string { return rowTable(list, false) },
	"tails":   func(list []Comparison) string { return rowTable(list, true) },
	"sources": sources,
}

const (
	begin = "<!-- bench: "
	end   = "<!-- end -->"
)

// Page returns a page's text with its blocks regenerated.
func Page(text string, list []Comparison) (string, error) {
	var out strings.Builder
	for found := 0; ; found++ {
		before, rest, more := strings.Cut(text, begin)
		out.WriteString(before)
		if !more {
			if found == 0 {
				return "", fmt.Errorf("there is no line %q in it", begin+"rows -->")
			}
			return out.String(), nil
		}
		name, rest, ok := strings.Cut(rest, " -->\n")
		inside, after, closed := strings.Cut(rest, end)
		if !ok || !closed || strings.Contains(inside, begin) {
			return "", fmt.Errorf("a block has no end: a line %q is missing", end)
		}
		table, known := blocks[name]
		if !known {
			return "", fmt.Errorf("there is no block %q", name)
		}
		made := "Not measured yet.\n"
		if len(demanded(list)) > 0 {
			made = table(list)
		}
		out.WriteString(begin + name + " -->\n\n" + made + "\n" + end)
		text = after
	}
}

// Rewrite regenerates the blocks of a page from a file of results.
func Rewrite(page, file string) error {
	f, err := Read(file)
	if err != nil {
		return err
	}
	if len(f.Rows) == 0 {
		return fmt.Errorf("%s has no rows", file)
	}
	old, err := os.ReadFile(page)
	if err != nil {
		return err
	}
	text, err := Page(string(old), slices.Clone(f.Rows))
	if err != nil {
		return fmt.Errorf("%s: %w", page, err)
	}
	return figures.ReplaceFile(page, []byte(text))
}
