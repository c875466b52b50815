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

// mostFiles is the most files that one table may name.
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

// column returns the quoted words of a column, row by row, and whether the column exists.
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

// wrongSteps reports the files and functions of a table that do not exist, and whether it names too many files.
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

// wrongFolders reports listed folders that do not exist, and folders of internal that are not listed.
func wrongFolders(folders []string) (wrong []string) {
	for _, folder := range folders {
		if _, err := os.Stat(filepath.Join(root, folder)); err != nil {
			wrong = append(wrong, "there is no "+folder)
		}
	}
	all, _ := fs.Glob(os.DirFS(root), "internal/*")
	for _, folder := range all {
		if !slices.Contains(folders, folder) {
			wrong = append(wrong, "the table lacks "+folder)
		}
	}
	return wrong
}

// The page's tables must name existing files, functions and folders, and only a few files each.
func TestArchitecturePageMatchesTheCode(t *testing.T) {
	walks, lists := 0, 0
	for _, table := range tables(pages(t, architecturePage)[0]) {
		var wrong []string
		files, found := table.column("file")
		if functions, both := table.column("function"); found && both {
			wrong, walks = wrongSteps(t, files, functions), walks+1
		}
		if folders, found := table.column("folder"); found {
			wrong, lists = append(wrong, wrongFolders(slices.Concat(folders...))...), lists+1
		}
		for _, w := range wrong {
			t.Errorf("%s: %s", architecturePage, w)
		}
	}
	if walks != 4 || lists != 1 {
		t.Errorf("%s has %d tables of functions and %d of folders, not 4 and 1", architecturePage, walks, lists)
	}
}
