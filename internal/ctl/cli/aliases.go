package cli

import (
	"strings"

	"github.com/spf13/pflag"
)

// etcdFlags maps etcdctl's flag names to paxosctl's. Of several names, the first that the command has is used.
var etcdFlags = map[string][]string{
	"rev": {"revision", "from"}, "count-only": {"count"}, "prev-kv": {"prev"}, "ignore-lease": {"keep-lease"},
	"command-timeout": {"timeout"}, "write-out": {"output"},
}

// etcdLevels maps etcdctl's values of --consistency to paxosctl's.
var etcdLevels = map[string]string{"l": "linearizable", "s": "stale"}

// normalizeFlag translates an etcdctl flag name, so that users may type either name.
func normalizeFlag(flags *pflag.FlagSet, name string) pflag.NormalizedName {
	for _, ours := range etcdFlags[name] {
		if flags.Lookup(ours) != nil {
			return pflag.NormalizedName(ours)
		}
	}
	return pflag.NormalizedName(name)
}

// foreignCommands maps commands of etcdctl and consul to a hint, usually the paxosctl command. Longer commands come
// first, because the first match wins.
var foreignCommands = []struct{ theirs, ours string }{
	{"member", "it has list, add, remove, replace and quorum"},
	{"endpoint health", "paxosctl explain, or paxosctl status"},
	{"endpoint", "paxosctl status"},
	{"alarm", "paxosctl explain"},
	{"compaction", "paxosctl compact"},
	{"defrag", "nothing has to be defragmented here; paxosctl compact forgets old history"},
	{"make-mirror", "paxosctl export | paxosctl import --endpoints HOST:PORT -"},
	{"snapshot save", "paxosctl backup FILE"},
	{"snapshot restore", "paxosctl restore FILE"},
	{"snapshot status", "paxosctl backup show FILE"},
	{"snapshot inspect", "paxosctl backup show FILE"},
	{"snapshot", "paxosctl backup"},
	{"check", "paxosctl bench"},
	{"kv get", "paxosctl get"},
	{"kv put", "paxosctl put"},
	{"kv delete", "paxosctl del"},
	{"kv export", "paxosctl export"},
	{"kv import", "paxosctl import"},
	{"kv", "paxosctl get, put and del"},
	{"set", "paxosctl put"},
	{"create", "paxosctl put --if-missing"},
	{"info", "paxosctl status"},
	{"campaign", "paxosctl elect"},
	{"services register", "paxosctl service run"},
	{"catalog", "paxosctl service list"},
	{"session", "paxosctl lease"},
	{"lease timetolive", "paxosctl lease info"},
	{"lease keepalive", "paxosctl lease keep-alive"},
}

// EquivalentCommand returns our equivalent of a command of etcdctl or consul, or "".
func EquivalentCommand(args []string) string {
	var words []string
	for _, arg := range args {
		if !strings.HasPrefix(arg, "-") {
			words = append(words, arg)
		}
	}
	line := strings.Join(words, " ") + " "
	for _, v := range foreignCommands {
		if strings.HasPrefix(line, v.theirs+" ") {
			return v.ours
		}
	}
	return ""
}
