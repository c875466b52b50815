package manifests

import (
	"fmt"
	"path"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"

	"paxos/paxos"
)

// A rendering is the set of Kubernetes objects that kustomize produces for an overlay, or for base with components.
// Each check of a rendering returns its findings: one message for each problem.

// checkDisruption checks that evictions never break the quorum, and that some pod can always be evicted.
func checkDisruption(r *rendering) []string {
	var f findings
	var acceptors paxos.Seeds
	for id := range strings.SplitSeq(configMap(r, configName).Data["PAXOS_ACCEPTORS"], ",") {
		acceptors.Acceptors = append(acceptors.Acceptors, paxos.NodeID(id))
	}
	budgets := map[string]*policyv1.PodDisruptionBudget{}
	for _, b := range objectsOf[*policyv1.PodDisruptionBudget](r) {
		budgets[b.Name] = b
	}
	for _, roleName := range roles {
		b := budgets[string(roleName)+"s"]
		if b == nil || b.Spec.MinAvailable == nil || b.Spec.MaxUnavailable != nil {
			f.addf("there is no PodDisruptionBudget of %ss with minAvailable", roleName)
			continue
		}
		minAvailable, total := b.Spec.MinAvailable, len(nodeIDsOfRole(r, string(roleName)))
		if minAvailable.IntValue() < 1 || minAvailable.IntValue() >= total {
			f.addf("%s of %d %ss must stay", minAvailable, total, roleName)
		}
		if roleName == paxos.AcceptorRole {
			f.expect("how many acceptors must stay", minAvailable.String(), acceptors.Quorum())
		}
	}
	f.expect("number of PodDisruptionBudgets", len(budgets), len(roles))
	return f
}

// checkAdmission checks that a request for a second pod with the same id is refused, even from kubectl scale. test/e2e
// tests the meaning of the expressions.
func checkAdmission(r *rendering) []string {
	var f findings
	const name = "paxos-one-pod-per-node"
	policies, bindings := objectsOf[*admissionv1.ValidatingAdmissionPolicy](r),
		objectsOf[*admissionv1.ValidatingAdmissionPolicyBinding](r)
	if len(policies) != 1 || len(bindings) != 1 || policies[0].Name != name || bindings[0].Name != name {
		f.addf("there is not one policy and one binding, both called %s", name)
		return f
	}
	p, b := policies[0], bindings[0]
	if p.Spec.FailurePolicy == nil || *p.Spec.FailurePolicy != admissionv1.Fail {
		f.addf("the failure policy is not Fail")
	}
	f.expect("number of validations", len(p.Spec.Validations), 1)
	if p.Spec.MatchConstraints == nil {
		f.addf("the policy matches nothing")
	} else {
		seen := map[string]bool{}
		for _, rule := range p.Spec.MatchConstraints.ResourceRules {
			for _, group := range rule.APIGroups {
				for _, resource := range rule.Resources {
					for _, operation := range rule.Operations {
						seen[fmt.Sprintf("%s/%s %s", group, resource, operation)] = true
					}
				}
			}
		}
		for _, want := range []string{"apps/deployments CREATE", "apps/deployments UPDATE",
			"apps/deployments/scale UPDATE"} {
			if !seen[want] {
				f.addf("the policy does not cover %s", want)
			}
		}
	}
	f.expect("the binding's policy", b.Spec.PolicyName, name)
	f.expect("what the binding does", b.Spec.ValidationActions, []admissionv1.ValidationAction{admissionv1.Deny})
	if m := b.Spec.MatchResources; m == nil || m.NamespaceSelector == nil ||
		m.NamespaceSelector.MatchLabels["kubernetes.io/metadata.name"] != namespace {
		f.addf("the binding is not for the namespace %s alone", namespace)
	}
	return f
}

