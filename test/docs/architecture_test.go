package docs

import (
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const architecturePage = "ARCHITECTURE.md"

// mostFiles is through how many files a table may lead its reader.
const mostFiles = 12

// table is a table of a page: its head, and its rows.
type table struct {
	head []string
	rows [][]string
}

func tables(p page) (list []table) {
	open := false
	for _, line := range p.prose() {
		text, row := strings.CutPrefix(line, "|")
		switch {
		case !row:
			open = false
			continue
		case strings.HasPrefix(line, "| ---"):
			continue
		}
		var cells []string
		for cell := range strings.SplitSeq(strings.TrimSuffix(text, "|"), "|") {
			cells = append(cells, strings.TrimSpace(cell))
		}
		if open {
			t := &list[len(list)-1]
			t.rows = append(t.rows, cells)
		} else {
			list, open = append(list, table{head: cells}), true
		}
	}
	return list
}

// column gives the quoted words of a column, row by row; false if there is no such column.
func (t table) column(name string) (words [][]string, found bool) {
	i := slices.Index(t.head, name)
	if i < 0 {
		return nil, false
	}
	for _, row := range t.rows {
		var quoted []string
		for _, word := range quotePattern.FindAllString(row[i], -1) {
			quoted = append(quoted, strings.Trim(word, "`"))
		}
		words = append(words, quoted)
	}
	return words, true
}

// wrongSteps says which files and functions of a table do not exist, and whether the files are too many.
func wrongSteps(t *testing.T, files, functions [][]string) (wrong []string) {
	t.Helper()
	declared := map[string]map[string]bool{}
	for i := range files {
		for _, file := range files[i] {
			if _, err := os.Stat(filepath.Join(root, filepath.FromSlash(file))); err != nil {
				wrong = append(wrong, "there is no "+file)
				continue
			}
			if declared[file] == nil {
				declared[file] = declarations(t, file)
			}
			for _, function := range functions[i] {
				if !declared[file][function] {
					wrong = append(wrong, fmt.Sprintf("%s does not declare %s", file, function))
				}
			}
		}
	}
	if len(declared) > mostFiles {
		wrong = append(wrong, fmt.Sprintf("a table leads through %d files, at most %d are allowed", len(declared),
			mostFiles))
	}
	return wrong
}

// wrongOrder says which packages do not exist, or import one that is not before them.
func wrongOrder(t *testing.T, packages []string) (wrong []string) {
	t.Helper()
	for i, pkg := range packages {
		files, err := filepath.Glob(filepath.Join(root, filepath.FromSlash(pkg), "*.go"))
		if err != nil || len(files) == 0 {
			wrong = append(wrong, fmt.Sprintf("there is no package %s (%v)", pkg, err))
		}
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ImportsOnly)
			if err != nil {
				t.Fatal(err)
			}
			for _, spec := range f.Imports {
				name, _ := strconv.Unquote(spec.Path.Value)
				other, ours := strings.CutPrefix(name, "paxos/")
				if ours && !slices.Contains(packages[:i], other) {
					wrong = append(wrong, fmt.Sprintf("%s imports %s, which the table does not have before it",
						path.Join(pkg, filepath.Base(file)), other))
				}
			}
		}
	}
	return wrong
}

// TestTheArchitectureIsThatOfTheCode: its tables name files, functions and packages that exist, few
// files each, and packages in the order of their imports.
func TestTheArchitectureIsThatOfTheCode(t *testing.T) {
	walks, lists := 0, 0
	for _, table := range tables(pages(t, architecturePage)[0]) {
		var wrong []string
		files, found := table.column("file")
		if functions, both := table.column("function"); found && both {
			wrong, walks = wrongSteps(t, files, functions), walks+1
		}
		if packages, found := table.column("package"); found {
			wrong, lists = append(wrong, wrongOrder(t, slices.Concat(packages...))...), lists+1
		}
		for _, w := range wrong {
			t.Errorf("%s: %s", architecturePage, w)
		}
	}
	if walks != 4 || lists != 1 {
		t.Errorf("%s has %d tables of functions and %d of packages, not 4 and 1", architecturePage, walks, lists)
	}
}

func TestAWrongArchitectureIsSeen(t *testing.T) {
	for _, c := range []struct {
		file, function string
		wrong          int
	}{
		{"kv/machine.go", "Machine.Apply", 0},
		{"kv/machine.go", "Machine.Reply", 1},
		{"kv/nothing.go", "Machine.Apply", 1},
	} {
		if got := wrongSteps(t, [][]string{{c.file}}, [][]string{{c.function}}); len(got) != c.wrong {
			t.Errorf("%s, %s: %q", c.file, c.function, got)
		}
	}
	var many [][]string
	for _, p := range pages(t, "kv/*.go")[:mostFiles+1] {
		many = append(many, []string{p.path})
	}
	none := make([][]string, len(many))
	if few, got := wrongSteps(t, many[1:], none), wrongSteps(t, many, none); len(few) != 0 || len(got) != 1 {
		t.Errorf("of %d files: %q; of one less: %q", len(many), got, few)
	}
	for packages, right := range map[string]bool{"internal/base/codec paxos": true, "paxos internal/base/codec": false,
		"paxos": false, "internal/base/codec paxos nowhere": false} {
		if got := wrongOrder(t, strings.Fields(packages)); (len(got) == 0) != right {
			t.Errorf("%s: %q", packages, got)
		}
	}
}
