//go:build linux

package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/harness"
)

// user is one of the concurrent clients of the store. An operation is acknowledged, is refused (it certainly had no
// effect), is declined (its condition failed), or has an unknown outcome.
type user struct {
	*cluster
	rec *recorder // records the user's operations
	id  int
	rng *rand.Rand
}

// client returns a Go client for all client services, in random order.
func (c *cluster) client(rng *rand.Rand) (*client.Client, error) {
	var addresses []string
	for _, n := range c.nodesOf(paxos.ClientRole) {
		addresses = append(addresses, n.url(""))
	}
	rng.Shuffle(len(addresses), func(i, j int) { addresses[i], addresses[j] = addresses[j], addresses[i] })
	return client.New(addresses, client.WithHTTPClient(&http.Client{Transport: c.http.Transport}),
		client.WithAuthorization(c.authorization))
}

// httpResult is the outcome of a request, with the response's body.
type httpResult struct {
	outcome outcome
	body    []byte
	problem client.Problem
}

// send sends one request, once.
func (c *cluster) send(n *node, method, path, body string, header http.Header) httpResult {
	request, err := http.NewRequest(method, n.url(path), strings.NewReader(body))
	if err != nil {
		c.report.Errorf("%v", err)
		return httpResult{outcome: refused}
	}
	maps.Copy(request.Header, header)
	if c.authorization != "" {
		request.Header.Set("Authorization", c.authorization)
	}
	response, err := c.http.Do(request)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return httpResult{outcome: refused} // the request was never sent
	}
	if err != nil {
		return httpResult{outcome: unknown}
	}
	defer func() { _ = response.Body.Close() }()
	a, status := httpResult{}, response.StatusCode
	if a.body, err = io.ReadAll(response.Body); err != nil {
		return httpResult{outcome: unknown}
	}
	if status == http.StatusOK {
		return a
	}
	if err := json.Unmarshal(a.body, &a.problem); err != nil || a.problem.Kind() == "" {
		c.report.Errorf("%s %s at %s: status %d without a problem: %q", method, path, n.ID, status, a.body)
	}
	if status == http.StatusInsufficientStorage && c.packs { // a required learner cannot save its snapshot
		status = http.StatusServiceUnavailable
	}
	// Logins that no learner answered count as guesses, so a client service may briefly refuse the right password.
	if n.Role != paxos.LearnerRole && a.problem.Kind() == "too-many-logins" {
		status = http.StatusServiceUnavailable
	}
	switch status {
	case http.StatusServiceUnavailable:
		a.outcome = refused
	case http.StatusGatewayTimeout:
		a.outcome = unknown
	case http.StatusPreconditionFailed, http.StatusConflict, http.StatusNotFound:
		a.outcome = declined
	default:
		c.report.Errorf("%s %s at %s: status %d: %s", method, path, n.ID, status, a.body)
		a.outcome = unknown
	}
	return a
}

// decodeOK decodes the body of an answer with status 200.
func (c *cluster) decodeOK(a httpResult, to any) bool {
	if a.outcome != acknowledged {
		return false
	}
	if err := json.Unmarshal(a.body, to); err != nil {
		c.report.Errorf("an answer cannot be read: %v: %s", err, a.body)
		return false
	}
	return true
}

func (u *user) randomNode(role paxos.RoleName) *node {
	nodes := u.nodesOf(role)
	return nodes[u.rng.IntN(len(nodes))]
}

// randomReader chooses the target of a linearizable read: mostly a client service, sometimes a learner.
func (u *user) randomReader() *node {
	if u.rng.IntN(4) == 0 {
		return u.randomNode(paxos.LearnerRole)
	}
	return u.randomNode(paxos.ClientRole)
}

// path returns the request path for a key of the history.
func (r *recorder) path(key, timeout string) string {
	return "/kv/" + url.PathEscape(r.keyPrefix+key) + "?timeout=" + timeout
}

var asJSON = http.Header{"Accept": {"application/json"}}

// read reads a key linearizably, and records the outcome. The value is "" if the key does not exist, or if there was no
// answer.
func (u *user) read(node *node, key string) (string, bool) {
	get := u.getByRequest
	if node.Role == paxos.ClientRole && u.reads.Add(1)%2 == 0 {
		get = u.getOnStream
	}
	call := u.rec.now()
	got, result := get(node, key)
	out := opOutput{outcome: result}
	if got != nil {
		out.value = joinItems(got.Text())
		u.rec.recordRevision(key, out.value, got.Mod)
		u.rec.count("answered by " + string(got.Learner))
		if got.Consistency != "linearizable" {
			u.report.Errorf("a read of %q was answered with consistency %q", key, got.Consistency)
		}
	}
	u.rec.record(u.id, call, opInput{key: key, kind: "read"}, out)
	return out.value, out.outcome == acknowledged
}

