package ctl

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"paxos/client"
	"paxos/paxos"
)

func TestWatchPrintsChangesOrRunsACommand(t *testing.T) {
	var request string
	addr := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		request = r.URL.RawQuery
		fmt.Fprint(w, "event: progress\nid: 4\ndata: {\"revision\":\"4\"}\n\n")
		for i, e := range []client.KeyEvent{{Type: "put", KV: client.KV{Key: "a/b", Value: strPtr("v w")}},
			{Type: "delete", KV: client.KV{Key: "a/c"}}} {
			b, _ := json.Marshal(client.Changes{Revision: paxos.Number(5 + i), Events: []client.KeyEvent{e}})
			fmt.Fprintf(w, "event: change\nid: %d\ndata: %s\n\n", 5+i, b)
		}
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
	for line, want := range map[string]string{
		"watch a/ --limit 2":          "5         put     a/b  v w\n6         delete  a/c\n",
		"watch a/ --limit 1 -o value": "v w\n",
		"watch a/ --limit 1 -o json":  `{"revision":"5","events":[{"type":"put","key":"a/b","value":"v w"`,
		"watch a/ --timeout 300ms":    "delete  a/c",
	} {
		got := run(t.Context(), nil, append(strings.Fields(line), "--endpoints", addr)...)
		if got.code != ExitOK || !strings.Contains(got.stdout, want) ||
			got.stderr != "watching, from revision 5 on\n" ||
			!strings.Contains(request, "prefix=a%2F") {
			t.Errorf("%s: %v; requests: %s", line, got, request)
		}
	}
	got := run(t.Context(), nil, "watch", "--endpoints", addr, "--key", "a/b", "--from", "5", "--", "sh", "-c",
		`echo "$PAXOS_WATCH_REVISION $PAXOS_WATCH_TYPE $PAXOS_WATCH_KEY $(cat)"; `+
			`[ "$PAXOS_WATCH_TYPE" = put ] || exit 9`)
	if got.code != 9 || got.stdout != "5 put a/b v w\n6 delete a/c \n" ||
		!strings.Contains(request, "from=5&key=a%2Fb") {
		t.Errorf("%v; requests: %s", got, request)
	}
	behind := startServer(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "event: resync\ndata: {\"revision\":\"40\",\"compacted\":\"40\"}\n\n")
	})
	if got := run(t.Context(), nil, "watch", "a", "--endpoints", behind); got.code != ExitNotFound ||
		!strings.Contains(got.stderr, "from revision 40 on") {
		t.Errorf("unexpected result: %v", got)
	}
}

// startWatchService starts a fake service that answers range reads with one key. It answers the first resyncs watches
// with a resync event, as if their revisions had been compacted.
func startWatchService(t *testing.T, resyncs int32) string {
	var watches atomic.Int32
	return startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/kv") {
			fmt.Fprint(w, `{"keys":[{"key":"a/b","value":"v","mod_revision":"3"}],"count":"1","revision":"9"}`)
			return
		}
		if watches.Add(1) <= resyncs {
			fmt.Fprint(w, "event: resync\ndata: {\"revision\":\"10\",\"compacted\":\"40\"}\n\n")
			return
		}
		fmt.Fprint(w, "event: change\nid: 10\ndata: "+
			"{\"revision\":\"10\",\"events\":[{\"type\":\"put\",\"key\":\"a/b\",\"value\":\"w\"}]}\n\n")
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
}

func TestWatchDistinguishesInitialKeysFromChanges(t *testing.T) {
	const line, program = "watch a/ --initial --limit 1",
		`echo "$PAXOS_WATCH_REVISION $PAXOS_WATCH_TYPE $PAXOS_WATCH_KEY $(cat) $PAXOS_WATCH_PRESENT"`
	key, change := `{"type":"put","key":"a/b","value":"v","create_revision":"0","mod_revision":"3","version":"0"}`,
		`{"revision":"10","events":[{"type":"put","key":"a/b","value":"w"`
	for _, c := range []struct {
		resyncs int32
		more    []string
		code    int
		out     string
		err     string
	}{
		{0, nil, ExitOK, "3         present  a/b  v\n10        put      a/b  w\n",
			"end of the keys at revision 9; watching, from revision 10 on\n"},
		{0, []string{"-o", "value"}, ExitOK, "v\nw\n", ""},
		{0, []string{"-o", "json"}, ExitOK, `{"revision":"9","present":"begin","events":[]}` + "\n" +
			`{"revision":"9","present":"keys","events":[` + key + "]}\n" +
			`{"revision":"9","present":"end","events":[]}` + "\n" + change, ""},
		{0, []string{"--", "sh", "-c", program}, ExitOK, "3 put a/b v 1\n10 put a/b w \n", ""},
		{1, nil, ExitOK, "3         present  a/b  v\n3         present  a/b  v\n10        put      a/b  w\n",
			"all keys are shown again"},
		{1, []string{"--", "sh", "-c", program}, ExitNotFound, "3 put a/b v 1\n", "discard the keys"},
	} {
		got := run(t.Context(), nil,
			append(append(strings.Fields(line), "--endpoints", startWatchService(t, c.resyncs)), c.more...)...)
		if got.code != c.code || !strings.HasPrefix(got.stdout, c.out) || !strings.Contains(got.stderr, c.err) {
			t.Errorf("arguments %q, %d resyncs: %v", c.more, c.resyncs, got)
		}
	}
}

func TestWatchFailsIfItEndsAmidTheInitialKeys(t *testing.T) {
	ctx, timeOut := context.WithCancel(t.Context())
	defer timeOut()
	addr := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("page") {
			timeOut()
			<-r.Context().Done()
			return
		}
		fmt.Fprint(w, `{"keys":[{"key":"a/b","value":"v"}],"count":"2","revision":"9","more":true,"page":"next"}`)
	})
	if got := run(ctx, nil, "watch", "a/", "--initial", "--endpoints", addr); got.code == ExitOK ||
		!strings.Contains(got.stdout, "a/b") {
		t.Errorf("unexpected result: %v", got)
	}
}
