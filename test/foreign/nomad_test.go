package foreign

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/cluster/local"
	"paxos/paxos"
)

// isolatedVariable is set in a test that runs in a network namespace of its own.
const isolatedVariable = "PAXOS_TEST_ISOLATED"

// onLoopbackOnly returns a command line that runs in a new network namespace. That needs root.
func onLoopbackOnly(line ...string) []string {
	return append([]string{"unshare", "--net", "--mount", "sh", "-c", `ip link set lo up && exec "$@"`, "sh"}, line...)
}

// nomadSettings configures Nomad. It turns off Nomad's requests to cloud metadata services, which the network namespace
// would block too.
const nomadSettings = `
disable_update_check = true
data_dir  = "%[1]s/data"
bind_addr = "127.0.0.1"
advertise {
  http = "127.0.0.1"
  rpc  = "127.0.0.1"
  serf = "127.0.0.1"
}
consul { address = %[2]q }
server {
  enabled          = true
  bootstrap_expect = 1
}
client {
  enabled           = true
  servers           = ["127.0.0.1:4647"]
  network_interface = "lo"
  options = {
    "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean,vault"
    "driver.allowlist"     = "raw_exec"
  }
}
plugin "raw_exec" {
  config { enabled = true }
}
`

const nomadJob = `
job "web" {
  group "web" {
    count = %d
    update { min_healthy_time = "1s" }
    task "web" {
      driver = "raw_exec"
      config {
        command = "/bin/sleep"
        args    = ["600"]
      }
      resources {
        cpu    = 20
        memory = 32
      }
      service {
        name = "web"
        check {
          type     = "script"
          command  = "/bin/true"
          interval = "1s"
          timeout  = "1s"
        }
      }
    }
  }
}
`

func TestNomadRunsAServiceThroughAFailover(t *testing.T) {
	if os.Getenv(isolatedVariable) == "" {
		buildProgram(t, "paxosctl") // build now: the module proxy is unreachable from the namespace
		line := onLoopbackOnly(os.Args[0], "-test.run", "^"+t.Name()+"$")
		cmd := exec.CommandContext(t.Context(), line[0], line[1:]...)
		cmd.Env = append(os.Environ(), isolatedVariable+"=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v:\n%s", err, out)
		}
		return
	}
	cluster, dir := startCluster(t, local.Options{}), t.TempDir()
	address := cluster.NodesWithRole(paxos.ClientRole)[0].Consul
	writeFile(t, dir, "nomad.hcl", nomadSettings, dir, address)
	agent := startDaemon(t, installedCommand(context.Background(), t, dir, "nomad", "agent", "-config=nomad.hcl"))
	agent.waitFor(t, "node registration complete")
	wantHealthy := func(n int) {
		eventually(t, "the instances are registered and healthy", func() bool {
			checks := mustRun(t, dir, "consul", "watch", "-http-addr="+address, "-type=checks", "-service=web")
			return strings.Count(checks, `"Status": "passing"`) == n
		})
	}
	for n := 1; n <= 2; n++ {
		writeFile(t, dir, "web.hcl", nomadJob, n)
		mustRun(t, dir, "nomad", "job", "run", "web.hcl")
		if wantHealthy(n); n == 1 {
			failOver(t, cluster)
		}
	}
	mustRun(t, dir, "nomad", "job", "stop", "-purge", "web")
	wantHealthy(0)
	eventually(t, "Nomad has unmounted the tasks' directories", func() bool {
		mustRun(t, dir, "nomad", "system", "gc")
		left, err := os.ReadDir(filepath.Join(dir, "data", "alloc"))
		return err == nil && len(left) == 0
	})
}
