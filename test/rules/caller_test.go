//go:build full

package rules

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"paxos/client"
	"paxos/internal/security/auditlog"
)

// A caller uses the way of a trial with one credential. Each method makes a request, if the way has it, and checks the
// verdict and the effect.
type caller struct {
	*trial
	adapter adapter
}

func (t *trial) as(c credential) caller { return caller{t, t.way.connect(t.connect(c))} }

func (c caller) takes(span client.KeySpan) bool { return span.End == "" || !c.adapter.lacksRanges }

// resent sends a request once more if REST answers 503, as it does when it finds its cached login out of date. The
// clients of the other APIs do that by themselves.
func resent(send func() answer) answer {
	if got := send(); got.code != "503" {
		return got
	}
	return send()
}

func shows(text, value string) bool {
	return strings.Contains(text, value) || strings.Contains(text, base64.StdEncoding.EncodeToString([]byte(value)))
}

// stored returns the keys of a span as the operator sees them.
func (t *trial) stored(span client.KeySpan) []client.KV {
	keys, err := collect(t.operator.Range(t.ctx, span))
	t.must(err)
	return keys
}

// reads checks that a read shows all values of the span if it is accepted, and otherwise none.
func (c caller) reads(span client.KeySpan, want verdict) {
	c.t.Helper()
	if c.adapter.read == nil || !c.takes(span) {
		return
	}
	request, got := "read "+jsonOf(span), resent(func() answer { return c.adapter.read(span) })
	accepted := c.judge(request, got, want)
	for _, key := range c.stored(span) {
		if shows(got.text, key.Text()) != accepted {
			c.errorf("%s: accepted is %v, %s is %q, and the answer is %.300s", request, accepted, key.Key, key.Text(),
				got.text)
		}
	}
}

func (c caller) peeks(span client.KeySpan, want verdict) {
	c.t.Helper()
	if c.adapter.peek == nil || !c.takes(span) {
		return
	}
	for i, got := range c.adapter.peek(span) {
		c.judge(fmt.Sprintf("peek %d at %s", i, jsonOf(span)), got, want)
	}
}

// changes sends a write. If that is accepted, hasEffect must hold. Otherwise the store's revision must not change.
func (c caller) changes(request string, send func() answer, want verdict, hasEffect func() bool) {
	c.t.Helper()
	revision := func() uint64 {
		keys, err := c.operator.Count(c.ctx, client.One(c.key))
		c.must(err)
		return uint64(keys.Revision)
	}
	before := revision()
	if accepted := c.judge(request, resent(send), want); accepted && !hasEffect() {
		c.errorf("%s was accepted, but has no effect", request)
	} else if !accepted && revision() != before {
		c.errorf("%s was refused, but has changed the store", request)
	}
}

func (c caller) writes(key string, want verdict) {
	c.t.Helper()
	c.writesValue(key, c.newValue(), want)
}

func (c caller) writesValue(key, value string, want verdict) {
	c.t.Helper()
	if c.adapter.write == nil {
		return
	}
	send := func() answer { return c.adapter.write(key, value) }
	c.changes(fmt.Sprintf("write %d bytes to %s", len(value), key), send, want, func() bool {
		keys := c.stored(client.One(key))
		return len(keys) == 1 && keys[0].Text() == value
	})
}

func (c caller) deletes(span client.KeySpan, want verdict) {
	c.t.Helper()
	c.remove(span, false, want)
}

// deletesWithAll is like deletes, but adds the word all.
func (c caller) deletesWithAll(span client.KeySpan, want verdict) {
	c.t.Helper()
	c.remove(span, true, want)
}

func (c caller) remove(span client.KeySpan, all bool, want verdict) {
	c.t.Helper()
	if c.adapter.remove == nil || !c.takes(span) {
		return
	}
	send := func() answer { return c.adapter.remove(span, all) }
	c.changes(fmt.Sprintf("delete %s with all=%v", jsonOf(span), all), send, want,
		func() bool { return len(c.stored(span)) == 0 })
	c.put(c.key) // for the next request
}

