package storeconfig_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"

	"paxos/internal/node/config"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
)

// These locate the table of settings in its page, and the ConfigMap.
const (
	settingsPage = "../../../docs/reference/settings.md"
	tableBegin   = "<!-- Written from the flags: go test ./internal/store/storeconfig -rewrite -->\n\n"
	tableEnd     = "\n<!-- End of the table of settings -->\n"
	configMap    = "../../../k8s/base/config.yaml"
)

// setByPods has the settings that each pod gets from its manifest, with the value and the reason.
var setByPods = map[string]string{
	"id":               "the pod's label `app`, which is the name of its Deployment",
	"listen":           "port `3000`, `4000`, `5000` or `6000` by role, on all addresses",
	"advertise":        "`$(POD_IP)` and that port; the address changes with every start",
	"metrics-listen":   "not set: probes and metrics use the node's own port",
	"gossip-listen":    "`0.0.0.0:7946`",
	"gossip-advertise": "`$(POD_IP):7946`",
	"gossip-key-file":  "`/etc/paxos/gossip/key`, from the Secret `paxos-gossip-key`",
	"data":             "`/data/paxos`, a subdirectory, not the volume's root",
	"local":            "never: it is for ten processes on one host",
	"etcd-listen":      "with `components/etcd`: `0.0.0.0:2379`",
	"consul-listen":    "with `components/consul`: `0.0.0.0:8500`",
}

// reasonsForOverrides has the reason why a setting in k8s/base/config.yaml differs from its default.
var reasonsForOverrides = map[string]string{
	"insecure":         "the course and the drills use plain REST; `production` and the Helm chart turn it off",
	"join":             "the headless Service, which has the addresses of all pods",
	"disk-limit-bytes": "the volume has 2 GiB",
	"snapshot-bytes":   "an acceptor keeps one to two times this much log, and its journal's limit is 512 MiB here",
	"lock-wait":        "the successor of a deleted pod starts while the old pod is still stopping",
	"log-format":       "log collectors expect one object per line",
	"etcd-advertise":   "the Service, which has a stable address and is named in certificates",
}

// flagInfo describes one flag across all roles.
type flagInfo struct {
	name, usage string
	roles       []string
	defaults    []string // without duplicates
}

// allFlags returns the flags of all roles, in the order in which help shows them.
func allFlags() []*flagInfo {
	var list []*flagInfo
	for _, role := range roles {
		set := pflag.NewFlagSet(string(role), pflag.ContinueOnError)
		storeconfig.Flags(set, role)
		at := 0
		set.VisitAll(func(f *pflag.Flag) {
			i := slices.IndexFunc(list, func(known *flagInfo) bool { return known.name == f.Name })
			if i < 0 {
				i = at
				list = slices.Insert(list, i, &flagInfo{name: f.Name,
					usage: strings.ReplaceAll(f.Usage, "this "+string(role), "this node")})
			}
			at = i + 1
			known := list[i]
			known.roles = append(known.roles, string(role))
			if value := strings.Trim(f.DefValue, "[]"); !slices.Contains(known.defaults, value) {
				known.defaults = append(known.defaults, value)
			}
		})
	}
	return list
}

var settingLine = regexp.MustCompile(`(?m)^  (PAXOS_[A-Z_]+): *(.*)$`)

// configMapSettings reads the settings of the ConfigMap.
func configMapSettings(t *testing.T) map[string]string {
	t.Helper()
	text, err := os.ReadFile(filepath.FromSlash(configMap))
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]string{}
	for _, m := range settingLine.FindAllStringSubmatch(string(text), -1) {
		value := m[2]
		if unquoted, err := strconv.Unquote(value); err == nil {
			value = unquoted
		}
		found[m[1]] = value
	}
	return found
}

// formatValue formats a flag's value as Markdown, and adds a readable size to a number of bytes.
func formatValue(name, value string) string {
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil || !strings.HasSuffix(name, "-bytes") || n < 1<<10 {
		return "`" + value + "`"
	}
	for _, unit := range []struct {
		size int64
		name string
	}{{1 << 30, "GiB"}, {1 << 20, "MiB"}, {1 << 10, "KiB"}} {
		if n%unit.size == 0 {
			return fmt.Sprintf("`%s` (%d %s)", value, n/unit.size, unit.name)
		}
	}
	return "`" + value + "`"
}

