package storeconfig

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"paxos/internal/node/config"
	"paxos/paxos"

	"github.com/spf13/pflag"
)

const prefix = config.EnvPrefix

// These are the known variables, without their prefix, other than those of the nodes' flags.
var (
	// toolVariables are read by paxosctl.
	toolVariables = strings.Fields(`ENDPOINTS PROPOSER_ENDPOINTS ACCEPTOR_ENDPOINTS LEARNER_ENDPOINTS CLIENT_ENDPOINTS
		CONTEXT USER PASSWORD_FILE`)
	// otherVariables are set by paxosctl for its children, or read by scripts and tests.
	otherVariables = strings.Fields(`LOCK TOKEN FENCE LEASE ELECTION LOCAL_DIR
		WATCH_KEY WATCH_KEY_BASE64 WATCH_PRESENT WATCH_REVISION WATCH_TYPE
		BUILD_NETWORK MAX_WAIT OS_RELEASE PROC_VERSION VERSION
		BENCH_ROOT ETCD_SEED ETCD_SEQUENCES FAILPOINTS LONG MOVES PACKS PORT_OFFSET ROUNDS SCREENSHOTS SECURE SEED
		TRACE_DIR`)
)

var (
	testVariable = regexp.MustCompile(`^PAXOS_(TEST|E2E)_`)
	// serviceVariable matches what Kubernetes injects for a Service whose name begins with paxos.
	serviceVariable = regexp.MustCompile(
		`^\w+_(SERVICE_HOST=|SERVICE_PORT(_\w+)?=|PORT=(tcp|udp|sctp)://|PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?=)`)
	// projectVariable matches a name that was meant for this project, in any case, and after any junk that an env file
	// left in front of it.
	projectVariable = regexp.MustCompile(`(?i)^\W*(?:export\s+)?PAXOS(?:CTL)?[_.-]+(.*)$`)
	// tlsWords and gossipKeyWords match the rest of an unknown name that asks for encryption. They must stay narrow: an
	// older release has to start beside the variables of a newer one.
	tlsWords       = regexp.MustCompile(`TLS|TSL|SSL|CERT|HTTPS|(^|_)CA(_|FILE|$)|^KEY(_?FILE)?$|^T\w\w?_(KEY|REQUIRE)`)
	gossipKeyWords = regexp.MustCompile(`GOS.*KEY|^KEY_?FILE$`)
)

// UnknownVariable is a variable that looks like a setting, but that no program of this project reads.
type UnknownVariable struct {
	Name string
	// AsksForTLS is true if the name speaks of TLS, and the value is not a word for "off".
	AsksForTLS       bool
	asksForGossipKey bool
}

// String leaves the value out, which may be a secret.
func (v UnknownVariable) String() string {
	return fmt.Sprintf("the variable %+q is not a setting (--help lists them)", v.Name)
}

// UnknownVariables returns the unknown variables of this process, sorted by name.
func UnknownVariables() (unknown []UnknownVariable) {
	known := slices.Concat(toolVariables, otherVariables)
	for _, flag := range flagNames() {
		known = append(known, strings.TrimPrefix(config.EnvName(flag), prefix))
	}
	for _, variable := range slices.Sorted(slices.Values(os.Environ())) {
		name, _, _ := strings.Cut(variable, "=")
		match := projectVariable.FindStringSubmatch(name)
		rest, exact := strings.CutPrefix(name, prefix)
		if match == nil || testVariable.MatchString(name) || serviceVariable.MatchString(variable) ||
			exact && slices.Contains(known, rest) {
			continue
		}
		rest = strings.NewReplacer("-", "_", ".", "_").Replace(strings.ToUpper(config.Trim(match[1])))
		on := !slices.Contains([]string{"", "0", "false", "no", "off", "none"}, strings.ToLower(config.Variable(name)))
		unknown = append(unknown, UnknownVariable{
			Name:             name,
			AsksForTLS:       on && tlsWords.MatchString(rest),
			asksForGossipKey: on && gossipKeyWords.MatchString(rest),
		})
	}
	return unknown
}

// IsFlag reports whether a node or a machine has a flag of this name.
func IsFlag(name string) bool { return slices.Contains(flagNames(), name) }

func flagNames() (names []string) {
	all, single := pflag.NewFlagSet("", pflag.ContinueOnError), pflag.NewFlagSet("", pflag.ContinueOnError)
	MachineFlags(all)
	Flags(single, paxos.ClientRole)
	all.AddFlagSet(single)
	all.VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	return names
}

// checkVariableNames warns of unknown variables. It refuses one that was meant to turn encryption on, if
// encryption is off.
func (s *Settings) checkVariableNames() (warnings []string, err error) {
	for _, v := range UnknownVariables() {
		switch {
		case v.AsksForTLS && !s.TLS.On():
			return warnings, fmt.Errorf("%s; refusing to serve without TLS: set PAXOS_TLS_CERT, PAXOS_TLS_KEY and "+
				"PAXOS_TLS_CA, or unset it", v)
		case v.asksForGossipKey && s.GossipKeyFile == "":
			return warnings, fmt.Errorf("%s; refusing to gossip without a key: set PAXOS_GOSSIP_KEY_FILE, "+
				"or unset it", v)
		}
		warnings = append(warnings, v.String())
	}
	return warnings, nil
}
