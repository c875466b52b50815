//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"k8s.io/client-go/rest"

	"paxos/paxos"
)

const (
	frontEndPrefix = "e2e/fronts/"
	etcdKey        = frontEndPrefix + "etcd"
	consulPath     = "/v1/kv/" + frontEndPrefix + "consul"
	// frontEndLimit is the bound of a call that is repeated until it succeeds.
	frontEndLimit = 5 * time.Second
)

// drillEtcdAndConsul deploys the components of both APIs. They must answer behind their Services, also while each
// client service's pod is deleted in turn. The Services have no NodePorts, so calls go through the API server's proxy.
func drillEtcdAndConsul(w *testEnv) {
	defer func() {
		w.kubectl("delete", "service", "etcd", "consul", "--ignore-not-found")
		w.deploy()
		w.wantSuccess(w.paxosctl("del", "--prefix", frontEndPrefix), "")
	}()
	w.deploy("--overlay", w.overlay("etcd", "consul"))
	w.awaitBothEtcdMembers()
	for _, service := range []string{"etcd", "consul"} {
		trust := w.clientTLSConfig()
		trust.ServerName = service + ".paxos.svc"
		conn, err := tls.Dial("tcp", strings.TrimPrefix(nodeURL("client1"), "http://"), trust)
		w.must(err)
		w.must(conn.Close())
	}

	f := &frontEndClient{testEnv: w}
	defer f.closeWatch()
	f.runRound()
	f.runRound()
	if keys := valuesByKey(w.keys(frontEndPrefix)); len(keys) != 2 || keys[etcdKey] != f.value() {
		w.t.Errorf("REST shows %v after both wrote %q", keys, f.value())
	}
	w.checkEtcdSnapshot()

	// One of the two pods serves the watch.
	for _, id := range nodesOf(paxos.ClientRole) {
		old, _, ok := w.pod(id)
		if !ok {
			w.t.Fatalf("%s has no pod that is ready", id)
		}
		w.kubectl("delete", "pod", old.Name, "--wait=false")
		w.within(podLimit, fmt.Sprintf("%s has only another pod, which is ready", id), func() bool {
			f.runRound()
			pod, _, ok := w.pod(id)
			return ok && pod.UID != old.UID && len(w.pods()[id]) == 1
		})
	}
	f.runRound()
	w.awaitBothEtcdMembers()
	w.t.Logf("%d rounds, %d calls repeated, the watch opened %d times", f.rounds, f.repeats, f.watches)
	if f.watches < 2 {
		w.t.Error("both pods were deleted, and the watch did not notice")
	}
}

// toService returns a request to the Service of a front end, whose port has the same name.
func (w *testEnv) toService(service, method, path string) *rest.Request {
	proxy := fmt.Sprintf("/api/v1/namespaces/%s/services/%s:%[2]s/proxy", namespace, service)
	return w.kube.CoreV1().RESTClient().Verb(method).AbsPath(proxy + path)
}

// toEtcd returns a request to etcd's JSON gateway.
func (w *testEnv) toEtcd(path string, message map[string]any) *rest.Request {
	w.t.Helper()
	body, err := json.Marshal(message)
	w.must(err)
	return w.toService("etcd", http.MethodPost, path).Body(body)
}

// doJSON makes a request and reads its JSON answer.
func doJSON(r *rest.Request, to any) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*frontEndLimit)
	defer cancel()
	text, err := r.DoRaw(ctx)
	if err == nil {
		err = json.Unmarshal(text, to)
	}
	if err != nil {
		return fmt.Errorf("%s: %w: %s", r.URL().Path, err, text)
	}
	return nil
}

func (w *testEnv) awaitBothEtcdMembers() {
	w.t.Helper()
	const want = "[{client1 [http://etcd.paxos.svc:2379]} {client2 [http://etcd.paxos.svc:2379]}]"
	last := ""
	w.within(2*frontEndLimit, "both client services are members", func() bool {
		var list struct {
			Members []struct {
				Name       string   `json:"name"`
				ClientURLs []string `json:"clientURLs"`
			} `json:"members"`
		}
		err := doJSON(w.toEtcd("/v3/cluster/member/list", map[string]any{}), &list)
		if now := fmt.Sprint(list.Members, err); now != last {
			last = now
			w.t.Log("members:", now)
		}
		return fmt.Sprint(list.Members) == want
	})
}

// checkEtcdSnapshot fails if a pod has no temporary directory.
func (w *testEnv) checkEtcdSnapshot() {
	w.t.Helper()
	ctx, cancel := w.requestContext()
	defer cancel()
	text, err := w.toEtcd("/v3/maintenance/snapshot", map[string]any{}).DoRaw(ctx)
	if err != nil || !bytes.Contains(text, []byte(`"blob"`)) || bytes.Contains(text, []byte(`"error"`)) {
		w.t.Errorf("a snapshot: %v: … %s", err, text[max(0, len(text)-500):])
	}
}

// frontEndClient uses both APIs. Like their real clients, it retries failed calls and resumes a broken watch.
type frontEndClient struct {
	*testEnv
	rounds, repeats, watches int

	stream io.Closer
	events *json.Decoder // of stream; nil if no watch is open
	next   int64         // the revision from which a watch resumes
	index  uint64        // Consul's index of the last value read
}

