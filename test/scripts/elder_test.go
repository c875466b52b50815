//go:build full

package scripts

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestTheNodesOfTodayAreNoElders: the deploy script refuses to mix other programs
// with nodes whose /metrics has a certain sentence. Today's must not have it.
func TestTheNodesOfTodayAreNoElders(t *testing.T) {
	t.Parallel()
	script, err := os.ReadFile(filepath.Join(folder, "lib/turns.sh"))
	if err != nil {
		t.Fatal(err)
	}
	sentence := regexp.MustCompile(`(?m)^_ELDER='(.*)'\$'\\n'$`).FindSubmatch(script)
	if sentence == nil {
		t.Fatal("turns.sh has no _ELDER")
	}
	for _, node := range cluster(t).Nodes() {
		answer, err := http.Get("http://" + node.Address + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(answer.Body)
		_ = answer.Body.Close()
		if err != nil || !strings.Contains(string(text), "# HELP paxos_inbox_messages ") {
			t.Fatalf("%s: no metrics: %v", node.ID, err)
		}
		if strings.Contains(string(text), string(sentence[1])+"\n") {
			t.Errorf("the deploy script would take %s for one from before 0b28590", node.ID)
		}
	}
}
