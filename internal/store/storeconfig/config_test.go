package storeconfig_test

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"

	"paxos/internal/store/storeconfig"
	"paxos/paxos"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the golden files")

var roles = []paxos.RoleName{paxos.ProposerRole, paxos.AcceptorRole, paxos.LearnerRole, paxos.ClientRole}

// parse reads flags as a node does: flags, then the environment, then the check.
func parse(role paxos.RoleName, args ...string) (*storeconfig.Settings, error) {
	set := pflag.NewFlagSet(string(role), pflag.ContinueOnError)
	set.Bool("version", false, "as cobra adds it")
	s := storeconfig.Flags(set, role)
	if err := set.Parse(args); err != nil {
		return nil, err
	}
	_, err := s.Read(set, hostNetwork())
	return s, err
}

func mustParse(t *testing.T, role paxos.RoleName, args ...string) *storeconfig.Settings {
	t.Helper()
	s, err := parse(role, args...)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// requiredFlags returns the flags without which a node of this role does not start.
func requiredFlags(role paxos.RoleName) []string {
	if role == paxos.AcceptorRole || role == paxos.LearnerRole {
		return []string{"--data", "data"}
	}
	return nil
}

func TestHelpShowsEveryFlagWithItsDefaultAndUnit(t *testing.T) {
	for _, role := range roles {
		set := pflag.NewFlagSet(string(role), pflag.ContinueOnError)
		storeconfig.Flags(set, role)
		got := set.FlagUsages()
		file := filepath.Join("testdata", "help-"+string(role)+".txt")
		if *rewrite {
			if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(string(want), got); diff != "" {
			t.Errorf("%s (go test -rewrite updates it): %s", file, diff)
		}
		set.VisitAll(func(f *pflag.Flag) {
			if strings.HasSuffix(f.Name, "-bytes") && !strings.Contains(f.Usage, "bytes") {
				t.Errorf("%s: --%s does not say its unit", role, f.Name)
			}
			if f.Usage == "" {
				t.Errorf("%s: --%s has no usage text", role, f.Name)
			}
		})
	}
}

func TestDefaultsAreValidForEveryRole(t *testing.T) {
	for _, role := range roles {
		s := mustParse(t, role, requiredFlags(role)...)
		if s.ID != paxos.NodeID(role+"1") || s.Advertise != s.Listen || s.Ticks(s.Election) != 20 || s.Ticks(time.Nanosecond) != 1 {
			t.Errorf("%s: %+v", role, s)
		}
		if !strings.HasPrefix(s.GossipListen, "127.0.0.1:1") || s.Seeds().Quorum() != 2 {
			t.Errorf("%s: gossip at %s, quorum %d", role, s.GossipListen, s.Seeds().Quorum())
		}
	}
}

// invalidProposerFlags maps flags that a proposer refuses to the text of their errors.
var invalidProposerFlags = map[string]string{
	"--id=":                           `--id: node id "": 1 to 63 characters are allowed`,
	"--id=a/b":                        "only letters, digits and hyphens",
	"--id=" + strings.Repeat("a", 64): "1 to 63 characters",
	"--id=local-7":                    "--id: local-7 begins with local-",
	"--id=acceptor1":                  "--id: acceptor1 is in --acceptors, but this node is a proposer",
	"--id=learner2":                   "--id: learner2 is in --learners, but this node is a proposer",
	"--listen=nowhere":                `--listen: "nowhere" is not host:port`,
	"--listen=127.0.0.1:":             `--listen: "127.0.0.1:" has no port between 0 and 65535`,
	"--listen=127.0.0.1:-1":           "has no port between",
	"--listen=127.0.0.1:65536":        "has no port between",
	"--listen=127.0.0.1:60000":        "--gossip-listen is needed: --listen port 60000 + 10000 exceeds 65535",
	"--listen=127.0.0.1:0":            `--advertise: "127.0.0.1:0" has no port that others could use`,
	"--hosts=http://kv.example.com":   "--hosts:",
	"--hosts=kv.example.com:80":       "--hosts:",
	"--advertise=x":                   "--advertise:",
	"--advertise=x:0":                 "--advertise:",
	"--metrics-listen=x":              "--metrics-listen:",
	"--gossip-listen=x":               "--gossip-listen:",
	"--gossip-advertise=x":            "--gossip-advertise:",
	"--acceptors=":                    "at least one acceptor",
	"--acceptors=a,a":                 `--acceptors and --learners: node "a" is named twice`,
	"--acceptors=a/b":                 "only letters, digits and hyphens",
	"--learners=acceptor1":            "is named twice",
	"--listen=127.0.0.256:1":          `--listen: "127.0.0.256" is not an IP address`,
	"--listen=a b:1":                  `--listen: "a b" is neither an IP address nor a host name`,
	"--listen=[::1%lo]:4001":          `--advertise: "::1%lo" has a zone`,
	"--advertise=[::1%lo]:4001":       `--advertise: "::1%lo" has a zone`,
	"--advertise=http://a:1":          "--advertise:",
	"--gossip-listen=[::1%lo]:47999":  `--gossip-listen: "::1%lo" has a zone, which only --listen may have: leave %lo out`,
	"--gossip-listen=127.1:47999":     `--gossip-listen: "127.1" is not an IP address`,
	"--gossip-advertise=[::1%lo]:1":   "--gossip-advertise:",
	"--gossip-advertise=1.2.3.4.5:1":  "--gossip-advertise:",
	"--join=[fe80::1%eth0]:7946":      `--join: "fe80::1%eth0" has a zone`,
	"--join=fe80::1%eth0":             `--join: "fe80::1%eth0" has a zone`,
	"--join=host:port":                "--join:",
	"--join=a/b":                      "--join:",
	"--join=:7946":                    `--join: ":7946" has no host`,
	"--peers=a=[::1%lo]:1":            `--peers: "::1%lo" has a zone`,
	"--peers=x":                       `--peers: "x" is not id=host:port`,
	"--peers=a/b=h:1":                 "--peers: node id",
	"--peers=a=h":                     `--peers: "h" is not host:port`,
	"--peers=a=h:1,a=h:2":             "--peers: a is named twice",
	"--tick=0s":                       "--tick: 0s is not between 1ms and 1s",
	"--tick=2s":                       "--tick: 2s is not between 1ms and 1s",
	"--tick=10":                       "--tick",
	"--heartbeat=1ms":                 "--heartbeat: 1ms is shorter than --tick 20ms",
	"--election-timeout=100ms":        "--election-timeout: 100ms is shorter than four heartbeats of 50ms",
	"--election-timeout=-1s":          "--election-timeout: -1s is shorter",
	"--window=0":                      "--window: 0 is not between 1 and 1024",
	"--window=1025":                   "--window: 1025 is not between 1 and 1024",
	"--window=x":                      "--window",
	"--window=99999999999999999999":   "--window",
	"--max-value-bytes=0":             "--max-value-bytes: 0 is not between 1 and 4194304",
	"--max-value-bytes=4194305":       "--max-value-bytes: 4194305 is not between",
	"--slow-request=-1s":              "--slow-request: -1s is negative",
	"--max-key-bytes=63":              "--max-key-bytes: 63 is not between 64 and 65536",
	"--max-key-bytes=65537":           "--max-key-bytes: 65537 is not between",
	"--max-operations=0":              "--max-operations: 0 is not between 1 and 16384",
	"--max-operations=16385":          "--max-operations: 16385 is not between",
	"--segment-bytes=512":             "unknown flag: --segment-bytes",
	"--snapshot-slots=5":              "unknown flag: --snapshot-slots",
	"--request-timeout=1ms":           "--request-timeout: 1ms is not between 10ms and 1h",
	"--request-timeout=2h":            "--request-timeout: 2h0m0s is not between 10ms and 1h",
	"--max-connections=15":            "--max-connections: 15 is less than 16",
	"--tuning=fast":                   `--tuning: "fast" is not all, none or a list of collector, `,
	"--tuning=":                       `--tuning: "" is not all`,
	"--tuning=none,monitor":           `--tuning: "none,monitor" is not all`,
	"--log-level=loud":                `--log-level: "loud" is not one of debug, info, warn, error`,
	"--log-format=xml":                `--log-format: "xml" is not one of auto, text, json`,
	"--tls-cert=c":                    "--tls-cert, --tls-key and --tls-ca: set all three or none, not 1",
	"--tls-key=k":                     "set all three or none",
	"--tls-ca=a":                      "set all three or none",
	"--tls-require=all":               `--tls-require: "all" needs --tls-cert, --tls-key and --tls-ca`,
	"--insecure=perhaps":              "--insecure",
	"--local=perhaps":                 "--local",
	"--pprof=perhaps":                 "--pprof",
	"--data=x":                        "unknown flag: --data",
	"--nonsense":                      "unknown flag: --nonsense",
}

// invalidAcceptorFlags has the invalid flags for an acceptor's disk.
var invalidAcceptorFlags = map[string]string{
	"--data=":                    "--data is required",
	"--id=learner1":              "--id: learner1 is in --learners",
	"--segment-bytes=1000":       "--segment-bytes: 1000 is not a multiple of 512 from 2048 to 1073741824",
	"--segment-bytes=1073742336": "is not a multiple of 512 from 2048 to 1073741824",
	"--segment-bytes=1024":       "--segment-bytes: 1024 is not",
	"--segment-bytes=-512":       "--segment-bytes: -512 is not",
	"--segment-bytes=16MB":       "--segment-bytes",
	"--lock-wait=-1s":            "--lock-wait: -1s is not between 0 and 10m",
	"--lock-wait=11m":            "--lock-wait: 11m0s is not between 0 and 10m",
	"--heal-after=10ms":          "--heal-after: 10ms is neither 0 nor between 1s and 24h",
	"--truncate-learners=-1":     "--truncate-learners: -1 is negative; 0 turns truncation off",
	"--truncate-learners=all":    "--truncate-learners",
	"--disk-limit-bytes=1000000": "--disk-limit-bytes: 1000000 is neither 0 nor at least four segments of 16777216 bytes",
	"--disk-limit-bytes=-1":      "--disk-limit-bytes: -1 is neither",
	"--history-bytes=0":          "unknown flag: --history-bytes",
	"--stored-limit-bytes=0":     "unknown flag: --stored-limit-bytes",
	"--values=disk":              "unknown flag: --values",
	"--state-limit-bytes=0":      "unknown flag: --state-limit-bytes",
}

// invalidLearnerFlags has the invalid flags for a learner's snapshots.
var invalidLearnerFlags = map[string]string{
	"--data=":                        "--data is required: the directory where this learner stores its state",
	"--id=acceptor1":                 "--id: acceptor1 is in --acceptors",
	"--snapshot-bytes=1023":          "--snapshot-bytes: 1023 is not between 1024 and 1099511627776",
	"--snapshot-bytes=1099511627777": "--snapshot-bytes: 1099511627777 is not between",
	"--snapshot-slots=0":             "--snapshot-slots: 0 is not between 1 and 1099511627776",
	"--snapshot-slots=1099511627777": "--snapshot-slots: 1099511627777 is not between",
	"--snapshot-slots=-1":            "--snapshot-slots",
	"--history-revisions=-1":         "--history-revisions",
	"--lock-wait=11m":                "--lock-wait: 11m0s is not between 0 and 10m",
	"--heal-after=10ms":              "--heal-after: 10ms is neither 0 nor between 1s and 24h",
	"--stored-limit-bytes=-1":        "--stored-limit-bytes: -1 is negative; 0 derives it from the volume",
	"--values=ssd":                   `--values: "ssd" is not auto, disk or memory`,
	"--history-bytes=-1":             "--history-bytes: -1 is negative; 0 turns the size limit off",
	"--raise-after=-1s":              "--raise-after: -1s is not between 0 and",
	"--segment-bytes=1024":           "unknown flag: --segment-bytes",
}

func TestEveryInvalidValueGetsAOneSentenceError(t *testing.T) {
	check := func(role paxos.RoleName, arg, want string) {
		_, err := parse(role, append(requiredFlags(role), arg)...)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") || strings.Contains(err.Error(), "%!") {
			t.Errorf("%s %s: %v", role, arg, err)
		}
	}
	for arg, want := range invalidProposerFlags {
		check(paxos.ProposerRole, arg, want)
	}
	for arg, want := range invalidAcceptorFlags {
		check(paxos.AcceptorRole, arg, want)
	}
	for arg, want := range invalidLearnerFlags {
		check(paxos.LearnerRole, arg, want)
	}
	check(paxos.ClientRole, "--id=learner1", "--id: learner1 is in --learners, but this node is a client")
}

func TestEveryFlagIsChecked(t *testing.T) {
	// These flags are checked later, by gossip or when files are opened.
	unchecked := []string{"audit-log", "gossip-key-file", "join", "cluster-name", "allow-unsafe-filesystem"}
	all := func(role paxos.RoleName) (names []string) {
		set := pflag.NewFlagSet("", pflag.ContinueOnError)
		storeconfig.Flags(set, role)
		set.VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
		return names
	}
	for _, name := range append(all(paxos.AcceptorRole), all(paxos.LearnerRole)...) {
		tested := slices.Contains(unchecked, name)
		for _, table := range []map[string]string{invalidProposerFlags, invalidAcceptorFlags, invalidLearnerFlags} {
			for arg := range table {
				tested = tested || strings.HasPrefix(arg, "--"+name+"=")
			}
		}
		if !tested {
			t.Errorf("no wrong value of --%s is tested", name)
		}
	}
}

func TestFlagOverridesEnvironmentOverridesDefault(t *testing.T) {
	if s := mustParse(t, paxos.ProposerRole); s.Window != 64 {
		t.Errorf("default: Window = %d, want 64", s.Window)
	}
	t.Setenv("PAXOS_WINDOW", "7")
	if s := mustParse(t, paxos.ProposerRole); s.Window != 7 {
		t.Errorf("with the variable: Window = %d, want 7", s.Window)
	}
	if s := mustParse(t, paxos.ProposerRole, "--window", "9"); s.Window != 9 {
		t.Errorf("with the flag: Window = %d, want 9", s.Window)
	}
	// The flag wins even if its value equals the default.
	if s := mustParse(t, paxos.ProposerRole, "--window", "4"); s.Window != 4 {
		t.Errorf("with the flag: Window = %d, want 4", s.Window)
	}
}

func TestEveryFlagHasAVariable(t *testing.T) {
	for name, value := range map[string]string{
		"PAXOS_ID": "proposer7", "PAXOS_LISTEN": "127.0.0.1:3333", "PAXOS_JOIN": "a:1,b:2", "PAXOS_ACCEPTORS": "x,y,z", "PAXOS_LEARNERS": "l",
		"PAXOS_PEERS": "x=h:1", "PAXOS_TICK": "20ms", "PAXOS_REQUEST_TIMEOUT": "3s", "PAXOS_LOCAL": "true", "PAXOS_GOSSIP_KEY_FILE": "k", "PAXOS_LOG_FORMAT": "json",
	} {
		t.Setenv(name, value)
	}
	s := mustParse(t, paxos.ProposerRole)
	addresses, err := s.Addresses()
	if err != nil {
		t.Fatal(err)
	}
	if s.ID != "proposer7" || s.Listen != "127.0.0.1:3333" || s.GossipListen != "127.0.0.1:13333" || !slices.Equal(s.Join, []string{"a:1", "b:2"}) ||
		s.Seeds().Quorum() != 2 || !s.Seeds().IsAcceptor("y") || addresses["x"] != "h:1" ||
		s.Tick != 20*time.Millisecond ||
		s.RequestTimeout != 3*time.Second || !s.Local || s.GossipKeyFile != "k" || s.LogFormat != "json" {
		t.Errorf("%+v", s)
	}
}

func TestInvalidVariableIsNamedInTheError(t *testing.T) {
	for name, c := range map[string][2]string{
		"PAXOS_TICK": {"soon", `PAXOS_TICK="soon": `}, "PAXOS_WINDOW": {"many", `PAXOS_WINDOW="many": `}, "PAXOS_LOCAL": {"2", `PAXOS_LOCAL="2": `},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, c[0])
			_, err := parse(paxos.ClientRole)
			if err == nil || !strings.Contains(err.Error(), c[1]) || strings.Contains(err.Error(), "\n") || strings.Contains(err.Error(), "%!") {
				t.Errorf("%v", err)
			}
		})
	}
}

