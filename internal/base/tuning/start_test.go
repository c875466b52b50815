package tuning

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
)

// startHelper names the environment variable that makes the test binary start with the given --tuning.
const startHelper = "PAXOS_TEST_START"

func TestOnlyTheNamedFeaturesAreTuned(t *testing.T) {
	if names := os.Getenv(startHelper); names != "" {
		Start(strings.Split(names, ","))
		fmt.Printf("it has %d processors\n", runtime.GOMAXPROCS(0))
		return
	}
	for _, c := range []struct {
		names, setting string
		want           int
	}{
		{all, "", 1},
		{Processors, "", 1},
		{none, "", runtime.NumCPU()},
		{Collector + "," + Monitor, "", runtime.NumCPU()},
		{all, "GOMAXPROCS=7", 7},
	} {
		cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), "GOMAXPROCS=", startHelper+"="+c.names, c.setting)
		out, err := cmd.CombinedOutput()
		if want := fmt.Sprintf("it has %d processors\n", c.want); err != nil || !strings.Contains(string(out), want) {
			t.Errorf("%s %s: %v, %s", c.names, c.setting, err, out)
		}
	}
}

func TestTheOperatorsGOGCIsKept(t *testing.T) {
	for value, want := range map[string]int{"": 1, "50": 0} {
		t.Setenv("GOGC", value)
		if got := len(tuners([]string{Collector})); got != want {
			t.Errorf("GOGC=%s: %d tuners", value, got)
		}
	}
}
