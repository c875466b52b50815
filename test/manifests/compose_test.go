package manifests

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"paxos/internal/cluster/local"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

func TestComposeHasThreeMachinesWithVolumesOnLoopback(t *testing.T) {
	var compose struct {
		Services map[string]struct {
			Command, Ports, Volumes []string
			Environment             map[string]string
		}
		Volumes map[string]any
	}
	text, err := os.ReadFile(repository + "/compose.yaml")
	testutil.Must(t, err, yaml.Unmarshal(text, &compose))
	if len(compose.Services) != 3 || len(compose.Volumes) != 3 {
		t.Fatalf("want three machines, and nothing that initialises them: %+v", compose)
	}
	for name, s := range compose.Services {
		set := pflag.NewFlagSet("", pflag.ContinueOnError)
		m := storeconfig.MachineFlags(set)
		if endpoints := s.Environment["PAXOS_ENDPOINTS"]; endpoints != "m1:6001,m2:6001,m3:6001" {
			t.Errorf("paxosctl in %s has the endpoints %q", name, endpoints)
		}
		delete(s.Environment, "PAXOS_ENDPOINTS")
		wantTMPDIROnVolume(t, s.Environment)
		for variable, value := range s.Environment {
			testutil.Must(t, set.Set(strings.ToLower(strings.TrimPrefix(variable, "PAXOS_")), value))
		}
		testutil.Must(t, set.Parse(s.Command[1:]), m.Check())
		if m.Name != name || m.Host != name || len(m.Common.Acceptors) != 3 || m.Common.AllowUnsafe {
			t.Errorf("%s has the settings %+v", name, m)
		}
		if !slices.Equal(s.Volumes, []string{name + ":" + filepath.Dir(m.Common.Data)}) {
			t.Errorf("%s keeps its data in %s, and mounts %q", name, m.Common.Data, s.Volumes)
		}
		if !slices.Equal(s.Ports, []string{"127.0.0.1:600" + name[1:] + ":6001"}) {
			t.Errorf("%s publishes %q", name, s.Ports)
		}
	}
}

func TestComposePublishesEveryPortOfTheTenNodesOnLoopback(t *testing.T) {
	var compose struct {
		Name     string
		Services map[string]struct {
			Command, Ports, Volumes []string
			Hostname, Restart       string
			Dir                     string `yaml:"working_dir"`
		}
	}
	text, err := os.ReadFile(repository + "/compose.nodes.yaml")
	testutil.Must(t, err, yaml.Unmarshal(text, &compose))
	s := compose.Services["nodes"]
	if compose.Name != "paxos-nodes" || len(compose.Services) != 1 || s.Restart != "" ||
		strings.Join(s.Command, " ") != "paxosctl local up --publish "+s.Hostname ||
		!slices.Equal(s.Volumes, []string{"data:" + s.Dir}) {
		t.Errorf("want a project of its own, with local up on a volume and no restart policy: %+v", compose)
	}
	cluster, err := local.New(local.Options{Dir: t.TempDir()})
	testutil.Must(t, err)
	var want []string
	port := func(address string) string { return strings.TrimPrefix(address, "127.0.0.1:") }
	publish := func(ports, suffix string) { want = append(want, "127.0.0.1:"+ports+":"+ports+suffix) }
	for _, role := range paxos.Roles() {
		nodes := cluster.NodesWithRole(role)
		publish(port(nodes[0].Address)+"-"+port(nodes[len(nodes)-1].Address), "")
	}
	for _, n := range cluster.NodesWithRole(paxos.ClientRole) {
		publish(port(n.Etcd), "")
		publish(port(n.Consul), "")
		publish(port(n.DNS), "")
		publish(port(n.DNS), "/udp")
	}
	slices.Sort(want)
	if slices.Sort(s.Ports); !slices.Equal(s.Ports, want) {
		t.Errorf("it publishes %q, want %q", s.Ports, want)
	}
}

// wantTMPDIROnVolume checks that large temporary files go to the data volume. It leaves only the settings in env.
func wantTMPDIROnVolume(t *testing.T, env map[string]string) {
	t.Helper()
	if env["TMPDIR"] != filepath.Dir(env["PAXOS_DATA"]) {
		t.Errorf("TMPDIR is %q, and the data is in %q", env["TMPDIR"], env["PAXOS_DATA"])
	}
	delete(env, "TMPDIR")
}