func TestVariableThatResemblesAFlagIsNotUsed(t *testing.T) {
	t.Setenv("PAXOS_VERSION", "1.2.3")
	t.Setenv("PAXOS_HELP", "me")
	t.Setenv("PAXOS_DATA", "elsewhere")
	mustParse(t, paxos.ProposerRole)
}

func TestBlanksBetweenIDsDoNotMatter(t *testing.T) {
	s := mustParse(t, paxos.AcceptorRole, "--data", "d", "--acceptors", "acceptor1, acceptor2 ,acceptor3")
	if want := mustParse(t, paxos.AcceptorRole, "--data", "d").Seeds().Stamp(); s.Seeds().Stamp() != want {
		t.Error("blanks between the ids changed the configuration")
	}
}

func TestUsualAddressesAreAccepted(t *testing.T) {
	for _, args := range [][]string{
		{"--listen=[::1]:4001"}, {"--listen=:4001"}, {"--listen=node-1.example.com.:4001"}, {"--listen=0.0.0.0:4001", "--advertise=my_pod:4001"},
		{"--listen=[fe80::1%eth0]:4001", "--advertise=[fe80::1]:4001", "--gossip-listen=0.0.0.0:7946"},
		{"--join=paxos-gossip.default.svc.cluster.local"}, {"--join=10.0.0.1,::1,[::1],[::1]:7946,paxos-gossip:7946"},
	} {
		if _, err := parse(paxos.ProposerRole, args...); err != nil {
			t.Errorf("%v: %v", args, err)
		}
	}
	if s := mustParse(t, paxos.ProposerRole, "--join=a:1, b:2,"); !slices.Equal(s.Join, []string{"a:1", "b:2"}) {
		t.Errorf("spaces and a last comma: %q", s.Join)
	}
}