// kubernetesValue returns a setting's value on Kubernetes, or "" if it is the default.
func (f *flagInfo) kubernetesValue(t *testing.T, settings map[string]string) string {
	t.Helper()
	value, inConfigMap := settings[config.EnvName(f.name)]
	podValue, isSetByPods := setByPods[f.name]
	why, hasReason := reasonsForOverrides[f.name]
	switch {
	case isSetByPods == inConfigMap:
		t.Errorf("--%s must be in %s, or set by pods, and not both (by pods: %t)", f.name, configMap, isSetByPods)
	case isSetByPods:
		return podValue
	case slices.Equal(f.defaults, []string{value}):
		if hasReason {
			t.Errorf("--%s is in reasonsForOverrides, but has its default in %s", f.name, configMap)
		}
		return ""
	case !hasReason:
		t.Errorf("--%s is %q in %s, the default is %q, and reasonsForOverrides lacks it",
			f.name, value, configMap, f.defaults)
	}
	return formatValue(f.name, value) + ": " + why
}

// settingsTable returns a table of settings for each set of roles, and one of the values on Kubernetes.
func settingsTable(t *testing.T) string {
	t.Helper()
	settings := configMapSettings(t)
	var titles []string
	var b, kubernetes strings.Builder
	rows := map[string]string{}
	for _, f := range allFlags() {
		defaults := make([]string, 0, len(f.defaults))
		for _, value := range f.defaults {
			if value != "" {
				defaults = append(defaults, formatValue(f.name, value))
			}
		}
		audience := strings.Replace(strings.Join(f.roles, "s and "), "client", "client service", 1) + "s"
		if len(f.roles) == len(roles) {
			audience = "all nodes"
		}
		if rows[audience] == "" {
			titles = append(titles, audience)
		}
		rows[audience] += fmt.Sprintf("| `--%s` | %s | %s |\n", f.name, strings.Join(defaults, ", "), f.usage)
		if value := f.kubernetesValue(t, settings); value != "" {
			fmt.Fprintf(&kubernetes, "| `%s` | %s |\n", config.EnvName(f.name), value)
		}
	}
	for _, audience := range titles {
		fmt.Fprintf(&b, "## For %s\n\n| flag | default | meaning |\n| --- | --- | --- |\n%s\n", audience,
			rows[audience])
	}
	b.WriteString("## On Kubernetes\n\nAll other settings keep their defaults.\n\n")
	return b.String() + "| variable | value |\n| --- | --- |\n" + kubernetes.String()
}

// docs/reference/settings.md shows every setting, as the flags declare it and as k8s/base sets it.
func TestSettingsTableMatchesTheFlags(t *testing.T) {
	text, err := os.ReadFile(filepath.FromSlash(settingsPage))
	if err != nil {
		t.Fatal(err)
	}
	before, rest, begins := strings.Cut(string(text), tableBegin)
	have, after, ends := strings.Cut(rest, tableEnd)
	if !begins || !ends {
		t.Fatalf("%s has no place for the table: %q … %q", settingsPage, tableBegin, tableEnd)
	}
	want := settingsTable(t)
	if *rewrite {
		if err := os.WriteFile(filepath.FromSlash(settingsPage),
			[]byte(before+tableBegin+want+tableEnd+after), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(want, have); diff != "" {
		t.Errorf("%s (go test ./internal/store/storeconfig -rewrite updates it): %s", settingsPage,
			diff)
	}
}

// A key that no role reads would be silently ignored.
func TestTheConfigMapHasSettingsOnly(t *testing.T) {
	settings := configMapSettings(t)
	for name, value := range settings {
		t.Setenv(name, value)
	}
	for name := range settings {
		if !slices.ContainsFunc(allFlags(), func(f *flagInfo) bool { return config.EnvName(f.name) == name }) {
			t.Errorf("%s has %s, which is not a setting", configMap, name)
		}
	}
	for _, role := range roles {
		if _, err := parse(paxos.RoleName(role), requiredFlags(role)...); err != nil {
			t.Errorf("%s with %s: %v", role, configMap, err)
		}
	}
}
