package ctl

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"paxos/client"
	"paxos/test/support/ports"
)

// A command line of etcd or Consul either works, or gets an error that names the equivalent.
func TestEtcdAndConsulCommandLinesWorkOrGetAHint(t *testing.T) {
	t.Chdir(t.TempDir())
	var request string
	addr := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		request = r.Method + " " + r.URL.RequestURI()
		_ = json.NewEncoder(w).Encode(client.Keys{Keys: []client.KV{{Key: "k", Value: strPtr("7")}}, Count: 1})
	})
	for _, x := range []struct {
		line     string
		code     int
		wantText string // on standard error, or in the request to the service
	}{
		{"get --from-key k", ExitOK, "end=%00"},
		{"get --prefix k --keys-only", ExitOK, "keys_only"},
		{"get --prefix k --limit 3", ExitOK, "limit=3"},
		{"get --prefix k --rev 5", ExitOK, "revision=5"},
		{"get --prefix k --rev 010", ExitUsage, "leave out the zeros"},
		{"get --prefix k --count-only", ExitOK, "count"},
		{"get --prefix k --consistency s", ExitOK, "consistency=stale"},
		{"get --prefix k --command-timeout 2s", ExitOK, "GET /kv"},
		{"get --prefix k --write-out json", ExitOK, "GET /kv"},
		{"get k l", ExitUsage, "paxosctl get --end l k"},
		{"get k -w json", ExitUsage, "-o json"},
		{"get k --print-value-only", ExitUsage, "-o value"},
		{"get --recurse k", ExitUsage, "--prefix"},
		{"del --from-key k --prev-kv", ExitOK, "prev"},
		{"del k l", ExitUsage, "paxosctl del --end l k"},
		{"del --from-key ''", ExitUsage, "--all"},
		{"put k", ExitUsage, "paxosctl put k - <FILE"},
		{"send", ExitUsage, "paxosctl send - <FILE"},
		{"append k", ExitUsage, "paxosctl append k - <FILE"},
		{"watch --from 0 k", ExitUsage, "the first revision is 1"},
		{"watch --rev 0 k", ExitUsage, "omit --from"},
		{"watch --prefix k --timeout 50ms", ExitUnavailable, "GET /watch?"},
		{"watch --prefix --key k", ExitUsage, "cannot be combined"},
		{"watch --initial --from 2 k", ExitUsage, "cannot be combined"},
		{"watch --initial --only delete k", ExitUsage, "leaves them out"},
		{"lease timetolive 00000000000000ab", ExitUsage, "paxosctl lease info"},
		{"lease keepalive 00000000000000ab", ExitUsage, "paxosctl lease keep-alive"},
		{"member rm acceptor1", ExitUsage, "list, add, remove"},
		{"endpoint health", ExitUsage, "paxosctl explain"},
		{"compaction 5", ExitUsage, "paxosctl compact"},
		{"kv put k v", ExitUsage, "\npaxosctl put\n"},
		{"kv get -recurse k", ExitUsage, "\npaxosctl get\n"},
		{"backup verfy x", ExitUsage, "paxosctl backup verify? For a file of this name, write ./verfy"},
		{"backup ls", ExitUsage, "paxosctl backup list? For a file of this name, write ./ls"},
		{"backup verfy", ExitUsage, "paxosctl backup verify?"},
		{"nonsense", ExitUsage, "\nsee --help\n"},
	} {
		request = ""
		words := strings.Fields(strings.ReplaceAll(x.line, "''", ""))
		if strings.HasSuffix(x.line, "''") {
			words = append(words, "")
		}
		if x.code != ExitUsage {
			words = append(words, "--endpoints", addr)
		} else {
			t.Setenv("PAXOS_ENDPOINTS", ports.Closed(t))
		}
		got := run(t.Context(), strings.NewReader(""), words...)
		if got.code != x.code || !strings.Contains(got.stderr+request, x.wantText) {
			t.Errorf("%s: want exit code %d and %q; request = %q\n%v", x.line, x.code, x.wantText, request, got)
		}
	}
}
