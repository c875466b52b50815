//go:build release

package release

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// buildJobs builds the last release's example of a job queue twice: with the library of that release, and with that of
// today's tree.
func buildJobs(t *testing.T) (old, today string) {
	testutil.DependOnProduct(t)
	tree, root := Last().Tree(t), testutil.Root(t)
	old, err := testutil.Builder{Module: tree, Flags: []string{"-trimpath"}}.Build("./examples/jobs", t.TempDir())
	testutil.Must(t, err)
	today = filepath.Join(t.TempDir(), "jobs")
	sources, err := filepath.Glob(filepath.Join(tree, "examples", "jobs", "*.go"))
	testutil.Must(t, err)
	Run(t, root, "go", append([]string{"build", "-o", today}, sources...)...) // go build ignores the tests among them
	return old, today
}

// The queue runs three times on one directory: first with the old library, then twice with today's. Each run adds a job
// under a new idempotency key. All earlier keys must still return their jobs.
func TestJobQueueOfTheLastReleaseBuildsAndOpensItsDirectory(t *testing.T) {
	old, today := buildJobs(t)
	dir, host := harness.Dir(t), fmt.Sprintf("127.79.%d.%d", rand.IntN(256), 1+rand.IntN(254))
	var ids []uint64
	call := func(method, path, key string) (job struct {
		ID   uint64
		Done bool
	}) {
		testutil.Until(t, method+" "+path+" succeeds", func() bool {
			req, _ := http.NewRequestWithContext(t.Context(), method, "http://"+host+":8080"+path, nil)
			req.Header.Set("Idempotency-Key", key)
			answer, err := http.DefaultClient.Do(req)
			return err == nil && errors.Join(json.NewDecoder(answer.Body).Decode(&job), answer.Body.Close()) == nil
		})
		return job
	}
	for n, program := range []string{old, today, today} {
		queue := exec.CommandContext(t.Context(), program, append([]string{"-members", "m1=" + host, "-dir", dir,
			"-listen", host + ":8080", "--"}, harness.DiskFlags(dir)...)...)
		queue.Stderr = t.Output()
		testutil.Must(t, queue.Start())
		t.Cleanup(func() { _ = queue.Wait() })
		ids = append(ids, call(http.MethodPost, "/jobs", fmt.Sprint(n)).ID)
		for key, id := range ids {
			if again := call(http.MethodPost, "/jobs", fmt.Sprint(key)).ID; again != id || key > 0 && id <= ids[key-1] {
				t.Fatalf("key %d returns job %d; the jobs are %v", key, again, ids)
			}
			isDone := func() bool { return call(http.MethodGet, fmt.Sprint("/jobs/", id), "").Done }
			testutil.Until(t, "the job is done", isDone)
		}
		testutil.Must(t, queue.Process.Signal(os.Kill))
		_, _ = queue.Process.Wait()
	}
}
