//go:build full

package cluster

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"paxos/paxos"
	"paxos/test/support/testcluster"
)

// A healthIndicator reads one health indicator. It returns whether the indicator says that puts work, and its text. An
// error means that the indicator could not be read.
type healthIndicator func() (good bool, text string, err error)

// healthIndicators returns the health indicators of a host's client service, by name. "The page" is the web page. A
// host without a Role is a machine.
func (s *cutTest) healthIndicators(h *testcluster.Host) map[string]healthIndicator {
	status := func(port int, path string) healthIndicator {
		return func() (bool, string, error) {
			r := h.Request(port, "GET "+path, "")
			if r.Status == 0 {
				return false, "", r.Err()
			}
			return r.Err() == nil, r.String(), nil
		}
	}
	indicators := map[string]healthIndicator{
		"etcd's /health": status(testcluster.EtcdPort, "/health"),
		"etcd's /readyz": status(testcluster.EtcdPort, "/readyz"),
		"Consul's leader": func() (bool, string, error) {
			r := h.Consul("GET /v1/status/leader", "")
			return strings.TrimSpace(r.Body) != `""`, r.Body, r.Err()
		},
		"systemd":  func() (bool, string, error) { return h.SystemdStatus() == "ready", h.SystemdStatus(), nil },
		"explain":  func() (bool, string, error) { return explainAt(h) },
		"the page": func() (bool, string, error) { return s.readPageFeed(h) },
	}
	if h.Role == "" {
		indicators["/machine/readyz"] = status(testcluster.Port(paxos.ClientRole), "/machine/readyz")
	}
	for _, role := range paxos.Roles() {
		if h.Has(role) {
			indicators[fmt.Sprintf("the %s's /health", role)] = func() (bool, string, error) {
				health, err := h.Health(role)
				return health.Status == "ok", health.Status + " " + health.Why, err
			}
		}
	}
	return indicators
}

// writesVerdict is the part of the diagnosis of paxosctl explain that says whether puts work.
type writesVerdict struct {
	Writes struct {
		Possible bool
		Sentence string
	}
}

// explainAt runs paxosctl explain on a host, so that it is affected by that host's broken links.
func explainAt(h *testcluster.Host) (bool, string, error) {
	var v writesVerdict
	r := h.Paxosctl("explain", "--output", "json")
	if json.NewDecoder(strings.NewReader(r.Out)).Decode(&v) != nil || v.Writes.Possible != (r.Code == 0) {
		return false, "", fmt.Errorf("explain printed no verdict that matches its exit code: %v", r)
	}
	return v.Writes.Possible, v.Writes.Sentence, nil
}

// readPageFeed returns the first diagnosis that the web page's feed sends.
func (s *cutTest) readPageFeed(h *testcluster.Host) (bool, string, error) {
	response, err := s.HTTP.Get(h.URL(testcluster.Port(paxos.ClientRole)) + "/ui/api/feed")
	if err != nil {
		return false, "", err
	}
	defer response.Body.Close()
	for lines := bufio.NewReader(response.Body); ; {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			return false, "", err
		}
		var update struct{ Diagnosis *writesVerdict }
		data, ok := bytes.CutPrefix(line, []byte("data: "))
		if ok && json.Unmarshal(data, &update) == nil && update.Diagnosis != nil {
			return update.Diagnosis.Writes.Possible, update.Diagnosis.Writes.Sentence, nil
		}
	}
}
