package foreign

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// A discoveryClient returns the ports of the instances of the service "web" that a program currently uses.
type discoveryClient func() []string

// TestDiscovery runs third-party programs that find and register services. They all use client2, while first the leader
// and then client1, which runs the health checks, are killed.
func TestDiscovery(t *testing.T) {
	cluster := startCluster(t, local.Options{PortOffset: ports.Offset(t)})
	clients := cluster.NodesWithRole(paxos.ClientRole)
	node, agent := clients[1], consulAgent(clients[1].Consul)
	testutil.Must(t, cluster.Stop(timeoutContext(t), node.ID))
	first := startBackend(t, consulAgent(clients[0].Consul))
	waitForChecker(t, cluster)
	testutil.Must(t, cluster.Start(node.ID), cluster.WaitJoined(timeoutContext(t), nil, node.ID))

	discoverers := map[string]discoveryClient{"dig": digClient(t, node), "python-consul": pythonClient(t, node)}
	registrants := []registrant{pythonRegistrant(t, node)}
	if !testing.Short() {
		discoverers["Prometheus"] = startPrometheus(t, node)
		discoverers["Traefik"] = startTraefik(t, node)
		discoverers["HAProxy"] = startHAProxy(t, node)
		registrants = append(registrants, vaultRegistrant(t, node), patroniRegistrant(t, node))
	}
	// checkStep waits until every discoverer uses exactly these backends. It then applies change to each registrant,
	// and waits until its service has that many passing and registered instances.
	checkStep := func(backends []*backend, change func(registrant), passing, registered int) {
		var want []string
		for _, b := range backends {
			want = append(want, b.port)
		}
		slices.Sort(want)
		for name, ports := range discoverers {
			eventually(t, fmt.Sprintf("%s uses %v", name, want), func() bool {
				return slices.Equal(slices.Compact(slices.Sorted(slices.Values(ports()))), want)
			})
		}
		for _, r := range registrants {
			change(r)
			eventually(t, fmt.Sprintf("%d of %d %s are passing", passing, registered, r.service), func() bool {
				all := agent.mustDo(t, "GET catalog/service/"+r.service, "")
				return len(agent.passingPorts(t, r.service)) == passing &&
					strings.Count(all, `"ServiceID"`) == registered
			})
		}
	}
	second := startBackend(t, agent)
	checkStep([]*backend{first, second}, func(r registrant) { r.register() }, 1, 1)

	failOver(t, cluster)
	third := startBackend(t, agent)
	second.failing.Store(true)
	checkStep([]*backend{first, third}, func(r registrant) { r.fail() }, 0, 1)

	if id := waitForChecker(t, cluster); id != "client1" {
		t.Fatalf("the failover has made %s the checker", id)
	}
	testutil.Must(t, cluster.Kill("client1"))
	second.failing.Store(false)
	third.failing.Store(true)
	agent.mustDo(t, "PUT agent/service/deregister/"+first.port, "")
	checkStep([]*backend{second}, func(r registrant) { r.deregister() }, 0, 0)
}

// fetch returns the body of a page, or "".
func fetch(url string) string {
	response, err := agentClient.Get(url)
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body) // the caller asks again
	if response.StatusCode != http.StatusOK {
		return ""
	}
	return string(body)
}

// matches returns the first group of each match.
func matches(pattern, text string) (list []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		list = append(list, match[1])
	}
	return list
}

// proxyClient finds the backends that a proxy uses by sending requests through it.
func proxyClient(proxy string) discoveryClient {
	return func() (ports []string) {
		for range 8 {
			ports = append(ports, fetch("http://"+proxy))
		}
		return ports
	}
}

func digClient(t *testing.T, node local.Node) discoveryClient {
	dir := t.TempDir()
	return func() []string {
		out := mustRun(t, dir, "dig", "@127.0.0.1", "-p", portOf(node.DNS), "+short", "web.service.consul", "SRV")
		return matches(`1 1 (\d+) 7f000001\.addr\.dc1\.consul\.`, out)
	}
}

