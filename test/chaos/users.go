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

// user is one of the concurrent users.
type user struct {
	*cluster
	r    *recorder // which notes what it is told
	id   int
	dice *rand.Rand
}

// client is the Go client, which asks the client services in any order.
func (c *cluster) client(dice *rand.Rand) (*client.Client, error) {
	var addresses []string
	for _, n := range c.of(paxos.ClientRole) {
		addresses = append(addresses, n.url(""))
	}
	dice.Shuffle(len(addresses), func(i, j int) { addresses[i], addresses[j] = addresses[j], addresses[i] })
	return client.New(addresses, client.WithHTTPClient(&http.Client{Transport: c.http.Transport}),
		client.WithAuthorization(c.authorization))
}

// answer is the outcome of a request.
type answer struct {
	fate    fate
	body    []byte
	problem client.Problem
}

// ask sends one request, once.
func (c *cluster) ask(n *node, method, path, body string, header http.Header) answer {
	request, err := http.NewRequest(method, n.url(path), strings.NewReader(body))
	if err != nil {
		c.report.Errorf("%v", err)
		return answer{fate: refused}
	}
	maps.Copy(request.Header, header)
	if c.authorization != "" {
		request.Header.Set("Authorization", c.authorization)
	}
	response, err := c.http.Do(request)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return answer{fate: refused} // it never left
	}
	if err != nil {
		return answer{fate: unknown}
	}
	defer func() { _ = response.Body.Close() }()
	a, status := answer{}, response.StatusCode
	if a.body, err = io.ReadAll(response.Body); err != nil {
		return answer{fate: unknown}
	}
	if status == http.StatusOK {
		return a
	}
	if err := json.Unmarshal(a.body, &a.problem); err != nil || a.problem.Kind() == "" {
		c.report.Errorf("%s %s at %s: status %d without a problem: %q", method, path, n.ID, status, a.body)
	}
	if status == http.StatusInsufficientStorage && c.packs { // a learner that is needed cannot save
		status = http.StatusServiceUnavailable
	}
	switch status {
	case http.StatusServiceUnavailable:
		a.fate = refused
	case http.StatusGatewayTimeout:
		a.fate = unknown
	case http.StatusPreconditionFailed, http.StatusConflict, http.StatusNotFound:
		a.fate = declined
	default:
		c.report.Errorf("%s %s at %s: status %d: %s", method, path, n.ID, status, a.body)
		a.fate = unknown
	}
	return a
}

// into decodes the body of an answer with status 200.
func (c *cluster) into(a answer, to any) bool {
	if a.fate != acknowledged {
		return false
	}
	if err := json.Unmarshal(a.body, to); err != nil {
		c.report.Errorf("an answer cannot be read: %v: %s", err, a.body)
		return false
	}
	return true
}

func (u *user) oneOf(role paxos.RoleName) *node {
	nodes := u.of(role)
	return nodes[u.dice.IntN(len(nodes))]
}

// reader chooses the target of a linearizable read: mostly a client service, sometimes a learner.
func (u *user) reader() *node {
	if u.dice.IntN(4) == 0 {
		return u.oneOf(paxos.LearnerRole)
	}
	return u.oneOf(paxos.ClientRole)
}

// path returns the request path for a key of the history.
func (r *recorder) path(key, timeout string) string {
	return "/kv/" + url.PathEscape(r.below+key) + "?timeout=" + timeout
}

var asJSON = http.Header{"Accept": {"application/json"}}

// read reads a key linearizably, and records the outcome. The value is "" if the key does not exist, or if there was no
// answer.
func (u *user) read(node *node, key string) (string, bool) {
	call := u.r.now()
	a := u.ask(node, http.MethodGet, u.r.path(key, "1s"), "", asJSON)
	out := told{fate: a.fate}
	var got client.Got
	switch {
	case u.into(a, &got):
		out.value = itemized(got.Text())
		u.r.revision(key, out.value, got.Mod)
		u.r.count("answered by " + string(got.Learner))
		if got.Consistency != "linearizable" {
			u.report.Errorf("a read of %q was answered with consistency %q", key, got.Consistency)
		}
	case a.problem.Kind() == "no-such-key":
		out.fate = acknowledged
	case a.fate != refused:
		out.fate = unknown
	}
	u.r.note(u.id, call, asked{key: key, kind: "read"}, out)
	return out.value, out.fate == acknowledged
}

// write sends a write to a client service once, and records the outcome.
func (u *user) write(in asked) told {
	method, path, body, reason := http.MethodPost, u.r.path(in.key, "1s"), in.value, ""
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
	call := u.r.now()
	a := u.ask(u.oneOf(paxos.ClientRole), method, path, body, header)
	out := told{fate: a.fate}
	var w client.Written
	switch {
	case in.kind != "release" && u.into(a, &w) && w.Key != nil:
		out.count = int(w.Count)
		u.r.revision(in.key, in.value, w.Key.Mod)
	case a.fate == declined && a.problem.Kind() != reason:
		u.report.Errorf("a %s of %q: %+v", in.kind, in.key, a.problem)
	case a.fate == declined && a.problem.Current != nil:
		out.value = a.problem.Current.Text()
		u.r.revision(in.key, out.value, a.problem.Current.Mod)
	}
	u.r.note(u.id, call, in, out)
	return out
}

// readAll reads every key of a history again at every node that serves reads. By now each unknown write has been
// settled, or shows up as late.
func (c *cluster) readAll(ctx context.Context, w *workload) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(8)
	for _, part := range byKey(w.r.ops) {
		key := part[0].Input.(asked).key
		for i, node := range c.readers() {
			u := &user{cluster: c, r: w.r, id: len(w.workers) + i}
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
