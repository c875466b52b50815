package manifests

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"paxos/internal/store/storeconfig"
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
