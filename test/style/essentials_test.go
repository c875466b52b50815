package style

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

// ownersChoice is the end of every failure message in this file.
const ownersChoice = "the project's owner chose it, and only the owner may replace it"

// roles are the four kinds of node. Each has a program in cmd.
var roles = []string{"proposer", "acceptor", "learner", "client"}

// essentialImports are the packages that every node program must link, with their purpose.
var essentialImports = map[string]string{
	"github.com/gin-gonic/gin":        "routes the REST API",
	"github.com/hashicorp/memberlist": "finds the other nodes",
	"github.com/sirupsen/logrus":      "writes the log",
	"paxos/proposer":                  "has the proposer's rules",
	"paxos/acceptor":                  "has the acceptor's rules",
	"paxos/learner":                   "has the learner's rules",
	"paxos/client":                    "is the Go client",
	"paxos/gossip":                    "is the discovery of nodes",
}

func TestNodeProgramsUseTheEssentialPackages(t *testing.T) {
	graph := map[string][]string{}
	for _, s := range sources(t) {
		for _, spec := range s.file.Imports {
			if !s.test && (spec.Name == nil || spec.Name.Name != "_") { // a blank import is not a use
				graph["paxos/"+s.pkg] = append(graph["paxos/"+s.pkg], strings.Trim(spec.Path.Value, `"`))
			}
		}
	}
	for _, program := range append([]string{"node"}, roles...) {
		if graph["paxos/cmd/"+program] == nil {
			t.Errorf("the program cmd/%s is gone; %s", program, ownersChoice)
			continue
		}
		linked := dependencies(graph, "paxos/cmd/"+program)
		for path, purpose := range essentialImports {
			if !slices.Contains(linked, path) {
				t.Errorf("cmd/%s does not use %s, which %s; %s", program, path, purpose, ownersChoice)
			}
		}
	}
}

// dependencies returns a package and all that it imports, directly or not.
func dependencies(graph map[string][]string, pkg string) []string {
	found := []string{pkg}
	for i := 0; i < len(found); i++ {
		for _, path := range graph[found[i]] {
			if !slices.Contains(found, path) {
				found = append(found, path)
			}
		}
	}
	return found
}

func TestEssentialFilesExistAndAreUsed(t *testing.T) {
	for _, c := range []struct {
		what    string
		files   []string // patterns
		pattern string   // matches a line of one of the files
	}{
		{"the module in go.mod", []string{"go.mod"}, `^module paxos$`},
		{"kind as a tool of go.mod", []string{"go.mod"}, `^(tool |\t)sigs\.k8s\.io/kind$`},
		{"kind in the scripts", scripts, `^[^#\n]*\bgo tool kind "\$@"`},
		{"k8s/ with Kubernetes' manifests", []string{"k8s/base/kustomization.yaml"}, `^resources:`},
		{"k8s/ in the scripts", scripts, `^[^#\n]*\$ROOT/k8s/`},
		{"the Dockerfile that builds the nodes", []string{"Dockerfile"}, `^[^#\n]*\./cmd/node\b`},
		{"the Dockerfile in the scripts", scripts, `^[^#'\n]*\bdocker build [-$]`},
		{"scripts/ in README.md", []string{"README.md"}, `\bscripts/[\w-]+\.sh\b`},
	} {
		if !regexp.MustCompile("(?m)" + c.pattern).MatchString(contents(t, c.files)) {
			t.Errorf("%s is gone: no line of %v matches %s; %s", c.what, c.files, c.pattern, ownersChoice)
		}
	}
}

var scripts = []string{"scripts/*.sh", "scripts/lib/*.sh"}

// contents returns the text of all files that match the patterns.
func contents(t *testing.T, patterns []string) string {
	var all strings.Builder
	for _, pattern := range patterns {
		paths, err := filepath.Glob(filepath.Join(root, pattern))
		testutil.Must(t, err)
		for _, path := range paths {
			text, err := os.ReadFile(path)
			testutil.Must(t, err)
			all.Write(text)
		}
	}
	return all.String()
}
