package style

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// folders is the order of the folders of internal. Each may import only the folders before it.
var folders = []string{"base", "rsm", "security", "disk", "node", "store", "cluster", "page", "frontend",
	"service", "ctl"}

func TestImportsBetweenFoldersPointOneWay(t *testing.T) {
	rank := func(pkg string) int {
		return slices.IndexFunc(folders, func(f string) bool { return strings.HasPrefix(pkg+"/", "internal/"+f+"/") })
	}
	for _, s := range sources(t) {
		for _, path := range imports(s) {
			other, ours := strings.CutPrefix(path, "paxos/")
			own := rank(s.pkg)
			if ours && !s.test && own >= 0 && !strings.HasSuffix(s.pkg, "test") &&
				(rank(other) > own || own == 0 && rank(other) != 0) {
				t.Errorf("%s imports %s, whose folder is above its own", s.path, path)
			}
		}
	}
}

// The check includes indirect imports. net/http/pprof is barred because it would add routes to the user's program.
func TestReplicaLinksNothingOfTheStore(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "paxos/replica").Output()
	if err != nil || !strings.Contains(string(out), "paxos/internal/node/assembly") {
		t.Fatalf("go list: %v\n%s", err, out)
	}
	for path := range strings.FieldsSeq(string(out)) {
		for _, barred := range []string{"paxos/internal/kv", "paxos/internal/store", "paxos/internal/frontend",
			"paxos/internal/page", "google.golang.org/grpc", "k8s.io", "net/http/pprof", "testing"} {
			if path == barred || strings.HasPrefix(path, barred+"/") {
				t.Errorf("replica links %s", path)
			}
		}
	}
}

// internal/page is exempt, because its demonstration scenes act as a user's program.
func TestServerDoesNotImportTheGoClient(t *testing.T) {
	server := regexp.MustCompile(`^internal/(node|store|frontend|service|disk)(/|$)`)
	for _, s := range sources(t) {
		for _, spec := range s.file.Imports {
			if spec.Path.Value == `"paxos/client"` && !s.test && server.MatchString(s.pkg) {
				t.Errorf("%s imports the Go client; the JSON is in client/api", s.path)
			}
		}
	}
}
