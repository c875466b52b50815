package manifests

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// A rendering is the set of Kubernetes objects that kustomize produces for an overlay, or for base with components.
// Each check of a rendering returns its findings: one message for each problem.

// checkNodes checks that each node has one Deployment, which never has two pods.
func checkNodes(r *rendering) []string {
	var f findings
	var have []string
	for _, d := range nodes(r) {
		have = append(have, d.Name)
		if d.Spec.Replicas == nil || *d.Spec.Replicas != 1 {
			f.addf("%s does not set replicas to 1", d.Name)
		}
		f.expect(d.Name+": strategy", d.Spec.Strategy.Type, appsv1.RecreateDeploymentStrategyType)
		f.expect(d.Name+": minReadySeconds", d.Spec.MinReadySeconds, 0)
	}
	slices.Sort(have)
	f.expect("the list of nodes", have, expectedShapes[r.name].ids())
	return f
}

// checkNamespaces checks that all objects are in the namespace, and that it enforces the restricted profile.
func checkNamespaces(r *rendering) []string {
	var f findings
	for _, o := range r.objects {
		m, err := meta.Accessor(o)
		if err != nil {
			f.addf("%v", err)
			continue
		}
		kind := o.GetObjectKind().GroupVersionKind().Kind
		want := namespace
		if slices.Contains([]string{"Namespace", "ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding",
			"ClusterRole", "ClusterRoleBinding"}, kind) {
			want = ""
		}
		f.expect(kind+" "+m.GetName()+": namespace", m.GetNamespace(), want)
		f.expect(kind+" "+m.GetName()+": label app.kubernetes.io/part-of", m.GetLabels()["app.kubernetes.io/part-of"],
			"paxos")
	}
	all := objectsOf[*corev1.Namespace](r)
	if len(all) != 1 || all[0].Name != namespace {
		f.addf("there is not the one namespace %s", namespace)
		return f
	}
	f.expect("the profile that the namespace enforces", all[0].Labels["pod-security.kubernetes.io/enforce"],
		"restricted")
	f.expect("its version", all[0].Labels["pod-security.kubernetes.io/enforce-version"], "latest")
	return f
}

// checkLabels checks the labels by which scripts, policies and operators select.
func checkLabels(r *rendering) []string {
	var f findings
	for _, d := range nodes(r) {
		want := map[string]string{"app": d.Name, "role": roleOfID(d.Name), "app.kubernetes.io/name": "paxos",
			"app.kubernetes.io/part-of":   "paxos",
			"app.kubernetes.io/component": roleOfID(d.Name), "app.kubernetes.io/instance": d.Name}
		f.expect(d.Name+": labels of the pod", d.Spec.Template.Labels, want)
		f.expect(d.Name+": labels of the Deployment", d.Labels, want)
		if s := service(r, d.Name); s != nil {
			f.expect(d.Name+": labels of the Service", s.Labels, want)
		}
	}
	return f
}

// selectedNodes lists the nodes whose pods a selector selects.
func selectedNodes(r *rendering, s labels.Selector) (list []string) {
	for _, d := range nodes(r) {
		if s.Matches(labels.Set(d.Spec.Template.Labels)) {
			list = append(list, d.Name)
		}
	}
	slices.Sort(list)
	return list
}

func nodeIDsOfRole(r *rendering, wanted string) (list []string) {
	for _, d := range nodes(r) {
		if roleOfID(d.Name) == wanted {
			list = append(list, d.Name)
		}
	}
	slices.Sort(list)
	return list
}

// checkSelectors checks that a node's Deployment and Service select only its pod, and that other selectors select only
// their intended pods.
func checkSelectors(r *rendering) []string {
	var f findings
	selectedBy := func(s *metav1.LabelSelector) []string {
		selector, err := metav1.LabelSelectorAsSelector(s)
		if err != nil {
			f.addf("%v", err)
			return nil
		}
		return selectedNodes(r, selector)
	}
	var all []string
	for _, d := range nodes(r) {
		all = append(all, d.Name)
		f.expect("what Deployment "+d.Name+" selects", selectedBy(d.Spec.Selector), []string{d.Name})
	}
	slices.Sort(all)
	for _, s := range objectsOf[*corev1.Service](r) {
		want := []string{s.Name}
		switch {
		case s.Name == "client" || frontEndPorts[s.Name] != 0:
			want = nodeIDsOfRole(r, "client")
		case s.Name == "paxos-gossip":
			want = all
		case rolePorts[roleOfID(s.Name)] == 0:
			want = nil
		}
		f.expect("what Service "+s.Name+" selects", selectedNodes(r, labels.SelectorFromValidatedSet(s.Spec.Selector)),
			want)
	}
	for _, b := range objectsOf[*policyv1.PodDisruptionBudget](r) {
		want := nodeIDsOfRole(r, roleOfID(b.Spec.Selector.MatchLabels["role"]))
		f.expect("what PodDisruptionBudget "+b.Name+" selects", selectedBy(b.Spec.Selector), want)
		f.expect("its name", b.Name, b.Spec.Selector.MatchLabels["role"]+"s")
	}
	return f
}

