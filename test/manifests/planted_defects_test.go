package manifests

import (
	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// Each entry below is a mistake that TestChecksFindPlantedDefects plants in a copy of the rendered manifests. It has
// the name of the check that must find the mistake, a text that the finding must contain, and the change itself.

// nodeDefects returns defects in the nodes' Deployments, Services and claims.
func nodeDefects() map[string]defect {
	return map[string]defect{
		"another node's key": {"tls", "client2", editPod("client1", func(p *corev1.PodSpec, _ *corev1.Container) {
			p.Volumes[1].Secret.SecretName = "paxos-tls-client2"
		})},
		"two replicas": {"nodes", "acceptor1", editNode("acceptor1", func(d *appsv1.Deployment) {
			d.Spec.Replicas = ptrTo[int32](2)
		})},
		"a rolling update": {"nodes", "acceptor1", editNode("acceptor1", func(d *appsv1.Deployment) {
			d.Spec.Strategy.Type = appsv1.RollingUpdateDeploymentStrategyType
		})},
		"a node is missing": {"nodes", "list of nodes", removeObject[*appsv1.Deployment]("learner2")},
		"a label is missing": {"labels", "client1", editNode("client1", func(d *appsv1.Deployment) {
			delete(d.Spec.Template.Labels, "role")
		})},
		"a Service of all acceptors": {"selectors", "acceptor1", editService("acceptor1", func(s *corev1.Service) {
			s.Spec.Selector = map[string]string{"role": "acceptor"}
		})},
		"a Deployment takes another's pod": {"selectors", "learner1", editNode("learner1", func(d *appsv1.Deployment) {
			d.Spec.Selector.MatchLabels = map[string]string{"role": "learner"}
		})},
		"gossip finds ready nodes only": {"services", "publishNotReady",
			editService("paxos-gossip", func(s *corev1.Service) { s.Spec.PublishNotReadyAddresses = false })},
		"gossip has no UDP": {"services", "paxos-gossip", editService("paxos-gossip", func(s *corev1.Service) {
			s.Spec.Ports = s.Spec.Ports[:1]
		})},
		"a port is declared as HTTP": {"services", "learner2", editService("learner2", func(s *corev1.Service) {
			s.Spec.Ports[0].AppProtocol = ptrTo("http")
		})},
		"a node has no Service": {"services", "acceptor3", removeObject[*corev1.Service]("acceptor3")},
		"a disk is missing":     {"claims", "list of claims", removeObject[*corev1.PersistentVolumeClaim]("learner1")},
		"another's disk": {"claims", "acceptor1", editPod("acceptor1", func(p *corev1.PodSpec, _ *corev1.Container) {
			for i := range p.Volumes {
				if c := p.Volumes[i].PersistentVolumeClaim; c != nil {
					c.ClaimName = "acceptor2"
				}
			}
		})},
	}
}

// containerDefects returns defects in a container's ports, variables and probes.
func containerDefects() map[string]defect {
	return map[string]defect{
		"another port": {"containers", "proposer1", editPod("proposer1", func(_ *corev1.PodSpec, c *corev1.Container) {
			c.Ports[0].ContainerPort = 3001
		})},
		"listens on loopback": {"containers", "PAXOS_LISTEN", editPod("proposer1",
			func(_ *corev1.PodSpec, c *corev1.Container) { setEnv(c, "PAXOS_LISTEN", "127.0.0.1:3000") })},
		"a variable is used before its definition": {"containers", "POD_IP",
			editPod("proposer1", func(_ *corev1.PodSpec, c *corev1.Container) { c.Env = append(c.Env[1:], c.Env[0]) })},
		"liveness asks for readiness": {"probes", "/readyz", editPod("acceptor1",
			func(_ *corev1.PodSpec, c *corev1.Container) { c.LivenessProbe.HTTPGet.Path = "/readyz" })},
		"no startup probe": {"probes", "startup", editPod("acceptor1", func(_ *corev1.PodSpec, c *corev1.Container) {
			c.StartupProbe = nil
		})},
		"liveness fails too soon": {"probes", "gives up", editPod("acceptor1",
			func(_ *corev1.PodSpec, c *corev1.Container) { c.LivenessProbe.FailureThreshold = 1 })},
	}
}

// securityAndResourceDefects returns defects in a pod's security context, resources, grace period and image.
func securityAndResourceDefects() map[string]defect {
	return map[string]defect{
		"a service account token": {"hardening", "automount",
			editPod("client1", func(p *corev1.PodSpec, _ *corev1.Container) {
				p.AutomountServiceAccountToken = nil
			})},
		"variables of Services": {"hardening", "enableServiceLinks",
			editPod("client1", func(p *corev1.PodSpec, _ *corev1.Container) { p.EnableServiceLinks = nil })},
		"a writable root file system": {"hardening", "read-only", editPod("client1",
			func(_ *corev1.PodSpec, c *corev1.Container) { c.SecurityContext.ReadOnlyRootFilesystem = nil })},
		"another user": {"hardening", "65532", editPod("client1", func(p *corev1.PodSpec, _ *corev1.Container) {
			p.SecurityContext.RunAsUser = ptrTo[int64](1000)
		})},
		"no seccomp profile": {"restricted", "seccomp", editPod("client1",
			func(p *corev1.PodSpec, _ *corev1.Container) { p.SecurityContext.SeccompProfile = nil })},
		"a capability": {"restricted", "capabilities", editPod("client1", func(_ *corev1.PodSpec, c *corev1.Container) {
			c.SecurityContext.Capabilities.Drop = nil
		})},
		"a processor limit on an acceptor": {"resources", "processor",
			editPod("acceptor1", func(_ *corev1.PodSpec, c *corev1.Container) {
				c.Resources.Limits[corev1.ResourceCPU] = *c.Resources.Requests.Cpu()
			})},
		"GOMEMLIMIT at the limit": {"resources", "GOMEMLIMIT",
			editPod("learner1", func(_ *corev1.PodSpec, c *corev1.Container) { setEnv(c, "GOMEMLIMIT", "1024MiB") })},
		"GOMEMLIMIT in another unit": {"resources", "GOMEMLIMIT",
			editPod("learner1", func(_ *corev1.PodSpec, c *corev1.Container) { setEnv(c, "GOMEMLIMIT", "900Mi") })},
		"nothing requested": {"resources", "request", editPod("learner1", func(_ *corev1.PodSpec, c *corev1.Container) {
			c.Resources.Requests = nil
		})},
		"killed while it hands over": {"stopping", "proposer2", editPod("proposer2",
			func(p *corev1.PodSpec, _ *corev1.Container) { p.TerminationGracePeriodSeconds = ptrTo[int64](4) })},
		"another version": {"images", "client2", editPod("client2", func(_ *corev1.PodSpec, c *corev1.Container) {
			c.Image = "paxos:older"
		})},
		"always pulled": {"images", "Always", editPod("client2", func(_ *corev1.PodSpec, c *corev1.Container) {
			c.ImagePullPolicy = corev1.PullAlways
		})},
	}
}

// nonPodDefects returns defects in disruption budgets, the admission policy, the namespace and the settings.
func nonPodDefects() map[string]defect {
	budget := func(n int) func(*rendering) {
		return func(r *rendering) {
			for _, b := range objectsOf[*policyv1.PodDisruptionBudget](r) {
				if b.Name == "acceptors" {
					b.Spec.MinAvailable = ptrTo(intstr.FromInt(n))
				}
			}
		}
	}
	return map[string]defect{
		"an eviction breaks the quorum": {"disruption", "acceptors", budget(1)},
		"no machine can be drained":     {"disruption", "must stay", budget(3)},
		"the policy ignores scale": {"admission", "scale", func(r *rendering) {
			p := objectsOf[*admissionv1.ValidatingAdmissionPolicy](r)[0]
			p.Spec.MatchConstraints.ResourceRules[0].Resources = []string{"deployments"}
		}},
		"a second pod only causes a warning": {"admission", "binding", func(r *rendering) {
			b := objectsOf[*admissionv1.ValidatingAdmissionPolicyBinding](r)[0]
			b.Spec.ValidationActions = []admissionv1.ValidationAction{admissionv1.Warn}
		}},
		"no admission policy": {"admission", "paxos-one-pod",
			removeObject[*admissionv1.ValidatingAdmissionPolicy]("paxos-one-pod-per-node")},
		"no profile is enforced": {"namespaces", "enforces", func(r *rendering) {
			delete(objectsOf[*corev1.Namespace](r)[0].Labels, "pod-security.kubernetes.io/enforce")
		}},
		"an object in another namespace": {"namespaces", "default", editService("client", func(s *corev1.Service) {
			s.Namespace = "default"
		})},
		"a tunable is missing":       {"tunables", "PAXOS_WINDOW", editConfig("PAXOS_WINDOW", "")},
		"an unknown tunable":         {"tunables", "PAXOS_WINDOWS", editConfig("PAXOS_WINDOWS", "4")},
		"an invalid value":           {"tunables", "PAXOS_TICK", editConfig("PAXOS_TICK", "10")},
		"another value, unexplained": {"tunables", "PAXOS_WINDOW", editConfig("PAXOS_WINDOW", "8")},
		"a per-node setting for all": {"tunables", "PAXOS_ID", editConfig("PAXOS_ID", "acceptor1")},
		"an acceptor that is not deployed": {"configuration", "acceptor4",
			editConfig("PAXOS_ACCEPTORS", "acceptor1,acceptor2,acceptor3,acceptor4")},
		"a learner too few":        {"configuration", "LEARNERS", editConfig("PAXOS_LEARNERS", "learner1")},
		"joins a missing Service":  {"configuration", "JOIN", editConfig("PAXOS_JOIN", "gossip:7946")},
		"settings that contradict": {"settings", "would not start", editConfig("PAXOS_HEARTBEAT", "200ms")},
		"a variable misspelt": {"settings", "PAXOS_GOSSIPLISTEN",
			editPod("client1", func(_ *corev1.PodSpec, c *corev1.Container) {
				c.Env = append(c.Env, corev1.EnvVar{Name: "PAXOS_GOSSIPLISTEN", Value: "x"})
			})},
		"a journal larger than memory": {"disk limits", "memory", editConfig("PAXOS_DISK_LIMIT_BYTES", "1073741824")},
	}
}

// mountAndPortDefects returns defects in references, volumes and node ports.
func mountAndPortDefects() map[string]defect {
	return map[string]defect{
		"another ConfigMap": {"references", "others", editPod("client1", func(_ *corev1.PodSpec, c *corev1.Container) {
			c.EnvFrom[0].ConfigMapRef.Name = "others"
		})},
		"another Secret": {"references", "others", editPod("client1", func(p *corev1.PodSpec, _ *corev1.Container) {
			p.Volumes[0].Secret.SecretName = "others"
		})},
		"a volume that is not mounted": {"volumes", "nowhere",
			editPod("acceptor1", func(_ *corev1.PodSpec, c *corev1.Container) { c.VolumeMounts = c.VolumeMounts[1:] })},
		"data outside the volume": {"volumes", "PAXOS_DATA",
			editPod("acceptor1", func(_ *corev1.PodSpec, c *corev1.Container) { setEnv(c, "PAXOS_DATA", "/paxos") })},
		"a node port twice": {"node ports", "30401", editService("acceptor2", func(s *corev1.Service) {
			s.Spec.Ports[0].NodePort = 30401
		})},
		"a node without a port": {"node ports", "learner1", editService("learner1", func(s *corev1.Service) {
			s.Spec.Type = corev1.ServiceTypeClusterIP
		})},
	}
}

// policyDefects returns defects in the NetworkPolicies.
func policyDefects() map[string]defect {
	everybody := func(s *networkingv1.NetworkPolicySpec) { s.Ingress[0].From = nil }
	return map[string]defect{
		"nothing is denied": {"connections", "from", removeObject[*networkingv1.NetworkPolicy]("default-deny")},
		"gossip without UDP": {"connections", "UDP 7946", editPolicy("gossip", func(s *networkingv1.NetworkPolicySpec) {
			s.Ingress[0].Ports = s.Ingress[0].Ports[:1]
		})},
		"gossip for everybody": {"connections", "7946", editPolicy("gossip", everybody)},
		"no DNS":               {"connections", "coredns", removeObject[*networkingv1.NetworkPolicy]("dns")},
		"DNS at any pod in kube-system": {"connections", "kube-proxy",
			editPolicy("dns", func(s *networkingv1.NetworkPolicySpec) { s.Egress[0].To[0].PodSelector = nil })},
		"DNS anywhere": {"connections", "impostor", editPolicy("dns", func(s *networkingv1.NetworkPolicySpec) {
			s.Egress[0].To[0].NamespaceSelector = &metav1.LabelSelector{}
		})},
		"votes do not reach learners": {"connections", "from acceptor1 to learner1",
			editPolicy("acceptor", func(s *networkingv1.NetworkPolicySpec) {
				s.Egress[0].To[0].PodSelector.MatchExpressions[0].Values = []string{"proposer", "acceptor"}
			})},
		"the port of another role": {"connections", "TCP 5000",
			editPolicy("learner", func(s *networkingv1.NetworkPolicySpec) {
				s.Ingress[0].Ports[0].Port = ptrTo(intstr.FromInt32(4000))
			})},
		"client services may connect anywhere": {"connections", "from client1 to user",
			editPolicy("client", func(s *networkingv1.NetworkPolicySpec) { s.Egress[0].To = nil })},
		"an invalid policy": {"connections", "nobody",
			editPolicy("gossip", func(s *networkingv1.NetworkPolicySpec) {
				s.Ingress[0].From = append(s.Ingress[0].From, networkingv1.NetworkPolicyPeer{})
			})},
	}
}
