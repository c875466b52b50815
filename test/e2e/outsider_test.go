//go:build e2e

package e2e

import (
	"fmt"
	"net/netip"
	"strings"
	"time"

	"paxos/paxos"
	"paxos/test/support/outsider"
)

// containerAddress returns the address of a container in kind's network.
func (w *testEnv) containerAddress(container string) netip.Addr {
	w.t.Helper()
	p := w.mustRun(kubectlLimit, "docker", "inspect", "--format", "{{.NetworkSettings.Networks.kind.IPAddress}}",
		container)
	address, err := netip.ParseAddr(strings.TrimSpace(p.stdout))
	w.must(err)
	return address
}

// startOutsiderAtHosts starts a caller without credentials, which keeps trying the machines at these addresses.
func (w *testEnv) startOutsiderAtHosts(addresses []netip.Addr) *outsider.Outsider {
	var ports []outsider.Port
	for _, address := range addresses {
		for i, role := range paxos.Roles() {
			ports = append(ports, outsider.Port{API: role, Address: fmt.Sprintf("%s:%d", address, 3001+1000*i)})
		}
	}
	return outsider.Start(w.t, outsider.Options{Ports: ports, Pause: 500 * time.Millisecond})
}

// outsiderService reaches the client services, also while they are not ready. The chart's policy shuts all other ports.
const outsiderService = `{"apiVersion":"v1","kind":"Service","metadata":{"name":"outsider"},"spec":{"type":"NodePort",
"publishNotReadyAddresses":true,"selector":{"role":"machine"},"ports":[{"port":6000,"nodePort":31900}]}}`

// startOutsiderAtPods creates the namespace, and starts an outsider at the machines that are installed into it
// afterwards.
func (w *testEnv) startOutsiderAtPods() *outsider.Outsider {
	w.kubectl("create", "namespace", namespace)
	p := w.run(kubectlLimit, outsiderService, "kubectl", "--context", kubectx, "-n", namespace, "create", "-f-")
	if p.exit != 0 {
		w.t.Fatal(p)
	}
	port := outsider.Port{API: paxos.ClientRole,
		Address: w.containerAddress(clusterName+"-control-plane").String() + ":31900"}
	return outsider.Start(w.t, outsider.Options{Ports: []outsider.Port{port}, Pause: 200 * time.Millisecond})
}
