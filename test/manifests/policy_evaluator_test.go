package manifests

import (
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// endpoint is one end of a connection: a pod, or an address outside all pods.
type endpoint struct {
	name      string
	namespace string // "" outside of the cluster
	labels    labels.Set
	ports     []corev1.ContainerPort
	address   netip.Addr
}

func (e endpoint) isPod() bool { return e.namespace != "" }

// policyEvaluator decides which connections NetworkPolicies allow, by the rules of the API's documentation
// (networking.k8s.io/v1, and the page "Network Policies"). Where the documentation leaves the result to the network
// plugin (pods on the host network, ipBlocks that cover pods), it applies the policy literally.
type policyEvaluator struct {
	policies   []networkingv1.NetworkPolicy
	namespaces map[string]labels.Set
	compiled   map[*metav1.LabelSelector]labels.Selector
}

// allows reports whether a connection may reach a pod's port. The port is the pod's own, not the Service's.
func (evaluator *policyEvaluator) allows(from, to endpoint, port int32, protocol corev1.Protocol) bool {
	if from.isPod() && from.namespace == to.namespace && from.name == to.name {
		return true // no policy blocks a pod from itself
	}
	return evaluator.allowsDirection(networkingv1.PolicyTypeEgress, from, to, to, port, protocol) &&
		evaluator.allowsDirection(networkingv1.PolicyTypeIngress, to, from, to, port, protocol)
}

// allowsDirection evaluates the ingress or egress policies of self. A pod that no policy selects is not isolated.
// Otherwise one matching rule of any policy is enough.
func (evaluator *policyEvaluator) allowsDirection(direction networkingv1.PolicyType, self, other, target endpoint,
	port int32,
	protocol corev1.Protocol) bool {
	if !self.isPod() {
		return true
	}
	isolated := false
	for i := range evaluator.policies {
		p := &evaluator.policies[i]
		if p.Namespace != self.namespace || !evaluator.selects(&p.Spec.PodSelector, self.labels) ||
			!slices.Contains(directions(p), direction) {
			continue
		}
		isolated = true
		for _, r := range rules(p, direction) {
			if evaluator.peersMatch(p, r.peers, other) && portsMatch(r.ports, target, port, protocol) {
				return true
			}
		}
	}
	return !isolated
}

// directions returns a policy's types. The default is Ingress, and also Egress if the policy has an egress rule.
func directions(p *networkingv1.NetworkPolicy) []networkingv1.PolicyType {
	if len(p.Spec.PolicyTypes) > 0 {
		return p.Spec.PolicyTypes
	}
	list := []networkingv1.PolicyType{networkingv1.PolicyTypeIngress}
	if len(p.Spec.Egress) > 0 {
		list = append(list, networkingv1.PolicyTypeEgress)
	}
	return list
}

// rule is an ingress or egress rule.
type rule struct {
	peers []networkingv1.NetworkPolicyPeer
	ports []networkingv1.NetworkPolicyPort
}

func rules(p *networkingv1.NetworkPolicy, direction networkingv1.PolicyType) (list []rule) {
	if direction == networkingv1.PolicyTypeIngress {
		for _, r := range p.Spec.Ingress {
			list = append(list, rule{r.From, r.Ports})
		}
		return list
	}
	for _, r := range p.Spec.Egress {
		list = append(list, rule{r.To, r.Ports})
	}
	return list
}

// peersMatch reports whether a rule matches the other end. An empty list matches all.
func (evaluator *policyEvaluator) peersMatch(p *networkingv1.NetworkPolicy, list []networkingv1.NetworkPolicyPeer,
	other endpoint) bool {
	return len(list) == 0 || slices.ContainsFunc(list, func(peer networkingv1.NetworkPolicyPeer) bool {
		switch {
		case peer.IPBlock != nil:
			return inBlock(peer.IPBlock, other.address)
		case !other.isPod():
			return false
		case peer.NamespaceSelector == nil && other.namespace != p.Namespace:
			return false
		case peer.NamespaceSelector != nil &&
			!evaluator.selects(peer.NamespaceSelector, evaluator.namespaces[other.namespace]):
			return false
		}
		// Within one entry both selectors must match. A missing pod selector matches all pods.
		return peer.PodSelector == nil && peer.NamespaceSelector != nil ||
			evaluator.selects(peer.PodSelector, other.labels)
	})
}

// selects applies a selector. An empty selector matches everything, and a nil selector nothing.
func (evaluator *policyEvaluator) selects(s *metav1.LabelSelector, set labels.Set) bool {
	selector := evaluator.compiled[s]
	if selector == nil {
		var err error
		if selector, err = metav1.LabelSelectorAsSelector(s); err != nil {
			selector = labels.Nothing()
		}
		if evaluator.compiled == nil {
			evaluator.compiled = map[*metav1.LabelSelector]labels.Selector{}
		}
		evaluator.compiled[s] = selector
	}
	return selector.Matches(set)
}

func inBlock(b *networkingv1.IPBlock, address netip.Addr) bool {
	within := func(cidr string) bool {
		prefix, err := netip.ParsePrefix(cidr)
		return err == nil && prefix.Contains(address)
	}
	return address.IsValid() && within(b.CIDR) && !slices.ContainsFunc(b.Except, within)
}

// portsMatch reports whether a rule matches this port of the target. An empty list matches every port. A name refers to
// a port of the target's containers.
func portsMatch(list []networkingv1.NetworkPolicyPort, target endpoint, port int32, protocol corev1.Protocol) bool {
	return len(list) == 0 || slices.ContainsFunc(list, func(p networkingv1.NetworkPolicyPort) bool {
		wanted := corev1.ProtocolTCP
		if p.Protocol != nil {
			wanted = *p.Protocol
		}
		switch {
		case wanted != protocol:
			return false
		case p.Port == nil:
			return true
		case p.Port.Type == intstr.String:
			return slices.ContainsFunc(target.ports, func(c corev1.ContainerPort) bool {
				return c.Name == p.Port.StrVal && c.ContainerPort == port && protocolOf(c) == protocol
			})
		case p.EndPort != nil:
			return p.Port.IntVal <= port && port <= *p.EndPort
		}
		return p.Port.IntVal == port
	})
}

func protocolOf(c corev1.ContainerPort) corev1.Protocol {
	if c.Protocol == "" {
		return corev1.ProtocolTCP
	}
	return c.Protocol
}

// validationErrors lists what an API server would refuse in a policy that decodes without error. The evaluator's
// verdict on such a policy is meaningless.
func validationErrors(p *networkingv1.NetworkPolicy) (found []string) {
	addf := func(format string, args ...any) {
		found = append(found, fmt.Sprintf("NetworkPolicy %s: %s", p.Name, fmt.Sprintf(format, args...)))
	}
	selector := func(s *metav1.LabelSelector) {
		if _, err := metav1.LabelSelectorAsSelector(s); err != nil {
			addf("%v", err)
		}
	}
	selector(&p.Spec.PodSelector)
	for _, t := range p.Spec.PolicyTypes {
		if t != networkingv1.PolicyTypeIngress && t != networkingv1.PolicyTypeEgress {
			addf("there is no policy type %q", t)
		}
	}
	for _, r := range append(rules(p, networkingv1.PolicyTypeIngress), rules(p, networkingv1.PolicyTypeEgress)...) {
		for _, peer := range r.peers {
			switch {
			case peer.IPBlock == nil && peer.PodSelector == nil && peer.NamespaceSelector == nil:
				addf("a peer names nobody")
			case peer.IPBlock != nil && (peer.PodSelector != nil || peer.NamespaceSelector != nil):
				addf("a peer is an ipBlock and a selector at once")
			case peer.IPBlock != nil:
				found = append(found, ipBlockErrors(p.Name, peer.IPBlock)...)
			}
			selector(peer.PodSelector)
			selector(peer.NamespaceSelector)
		}
		for _, port := range r.ports {
			if port.EndPort != nil &&
				(port.Port == nil || port.Port.Type == intstr.String || *port.EndPort < port.Port.IntVal) {
				addf("endPort %d has no port below it", *port.EndPort)
			}
		}
	}
	return found
}

func ipBlockErrors(name string, b *networkingv1.IPBlock) (found []string) {
	outer, err := netip.ParsePrefix(b.CIDR)
	if err != nil {
		return []string{fmt.Sprintf("NetworkPolicy %s: %v", name, err)}
	}
	for _, e := range b.Except {
		inner, err := netip.ParsePrefix(e)
		if err != nil || !outer.Contains(inner.Addr()) || inner.Bits() <= outer.Bits() {
			found = append(found, fmt.Sprintf("NetworkPolicy %s: except %s is not within %s", name, e, b.CIDR))
		}
	}
	return found
}
