package mutants

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// edit replaces whole lines of one file.
type edit struct {
	file     string // from the top of the repository
	old, new []string
}

// parseEdits reads the text after a mutant's head.
func parseEdits(text string) ([]edit, error) {
	var edits []edit
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		last := len(edits) - 1
		switch {
		case line == "":
		case strings.HasPrefix(line, "@ "):
			edits = append(edits, edit{file: line[2:]})
		case last >= 0 && line[0] == '-':
			edits[last].old = append(edits[last].old, line[1:])
		case last >= 0 && line[0] == '+':
			edits[last].new = append(edits[last].new, line[1:])
		default:
			return nil, fmt.Errorf(`the line %q is not "@ FILE", and not a "-" or "+" line after one`, line)
		}
	}
	if len(edits) == 0 {
		return nil, errors.New("it changes nothing")
	}
	for _, e := range edits {
		if len(e.old) == 0 {
			return nil, fmt.Errorf(`an edit of %s has no "-" line: to insert, repeat a neighbouring line`, e.file)
		}
	}
	return edits, nil
}

// apply returns text with the new lines in place of the old ones, which must occur exactly once.
func (e edit) apply(text string) (string, error) {
	lines := strings.Split(text, "\n")
	same := func(a, b string) bool { return strings.TrimSpace(a) == strings.TrimSpace(b) }
	var starts []int
	for i := range len(lines) - len(e.old) + 1 {
		if slices.EqualFunc(lines[i:i+len(e.old)], e.old, same) {
			starts = append(starts, i)
		}
	}
	if len(starts) != 1 {
		return "", fmt.Errorf("%s has these lines %d times, want once:\n%s", e.file, len(starts),
			strings.Join(e.old, "\n"))
	}
	return strings.Join(slices.Replace(lines, starts[0], starts[0]+len(e.old), e.new...), "\n"), nil
}
