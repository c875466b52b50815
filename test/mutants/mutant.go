package mutants

import (
	"embed"
	"fmt"
	"io/fs"
	"slices"
	"strings"
)

// Mutant is one planted bug.
type Mutant struct {
	Name    string
	Bug     string   // what is wrong
	Shipped string   // which real system had such a bug, or its kind
	Notice  string   // what should detect it
	Test    string   // "PACKAGE TestName" that must fail; "" to use the simulator
	Files   []string // the files that it edits, from the top of the repository
	edits   []edit
}

//go:embed *.mutant
var embedded embed.FS

// All returns the mutants, sorted by name.
func All() ([]Mutant, error) { return loadMutants(embedded) }

func loadMutants(from fs.FS) ([]Mutant, error) {
	files, err := fs.Glob(from, "*.mutant")
	if err != nil {
		return nil, err
	}
	var all []Mutant
	for _, name := range files {
		text, err := fs.ReadFile(from, name)
		if err != nil {
			return nil, err
		}
		m, err := parse(strings.TrimSuffix(name, ".mutant"), string(text))
		if err != nil {
			return nil, fmt.Errorf("test/mutants/%s: %w", name, err)
		}
		all = append(all, m)
	}
	return all, nil
}

// Select returns the mutants with these names, or all of them if names is empty.
func Select(names []string) ([]Mutant, error) {
	all, err := All()
	if err != nil || len(names) == 0 {
		return all, err
	}
	var list []Mutant
	for _, name := range names {
		i := slices.IndexFunc(all, func(m Mutant) bool { return m.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("there is no mutant %q; -list names them", name)
		}
		list = append(list, all[i])
	}
	return list, nil
}

// parse reads a mutant's file, whose format is in the package comment. In the head, a line with a key such as "Bug:"
// begins a part, and a line without a key continues the previous part.
func parse(name, text string) (Mutant, error) {
	m := Mutant{Name: name}
	keys := []string{"Bug", "Shipped", "Notice"}
	parts := map[string]*string{"Bug": &m.Bug, "Shipped": &m.Shipped, "Notice": &m.Notice, "Test": &m.Test}
	var part *string
	for line := range strings.Lines(text) {
		comment, ok := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "# ")
		if !ok {
			break
		}
		text = text[len(line):]
		key, rest, keyed := strings.Cut(comment, ": ")
		switch {
		case keyed && parts[key] != nil:
			part = parts[key]
			*part = rest
		case part == nil:
			return m, fmt.Errorf("its head begins with %q, and not with %q and what is wrong", comment, "# Bug:")
		default:
			*part += " " + strings.TrimSpace(comment)
		}
	}
	for _, key := range keys {
		if *parts[key] == "" {
			return m, fmt.Errorf("its head does not say %q", "# "+key+":")
		}
	}
	var err error
	m.edits, err = parseEdits(text)
	for _, e := range m.edits {
		if !slices.Contains(m.Files, e.file) {
			m.Files = append(m.Files, e.file)
		}
	}
	return m, err
}