// hasAccess writes and reads the user's own key, often enough for the Go client to use its streams.
func (c caller) hasAccess(want verdict) {
	c.t.Helper()
	for range 2 {
		c.writes(c.key, want)
		c.reads(client.One(c.key), want)
	}
}

// usesSpan makes every request that takes a span.
func (c caller) usesSpan(span client.KeySpan, want verdict) {
	c.t.Helper()
	c.reads(span, want)
	c.peeks(span, want)
	c.watches(span, want)
	c.deletes(span, want)
}

// A watcher is an open watch.
type watcher struct {
	*trial
	key   string      // is watched
	ended chan answer // gets the watch's last answer

	mu       sync.Mutex
	received string
}

const (
	deliveryTime = 50 * time.Millisecond // in which a watch opens, or a line reaches the audit log
	patience     = 5 * time.Second       // in which a watch logs in again, or ends
)

// watches opens a watch. It returns nil if the way has none, or refuses it.
func (c caller) watches(span client.KeySpan, want verdict) *watcher {
	c.t.Helper()
	if c.adapter.watch == nil || !c.takes(span) {
		return nil
	}
	w := &watcher{trial: c.trial, key: span.Key + "w", ended: make(chan answer, 1)}
	go func() { w.ended <- c.adapter.watch(c.ctx, span, w.receive) }()
	select {
	case got := <-w.ended:
		c.judge("watch "+jsonOf(span), got, want)
		return nil
	case <-time.After(deliveryTime):
		c.judge("watch "+jsonOf(span), newAnswer(c.way.api[ok][0], "it is open"), want)
		w.goesOn()
		return w
	}
}

func (w *watcher) receive(text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.received += text
}

func (w *watcher) shows(value string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return shows(w.received, value)
}

// goesOn checks that the watch shows a new change.
func (w *watcher) goesOn() {
	if w == nil {
		return
	}
	w.t.Helper()
	value := w.put(w.key)
	for deadline := time.Now().Add(patience); !w.shows(value); w.Sleep(time.Millisecond) {
		if len(w.ended) > 0 {
			w.errorf("a watch that must go on has ended: %v", <-w.ended)
			return
		} else if time.Now().After(deadline) {
			w.errorf("a watch misses a change")
			return
		}
	}
}

// ends checks that the watch ends without showing a new change.
func (w *watcher) ends() {
	if w == nil {
		return
	}
	w.t.Helper()
	value := w.put(w.key)
	select {
	case <-w.ended:
	case <-time.After(patience):
		w.errorf("a watch that must end stays open")
	}
	if w.shows(value) {
		w.errorf("a watch that must end shows a later change")
	}
}

// auditLine has the fields of a line of the audit log that the rules are about.
type auditLine struct {
	Caller, Address string
	Verdict         auditlog.Verdict
	Keys            []auditKey
}

type auditKey struct {
	Key    string
	Binary []byte `json:"key_base64"` // an annotation, whose name ends with the key that it describes
}

// audits checks that the audit log records a request about a key, with the user and a verdict, and without a secret.
func (t *trial) audits(key string, want auditlog.Verdict, request func()) {
	t.t.Helper()
	t.must(os.Truncate(t.auditFile, 0))
	before := t.requests
	request()
	if t.requests == before { // the way lacks this request
		return
	}
	t.Sleep(deliveryTime)
	text, err := os.ReadFile(t.auditFile)
	t.must(err)
	verdicts := map[auditlog.Verdict]bool{}
	isKey := func(k auditKey) bool { return k.Key == key || strings.HasSuffix(string(k.Binary), key) }
	for line := range strings.Lines(string(text)) {
		var l auditLine
		t.must(json.Unmarshal([]byte(line), &l))
		if strings.Contains(line, "secret-") || strings.Contains(line, "paxos_") || l.Address == "" {
			t.errorf("a line has a value or a token, or lacks the address: %s", line)
		}
		if l.Caller == t.user && slices.ContainsFunc(l.Keys, isKey) {
			verdicts[l.Verdict] = true
		}
	}
	if len(verdicts) != 1 || !verdicts[want] {
		t.errorf("the audit log has the verdicts %v about %s, want %q:\n%s", verdicts, key, want, text)
	}
}
