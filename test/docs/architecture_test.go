package docs

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const architecturePage = "ARCHITECTURE.md"

// maxFiles is the most files that one table may name.
const maxFiles = 12

// table is a Markdown table: its header, and its rows.
type table struct {
	header []string
	rows   [][]string
}

func parseTables(p page) (list []table) {
	inTable := false
	for _, line := range p.prose() {
		text, row := strings.CutPrefix(line, "|")
		switch {
		case !row:
			inTable = false
			continue
		case strings.HasPrefix(line, "| ---"):
			continue
		}
		var cells []string
		for cell := range strings.SplitSeq(strings.TrimSuffix(text, "|"), "|") {
			cells = append(cells, strings.TrimSpace(cell))
		}
		if inTable {
			t := &list[len(list)-1]
			t.rows = append(t.rows, cells)
		} else {
			list, inTable = append(list, table{header: cells}), true
		}
	}
	return list
}

// column returns the words in backquotes in the named column, row by row, and whether the column exists.
func (t table) column(name string) (words [][]string, found bool) {
	i := slices.Index(t.header, name)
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

// checkFunctionTable reports the files and functions of a table that do not exist, and whether it names too many files.
func checkFunctionTable(t *testing.T, files, functions [][]string) (problems []string) {
	t.Helper()
	declared := map[string]map[string]bool{}
	for i := range files {
		for _, file := range files[i] {
			if _, err := os.Stat(filepath.Join(root, filepath.FromSlash(file))); err != nil {
				problems = append(problems, "there is no "+file)
				continue
			}
			if declared[file] == nil {
				declared[file] = declarations(t, file)
			}
			for _, function := range functions[i] {
				if !declared[file][function] {
					problems = append(problems, fmt.Sprintf("%s does not declare %s", file, function))
				}
			}
		}
	}
	if len(declared) > maxFiles {
		problems = append(problems, fmt.Sprintf("a table names %d files, at most %d are allowed", len(declared),
			maxFiles))
	}
	return problems
}

// checkFolderTable reports listed folders that do not exist, and folders of internal that are not listed.
func checkFolderTable(folders []string) (problems []string) {
	for _, folder := range folders {
		if _, err := os.Stat(filepath.Join(root, folder)); err != nil {
			problems = append(problems, "there is no "+folder)
		}
	}
	all, _ := fs.Glob(os.DirFS(root), "internal/*")
	for _, folder := range all {
		if !slices.Contains(folders, folder) {
			problems = append(problems, "the table lacks "+folder)
		}
	}
	return problems
}

// The page's tables must name existing files, functions and folders, and only a few files each.
func TestArchitecturePageMatchesTheCode(t *testing.T) {
	functionTables, folderTables := 0, 0
	for _, table := range parseTables(readPages(t, architecturePage)[0]) {
		var problems []string
		files, found := table.column("file")
		if functions, both := table.column("function"); found && both {
			problems, functionTables = checkFunctionTable(t, files, functions), functionTables+1
		}
		if folders, found := table.column("folder"); found {
			problems, folderTables = append(problems, checkFolderTable(slices.Concat(folders...))...), folderTables+1
		}
		for _, w := range problems {
			t.Errorf("%s: %s", architecturePage, w)
		}
	}
	if functionTables != 4 || folderTables != 1 {
		t.Errorf("%s has %d tables of functions and %d of folders, not 4 and 1", architecturePage,
			functionTables, folderTables)
	}
}