// getByRequest reads a key by GET /kv. The key is nil if it does not exist, or if there was no answer.
func (u *user) getByRequest(node *node, key string) (*client.Got, outcome) {
	a := u.send(node, http.MethodGet, u.rec.path(key, "1s"), "", asJSON)
	var got client.Got
	switch {
	case u.decodeOK(a, &got):
		return &got, acknowledged
	case a.problem.Kind() == "no-such-key":
		return nil, acknowledged
	case a.outcome == refused:
		return nil, refused
	}
	return nil, unknown
}

// getOnStream is like getByRequest, but uses the Go client. All users share one client for each client service, so
// their reads travel together on its stream.
func (u *user) getOnStream(node *node, key string) (*client.Got, outcome) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	shared, err := u.streamingClient(node.url(""))
	if err != nil {
		u.report.Errorf("%v", err)
		return nil, refused
	}
	switch got, err := shared.Get(ctx, u.rec.keyPrefix+key); {
	case err == nil:
		u.rec.count("read by the Go client")
		return &got, acknowledged
	case errors.Is(err, client.ErrNotFound):
		return nil, acknowledged
	}
	return nil, unknown
}

func (c *cluster) streamingClient(url string) (_ *client.Client, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.streaming == nil {
		c.streaming = map[string]*client.Client{}
	}
	if c.streaming[url] == nil {
		c.streaming[url], err = client.New([]string{url}, client.WithAuthorization(c.authorization),
			client.WithHTTPClient(&http.Client{Transport: c.http.Transport}))
	}
	return c.streaming[url], err
}

// write sends a write to a client service once, and records the outcome.
func (u *user) write(in opInput) opOutput {
	method, path, body, reason := http.MethodPost, u.rec.path(in.key, "1s"), in.value, ""
	var header http.Header
	switch in.kind {
	case "put":
		method = http.MethodPut
	case "append":
		body = fmt.Sprintf(`{"append":%q}`, in.value)
	case "swap":
		old := strconv.Quote(in.old)
		if in.old == "" {
			old = "null"
		}
		body, reason = fmt.Sprintf(`{"swap":{"old":%s,"new":%q}}`, old, in.value), "condition-failed"
	case "write":
		method, reason = http.MethodPut, "fenced"
		header = http.Header{client.HeaderFence: {fmt.Sprintf("%s:%d", url.PathEscape(in.key), in.token)}}
	case "release":
		method, reason = http.MethodDelete, "not-held"
		path = fmt.Sprintf("/lock/%s?token=%d&timeout=1s", in.key, in.token)
	}
	call := u.rec.now()
	a := u.send(u.randomNode(paxos.ClientRole), method, path, body, header)
	out := opOutput{outcome: a.outcome}
	var w client.Written
	switch {
	case in.kind != "release" && u.decodeOK(a, &w) && w.Key != nil:
		out.count = int(w.Count)
		u.rec.recordRevision(in.key, in.value, w.Key.Mod)
	case a.outcome == declined && a.problem.Kind() != reason:
		u.report.Errorf("a %s of %q: %+v", in.kind, in.key, a.problem)
	case a.outcome == declined && a.problem.Current != nil:
		out.value = a.problem.Current.Text()
		u.rec.recordRevision(in.key, out.value, a.problem.Current.Mod)
	}
	u.rec.record(u.id, call, in, out)
	return out
}

// readAll reads every key of a history again at every node that serves reads. These reads reveal which writes with an
// unknown outcome took effect.
func (c *cluster) readAll(ctx context.Context, w *workload) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(8)
	for _, part := range byKey(w.rec.ops) {
		key := part[0].Input.(opInput).key
		for i, node := range c.readers() {
			u := &user{cluster: c, rec: w.rec, id: len(w.workers) + i}
			group.Go(func() error {
				return harness.Until(ctx, 30*time.Second, key+" to be read at "+string(node.ID), func() bool {
					_, ok := u.read(node, key)
					return ok
				})
			})
		}
		if ctx.Err() != nil {
			break
		}
	}
	return group.Wait()
}
