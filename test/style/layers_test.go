package style

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestInternalHasAtMostTwelveFolders(t *testing.T) {
	if entries, err := os.ReadDir("../../internal"); err != nil || len(entries) > 12 {
		t.Errorf("internal has %d entries (%v): put the new package into the folder of its concern", len(entries), err)
	}
}

// The list has indirect imports too. net/http/pprof would add routes to the user's program.
func TestReplicaLinksNothingOfTheStore(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "paxos/replica").Output()
	if err != nil || !strings.Contains(string(out), "paxos/internal/node/assembly") {
		t.Fatalf("go list: %v\n%s", err, out)
	}
	for path := range strings.FieldsSeq(string(out)) {
		for _, barred := range []string{"paxos/kv", "paxos/internal/store", "paxos/internal/frontend",
			"paxos/internal/page", "google.golang.org/grpc", "k8s.io", "net/http/pprof", "testing"} {
			if path == barred || strings.HasPrefix(path, barred+"/") {
				t.Errorf("replica links %s", path)
			}
		}
	}
}