// checkServices checks that there is a Service for each node, one for gossip and one for users.
func checkServices(r *rendering) []string {
	var f findings
	for _, d := range nodes(r) {
		s := service(r, d.Name)
		if s == nil {
			f.addf("%s has no Service", d.Name)
			continue
		}
		f.expect("Service "+s.Name+": publishNotReadyAddresses", s.Spec.PublishNotReadyAddresses, true)
		want := []string{portText("http", rolePorts[roleOfID(d.Name)], tcp)}
		if roleOfID(d.Name) == "client" {
			want = append(want, webPort)
		}
		f.expect("Service "+s.Name+": ports", portsOf(s), want)
	}
	if s := service(r, "client"); s == nil {
		f.addf("there is no Service client for users")
	} else {
		f.expect("Service client: publishNotReadyAddresses", s.Spec.PublishNotReadyAddresses, false)
		f.expect("Service client: ports", portsOf(s), []string{portText("http", 6000, tcp), webPort})
	}
	for _, s := range objectsOf[*corev1.Service](r) {
		for _, p := range s.Spec.Ports {
			if p.Protocol == tcp && (p.AppProtocol == nil || *p.AppProtocol != "tcp") {
				f.addf("Service %s: a service mesh would read port %s as HTTP, and refuse the streams of nodes", s.Name,
					p.Name)
			}
		}
	}
	s := service(r, "paxos-gossip")
	if s == nil {
		f.addf("there is no Service paxos-gossip")
		return f
	}
	f.expect("Service paxos-gossip: clusterIP", s.Spec.ClusterIP, corev1.ClusterIPNone)
	f.expect("Service paxos-gossip: publishNotReadyAddresses", s.Spec.PublishNotReadyAddresses, true)
	f.expect("Service paxos-gossip: ports", portsOf(s),
		[]string{portText("gossip", 7946, tcp), portText("gossip-udp", 7946, udp)})
	return f
}

// webPort is a client service's second port. Browsers refuse the first.
const webPort = "TCP web 6001 to http"

func portText(name string, number int32, protocol corev1.Protocol) string {
	return string(protocol) + " " + name + " " + itoa(number) + " to " + name
}

func portsOf(s *corev1.Service) (list []string) {
	for _, p := range s.Spec.Ports {
		list = append(list, string(p.Protocol)+" "+p.Name+" "+itoa(p.Port)+" to "+p.TargetPort.String())
	}
	return list
}

// checkClaims checks that each node with durable state has its own disk. Apart from these nodes, only backups have one.
func checkClaims(r *rendering) []string {
	var f findings
	var have, want []string
	for _, c := range objectsOf[*corev1.PersistentVolumeClaim](r) {
		have = append(have, c.Name)
		f.expect(c.Name+": label app of the claim", c.Labels["app"], c.Name)
		if len(c.Spec.AccessModes) != 1 || c.Spec.AccessModes[0] != corev1.ReadWriteOnce &&
			c.Spec.AccessModes[0] != corev1.ReadWriteOncePod {
			f.addf("%s: access modes are %v", c.Name, c.Spec.AccessModes)
		}
		if c.Spec.Resources.Requests.Storage().IsZero() {
			f.addf("%s asks for no storage", c.Name)
		}
	}
	for _, d := range nodes(r) {
		if !hasDisk(d.Name) {
			continue
		}
		want = append(want, d.Name)
		found := slices.ContainsFunc(d.Spec.Template.Spec.Volumes, func(v corev1.Volume) bool {
			return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == d.Name
		})
		if !found {
			f.addf("%s does not mount the claim %s", d.Name, d.Name)
		}
	}
	if r.name == basePlus+"backup" {
		want = append(want, "backups")
	}
	slices.Sort(have)
	slices.Sort(want)
	f.expect("the list of claims", have, want)
	return f
}
