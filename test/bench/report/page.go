package report

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"paxos/test/support/tool"
)

// A block is a generated part of a Markdown page. It lies between beginMarker, with its name, and endMarker.
const (
	beginMarker = "<!-- bench: "
	endMarker   = "<!-- end -->"
)

// block returns the content of a block: the table of a group (see Row.Group), or the list of hosts.
func block(name string, list []Comparison) (content string, err error) {
	switch i := slices.IndexFunc(groups, func(g group) bool { return g.name == name }); {
	case i >= 0:
		content = rowTable(groups[i].selectRows(list))
	case name == Sweep:
		content = sweepTable(list)
	case name == "sources":
		content = hostList(list)
	default:
		return "", fmt.Errorf("there is no block %q", name)
	}
	if len(rowsWithBound(list)) == 0 {
		content = "Not measured yet.\n"
	}
	return content, nil
}

// Page returns a page's text with its blocks regenerated.
func Page(text string, list []Comparison) (string, error) {
	var out strings.Builder
	for found := 0; ; found++ {
		before, rest, more := strings.Cut(text, beginMarker)
		out.WriteString(before)
		if !more {
			if found == 0 {
				return "", fmt.Errorf("there is no line %q in it", beginMarker+"NAME -->")
			}
			return out.String(), nil
		}
		name, rest, ok := strings.Cut(rest, " -->\n")
		inside, after, closed := strings.Cut(rest, endMarker)
		if !ok || !closed || strings.Contains(inside, beginMarker) {
			return "", fmt.Errorf("a block has no end: a line %q is missing", endMarker)
		}
		content, err := block(name, list)
		if err != nil {
			return "", err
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
	return tool.ReplaceFile(page, []byte(text))
}
