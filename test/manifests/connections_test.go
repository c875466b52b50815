package manifests

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// A rendering is the set of Kubernetes objects that kustomize produces for an overlay, or for base with components.

// allowedConnection says that the nodes of one role open connections to the nodes of another. callers lists the methods
// that make them do so, as package.Type.method. All of these must exist.
type allowedConnection struct {
	from, to  string
	initiates bool // from sends the first message; otherwise it only answers
	callers   string
}

// nodeConnections is the table of allowed HTTP connections between roles. All others are refused. A node with a message
// for another opens a stream to it (transport.Hub.send), unless the other has already opened one. So a role that sends
// first always opens streams. A role that only answers opens one if the request's stream has just broken, and then
// keeps reconnecting (transport.link.run).
var nodeConnections = []allowedConnection{
	{"proposer", "acceptor", true, "proposer.Proposer.survey proposer.Proposer.sendPrepares " +
		"proposer.Proposer.sendAccepts proposer.Proposer.sendHeartbeat"},
	{"proposer", "proposer", true, "proposer.Proposer.tickStopping"},
	{"proposer", "client", false, "proposer.Proposer.Flush proposer.Proposer.refuse"},
	{"proposer", "learner", false, "proposer.Proposer.Flush proposer.Proposer.refuse"},
	{"acceptor", "acceptor", true, "acceptor.Acceptor.sendInitRequests acceptor.formation.standingRequest " +
		"acceptor.Acceptor.initialise acceptor.Acceptor.surveyOthers"},
	{"acceptor", "learner", true, "acceptor.Acceptor.Flush internal/node/assembly.instance.dialAllIfDuplicate"},
	{"acceptor", "proposer", true, "acceptor.Acceptor.handleSurvey acceptor.Acceptor.handlePrepare " +
		"acceptor.Acceptor.handleAccept acceptor.Acceptor.handleHeartbeat acceptor.Acceptor.nack " +
		"internal/node/assembly.instance.dialAllIfDuplicate"},
	{"acceptor", "client", false, "acceptor.Acceptor.handleSurvey"},
	{"learner", "acceptor", true, "learner.Learner.Tick learner.Learner.requestPage learner.Learner.sendQuery " +
		"learner.Learner.report learner.Learner.Survey learner.Learner.announce"},
	{"learner", "learner", true, "learner.Learner.requestPage learner.Learner.requestPart learner.Learner.report " +
		"learner.Learner.announce"},
	{"learner", "proposer", true, "learner.Learner.requestFinish learner.Learner.tickChores " +
		"learner.Learner.announce"},
	{"learner", "client", true, "learner.Learner.Tick learner.Learner.notify learner.Learner.announce"},
	{"client", "proposer", true, "internal/session.Session.propose"},
	{"client", "acceptor", true, "internal/session.Session.Tick"},
	{"client", "client", true, "internal/page/observe.Source.Get"},
	{"client", "learner", true, "internal/store/learners.Client.Forward internal/store/learners.Client.Query"},
}

// backupConnections lists the connections of the backup's pod. That pod is not a node, and accepts no connections.
var backupConnections = []allowedConnection{
	{"backup", "client", true, "internal/ctl/cli.Env.GossipMembers"},
	{"backup", "learner", true, "internal/wire/nodeclient.Client.Snapshot " +
		"internal/wire/nodeclient.Client.ReadLog internal/wire/nodeclient.Client.ReportArchive"},
}

func mayOpen(from, to string) bool {
	return slices.ContainsFunc(slices.Concat(nodeConnections, backupConnections), func(l allowedConnection) bool {
		return l.from == from && l.to == to
	})
}

// rolePorts are the roles' container ports, which are named http.
var rolePorts = map[string]int32{"proposer": 3000, "acceptor": 4000, "learner": 5000, "client": 6000}

// probedPorts lists the ports that are tried at every target.
var probedPorts = []int32{22, 53, 80, 443, 2379, 3000, 4000, 5000, 6000, 6443, 7946, 8500, 9153}

// extraAccess is what a rendering allows beyond the table. It may open every node's http port to the outside, to
// Prometheus or to the API server. It may open the bucket to the backup, or a front end to all callers of a client
// service's http port.
type extraAccess struct{ nodeports, prometheus, apiServer, bucket, etcd, consul bool }

