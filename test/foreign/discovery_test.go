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

// A follower returns the ports of the instances of web that a program uses now.
type follower func() []string

// TestDiscovery runs programs that find and register services. They all use client2, while the leader and then the
// checker, client1, are killed.
func TestDiscovery(t *testing.T) {
	cluster := startCluster(t, local.Options{PortOffset: ports.Offset(t)})
	clients := cluster.Of(paxos.ClientRole)
	at, a := clients[1], agent(clients[1].Consul)
	testutil.Must(t, cluster.Stop(patient(t), at.ID))
	first := startBackend(t, agent(clients[0].Consul))
	checker(t, cluster)
	testutil.Must(t, cluster.Start(at.ID), cluster.WaitJoined(patient(t), nil, at.ID))

	followers := map[string]follower{"dig": dig(t, at), "python-consul": pythonFollower(t, at)}
	registrants := []registrant{pythonRegistrant(t, at)}
	if !testing.Short() {
		followers["Prometheus"], followers["Traefik"], followers["HAProxy"] = prometheus(t, at), traefik(t, at),
			haproxy(t, at)
		registrants = append(registrants, vaultRegistrant(t, at), patroniRegistrant(t, at))
	}
	step := func(backends []*backend, change func(registrant), passing, registered int) {
		var want []string
		for _, b := range backends {
			want = append(want, b.port)
		}
		slices.Sort(want)
		for name, ports := range followers {
			eventually(t, fmt.Sprintf("%s uses %v", name, want), func() bool {
				return slices.Equal(slices.Compact(slices.Sorted(slices.Values(ports()))), want)
			})
		}
		for _, r := range registrants {
			change(r)
			eventually(t, fmt.Sprintf("%d of %d %s are passing", passing, registered, r.service), func() bool {
				all := a.must(t, "GET catalog/service/"+r.service, "")
				return len(a.passing(t, r.service)) == passing && strings.Count(all, `"ServiceID"`) == registered
			})
		}
	}
	second := startBackend(t, a)
	step([]*backend{first, second}, func(r registrant) { r.come() }, 1, 1)

	failOver(t, cluster)
	third := startBackend(t, a)
	second.failing.Store(true)
	step([]*backend{first, third}, func(r registrant) { r.fail() }, 0, 1)

	if id := checker(t, cluster); id != "client1" {
		t.Fatalf("the failover has made %s the checker", id)
	}
	testutil.Must(t, cluster.Kill("client1"))
	second.failing.Store(false)
	third.failing.Store(true)
	a.must(t, "PUT agent/service/deregister/"+first.port, "")
	step([]*backend{second}, func(r registrant) { r.leave() }, 0, 0)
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

// answering returns the ports of the backends that answer through a proxy.
func answering(proxy string) follower {
	return func() (ports []string) {
		for range 8 {
			ports = append(ports, fetch("http://"+proxy))
		}
		return ports
	}
}

func dig(t *testing.T, at local.Node) follower {
	dir := t.TempDir()
	return func() []string {
		out := mustRun(t, dir, "dig", "@127.0.0.1", "-p", portOf(at.DNS), "+short", "web.service.consul", "SRV")
		return matches(`1 1 (\d+) 7f000001\.addr\.dc1\.consul\.`, out)
	}
}

func pythonFollower(t *testing.T, at local.Node) follower {
	return func() []string {
		ports, err := python(t, "consul_services.py", portOf(at.Consul), "list")
		testutil.Must(t, err)
		return ports
	}
}

func prometheus(t *testing.T, at local.Node) follower {
	dir, address := t.TempDir(), ports.Free(t)
	writeFile(t, dir, "prometheus.yml", `
scrape_configs:
  - job_name: all
    consul_sd_configs: [{server: %q, refresh_interval: 1s}]
    relabel_configs:
      - {source_labels: [__meta_consul_service, __meta_consul_health], regex: web;passing, action: keep}
`, at.Consul)
	startDaemon(t, installed(context.Background(), t, dir, "prometheus", "--config.file=prometheus.yml",
		"--storage.tsdb.path=data", "--web.listen-address="+address))
	return func() []string {
		return matches(`"scrapeUrl":"http://127.0.0.1:(\d+)`, fetch("http://"+address+"/api/v1/targets?state=active"))
	}
}

func traefik(t *testing.T, at local.Node) follower {
	address := ports.Free(t)
	startDaemon(t, installed(context.Background(), t, t.TempDir(), "traefik",
		"--global.checkNewVersion=false", "--global.sendAnonymousUsage=false", "--entryPoints.web.address="+address,
		"--providers.consulCatalog.endpoint.address="+at.Consul, "--providers.consulCatalog.watch=true",
		"--providers.consulCatalog.refreshInterval=1h",
		`--providers.consulCatalog.defaultRule=Path("/{{if ne .Name "web"}}{{.Name}}{{end}}")`))
	return answering(address)
}

func haproxy(t *testing.T, at local.Node) follower {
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
`, at.DNS, address)
	startDaemon(t, installed(context.Background(), t, dir, "haproxy", "-db", "-f", "haproxy.cfg"))
	return answering(address)
}

// registrant is a program that registers itself.
type registrant struct {
	service           string
	come, fail, leave func()
}

func pythonRegistrant(t *testing.T, at local.Node) registrant {
	run := func(verb string) func() {
		return func() {
			if out, err := python(t, "consul_services.py", portOf(at.Consul), verb); err != nil || out[0] != "True" {
				t.Fatalf("%s: %q, %v", verb, out, err)
			}
		}
	}
	return registrant{"script", run("come"), run("fail"), run("leave")}
}

// vaultRegistrant fails by being sealed.
func vaultRegistrant(t *testing.T, at local.Node) registrant {
	v := startVault(t, fmt.Sprintf(`storage "consul" { address = %q }`, at.Consul))
	come := func() {
		v.call(t, "PUT sys/unseal", v.initialise(t), nil)
		v.call(t, "POST sys/mounts/kv", `{"type":"kv"}`, nil)
	}
	return registrant{"vault", come, func() { v.call(t, "PUT sys/seal", "", nil) }, v.stop}
}

// patroniRegistrant fails by being frozen, so that its check times out.
func patroniRegistrant(t *testing.T, at local.Node) registrant {
	p := startPatroni(t, "first",
		fmt.Sprintf("consul: {host: %q, register_service: true, service_check_interval: 1s}", at.Consul))
	leave := func() {
		testutil.Must(t, p.Signal(syscall.SIGCONT, false))
		p.stop()
	}
	return registrant{"demo", func() { p.await(t, "select 1", "1") },
		func() { testutil.Must(t, p.Signal(syscall.SIGSTOP, false)) }, leave}
}
