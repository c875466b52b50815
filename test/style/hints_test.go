package style

import (
	"go/ast"
	"go/token"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// hintClause finds a clause that tells an operator to stop, delete, restart or change something.
var hintClause = regexp.MustCompile(`(?i)(^|[:;.,] |\b(then|or|and|first) )(stop|delete|remove|restart|raise|lower|` +
	`replace|move|put back|put (the|their)|enlarge|upgrade|rename|make room|bring|give|create the|` +
	`start (\S+ ){1,4}with) `)

// withoutHints matches the files whose messages refuse a request, an input file or a setting before anything runs, or
// describe a command. What they advise changes no cluster.
var withoutHints = regexp.MustCompile(`_test\.go$|^(test|sim|model|bench|cmd|examples|packaging|client|kv|audit)/|` +
	`^internal/(frontend|page|node/config|store/storeconfig)/|` +
	`^internal/ctl/(keyfile|keys|bench|transfer|cli|show)/|^internal/ctl/auth/certs`)

// otherAdvice has a part of each message that hintClause finds, but that no test follows, and the reason.
var otherAdvice = map[string]string{
	"you need list on pods":               "names permissions",
	"you need permission to list":         "names permissions",
	"two copies are in use":               "is evidence, not advice",
	"DELETE it to cancel the command":     "is about one command of the caller",
	"DELETE it again":                     "is about one command of the caller",
	"stop that member":                    "is about a member of etcd",
	"give --publish one IPv4 address":     "refuses an argument",
	"leave out --detach":                  "refuses an argument",
	"choose an empty directory with":      "refuses an argument",
	"give its Config.Name":                "refuses an argument",
	"give a machine behind NAT --bind":    "refuses an argument",
	"give the loopback interface":         "is about the host, before any node runs",
	"if too many files are open":          "needs a kernel that refuses files which the budget allows",
	"bring all nodes to one version":      "needs a program from before the first release",
	"delete unneeded keys with paxosctl ": "needs a full acceptor that names no cause, as in the first release",
}

// text returns the string that literals and + spell out. Other operands are written %s.
func text(e ast.Expr) (s string, hasLiteral bool) {
	switch e := e.(type) {
	case *ast.BasicLit:
		if e.Kind == token.STRING {
			s, _ = strconv.Unquote(e.Value)
			return s, true
		}
	case *ast.BinaryExpr:
		if e.Op == token.ADD {
			left, inLeft := text(e.X)
			right, inRight := text(e.Y)
			return left + right, inLeft || inRight
		}
	}
	return "%s", false
}

// isDescription reports whether a node is the help of a command, a flag or a metric.
func isDescription(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.KeyValueExpr:
		key, ok := n.Key.(*ast.Ident)
		return ok && slices.Contains([]string{"Short", "Long", "Example", "Help"}, key.Name)
	case *ast.CallExpr:
		return strings.Contains(calleeName(n), "Var")
	}
	return false
}

func calleeName(call *ast.CallExpr) string {
	switch f := call.Fun.(type) {
	case *ast.Ident:
		return f.Name
	case *ast.SelectorExpr:
		return f.Sel.Name
	}
	return ""
}

// followedHints maps a part of each hint to the test that follows it. A test names the part in the last argument of a
// function whose name ends with Hint.
func followedHints(t *testing.T) map[string]string {
	followed := map[string]string{}
	for _, s := range sources(t) {
		for _, d := range s.file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && s.test {
				ast.Inspect(f, func(n ast.Node) bool {
					if call, ok := n.(*ast.CallExpr); ok && strings.HasSuffix(calleeName(call), "Hint") {
						if part, ok := text(call.Args[len(call.Args)-1]); ok {
							followed[part] = s.pkg + "." + f.Name.Name
						}
					}
					return true
				})
			}
		}
	}
	return followed
}

// With -v it lists all hints, and the test that follows each.
func TestEveryHintIsFollowedByATest(t *testing.T) {
	known, unused := followedHints(t), maps.Clone(otherAdvice)
	maps.Copy(known, otherAdvice)
	for _, s := range sources(t) {
		if withoutHints.MatchString(s.path) {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			e, _ := n.(ast.Expr)
			hint, ok := text(e)
			if !ok || len(strings.Fields(hint)) < 4 || !hintClause.MatchString(hint) {
				return !ok && !isDescription(n)
			}
			var by []string
			for part, test := range known {
				if strings.Contains(hint, part) {
					by = append(by, test)
					delete(unused, part)
				}
			}
			if slices.Sort(by); len(by) == 0 {
				t.Errorf("%s:%d: no test follows %q: see test/cluster/hints_test.go", s.path, s.line(n), hint)
			} else {
				t.Logf("%s:%d: %q: %s", s.path, s.line(n), hint, strings.Join(slices.Compact(by), ", "))
			}
			return false
		})
	}
	for part := range unused {
		t.Errorf("otherAdvice has %q, but no message does", part)
	}
}