type etcdKV struct {
	Value    []byte `json:"value"`
	Revision int64  `json:"mod_revision,string"`
}

func (f *frontEndClient) value() string { return fmt.Sprint("round ", f.rounds) }

// retry repeats call until it succeeds. It fails at five times the bound, like within, but logs only failures.
func (f *frontEndClient) retry(call func() error) {
	f.t.Helper()
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		err := call()
		if err == nil {
			return
		}
		f.repeats++
		if f.t.Log(f.value(), err); time.Since(began) > 5*frontEndLimit {
			f.t.Fatalf("%s: no success within %v", f.value(), 5*frontEndLimit)
		}
	}
}

// runRound writes a new value through each API, reads it, and waits for it in a watch or blocking read.
func (f *frontEndClient) runRound() {
	f.t.Helper()
	f.rounds++
	f.etcdRound()
	f.consulRound()
}

func (f *frontEndClient) etcdRound() {
	f.t.Helper()
	var answer struct {
		Header struct {
			Revision int64 `json:"revision,string"`
		} `json:"header"`
		KVs []etcdKV `json:"kvs"`
	}
	key := []byte(etcdKey)
	f.retry(func() error {
		return doJSON(f.toEtcd("/v3/kv/put", map[string]any{"key": key, "value": []byte(f.value())}), &answer)
	})
	revision := answer.Header.Revision
	f.retry(func() error { return doJSON(f.toEtcd("/v3/kv/range", map[string]any{"key": key}), &answer) })
	if len(answer.KVs) != 1 || string(answer.KVs[0].Value) != f.value() {
		f.t.Fatalf("%q was put, and etcd's API returns %+v", f.value(), answer.KVs)
	}
	if f.next == 0 {
		f.next = revision
	}
	seen := false
	f.retry(func() error {
		for f.next <= revision {
			changes, err := f.watch()
			if err != nil {
				f.closeWatch()
				return err
			}
			for _, c := range changes {
				if c.Revision < f.next {
					f.t.Errorf("the watch is at revision %d, and shows %d", f.next, c.Revision)
				}
				f.next, seen = c.Revision+1, seen || c.Revision == revision && string(c.Value) == f.value()
			}
		}
		return nil
	})
	if !seen {
		f.t.Errorf("the watch has left out %q of revision %d", f.value(), revision)
	}
}

// watch returns the changes in the watch's next message. It opens the watch if necessary.
func (f *frontEndClient) watch() (changes []etcdKV, err error) {
	if f.events == nil {
		create := map[string]any{"key": []byte(etcdKey), "start_revision": f.next}
		stream, err := f.toEtcd("/v3/watch", map[string]any{"create_request": create}).Stream(f.t.Context())
		if err != nil {
			return nil, err
		}
		f.stream, f.events = stream, json.NewDecoder(stream)
		f.watches++
	}
	var message struct {
		Result *struct {
			Events []struct {
				KV etcdKV `json:"kv"`
			} `json:"events"`
		} `json:"result"`
		Error json.RawMessage `json:"error"`
	}
	stream := f.stream
	defer time.AfterFunc(2*frontEndLimit, func() { _ = stream.Close() }).Stop()
	if err := f.events.Decode(&message); err != nil || message.Result == nil {
		return nil, errors.Join(fmt.Errorf("the watch has ended: %s", message.Error), err)
	}
	for _, e := range message.Result.Events {
		changes = append(changes, e.KV)
	}
	return changes, nil
}

func (f *frontEndClient) closeWatch() {
	if f.events != nil {
		_ = f.stream.Close()
		f.events = nil
	}
}

// consulRound begins a blocking read, and then writes the value that must wake it.
func (f *frontEndClient) consulRound() {
	f.t.Helper()
	var entries []struct {
		Value       []byte `json:"Value"`
		ModifyIndex uint64 `json:"ModifyIndex"`
	}
	get := func() *rest.Request { return f.toService("consul", http.MethodGet, consulPath) }
	woken := make(chan error, 1)
	if f.index == 0 {
		woken <- nil
	} else {
		blocking := get().Param("index", fmt.Sprint(f.index)).Param("wait", "1m")
		go func() { woken <- doJSON(blocking, new(json.RawMessage)) }()
	}
	f.retry(func() error {
		return doJSON(f.toService("consul", http.MethodPut, consulPath).Body([]byte(f.value())), new(bool))
	})
	if err := <-woken; errors.Is(err, context.DeadlineExceeded) {
		f.t.Errorf("%s wakes no blocking read: %v", f.value(), err)
	} else if err != nil {
		f.t.Log(f.value(), err) // its pod has ended
	}
	f.retry(func() error { return doJSON(get(), &entries) })
	if len(entries) != 1 || string(entries[0].Value) != f.value() || entries[0].ModifyIndex <= f.index {
		f.t.Fatalf("%q was put after index %d, and Consul's API returns %+v", f.value(), f.index, entries)
	}
	f.index = entries[0].ModifyIndex
}
