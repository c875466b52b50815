//go:build full

package service_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/spf13/pflag"

	"paxos/internal/service"
	"paxos/internal/store/storeconfig"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// trio is a cluster of three machines in this process. The test looks at m1, which alone has the front ends.
type trio struct {
	t            *testing.T
	dir          string
	offset       int
	etcd, consul string
	told         atomic.Pointer[string] // the last message to systemd, from any machine
}

func newTrio(t *testing.T) *trio {
	c := &trio{t: t, dir: t.TempDir(), offset: ports.Offset(t), etcd: ports.Free(t), consul: ports.Free(t)}
	c.told.Store(new(""))
	name := "@" + filepath.Base(filepath.Dir(c.dir)) // an abstract socket, since a path may be too long
	systemd, err := net.ListenPacket("unixgram", name)
	testutil.Must(t, err)
	t.Setenv("NOTIFY_SOCKET", name)
	var reading sync.WaitGroup
	t.Cleanup(func() { _ = systemd.Close(); reading.Wait() })
	reading.Go(func() {
		for message := make([]byte, 4096); ; {
			n, _, err := systemd.ReadFrom(message)
			if err != nil {
				return
			}
			c.told.Store(new(string(message[:n])))
		}
	})
	return c
}

func (c *trio) at(port int) string { return fmt.Sprint("127.0.0.1:", port+c.offset) }

// start runs machines, and returns a function that stops them.
func (c *trio) start(names ...string) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, name := range names {
		args := []string{"--machine", name, "--data", filepath.Join(c.dir, name), "--local",
			"--allow-unsafe-filesystem",
			"--machines", fmt.Sprintf("m1=%s,m2=%s,m3=%s", c.at(6001), c.at(6002), c.at(6003))}
		if name == "m1" {
			args = append(args, "--etcd-listen", c.etcd, "--consul-listen", c.consul)
		}
		set := pflag.NewFlagSet("", pflag.ContinueOnError)
		m := storeconfig.MachineFlags(set)
		testutil.Must(c.t, set.Parse(args), m.Check())
		running.Go(func() {
			if err := service.RunMachine(ctx, m, service.OS(&output{})); err != nil {
				c.t.Errorf("%s: %v", name, err)
			}
		})
	}
	stop = func() { cancel(); running.Wait() }
	c.t.Cleanup(stop)
	return stop
}

// signs returns whether each sign of health says that m1 is well.
func (c *trio) signs() map[string]bool {
	says := func(code int, body []byte, _ error) func(string) bool {
		return func(text string) bool { return code == http.StatusOK && strings.Contains(string(body), text) }
	}
	signs := map[string]bool{
		"systemd":         strings.Contains(*c.told.Load(), "READY=1"),
		"/machine/readyz": says(get(c.at(4001), "/machine/readyz"))(""),
		"etcd's /health":  says(get(c.etcd, "/health"))(""),
		"etcd's /readyz":  says(get(c.etcd, "/readyz"))(""),
		"Consul's leader": says(get(c.consul, "/v1/status/leader"))("127.0.0.1:"),
	}
	for _, port := range []int{3001, 4001, 5001, 6001} {
		var h struct {
			Status  string
			Serving bool
		}
		_, body, _ := get(c.at(port), "/health")
		_ = json.Unmarshal(body, &h) // a machine that does not answer is not well
		signs[fmt.Sprint("status at ", port)], signs[fmt.Sprint("serving at ", port)] = h.Status == "ok", h.Serving
	}
	return signs
}

// awaitSigns waits until all signs agree, and then tries a put. Until then the cluster is idle.
func (c *trio) awaitSigns(well bool) {
	c.t.Helper()
	var wrong, logged map[string]bool
	testutil.Until(c.t, fmt.Sprint("all signs say ", well), func() bool {
		wrong = c.signs()
		maps.DeleteFunc(wrong, func(_ string, says bool) bool { return says == well })
		if !maps.Equal(wrong, logged) {
			c.t.Logf("these signs still differ: %v", wrong)
			logged = wrong
		}
		return len(wrong) == 0
	})
	timeout := map[bool]string{true: "20s", false: "200ms"}[well]
	code, body, err := post(c.at(6001), "/send?timeout="+timeout, `{"value":"v"}`)
	if (code == http.StatusOK) != well {
		c.t.Fatalf("all signs say %v, but a write gets %d %s (%v)", well, code, body, err)
	}
}

// awaitAlone waits until the roles of m1 call themselves ready. The machine must not.
func (c *trio) awaitAlone() {
	c.t.Helper()
	for _, port := range []int{3001, 4001, 5001, 6001} {
		untilAnswer(c.t, c.at(port), "/readyz", http.StatusOK, "ok")
	}
	untilAnswer(c.t, c.at(6001), "/machine/readyz", http.StatusServiceUnavailable, "urn:paxos:unavailable")
	c.awaitProbe("uninitialised", http.StatusServiceUnavailable)
	untilAnswer(c.t, c.at(6001), "/machine/livez", http.StatusOK, "ok")
	c.awaitSigns(false)
}

// awaitProbe waits until /machine/readyz of m1 answers a request with the header Paxos-Allow with a status.
func (c *trio) awaitProbe(allow string, status int) {
	c.t.Helper()
	request, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet,
		"http://"+c.at(6001)+"/machine/readyz", nil)
	testutil.Must(c.t, err)
	request.Header.Set("Paxos-Allow", allow)
	testutil.Until(c.t, "the probe that allows "+allow+" gets "+http.StatusText(status), func() bool {
		code, _, _ := answerOf(http.DefaultClient.Do(request))
		return code == status
	})
}

func TestSignsOfHealthFollowTheQuorum(t *testing.T) {
	c := newTrio(t)
	stopFirst := c.start("m1")
	c.awaitAlone()
	c.awaitProbe("all", http.StatusBadRequest)

	stopOthers := c.start("m2", "m3")
	c.awaitProbe("uninitialised", http.StatusOK)
	c.awaitSigns(false)
	testutil.Until(t, "the cluster is initialised", func() bool {
		code, _, _ := post(c.at(4001), "/init", "")
		return code == http.StatusOK
	})
	c.awaitSigns(true)

	stopOthers()
	c.awaitAlone()
	stopFirst()
	c.start("m1")
	c.awaitAlone()
	c.start("m2")
	c.awaitSigns(true)
}
