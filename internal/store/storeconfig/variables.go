package storeconfig

import (
	"cmp"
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
	// otherVariables are set by paxosctl for its children, or read by scripts and tests. They are never suggested.
	otherVariables = strings.Fields(`LOCK TOKEN FENCE LEASE ELECTION LOCAL_DIR
		WATCH_KEY WATCH_KEY_BASE64 WATCH_PRESENT WATCH_REVISION WATCH_TYPE
		PROPOSER_ADDRESSES ACCEPTOR_ADDRESSES LEARNER_ADDRESSES CLIENT_ADDRESSES
		BUILD_NETWORK MAX_WAIT OS_RELEASE PROC_VERSION VERSION
		BENCH_ROOT ETCD_SEED ETCD_SEQUENCES FAILPOINTS LONG PORT_OFFSET SCREENSHOTS SECURE SEED TRACE_DIR`)
)

var (
	testVariable = regexp.MustCompile(`^PAXOS_(TEST|E2E)_`)
	// serviceVariable matches what Kubernetes injects for a Service whose name begins with paxos.
	serviceVariable = regexp.MustCompile(
		`^\w+_(SERVICE_HOST=|SERVICE_PORT(_\w+)?=|PORT=(tcp|udp|sctp)://|PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?=)`)
	// projectVariable matches a name that was meant for this project, in any case, and after any junk that an env file
	// left in front of it.
	projectVariable = regexp.MustCompile(`(?i)^\W*(?:export\s+)?PAXOS(?:CTL)?[_.-]+(.*)$`)
	tlsWord         = regexp.MustCompile(`TLS|SSL|CERT|HTTPS|(^|_)CA(_|FILE|$)|^KEY(_?FILE)?$`)
)

// UnknownVariable is a variable that looks like a setting, but that no program of this project reads. It is never used
// as the setting that it resembles, because that could point a node away from its data.
type UnknownVariable struct {
	Name, Nearest string
	Similar       bool // Name is probably a misspelling of Nearest
	// AsksForTLS is true if the variable was probably meant to turn TLS on.
	AsksForTLS       bool
	asksForGossipKey bool
}

// String leaves the value out, which may be a secret.
func (v UnknownVariable) String() string {
	return fmt.Sprintf("the variable %+q is not a setting (the nearest is %s)", v.Name, v.Nearest)
}

// UnknownVariables returns the unknown variables of this process, sorted by name.
func UnknownVariables() (unknown []UnknownVariable) {
	settings := slices.Clone(toolVariables)
	for _, flag := range flagNames() {
		settings = append(settings, strings.TrimPrefix(config.EnvName(flag), prefix))
	}
	for _, variable := range slices.Sorted(slices.Values(os.Environ())) {
		name, _, _ := strings.Cut(variable, "=")
		match := projectVariable.FindStringSubmatch(name)
		rest, exact := strings.CutPrefix(name, prefix)
		if match == nil || testVariable.MatchString(name) || serviceVariable.MatchString(variable) ||
			exact && (slices.Contains(settings, rest) || slices.Contains(otherVariables, rest)) {
			continue
		}
		rest = strings.NewReplacer("-", "_", ".", "_").Replace(strings.ToUpper(config.Trim(match[1])))
		nearest := slices.MaxFunc(settings, func(a, b string) int {
			return cmp.Compare(similarity(rest, a), similarity(rest, b))
		})
		on := !slices.Contains([]string{"", "0", "false", "no", "off", "none"}, strings.ToLower(config.Variable(name)))
		similar := similarity(rest, nearest) >= 0.5
		unknown = append(unknown, UnknownVariable{
			Name:             name,
			Nearest:          prefix + nearest,
			Similar:          similar,
			AsksForTLS:       on && (tlsWord.MatchString(rest) || similar && strings.HasPrefix(nearest, "TLS_")),
			asksForGossipKey: on && similar && nearest == "GOSSIP_KEY_FILE" && strings.Contains(rest, "KEY"),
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

// similarity returns the share of pairs of letters that two names have in common, from 0 to 1 (Dice's coefficient).
// Unlike an edit distance, it also finds a name whose words were added, dropped or swapped.
func similarity(a, b string) float64 {
	a, b = "_"+a+"_", "_"+b+"_"
	pairs, common := map[string]int{}, 0
	for i := range len(a) - 1 {
		pairs[a[i:i+2]]++
	}
	for i := range len(b) - 1 {
		if pairs[b[i:i+2]]--; pairs[b[i:i+2]] >= 0 {
			common++
		}
	}
	return 2 * float64(common) / float64(len(a)+len(b)-2)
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
			return warnings, fmt.Errorf("%s; refusing to gossip without a key: rename it, or unset it", v)
		}
		warnings = append(warnings, v.String())
	}
	return warnings, nil
}