var extraAccessOf = map[string]extraAccess{
	"base": {}, "kind": {nodeports: true}, "minikube": {nodeports: true}, "five-acceptors": {nodeports: true},
	"production":           {prometheus: true, apiServer: true},
	basePlus + "nodeports": {nodeports: true}, basePlus + "monitoring": {prometheus: true}, basePlus + "ingress": {},
	basePlus + "operators":           {apiServer: true},
	basePlus + "prometheus-operator": {}, basePlus + "backup": {}, basePlus + "backup-to-bucket": {bucket: true},
	basePlus + "archive": {bucket: true}, basePlus + "tls": {}, basePlus + "tls-only": {}, basePlus + "users": {},
	basePlus + "etcd": {etcd: true}, basePlus + "consul": {consul: true},
	allFrontEnds: {nodeports: true, etcd: true, consul: true},
}

// tableAllows reports whether a connection should be allowed. An endpoint that is not a node has the role "".
func tableAllows(o extraAccess, from, to endpoint, port int32, protocol corev1.Protocol) bool {
	sender, receiver := roleOf(from), roleOf(to)
	isLocalNonNode := func(e endpoint) bool { return e.namespace == namespace && roleOf(e) == "" }
	switch {
	case from.name == "backup" && to.name == "coredns":
		return port == 53
	case from.name == "backup" && receiver != "":
		return protocol == tcp && port == rolePorts[receiver] && mayOpen("backup", receiver)
	case from.name == "backup":
		// Like the bucket, the API server has an address outside all pods.
		return o.bucket && to.name == "api server" && protocol == tcp && port == 443
	case isLocalNonNode(from) || isLocalNonNode(to):
		return false // a pod in the namespace that is not a node
	case sender != "" && receiver != "" && port == 7946:
		return true // gossip, by TCP and by UDP
	case sender != "" && to.name == "coredns":
		return port == 53
	case sender != "" && receiver != "":
		return protocol == tcp && port == rolePorts[receiver] && mayOpen(sender, receiver)
	case sender != "":
		return false
	case o.etcd && port == frontEndPorts["etcd"], o.consul && port == frontEndPorts["consul"]:
		return protocol == tcp && receiver == "client"
	case protocol != tcp || port != rolePorts[receiver]:
		return false
	}
	return receiver == "client" || o.nodeports || o.prometheus && from.name == "prometheus" ||
		o.apiServer && from.name == "api server"
}

func roleOf(e endpoint) string {
	if e.namespace != namespace {
		return ""
	}
	return e.labels["role"]
}

// nonNodeEndpoints returns all endpoints that are not nodes. The impostor has a node's labels, in another namespace.
// The intruder is in the namespace and has no role.
func nonNodeEndpoints() []endpoint {
	at := netip.MustParseAddr
	dns := []corev1.ContainerPort{{Name: "dns", ContainerPort: 53, Protocol: udp}, {Name: "dns-tcp", ContainerPort: 53},
		{Name: "http", ContainerPort: 9153}}
	return []endpoint{
		{name: "user", namespace: "default", labels: labels.Set{"app": "shop"}, address: at("10.1.0.1"),
			ports: []corev1.ContainerPort{{Name: "http", ContainerPort: 80}}},
		{name: "impostor", namespace: "default",
			labels: labels.Set{"app": "acceptor1", "role": "acceptor", "app.kubernetes.io/name": "paxos",
				"app.kubernetes.io/part-of": "paxos", "k8s-app": "kube-dns"}, address: at("10.1.0.2"),
			ports: []corev1.ContainerPort{{Name: "http", ContainerPort: 4000}}},
		{name: "prometheus", namespace: "monitoring", labels: labels.Set{"app.kubernetes.io/name": "prometheus"},
			address: at("10.1.0.3")},
		{name: "coredns", namespace: "kube-system", labels: labels.Set{"k8s-app": "kube-dns"},
			address: at("10.1.0.4"), ports: dns},
		{name: "kube-proxy", namespace: "kube-system", labels: labels.Set{"k8s-app": "kube-proxy"},
			address: at("10.1.0.5"), ports: dns},
		{name: "intruder", namespace: namespace, labels: labels.Set{"app": "debug"}, address: at("10.1.0.6"),
			ports: []corev1.ContainerPort{{Name: "http", ContainerPort: 80}}},
		{name: "outside", address: at("203.0.113.7")},
		// The API server runs on the host network, at the address that components/operators names.
		{name: "api server", address: at("192.0.2.10")},
		{name: "machine", address: at("192.0.3.10")},
	}
}

