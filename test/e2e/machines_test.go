//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"time"

	"paxos/paxos"
)

// drillMachines deploys the Kustomize overlay "compact", which has three machines, with the scripts. It must lose no
// write while it is upgraded, and while its machines are deleted, are scaled down, and lose their volumes.
func drillMachines(w *testEnv) {
	w.ensureEmptyCluster()
	defer w.wipe()
	w.deploy("--overlay", "compact")
	w.wantText(w.runStartScript(), "m-3-learner")
	w.wantText(w.deploy("--overlay", "compact"), "Nothing had to be changed; all 12 nodes are ready")
	if p := w.run(scriptLimit, "", "scripts/deploy-paxos-k8s.sh", "--cluster", clusterName, "--lang",
		"en"); p.exit != 2 {
		w.t.Errorf("single nodes must be refused beside machines: %v", p)
	}
	w.exposeClients()
	menu := w.mustRun(kubectlLimit, "scripts/paxos-client.sh", "--context", kubectx, "--lang", "en", "leader")
	w.wantText(menu, "-proposer leads at ")
	learners := []paxos.NodeID{"m-1-learner", "m-3-learner"}

	l := w.startWriters(4)
	l.awaitMoreWrites(20)
	w.deploy("--overlay", "compact", "--image", w.buildRelabeledImage("machines"))
	for _, pod := range []string{"m-1", "m-2", "m-3"} {
		w.kubectl("delete", "pod", pod)
		l.awaitMoreWrites(20)
		w.awaitMachinesReady(20 * time.Second)
	}
	w.kubectl("scale", "statefulset", "m", "--replicas=2")
	w.kubectl("wait", "--for=delete", "pod/m-3")
	l.awaitMoreWrites(20)
	w.wantText(w.paxosctl("explain"), "scale statefulset m --replicas=3")
	w.kubectl("delete", "persistentvolumeclaim", "data-m-3")
	w.kubectl("scale", "statefulset", "m", "--replicas=3")
	w.awaitMachinesReady(90 * time.Second) // it heals after a minute
	l.stop()
	l.wantAllAcknowledged()
	w.checkNoWriteLostAt(learners...)

	w.kubectl("scale", "statefulset", "m", "--replicas=1")
	w.kubectl("wait", "--for=delete", "pod/m-2", "pod/m-3")
	w.within(5*time.Second, "explain reports the loss of the quorum", func() bool {
		return strings.Contains(w.paxosctl("explain").output(), "1 of 3 acceptors")
	})
	w.kubectl("scale", "statefulset", "m", "--replicas=0")
	w.kubectl("wait", "--for=delete", "pod/m-1")
	w.kubectl("scale", "statefulset", "m", "--replicas=3")
	w.awaitMachinesReady(30 * time.Second)
	w.checkNoWriteLostAt(learners...)
	w.runFaultTestScript()
}

func (w *testEnv) wantText(p commandResult, text string) {
	w.t.Helper()
	if !strings.Contains(p.output(), text) {
		w.t.Errorf("%q is missing: %v", text, p)
	}
}

// exposeClients gives two client services the ports at which the writers look for client1 and client2.
func (w *testEnv) exposeClients() {
	w.t.Helper()
	for i := 1; i <= 2; i++ {
		w.kubectl("patch", "service", fmt.Sprintf("m-%d-client", i), "--type=json", "--patch",
			fmt.Sprintf(`[{"op":"add","path":"/spec/type","value":"NodePort"},`+
				`{"op":"add","path":"/spec/ports/0/nodePort","value":%d}]`, nodePorts[paxos.ClientRole]+i))
	}
	w.within(5*time.Second, "both ports answer", func() bool {
		var health struct{}
		return getJSON("client1", "/health", &health) != 0 && getJSON("client2", "/health", &health) != 0
	})
}

func (w *testEnv) awaitMachinesReady(bound time.Duration) {
	w.t.Helper()
	took := w.within(bound, "three machines are ready", func() bool {
		ready := w.kubectl("get", "pods", "-o", "jsonpath={.items[*].status.containerStatuses[*].ready}").stdout
		return ready == "true true true" && w.paxosctl("status").exit == 0
	})
	if took > bound {
		w.t.Log(w.kubectl("events").stdout, w.kubectl("logs", "-l", "role=machine", "--tail=40").stdout)
	}
}
