//go:build full

package netns_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"paxos/test/support/testutil"
)

// newWorld creates a test network, with a namespace for each host. On each host, one helper process sends datagrams and
// another prints those that it receives.
func TestCutBlocksOnlyOneDirectionOfOneLink(t *testing.T) {
	w := newWorld(t, "one", "two", "three")
	senders, receivers := map[string]io.Writer{}, map[string]*bufio.Scanner{}
	for _, host := range []string{"one", "two", "three"} {
		senders[host], _ = startHelper(t, w, host, "send")
		_, receivers[host] = startHelper(t, w, host, "receive")
		if receivers[host].Scan(); receivers[host].Text() != "ready" {
			t.Fatalf("the receiver at %s is not ready: %q", host, receivers[host].Text())
		}
	}
	// arrives reports whether a datagram gets through. It counts as lost if a later control datagram arrives first.
	// That one is sent from the bridge, which no cut affects.
	n := 0
	arrives := func(from, to string, timeout time.Duration) bool {
		t.Helper()
		n++
		control, err := w.Dial(t.Context(), "udp", to+":7000")
		testutil.Must(t, err)
		text, after := fmt.Sprint("number ", n), fmt.Sprint("after ", n)
		_, err = fmt.Fprintf(senders[from], "%s:7000 %s\n", w.Address(to), text)
		testutil.Must(t, err)
		timer := time.AfterFunc(timeout, func() { _, _ = io.WriteString(control, after) })
		defer func() { timer.Stop(); testutil.Must(t, control.Close()) }()
		for receivers[to].Scan() {
			if got := receivers[to].Text(); got == text || got == after {
				return got == text
			}
		}
		t.Fatalf("the receiver at %s has exited", to)
		return false
	}
	check := func(when string, from, to string, want bool) {
		t.Helper()
		timeout := 300 * time.Millisecond
		if want {
			timeout = 10 * time.Second // a busy machine must not look like a cut
		}
		if got := arrives(from, to, timeout); got != want {
			t.Errorf("%s: a datagram from %s to %s arrives = %v, want %v", when, from, to, got, want)
		}
	}
	check("before the cut", "one", "two", true)
	testutil.Must(t, w.Cut(link("one", "two")))
	testutil.Must(t, w.Cut(link("one", "two")))
	check("cut", "one", "two", false)
	check("cut", "two", "one", true)
	check("cut", "one", "three", true)
	testutil.Must(t, w.Heal(link("one", "two")))
	check("healed", "one", "two", true)
	testutil.Must(t, w.Cut(link("one", "two"), link("two", "one")))
	check("cut both ways", "one", "two", false)
	check("cut both ways", "two", "one", false)
	testutil.Must(t, w.Heal())
	check("all healed", "one", "two", true)
	check("all healed", "two", "one", true)
	testutil.Must(t, w.Cut(linksOf("two", "one", "three")...))
	check("isolated", "three", "two", false)
	check("isolated", "two", "three", false)
	check("isolated", "one", "three", true)
}

func TestAnIsolatedHostIsReachedFromOutsideOnly(t *testing.T) {
	w := newWorld(t, "one", "two")
	startHelper(t, w, "two", "serve")
	get := func() string {
		http := &http.Client{Timeout: 5 * time.Second,
			Transport: &http.Transport{DialContext: w.Dial, DisableKeepAlives: true}}
		for begun := time.Now(); ; time.Sleep(20 * time.Millisecond) {
			response, err := http.Get("http://two/")
			if err == nil {
				text, err := io.ReadAll(response.Body)
				testutil.Must(t, errors.Join(err, response.Body.Close()))
				return string(text)
			}
			if time.Since(begun) > 10*time.Second {
				t.Fatal(err)
			}
		}
	}
	dial := func(timeout time.Duration) error { // bash can connect without another program
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		return w.Command(ctx, "one", "bash", "-c", fmt.Sprintf("</dev/tcp/%s/80", w.Address("two"))).Run()
	}
	if from := get(); !strings.HasPrefix(from, "10.77.0.254:") {
		t.Errorf("Dial connects from %s, want the bridge's address", from)
	}
	testutil.Must(t, dial(10*time.Second))
	testutil.Must(t, w.Cut(linksOf("two", "one")...))
	get()
	if dial(500*time.Millisecond) == nil {
		t.Error("host one reaches host two, which is isolated")
	}
	testutil.Must(t, w.Heal())
	testutil.Must(t, dial(10*time.Second))
}