func pythonClient(t *testing.T, node local.Node) discoveryClient {
	return func() []string {
		ports, err := runPython(t, "consul_services.py", portOf(node.Consul), "list")
		testutil.Must(t, err)
		return ports
	}
}

func startPrometheus(t *testing.T, node local.Node) discoveryClient {
	dir, address := t.TempDir(), ports.Free(t)
	writeFile(t, dir, "prometheus.yml", `
scrape_configs:
  - job_name: all
    consul_sd_configs: [{server: %q, refresh_interval: 1s}]
    relabel_configs:
      - {source_labels: [__meta_consul_service, __meta_consul_health], regex: web;passing, action: keep}
`, node.Consul)
	startDaemon(t, installedCommand(context.Background(), t, dir, "prometheus", "--config.file=prometheus.yml",
		"--storage.tsdb.path=data", "--web.listen-address="+address))
	return func() []string {
		return matches(`"scrapeUrl":"http://127.0.0.1:(\d+)`, fetch("http://"+address+"/api/v1/targets?state=active"))
	}
}

func startTraefik(t *testing.T, node local.Node) discoveryClient {
	address := ports.Free(t)
	startDaemon(t, installedCommand(context.Background(), t, t.TempDir(), "traefik",
		"--global.checkNewVersion=false", "--global.sendAnonymousUsage=false", "--entryPoints.web.address="+address,
		"--providers.consulCatalog.endpoint.address="+node.Consul, "--providers.consulCatalog.watch=true",
		"--providers.consulCatalog.refreshInterval=1h",
		`--providers.consulCatalog.defaultRule=Path("/{{if ne .Name "web"}}{{.Name}}{{end}}")`))
	return proxyClient(address)
}

func startHAProxy(t *testing.T, node local.Node) discoveryClient {
	dir, address := t.TempDir(), ports.Free(t)
	writeFile(t, dir, "haproxy.cfg", `
resolvers paxos
  nameserver one %s
  accepted_payload_size 8192
  hold obsolete 1s
listen web
  bind %s
  mode http
  balance roundrobin
  timeout connect 5s
  timeout client 5s
  timeout server 5s
  server-template web 4 _web._tcp.service.consul resolvers paxos resolve-opts allow-dup-ip resolve-prefer ipv4
`, node.DNS, address)
	startDaemon(t, installedCommand(context.Background(), t, dir, "haproxy", "-db", "-f", "haproxy.cfg"))
	return proxyClient(address)
}

// registrant is a program that registers itself as a service. Its functions make it register, fail its check, and
// deregister.
type registrant struct {
	service                    string
	register, fail, deregister func()
}

func pythonRegistrant(t *testing.T, node local.Node) registrant {
	run := func(verb string) func() {
		return func() {
			out, err := runPython(t, "consul_services.py", portOf(node.Consul), verb)
			if err != nil || out[0] != "True" {
				t.Fatalf("%s: %q, %v", verb, out, err)
			}
		}
	}
	return registrant{"script", run("come"), run("fail"), run("leave")}
}

// vaultRegistrant starts Vault, which fails its check when it is sealed.
func vaultRegistrant(t *testing.T, node local.Node) registrant {
	v := startVault(t, fmt.Sprintf(`storage "consul" { address = %q }`, node.Consul))
	register := func() {
		v.call(t, "PUT sys/unseal", v.initialise(t), nil)
		v.call(t, "POST sys/mounts/kv", `{"type":"kv"}`, nil)
	}
	return registrant{"vault", register, func() { v.call(t, "PUT sys/seal", "", nil) }, v.stop}
}

// patroniRegistrant starts Patroni, which fails its check by timeout when it is paused.
func patroniRegistrant(t *testing.T, node local.Node) registrant {
	p := startPatroni(t, "first",
		fmt.Sprintf("consul: {host: %q, register_service: true, service_check_interval: 1s}", node.Consul))
	deregister := func() {
		testutil.Must(t, p.Signal(syscall.SIGCONT, false))
		p.stop()
	}
	return registrant{"demo", func() { p.awaitQuery(t, "select 1", "1") },
		func() { testutil.Must(t, p.Signal(syscall.SIGSTOP, false)) }, deregister}
}
