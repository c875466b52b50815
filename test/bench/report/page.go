package report

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"paxos/internal/base/figures"
)

// blocks maps the name of each generated part of a Markdown page to its generator: the tables (see Row.Table), and
// the list of hosts. In the page, a block lies between beginMarker, with its name, and endMarker, as in
// internal/base/figures.
var blocks = map[string]func([]Comparison) string{
	"rows":    func(list []Comparison) string { return rowTable(list, "rows") },
	"large":   func(list []Comparison) string { return rowTable(list, "large") },
	"tails":   func(list []Comparison) string { return rowTable(list, "tails") },
	"sweep":   sweepTable,
	"sources": hostList,
}

const (
	beginMarker = "<!-- bench: "
	endMarker   = "<!-- end -->"
)

// Page returns a page's text with its blocks regenerated.
func Page(text string, list []Comparison) (string, error) {
	var out strings.Builder
	for found := 0; ; found++ {
		before, rest, more := strings.Cut(text, beginMarker)
		out.WriteString(before)
		if !more {
			if found == 0 {
				return "", fmt.Errorf("there is no line %q in it", beginMarker+"rows -->")
			}
			return out.String(), nil
		}
		name, rest, ok := strings.Cut(rest, " -->\n")
		inside, after, closed := strings.Cut(rest, endMarker)
		if !ok || !closed || strings.Contains(inside, beginMarker) {
			return "", fmt.Errorf("a block has no end: a line %q is missing", endMarker)
		}
		table, known := blocks[name]
		if !known {
			return "", fmt.Errorf("there is no block %q", name)
		}
		content := "Not measured yet.\n"
		if len(rowsWithBound(list)) > 0 {
			content = table(list)
		}
		out.WriteString(beginMarker + name + " -->\n\n" + content + "\n" + endMarker)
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
