package manifests

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"paxos/internal/store/storeconfig"

	"github.com/spf13/pflag"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// compact is the kustomize overlay that runs three machines as one StatefulSet. The checks of single nodes do not apply
// to it.
const compact = "compact"

func compactStatefulSet(t *testing.T) (*rendering, *appsv1.StatefulSet) {
	t.Helper()
	r := getRendering(t, compact)
	sets := objectsOf[*appsv1.StatefulSet](r)
	if len(sets) != 1 || len(objectsOf[*appsv1.Deployment](r))+len(objectsOf[*corev1.PersistentVolumeClaim](r)) > 0 {
		t.Fatalf("the overlay has %d StatefulSets, or objects of single nodes", len(sets))
	}
	return r, sets[0]
}

// machineSettings returns the settings that the machine in a pod gets from its environment.
func machineSettings(t *testing.T, r *rendering, pod, ip string) *storeconfig.Machine {
	t.Helper()
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	m := storeconfig.MachineFlags(set)
	env := map[string]string{}
	for _, settings := range objectsOf[*corev1.ConfigMap](r) {
		for name, value := range settings.Data {
			env[name] = value
		}
	}
	for _, v := range objectsOf[*appsv1.StatefulSet](r)[0].Spec.Template.Spec.Containers[0].Env {
		env[v.Name] = strings.ReplaceAll(v.Value, "$(POD_IP)", ip)
	}
	delete(env, "POD_IP")
	delete(env, "POD_NAMESPACE")
	wantTMPDIROnVolume(t, env)
	env["PAXOS_MACHINE"] = pod
	for name, value := range env {
		flag := strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(name, "PAXOS_"), "_", "-"))
		if err := set.Set(flag, value); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := m.Check(); err != nil {
		t.Fatal(err)
	}
	return m
}

func TestCompactHasAServiceForEveryNodeOfItsMachines(t *testing.T) {
	r, set := compactStatefulSet(t)
	c := set.Spec.Template.Spec.Containers[0]
	if got := set.Annotations["paxos/machines"]; got != fmt.Sprint(*set.Spec.Replicas) {
		t.Errorf("the annotation says %s machines, and there are %d", got, *set.Spec.Replicas)
	}
	for i := range *set.Spec.Replicas {
		pod := fmt.Sprintf("%s-%d", set.Name, set.Spec.Ordinals.Start+i)
		m := machineSettings(t, r, pod, "10.1.2.3")
		if seeds := m.Common.Seeds(); len(seeds.Acceptors) != 3 || !seeds.IsAcceptor(m.Nodes[1].ID) {
			t.Errorf("%s has the seeds %v", pod, seeds)
		}
		for _, n := range m.Nodes {
			s, port := service(r, string(n.ID)), int32(m.Ports[n.Role])
			isPort := func(p corev1.ContainerPort) bool { return p.ContainerPort == port }
			if s == nil || !slices.ContainsFunc(c.Ports, isPort) || s.Spec.Ports[0].Port != port ||
				s.Spec.Selector[appsv1.StatefulSetPodNameLabel] != pod {
				t.Errorf("no Service leads to %s at port %d: %v", n.ID, port, s)
			}
		}
	}
	for _, name := range []string{"client", set.Spec.ServiceName} {
		if !labels.SelectorFromSet(service(r, name).Spec.Selector).Matches(labels.Set(set.Spec.Template.Labels)) {
			t.Errorf("the Service %s does not select the machines", name)
		}
	}
}

func TestCompactIsRestrictedAndKeepsAQuorum(t *testing.T) {
	r, set := compactStatefulSet(t)
	if why := restrictedViolations(&set.Spec.Template); why != nil {
		t.Errorf("the restricted profile refuses the pods: %v", why)
	}
	if budgets := objectsOf[*policyv1.PodDisruptionBudget](r); len(budgets) != 1 ||
		budgets[0].Spec.MinAvailable.IntVal != 2 {
		t.Errorf("the budgets are %v", budgets)
	}
	evaluator := &policyEvaluator{}
	for _, p := range objectsOf[*networkingv1.NetworkPolicy](r) {
		evaluator.policies = append(evaluator.policies, *p)
	}
	ports := set.Spec.Template.Spec.Containers[0].Ports
	pod := func(name string) endpoint {
		return endpoint{name: name, namespace: namespace, labels: set.Spec.Template.Labels, ports: ports}
	}
	for _, p := range ports {
		fromMachine := evaluator.allows(pod("m-1"), pod("m-2"), p.ContainerPort, p.Protocol)
		fromUser := evaluator.allows(endpoint{name: "user", namespace: "apps"}, pod("m-2"), p.ContainerPort, p.Protocol)
		if !fromMachine || fromUser != (p.Name == "http") {
			t.Errorf("port %s is open to machines: %t, and to users: %t", p.Name, fromMachine, fromUser)
		}
	}
}
