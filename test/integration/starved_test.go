//go:build release && linux

package integration

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/client"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// sendConcurrently limits a machine to a tenth of a processor, and sends n concurrent reads of missing keys to its
// Consul port. Each must get a 404.
func (c *hostCluster) sendConcurrently(h *host, n int, request func(i int) *http.Request) {
	defer harness.LimitCPU(c.t, h.process.PID(), 100)()
	httpClient := &http.Client{Transport: &http.Transport{DialContext: c.network.Dial}, Timeout: 5 * time.Minute}
	defer httpClient.CloseIdleConnections()
	var callers sync.WaitGroup
	var mu sync.Mutex
	failures, begun := map[string]int{}, time.Now()
	for i := range n {
		callers.Go(func() {
			response, err := httpClient.Do(request(i))
			if err == nil {
				text, _ := io.ReadAll(response.Body)
				if err = response.Body.Close(); response.StatusCode != http.StatusNotFound {
					err = fmt.Errorf("%s: %.70s", response.Status, text)
				}
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				text := err.Error()
				failures[text[strings.LastIndex(text, `": `)+1:]]++
			}
		})
	}
	callers.Wait()
	if c.t.Logf("%d requests took %v", n, time.Since(begun).Round(time.Second)); len(failures) > 0 {
		c.t.Errorf("failures: %v", failures)
	}
}

func (c *hostCluster) consulGet(h *host, path string) *http.Request {
	r, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet, "http://"+h.Consul+"/v1/kv/"+path, nil)
	testutil.Must(c.t, err)
	return r
}

// testCPUStarvedMachine checks that a machine with little CPU is only slow. It must neither refuse callers nor report
// that it is cut off.
func testCPUStarvedMachine(t *testing.T) {
	c := startOnHosts(t, chartMemory)
	h := c.hosts[1]
	c.sendConcurrently(h, 1500, func(i int) *http.Request {
		return c.consulGet(h, fmt.Sprint("k", i, "?index=1&wait=5s"))
	})

	const users = 40
	admin, err := client.New([]string{c.hosts[0].REST},
		client.WithHTTPClient(&http.Client{Transport: &http.Transport{DialContext: c.network.Dial}}))
	testutil.Must(t, err)
	defer admin.Close()
	must := func(_ client.UsersChanged, err error) { testutil.Must(t, err) }
	for i := range users + 1 {
		name := fmt.Sprint("user", i)
		if i == users {
			name = "root"
		}
		must(admin.AddUser(harness.Context(t), name, "secret"))
		must(admin.GrantRole(harness.Context(t), name, "root"))
	}
	must(admin.EnableAuth(harness.Context(t)))
	c.sendConcurrently(h, users, func(i int) *http.Request {
		r := c.consulGet(h, "k")
		r.SetBasicAuth(fmt.Sprint("user", i), "secret")
		return r
	})
}
