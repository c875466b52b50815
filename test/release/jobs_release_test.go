//go:build release

package release

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// buildJobs builds the last release's job queue with the library of that release, and with today's.
func buildJobs(t *testing.T) (old, now string) {
	testutil.DependOnProduct(t)
	tree, root := Last().Tree(t), testutil.Root(t)
	old, err := testutil.Builder{Module: tree, Flags: []string{"-trimpath"}}.Build("./examples/jobs", t.TempDir())
	testutil.Must(t, err)
	now = filepath.Join(t.TempDir(), "jobs")
	sources, err := filepath.Glob(filepath.Join(tree, "examples", "jobs", "*.go"))
	testutil.Must(t, err)
	Run(t, root, "go", append([]string{"build", "-o", now}, sources...)...) // go build ignores the tests among them
	return old, now
}

func TestJobQueueOfTheLastReleaseBuildsAndOpensItsDirectory(t *testing.T) {
	old, now := buildJobs(t)
	dir, host := harness.Dir(t), fmt.Sprintf("127.79.%d.%d", rand.IntN(256), 1+rand.IntN(254))
	await := func(method, path, key, want string) {
		t.Helper()
		testutil.Until(t, method+" "+path+" answers "+want, func() bool {
			req, _ := http.NewRequestWithContext(t.Context(), method, "http://"+host+":8080"+path, nil)
			req.Header.Set("Idempotency-Key", key)
			answer, err := http.DefaultClient.Do(req)
			if err != nil {
				return false
			}
			body, _ := io.ReadAll(answer.Body)
			return answer.Body.Close() == nil && strings.Contains(strings.ToLower(string(body)), want)
		})
	}
	for n, program := range []string{old, now, now} {
		queue := exec.CommandContext(t.Context(), program, append([]string{"-members", "m1=" + host, "-dir", dir,
			"-listen", host + ":8080", "--"}, harness.DiskFlags(dir)...)...)
		queue.Stderr = t.Output()
		testutil.Must(t, queue.Start())
		t.Cleanup(func() { _ = queue.Wait() })
		for id := 1; id <= n+1; id++ { // the earlier keys return their first results
			await(http.MethodPost, "/jobs", fmt.Sprint(id), fmt.Sprintf(`"id":%d`, id))
			await(http.MethodGet, fmt.Sprint("/jobs/", id), "", `"done":true`)
		}
		testutil.Must(t, queue.Process.Signal(os.Kill))
		_, _ = queue.Process.Wait()
	}
}