// checkReferences checks that the objects that a pod or an Ingress names exist. Only Secrets may be missing, because
// the deploy script creates them.
func checkReferences(r *rendering) []string {
	var f findings
	for _, d := range nodes(r) {
		spec := d.Spec.Template.Spec
		mountsGossipKey := false
		for _, v := range spec.Volumes {
			switch {
			case v.Name == tlsVolume: // checkTLS
			case v.EmptyDir != nil: // checkFrontEnds
			case v.Secret != nil:
				f.expect(d.Name+": Secret of volume "+v.Name, v.Secret.SecretName, "paxos-gossip-key")
				f.expect(d.Name+": it is optional", v.Secret.Optional != nil && *v.Secret.Optional, false)
				mountsGossipKey = mountsGossipKey || len(v.Secret.Items) == 0
			case v.PersistentVolumeClaim != nil:
				f.expect(d.Name+": claim of volume "+v.Name, v.PersistentVolumeClaim.ClaimName, d.Name)
			default:
				f.addf("%s: volume %s is neither a Secret nor a claim", d.Name, v.Name)
			}
		}
		if !mountsGossipKey {
			f.addf("%s does not mount the gossip key", d.Name)
		}
		envSources := container(d).EnvFrom
		if len(envSources) != 1 || envSources[0].ConfigMapRef == nil || envSources[0].ConfigMapRef.Optional != nil {
			f.addf("%s does not take the ConfigMap", d.Name)
		} else if configMap(r, envSources[0].ConfigMapRef.Name).Name == "" {
			f.addf("%s: there is no ConfigMap %s", d.Name, envSources[0].ConfigMapRef.Name)
		}
	}
	for _, i := range objectsOf[*networkingv1.Ingress](r) {
		for _, rule := range i.Spec.Rules {
			for _, p := range rule.HTTP.Paths {
				// Access to another role's port would let a caller act as a node.
				f.expect("what Ingress "+i.Name+" opens", p.Backend.Service.Name, "client")
				f.expect("at port", p.Backend.Service.Port.Name, "http")
			}
		}
	}
	return f
}

// checkVolumes checks that every volume is mounted, that every mount has a volume, and that the program's paths are
// inside mounts.
func checkVolumes(r *rendering) []string {
	var f findings
	for _, d := range nodes(r) {
		c := container(d)
		mounts := map[string]corev1.VolumeMount{}
		for _, m := range c.VolumeMounts {
			mounts[m.Name] = m
		}
		for _, v := range d.Spec.Template.Spec.Volumes {
			m, mounted := mounts[v.Name]
			if !mounted {
				f.addf("%s: volume %s is mounted nowhere", d.Name, v.Name)
			}
			f.expect(d.Name+": volume "+v.Name+" is read-only", m.ReadOnly, v.Secret != nil)
			delete(mounts, v.Name)
			switch {
			case v.Name == tlsVolume: // checkTLS
			case v.Secret != nil:
				f.expect(d.Name+": the gossip key's file", path.Join(m.MountPath, "key"),
					env(c, "PAXOS_GOSSIP_KEY_FILE"))
			case v.PersistentVolumeClaim != nil && !strings.HasPrefix(env(c, "PAXOS_DATA"), m.MountPath+"/"):
				f.addf("%s: PAXOS_DATA is %q, which is not on the claim at %s", d.Name,
					env(c, "PAXOS_DATA"), m.MountPath)
			}
		}
		for name := range mounts {
			f.addf("%s: mount %s has no volume", d.Name, name)
		}
		if hasDisk(d.Name) {
			f.expect(d.Name+": PAXOS_DATA", env(c, "PAXOS_DATA"), "/data/paxos")
		}
	}
	return f
}

// nodePort returns a node's port outside the cluster: 3030N for proposerN, 3040N for acceptorN, 3050N for learnerN, and
// 3060N for clientN.
func nodePort(id string) int32 {
	var n int32
	_, _ = fmt.Sscanf(strings.TrimPrefix(id, roleOfID(id)), "%d", &n)
	return 30000 + rolePorts[roleOfID(id)]/10 + n
}

// checkNodePorts checks that each node has the node port for its name, or that no node has one.
func checkNodePorts(r *rendering) []string {
	var f findings
	seen := map[int32]string{}
	wanted := []string{}
	if expectedShapes[r.name].nodeports {
		wanted = expectedShapes[r.name].ids()
	}
	for _, s := range objectsOf[*corev1.Service](r) {
		want := slices.Contains(wanted, s.Name)
		f.expect("Service "+s.Name+" is open outside", s.Spec.Type == corev1.ServiceTypeNodePort, want)
		for _, p := range s.Spec.Ports {
			if p.NodePort == 0 && !want {
				continue
			}
			if p.Name == "web" {
				f.expect("Service "+s.Name+": second node port", p.NodePort, nodePort(s.Name)+100)
				continue
			}
			f.expect("Service "+s.Name+": node port", p.NodePort, nodePort(s.Name))
			if other := seen[p.NodePort]; other != "" {
				f.addf("node port %d is used by both %s and %s", p.NodePort, other, s.Name)
			}
			seen[p.NodePort] = s.Name
		}
	}
	f.expect("number of node ports", len(seen), len(wanted))
	return f
}

// checkConnections compares the NetworkPolicies with the table of allowed connections.
func checkConnections(r *rendering) []string {
	found, _ := policyMismatches(r, extraAccessOf[r.name])
	return found
}
