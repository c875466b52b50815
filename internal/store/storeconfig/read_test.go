package storeconfig_test

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"paxos/internal/base/network"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
	"paxos/test/support/memnet"
)

// hostNetwork returns an in-memory network for the host m1, whose own name resolves to 127.0.1.1, as on Debian.
func hostNetwork() *network.Network {
	n := memnet.New()
	for name, ip := range map[string]string{"m1": "127.0.1.1", "m2": "203.0.113.2", "near": "127.0.0.2"} {
		n.SetName(name, netip.MustParseAddr(ip))
	}
	return network.New(n.Start(netip.MustParseAddr("203.0.113.1")))
}

// readMachine reads m1's settings with these variables. output has the warnings and the error.
func readMachine(t *testing.T, variables []string, args ...string) (m *storeconfig.Machine, output string, err error) {
	t.Helper()
	defaults := []string{"PAXOS_MACHINE=m1", "PAXOS_MACHINES=m1=10.0.0.1", "PAXOS_DATA=/nowhere/paxos"}
	for _, variable := range slices.Concat(defaults, variables) {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	m = storeconfig.MachineFlags(set)
	if err := set.Parse(args); err != nil {
		return nil, err.Error(), err
	}
	warnings, err := m.Read(set, hostNetwork())
	if err != nil {
		warnings = append(warnings, err.Error())
	}
	return m, strings.Join(warnings, "\n"), err
}

func TestListsAreReadWithAnySeparator(t *testing.T) {
	const a, b, c = "m1=10.0.0.1", "m2=10.0.0.2", "m3=[fd00::3]"
	for _, format := range []string{
		"%s\n%s\n%s\n", "%s,\r\n%s,\r\n%s\r\n", "%s\r%s\r%s", "\n  %s\n\n  %s\n  %s", "%s %s\t%s", "%s; %s; %s;",
		"\ufeff%s,\u00a0%s,%s", `"%s,%s,%s"`, "'%s %s %s'\r",
	} {
		list := fmt.Sprintf(format, a, b, c)
		for _, args := range [][]string{nil, {"--machines", list}} {
			m, output, err := readMachine(t, []string{"PAXOS_MACHINES=" + list}, args...)
			if err != nil || output != "" || m.Alone || !slices.Equal(m.Machines, []string{a, b, c}) {
				t.Errorf("%q, flags %q: got %+v: %s", list, args, m, output)
			}
		}
	}
	_, output, err := readMachine(t, []string{`PAXOS_MACHINES="m1=10.0.0.1,m2=a" # all`, "PAXOS_JOIN=[::1]:1,[::2]"})
	if err != nil {
		t.Error(output)
	}
}

func TestListInAnotherSyntaxIsRefused(t *testing.T) {
	for _, list := range []string{
		`"a","b"`, `'a' 'b'`, `["a", "b"]`, "[a, b]", "- a\n- b", "a,\\\nb", "# ours\na", "a\n#b\nc", "a = b", `"a,`,
	} {
		for _, args := range [][]string{nil, {"--hosts", list}} {
			_, output, err := readMachine(t, []string{"PAXOS_HOSTS=" + list}, args...)
			if err == nil || !strings.Contains(output, "is not an entry: write the list on one line") {
				t.Errorf("%q, flags %q: error %v: %s", list, args, err, output)
			}
		}
	}
}

func TestListCutOffByAnEnvFileIsRefused(t *testing.T) {
	for _, lines := range []string{
		"PAXOS_MACHINES=m1=10.0.0.1\nm2=10.0.0.2", "PAXOS_MACHINES=m1=a.example,\nm2=b.example,",
		"PAXOS_MACHINES=m1=10.0.0.1\nberlin=10.0.0.2:6002", `PAXOS_MACHINES="m1=10.0.0.1,`,
	} {
		t.Run(lines, func(t *testing.T) {
			_, output, err := readMachine(t, strings.Split(lines, "\n"))
			if err == nil || !strings.Contains(output, "one line") {
				t.Errorf("error %v: %s", err, output)
			}
		})
	}
}

func TestVariablesAreStrippedOfQuotesSpacesAndComments(t *testing.T) {
	for _, form := range []string{"%s\r", "%s\n", " %s \t", "\ufeff%s", `"%s"`, "'%s'\r", "“%s”"} {
		var variables []string
		for name, value := range map[string]string{"MACHINE": "m1", "DATA": "/nowhere/a b", "WINDOW": "7",
			"TICK": "10ms", "PPROF": "Yes", "LOG_LEVEL": "DEBUG", "ROLES": "Acceptor", "AUDIT_LOG": "-",
			"BIND": "[::]"} {
			variables = append(variables, "PAXOS_"+name+"="+fmt.Sprintf(form, value))
		}
		m, output, err := readMachine(t, append(variables, "PAXOS_MAX_OPERATIONS=9 # few"))
		if err != nil || output != "" {
			t.Fatalf("%q: %s", form, output)
		}
		n := m.Nodes[0]
		got := fmt.Sprintln(n.ID, n.Data, n.Window, n.Tick, n.Pprof, n.LogLevel, n.AuditLog, n.Listen, n.MaxOperations)
		if want := "m1-acceptor /nowhere/a b/acceptor 7 10ms true debug - [::]:4001 9\n"; got != want {
			t.Errorf("%q: got %q, want %q", form, got, want)
		}
	}
}

// Quotes, comments and carriage returns are stripped from PAXOS_DATA. That must not hide a store which already exists
// under the raw name. Each case has the variable's text, the directories that hold a store, and the expected result.
func TestDataPathCleanupNeverMissesAnExistingStore(t *testing.T) {
	for _, c := range []struct {
		text         string
		stores       []string
		want, output string // want is "" for a refusal
	}{
		{"d\r", nil, "d", ""},
		{"d\r", []string{"d"}, "d", ""},
		{"d\r", []string{"d\r"}, "", `mkdir -p d && mv $'d\x0d'/* d`},
		{"d/\r", []string{"d/\r"}, "", "&& mv"},
		{`"a/d"`, []string{`"a/d"`}, "", `mkdir -p a/d && mv '"a/d"'/* a/d`},
		{"d\r", []string{"d", "d\r"}, "", "both"},
		{"d", []string{"d", "d\r"}, "d", ""},
		{"d", []string{"d\r"}, "", `"d\r" has`},
		{"d/", []string{"d/\r"}, "", `"d/\r" has`},
		{"a/d", []string{`"a/d"`}, "", "&& mv"},
		{"d # ours", []string{"d"}, "d", ""},
		{"d #1", []string{"d #1"}, "", "&& mv"},
		{"d #1", nil, "", "comment"},
		{"$HOME/d", nil, "", "expanded"},
		{"~/d", nil, "/nowhere/d", ""},
	} {
		t.Chdir(t.TempDir())
		for _, dir := range c.stores {
			if err := os.MkdirAll(filepath.Join(dir, "acceptor"), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		m, output, err := readMachine(t, []string{"PAXOS_DATA=" + c.text, "HOME=/nowhere"})
		if (err != nil) != (c.want == "") || err == nil && m.Common.Data != c.want ||
			!strings.Contains(output, c.output) || c.output == "" && output != "" {
			t.Errorf("%q with stores in %q: got %q, want %q: %s", c.text, c.stores, m.Common.Data, c.want, output)
		}
	}
}

func TestUnknownVariableStopsANodeOnlyIfItAsksForEncryption(t *testing.T) {
	const warning, tls, gossip = "", "set PAXOS_TLS_CERT", "set PAXOS_GOSSIP_KEY_FILE"
	for variable, wayOut := range map[string]string{
		"PAXOS_DATA_DIR=secret":          warning,
		"paxos_log_level=secret":         warning,
		"\ufeffPAXOS_BIND=secret":        warning,
		"export PAXOS_JOIN =secret":      warning,
		"PAXOS_MACHNIES=secret":          warning,
		"PAXOS_ENDPOINT=secret":          warning,
		"PAXOS_LISTEN_PORT=6001":         warning,
		"PAXOS_LISTEN=secret":            warning,
		"PAXOS_MAX_KEY_COUNT=7":          warning, // as a newer release may have
		"PAXOS_GOSSIP_INTERVAL=1s":       warning,
		"PAXOS_CACHE_BYTES=7":            warning,
		"PAXOS_TLS=false":                warning,
		"PAXOS_TLS=true":                 tls,
		"PAXOS_TLS_CERT_FILE=secret":     tls,
		"PAXOS_TSL_KEY=secret":           tls,
		"PAXOS_TL_CERT=secret":           tls,
		"PAXOS_SSL_CERTIFICATE=secret":   tls,
		"Paxos_Tls_Ca=secret":            tls,
		"PAXOS_GOSSIP_KEY=secret":        gossip,
		"PAXOS_GOSIP_KEY=secret":         gossip,
		"PAXOS_GOSSIP_SECRET_KEY=secret": gossip,
		"PAXOS_TL_KEY=secret":            tls,
		"PAXOS_GOSIP_KEY_FILE=secret":    gossip,
	} {
		t.Run(variable, func(t *testing.T) {
			_, output, err := readMachine(t, []string{variable})
			name, _, _ := strings.Cut(strings.TrimPrefix(variable, "\ufeff"), "=")
			if (err == nil) != (wayOut == warning) || !strings.Contains(output, name) ||
				!strings.Contains(output, wayOut) || strings.Contains(output, "secret") {
				t.Errorf("error %v: %s", err, output)
			}
		})
	}
}

func TestVariablesOfKubernetesAndOfOurToolsAreKnown(t *testing.T) {
	_, output, _ := readMachine(t, strings.Fields(`PAXOS_SERVICE_HOST=10.0.0.9 PAXOS_TLS_SERVICE_PORT=6000
		PAXOS_CLIENT_SERVICE_PORT_HTTPS=6000 PAXOS_PORT=tcp://10.0.0.9:6000
		PAXOS_GOSSIP_PORT_7946_UDP=udp://10.0.0.9:7946
		PAXOS_PORT_6000_TCP_ADDR=10.0.0.9 PAXOS_PORT_6000_TCP_PORT=6000 PAXOS_PORT_6000_TCP_PROTO=tcp
		PAXOS_ENDPOINTS=a PAXOS_FENCE=1 PAXOS_MAX_WAIT=1 PAXOS_TEST_DIR=a PAXOS_LONG=1 PAXOSIAN=1`))
	if output != "" {
		t.Error(output)
	}
}

func TestNameThatResolvesToLoopbackIsRefusedAmongOtherHosts(t *testing.T) {
	for _, c := range []struct {
		flags, output string
		refused       bool
	}{
		{"m1=m1,m2=m2", "m1 resolves to the loopback address 127.0.1.1", true},
		{"m1=m1 --join 203.0.113.2", "/etc/hosts", true},
		{"m1=m1,m2=m2 --bind 0.0.0.0", "/etc/hosts", false},
		{"m1=m1,m2=unknown", "/etc/hosts", false},
		{"m1=m1,m2=near", "/etc/hosts", false},
		{"m1=127.0.0.1,m2=m2", "127.0.0.1 is a loopback address", false},
		{"m1=m1,m2=m2 --address 203.0.113.1", "", false},
		{"m1=127.0.0.1,m2=near", "", false},
	} {
		_, output, err := readMachine(t, nil, strings.Fields("--machines "+c.flags)...)
		if (err != nil) != c.refused || !strings.Contains(output, c.output) || c.output == "" && output != "" {
			t.Errorf("%s: error %v: %s", c.flags, err, output)
		}
	}
	if _, err := parse(paxos.ProposerRole, "--listen=m1:3001", "--join=m2"); err == nil {
		t.Error("a node that joins another host accepted a --listen name that resolves to loopback")
	}
}

func TestAddressFromATemplateIsReadInBothFamilies(t *testing.T) {
	for given, want := range map[string]string{
		"fd00::1:6000": "[fd00::1]:6000", "[fd00::1]:6000": "[fd00::1]:6000", "[10.0.0.1]:6000": "10.0.0.1:6000",
		"1:2:3:4:5:6:7:8:7000": "[1:2:3:4:5:6:7:8]:7000", "fd00::1:2": "", "fd00::1": "",
	} {
		s, err := parse(paxos.ClientRole, "--listen=:::6000", "--advertise="+given)
		if (err != nil) != (want == "") || err == nil && s.Advertise != want {
			t.Errorf("--advertise %s: got %q, want %q: %v", given, s.Advertise, want, err)
		}
	}
	for given, want := range map[string]string{
		"::1:7000": "[::1]:4000", "fd00::1:7000": "[fd00::1:7000]:3001", "[10.0.0.1]:7000": "10.0.0.1:4000",
	} {
		if m, output, err := readMachine(t, nil, "--address", given); err != nil || m.Nodes[0].Advertise != want {
			t.Errorf("--address %s: got %+v, want %s: %s", given, m.Nodes, want, output)
		}
	}
}
