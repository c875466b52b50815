package style

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// discardAdvice finds a message that suggests to destroy a node's data.
var discardAdvice = regexp.MustCompile(`(?i)(may|can|must) be (stopped, and \w+ disk )?(emptied|deleted)|` +
	`\b(empty|delete|wipe|erase) (the|its|their|this|that|all) (data )?(director|disk|volume|claim)|with empty director`)

// safeAdvice are the messages that do so only when the product has seen that another copy is as new: after a change
// of members is complete, two learners have saved all that those who left have.
var safeAdvice = []string{
	"this disk has left the cluster for good: it may be deleted",
	"it may be stopped, and this disk deleted",
	"it may be stopped, and its disk deleted",
}

func TestNoMessageSuggestsToDiscardTheOnlyCopy(t *testing.T) {
	tools := regexp.MustCompile(`^(test|sim|model|bench)/`)
	for _, s := range sources(t) {
		if strings.HasSuffix(s.path, "_test.go") || tools.MatchString(s.path) {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			literal, ok := n.(*ast.BasicLit)
			if !ok || literal.Kind != token.STRING {
				return true
			}
			text, _ := strconv.Unquote(literal.Value)
			safe := slices.ContainsFunc(safeAdvice, func(advice string) bool { return strings.Contains(text, advice) })
			if found := discardAdvice.FindString(text); found != "" && !safe {
				t.Errorf("%s:%d says %q: advise a new directory, and to keep the old one", s.path, s.line(n), found)
			}
			return true
		})
	}
}
