package manifests

import (
	"encoding/json"
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/strategicpatch"

	"paxos/internal/node/config"
)

// A rendering is the set of Kubernetes objects that kustomize produces for an overlay, or for base with components.
// Each check of a rendering returns its findings: one message for each problem.

// frontEndPorts are the ports of the front ends. The key names the component, the Service and the port.
var frontEndPorts = map[string]int32{"etcd": 2379, "consul": 8500}

// allFrontEnds names a rendering with both front ends, listed between other components that patch the same objects.
const allFrontEnds = basePlus + "nodeports + etcd + consul + tls-only"

// frontEndsOf lists the front ends that a node is meant to have.
func frontEndsOf(r *rendering, id string) (list []string) {
	if roleOfID(id) == "client" && extraAccessOf[r.name].etcd {
		list = append(list, "etcd")
	}
	if roleOfID(id) == "client" && extraAccessOf[r.name].consul {
		list = append(list, "consul")
	}
	return list
}

// checkFrontEnds checks that a front end listens and has a Service only where it is enabled.
func checkFrontEnds(r *rendering) []string {
	var f findings
	for api, number := range frontEndPorts {
		s := service(r, api)
		f.expect("that there is a Service "+api, s != nil, slices.Contains(frontEndsOf(r, "client1"), api))
		if s != nil {
			f.expect("Service "+api+": ports", portsOf(s), []string{portText(api, number, tcp)})
			f.expect("Service "+api+": publishNotReadyAddresses", s.Spec.PublishNotReadyAddresses, false)
		}
		for _, d := range nodes(r) {
			name, want := config.EnvName(api+"-listen"), ""
			if slices.Contains(frontEndsOf(r, d.Name), api) {
				want = "0.0.0.0:" + itoa(number)
			}
			f.expect(d.Name+": "+name, env(container(d), name), want)
		}
	}
	url := "http://etcd.paxos.svc:2379"
	if tlsRequire[r.name] == "all" {
		url = "https://etcd.paxos.svc:2379"
	}
	f.expect("PAXOS_ETCD_ADVERTISE", configMap(r, configName).Data["PAXOS_ETCD_ADVERTISE"], url)
	for _, d := range nodes(r) {
		f = append(f, checkTempDir(d, slices.Contains(frontEndsOf(r, d.Name), "etcd"))...)
	}
	return f
}

// checkTempDir checks that only etcd's snapshots get a temporary directory on a disk.
func checkTempDir(d *appsv1.Deployment, wanted bool) (f findings) {
	var paths []string
	for _, v := range d.Spec.Template.Spec.Volumes {
		if v.EmptyDir != nil && (v.EmptyDir.Medium != corev1.StorageMediumDefault || v.EmptyDir.SizeLimit != nil) {
			f.addf("%s: volume %s is in memory, or has a limit that a grown store exceeds", d.Name, v.Name)
		}
		for _, m := range container(d).VolumeMounts {
			if v.EmptyDir != nil && m.Name == v.Name {
				paths = append(paths, m.MountPath)
			}
		}
	}
	if wanted && !slices.Equal(paths, []string{"/tmp"}) || !wanted && len(paths) > 0 {
		f.addf("%s: its temporary directories are %q", d.Name, paths)
	}
	return f
}

// frontEndDefects returns mistakes to plant in allFrontEnds, for TestChecksFindPlantedDefects. Each has the check that
// must find it, a text that the finding must contain, and the change.
func frontEndDefects() map[string]defect {
	const check = "front ends"
	return map[string]defect{
		"no Service etcd": {check, "Service etcd", removeObject[*corev1.Service]("etcd")},
		"an http URL although TLS is required": {check, "ADVERTISE",
			editConfig("PAXOS_ETCD_ADVERTISE", "http://etcd.paxos.svc:2379")},
		"the Service consul includes unready pods": {check, "publishNotReady",
			editService("consul", func(s *corev1.Service) {
				s.Spec.PublishNotReadyAddresses = true
			})},
		"etcd listens on loopback": {check, "ETCD_LISTEN",
			editPod("client2", func(_ *corev1.PodSpec, c *corev1.Container) {
				setEnv(c, "PAXOS_ETCD_LISTEN", "127.0.0.1:2379")
			})},
		"no temporary volume": {check, "temporary", editPod("client1", func(p *corev1.PodSpec, _ *corev1.Container) {
			p.Volumes = p.Volumes[:len(p.Volumes)-1]
		})},
		"a temporary volume in memory": {check, "memory",
			editPod("client1", func(p *corev1.PodSpec, _ *corev1.Container) {
				p.Volumes[len(p.Volumes)-1].EmptyDir.Medium = corev1.StorageMediumMemory
			})},
	}
}

// The test narrows the NetworkPolicy "client" to one address, as that policy's comment suggests. The ports for etcd and
// Consul must then be closed to all others too.
func TestNarrowingRESTAccessNarrowsTheFrontEnds(t *testing.T) {
	for api, number := range frontEndPorts {
		r := getRendering(t, basePlus+api).clone()
		editPolicy("client", func(s *networkingv1.NetworkPolicySpec) {
			s.Ingress[0].From = []networkingv1.NetworkPolicyPeer{{IPBlock: &networkingv1.IPBlock{CIDR: "10.1.0.1/32"}}}
		})(r)
		evaluator, ends := networkOf(r)
		to := ends[slices.IndexFunc(ends, func(e endpoint) bool { return e.name == "client1" })]
		for _, from := range nonNodeEndpoints() {
			if got := evaluator.allows(from, to, number, tcp); got != (from.name == "user") {
				t.Errorf("from %s to %s: the policies say %t", from.name, api, got)
			}
		}
	}
}

// The test merges as kubectl apply does, which identifies ports by number. Gossip has two ports with one number.
func TestApplyAddsAndRemovesFrontEnds(t *testing.T) {
	must := func(text []byte, err error) []byte {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	client := func(name string) *appsv1.Deployment {
		all := nodes(getRendering(t, name))
		return all[slices.IndexFunc(all, func(d *appsv1.Deployment) bool { return d.Name == "client1" })]
	}
	schema, err := strategicpatch.NewPatchMetaFromStruct(appsv1.Deployment{})
	must(nil, err)
	for _, transition := range [][2]string{{"base", allFrontEnds}, {allFrontEnds, "base"},
		{allFrontEnds, basePlus + "consul"}} {
		was, want := must(json.Marshal(client(transition[0]))), client(transition[1])
		patch := must(strategicpatch.CreateThreeWayMergePatch(was, must(json.Marshal(want)), was, schema, true))
		var got appsv1.Deployment
		merged := must(strategicpatch.StrategicMergePatchUsingLookupPatchMeta(was, patch, schema))
		must(nil, json.Unmarshal(merged, &got))
		if !equality.Semantic.DeepEqual(got.Spec, want.Spec) {
			t.Errorf("from %s to %s, by %s: %+v", transition[0], transition[1], patch, got.Spec)
		}
	}
}
