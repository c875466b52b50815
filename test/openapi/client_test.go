package openapi

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	// The generated client imports these, so go.mod must keep them.
	_ "github.com/oapi-codegen/runtime"
	_ "go.yaml.in/yaml/v3"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// run returns the output of a program that must succeed.
func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(harness.Context(t), program, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s%s", program, args, err, out, &stderr)
	}
	return string(out)
}

func writeFile(t *testing.T, name string, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	testutil.Must(t, os.WriteFile(path, content, 0o600))
	return path
}

// buildUser builds testdata/user together with the source of a client, which stays outside the tree.
func buildUser(t *testing.T, client string) string {
	t.Helper()
	overlay, err := json.Marshal(map[string]map[string]string{
		"Replace": {"testdata/user/client.go": writeFile(t, "client.go", []byte(client))},
	})
	testutil.Must(t, err)
	builder := testutil.Builder{Flags: []string{"-overlay", writeFile(t, "overlay.json", overlay)}}
	program, err := builder.Build("./testdata/user", t.TempDir())
	testutil.Must(t, err)
	return program
}

func TestGeneratedClientUsesTheStore(t *testing.T) {
	testutil.DependOn(t, "testdata")
	generator, err := testutil.Builder{}.Build("github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen", t.TempDir())
	testutil.Must(t, err)
	paxosctl := harness.Program(t, t.TempDir(), "-C", "../..") // with the libraries of its own go.mod
	c := harness.New(t, local.Options{Program: []string{paxosctl, "node"}, PortOffset: ports.Offset(t), Machines: 3})
	c.BootReady(testutil.Patience)
	node := c.IDs(paxos.ClientRole)[0]
	served, err := c.Read(node, "/openapi.yaml")
	testutil.Must(t, err)
	file := writeFile(t, "openapi.yaml", served)

	for name, excluded := range map[string]string{"users": "operators,page,nodes", "all": ""} {
		client := run(t, generator, "-generate", "types,client", "-package", "main", "-exclude-tags", excluded, file)
		if hasMessages := strings.Contains(client, "type PaxosBallot "); hasMessages != (excluded == "") {
			t.Errorf("the client for %s has the messages of Paxos: %v", name, hasMessages)
		}
		got := run(t, buildUser(t, client), c.At(node, ""), name+"/")
		want := strings.ReplaceAll(`put: succeeded=true version=1
get: blue
get as JSON: PREFIX/colour=blue, as written: true
transaction: succeeded=true responses=2
transaction: succeeded=false responses=0
list: count=2 PREFIX/colour=green PREFIX/shape=round
get of a missing key: 404
`, "PREFIX", name)
		if got != want {
			t.Errorf("the client for %s printed\n%swant\n%s", name, got, want)
		}
	}
}