// networkOf returns an evaluator of a rendering's policies, and all endpoints to test.
func networkOf(r *rendering) (policyEvaluator, []endpoint) {
	evaluator := policyEvaluator{namespaces: map[string]labels.Set{}}
	for _, name := range []string{"default", "monitoring", "kube-system"} {
		evaluator.namespaces[name] = labels.Set{"kubernetes.io/metadata.name": name}
	}
	for _, n := range objectsOf[*corev1.Namespace](r) {
		// The API server adds this label by itself.
		evaluator.namespaces[n.Name] = labels.Merge(n.Labels, labels.Set{"kubernetes.io/metadata.name": n.Name})
	}
	for _, p := range objectsOf[*networkingv1.NetworkPolicy](r) {
		evaluator.policies = append(evaluator.policies, *p)
	}
	ends := nonNodeEndpoints()
	for i, d := range objectsOf[*appsv1.Deployment](r) {
		e := endpoint{name: d.Name, namespace: d.Namespace, labels: d.Spec.Template.Labels,
			address: netip.AddrFrom4([4]byte{10, 2, 0, byte(i)})}
		for _, c := range d.Spec.Template.Spec.Containers {
			e.ports = append(e.ports, c.Ports...)
		}
		ends = append(ends, e)
	}
	for _, c := range objectsOf[*batchv1.CronJob](r) {
		ends = append(ends,
			endpoint{name: c.Name, namespace: c.Namespace, labels: c.Spec.JobTemplate.Spec.Template.Labels,
				address: netip.MustParseAddr("10.2.1.1")})
	}
	return evaluator, ends
}

// policyMismatches evaluates every connection with at least one endpoint in the namespace. It returns the connections
// on which the policies and the table disagree, and how many it has evaluated.
func policyMismatches(r *rendering, o extraAccess) (found []string, judged int) {
	evaluator, ends := networkOf(r)
	for i := range evaluator.policies {
		found = append(found, validationErrors(&evaluator.policies[i])...)
	}
	for _, from := range ends {
		for _, to := range ends {
			if from.name == to.name || from.namespace != namespace && to.namespace != namespace {
				continue
			}
			for _, port := range probedPorts {
				for _, protocol := range []corev1.Protocol{tcp, udp} {
					judged++
					want := tableAllows(o, from, to, port, protocol)
					if got := evaluator.allows(from, to, port, protocol); got != want {
						found = append(found, fmt.Sprintf("from %s to %s %s %d: the policies say %v, the table says %v",
							from.name, to.name, protocol, port, got, want))
					}
				}
			}
		}
	}
	return found, judged
}

func TestPoliciesMatchTheConnectionTable(t *testing.T) {
	for _, r := range allRenderings(t) {
		o, known := extraAccessOf[r.name]
		if !known {
			t.Errorf("%q is missing from extraAccessOf", r.name)
		}
		found, judged := policyMismatches(r, o)
		for _, f := range found[:min(len(found), 20)] {
			t.Errorf("%s: %s", r.name, f)
		}
		if nodes := len(objectsOf[*appsv1.Deployment](r)); nodes < 10 || judged < nodes*nodes*len(probedPorts) {
			t.Errorf("%s: only %d connections were evaluated, for %d nodes", r.name, judged, nodes)
		}
		t.Logf("%-22s %d policies, %d connections judged", r.name,
			len(objectsOf[*networkingv1.NetworkPolicy](r)), judged)
	}
}

// Two entries for one pair of roles would hide a mistake.
func TestConnectionTableCoversEveryRole(t *testing.T) {
	seen := map[string]bool{}
	for _, l := range nodeConnections {
		pair := l.from + " to " + l.to
		if seen[pair] || rolePorts[l.from] == 0 || rolePorts[l.to] == 0 || strings.TrimSpace(l.callers) == "" {
			t.Errorf("the entry from %s is a duplicate, has an unknown role, or has no cause", pair)
		}
		seen[pair] = true
	}
}
