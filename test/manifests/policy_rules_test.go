package manifests

import (
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"
)

// These are the endpoints and namespaces of the test cases. subject and peer are pods in the namespace "home". farPeer
// has peer's labels in the namespace "away", and farPod has other labels there. outside is not a pod.
var (
	subject = endpoint{name: "here", namespace: "home", labels: labels.Set{"app": "here"},
		address: netip.MustParseAddr("10.0.0.1"), ports: podPorts}
	peer = endpoint{name: "mate", namespace: "home", labels: labels.Set{"app": "mate"},
		address: netip.MustParseAddr("10.0.0.2"), ports: podPorts}
	farPeer = endpoint{name: "alien", namespace: "away", labels: labels.Set{"app": "mate"},
		address: netip.MustParseAddr("10.0.1.1")}
	farPod = endpoint{name: "other", namespace: "away", labels: labels.Set{"app": "other"},
		address: netip.MustParseAddr("10.0.1.2")}
	outside  = endpoint{name: "world", address: netip.MustParseAddr("203.0.113.9")}
	podPorts = []corev1.ContainerPort{{Name: "http", ContainerPort: 80},
		{Name: "http-udp", ContainerPort: 80, Protocol: corev1.ProtocolUDP}, {Name: "admin", ContainerPort: 81}}
	testNamespaces = map[string]labels.Set{"home": {"name": "home"}, "away": {"name": "away"}}
)

// policyCase is a test case: one connection, the specs of some policies in the namespace "home", and the verdict.
type policyCase struct {
	name     string
	policies []string
	from, to endpoint
	port     int32
	protocol corev1.Protocol
	allowed  bool
}

const (
	tcp = corev1.ProtocolTCP
	udp = corev1.ProtocolUDP

	denyIngress = `podSelector: {}`
	denyAll     = `{podSelector: {}, policyTypes: [Ingress, Egress]}`
)

var policyCases = []policyCase{
	{"no policy isolates nobody", nil, farPeer, subject, 80, tcp, true},
	{"an empty selector selects every pod", []string{denyIngress}, peer, subject, 80, tcp, false},
	{"without policyTypes and egress rules, egress stays open", []string{denyIngress}, subject, farPeer, 80, tcp, true},
	{"egress rules imply the type Egress",
		[]string{`{podSelector: {}, egress: [{to: [{podSelector: {matchLabels: {app: mate}}}]}]}`}, subject, farPeer,
		80, tcp, false},
	{"with egress rules, Ingress is still a default type", []string{`{podSelector: {}, egress: [{}]}`}, peer, subject,
		80, tcp, false},
	{"policyTypes [Egress] leaves ingress open", []string{`{podSelector: {}, policyTypes: [Egress]}`}, farPeer, subject,
		80, tcp, true},
	{"policyTypes [Egress] without rules lets nothing out", []string{`{podSelector: {}, policyTypes: [Egress]}`},
		subject, farPeer, 80, tcp, false},
	{"ingress rules count for nothing if the types do not name ingress",
		[]string{denyIngress, `{podSelector: {}, policyTypes: [Egress], ingress: [{}]}`}, peer, subject, 80, tcp,
		false},
	{"a policy of one pod does not isolate another", []string{`podSelector: {matchLabels: {app: here}}`}, subject, peer,
		80, tcp, true},
	{"ingress: [] allows nothing", []string{`{podSelector: {}, ingress: []}`}, peer, subject, 80, tcp, false},
	{"ingress: [{}] allows everything", []string{denyIngress, `{podSelector: {}, ingress: [{}]}`}, outside, subject,
		80, tcp, true},
	{"policies add up", []string{denyIngress, `{podSelector: {}, ingress: [{from: [{podSelector: {}}]}]}`}, peer,
		subject,
		80, tcp, true},
	{"ingress alone is not enough if egress is denied", []string{denyAll, `{podSelector: {}, ingress: [{}]}`}, peer,
		subject, 80, tcp, false},
	{"egress alone is not enough if ingress is denied",
		[]string{denyAll, `{podSelector: {}, policyTypes: [Egress], egress: [{}]}`}, peer, subject, 80, tcp, false},
	{"ingress and egress together are enough", []string{denyAll, `{podSelector: {}, ingress: [{}], egress: [{}]}`},
		peer, subject, 80, tcp, true},
	{"a pod reaches itself whatever is denied", []string{denyAll}, subject, subject, 80, tcp, true},

	{"a podSelector means the policy's own namespace",
		[]string{denyIngress, `{podSelector: {}, ingress: [{from: [{podSelector: {matchLabels: {app: mate}}}]}]}`},
		farPeer,
		subject, 80, tcp, false},
	{"an empty podSelector also means the own namespace",
		[]string{denyIngress, `{podSelector: {}, ingress: [{from: [{podSelector: {}}]}]}`}, farPeer,
		subject, 80, tcp, false},
	{"an empty namespaceSelector means all namespaces", []string{denyIngress,
		`{podSelector: {}, ingress: [{from: [{namespaceSelector: {}}]}]}`}, farPeer, subject, 80, tcp, true},
	{"an empty namespaceSelector excludes outside addresses",
		[]string{denyIngress, `{podSelector: {}, ingress: [{from: [{namespaceSelector: {}}]}]}`},
		outside, subject, 80, tcp, false},
	{"both selectors in one entry: both must fit (pod does)",
		[]string{denyIngress, `{podSelector: {}, ingress: [{from: [{namespaceSelector: {matchLabels: {name: away}}, ` +
			`podSelector: {matchLabels: {app: mate}}}]}]}`}, farPeer, subject, 80, tcp, true},
	{"both selectors in one entry: both must fit (pod does not)",
		[]string{denyIngress, `{podSelector: {}, ingress: [{from: [{namespaceSelector: {matchLabels: {name: away}}, ` +
			`podSelector: {matchLabels: {app: mate}}}]}]}`}, farPod, subject, 80, tcp, false},
	{"both selectors in one entry: both must fit (namespace does not)",
		[]string{denyIngress, `{podSelector: {}, ingress: [{from: [{namespaceSelector: {matchLabels: {name: away}}, ` +
			`podSelector: {matchLabels: {app: mate}}}]}]}`}, peer, subject, 80, tcp, false},
	{"two entries: one is enough",
		[]string{denyIngress, `{podSelector: {}, ingress: [{from: [{namespaceSelector: {matchLabels: {name: away}}}, ` +
			`{podSelector: {matchLabels: {app: mate}}}]}]}`}, farPod, subject, 80, tcp, true},
	{"a rule's peers and ports belong together",
		[]string{denyIngress, `{podSelector: {}, ingress: [{from: [{podSelector: {matchLabels: {app: mate}}}], ` +
			`ports: [{port: 81}]}, {from: [{podSelector: {matchLabels: {app: x}}}], ports: [{port: 80}]}]}`}, peer,
		subject, 80, tcp, false},

	{"an ipBlock", []string{denyIngress, `{podSelector: {}, ingress: [{from: [{ipBlock: {cidr: 203.0.113.0/24}}]}]}`},
		outside, subject, 80, tcp, true},
	{"an ipBlock elsewhere", []string{denyIngress,
		`{podSelector: {}, ingress: [{from: [{ipBlock: {cidr: 203.0.114.0/24}}]}]}`}, outside, subject, 80, tcp, false},
	{"except removes addresses from an ipBlock",
		[]string{denyIngress, `{podSelector: {}, ingress: [{from: [{ipBlock: {cidr: 203.0.0.0/16, ` +
			`except: [203.0.113.0/24]}}]}]}`}, outside, subject, 80, tcp, false},
	{"another entry can admit an excepted address",
		[]string{denyIngress, `{podSelector: {}, ingress: [{from: [{ipBlock: {cidr: 203.0.0.0/16, ` +
			`except: [203.0.113.0/24]}}, {ipBlock: {cidr: 203.0.113.9/32}}]}]}`}, outside, subject, 80, tcp, true},
	{"egress to the world",
		[]string{`{podSelector: {}, policyTypes: [Egress], egress: [{to: [{ipBlock: {cidr: 0.0.0.0/0}}]}]}`}, subject,
		outside, 443, tcp, true},

	{"a port without a protocol is TCP", []string{denyIngress, `{podSelector: {}, ingress: [{ports: [{port: 80}]}]}`},
		peer,
		subject, 80, udp, false},
	{"a protocol without a port is all its ports",
		[]string{denyIngress, `{podSelector: {}, ingress: [{ports: [{protocol: UDP}]}]}`}, peer, subject, 99, udp,
		true},
	{"a protocol without a port excludes other protocols",
		[]string{denyIngress, `{podSelector: {}, ingress: [{ports: [{protocol: UDP}]}]}`}, peer,
		subject, 99, tcp, false},
	{"another port", []string{denyIngress, `{podSelector: {}, ingress: [{ports: [{port: 81}]}]}`}, peer, subject,
		80, tcp, false},
	{"a port name refers to a port of the target",
		[]string{denyIngress, `{podSelector: {}, ingress: [{ports: [{port: http}]}]}`},
		outside, subject, 80, tcp, true},
	{"a port name matches no other port", []string{denyIngress,
		`{podSelector: {}, ingress: [{ports: [{port: admin}]}]}`}, outside,
		subject, 80, tcp, false},
	{"a named UDP port needs a UDP rule", []string{denyIngress,
		`{podSelector: {}, ingress: [{ports: [{port: http-udp}]}]}`}, outside,
		subject, 80, udp, false},
	{"a named UDP port does not match TCP", []string{denyIngress,
		`{podSelector: {}, ingress: [{ports: [{port: http-udp}]}]}`}, outside,
		subject, 80, tcp, false},
	{"a named UDP port matches with a UDP rule", []string{denyIngress,
		`{podSelector: {}, ingress: [{ports: [{port: http-udp, protocol: UDP}]}]}`}, outside, subject, 80, udp, true},
	{"in egress, a name is the receiver's",
		[]string{`{podSelector: {}, policyTypes: [Egress], egress: [{ports: [{port: http}]}]}`}, subject, peer,
		80, tcp, true},
	{"a port name does not match a target that lacks it",
		[]string{`{podSelector: {}, policyTypes: [Egress], egress: [{ports: [{port: http}]}]}`}, subject, farPeer,
		80, tcp, false},
	{"endPort is inclusive", []string{denyIngress, `{podSelector: {}, ingress: [{ports: [{port: 79, endPort: 80}]}]}`},
		peer,
		subject, 80, tcp, true},
	{"a port above endPort is denied", []string{denyIngress,
		`{podSelector: {}, ingress: [{ports: [{port: 70, endPort: 79}]}]}`}, peer,
		subject, 80, tcp, false},

	{"matchExpressions In",
		[]string{denyIngress, `{podSelector: {}, ingress: [{from: [{podSelector: {matchExpressions: [{key: app, ` +
			`operator: In, values: [mate, x]}]}}]}]}`}, peer, subject, 80, tcp, true},
	{"NotIn also matches a pod without the label",
		[]string{denyIngress, `{podSelector: {}, ingress: [{from: [{podSelector: {matchExpressions: [{key: role, ` +
			`operator: NotIn, values: [x]}]}}]}]}`}, peer, subject, 80, tcp, true},
	{"a policy of another namespace does not isolate", []string{`{podSelector: {}, policyTypes: [Ingress, Egress]}`},
		farPeer, farPod, 80, tcp, true},
}

func parsePolicy(t *testing.T, namespace, spec string) *networkingv1.NetworkPolicy {
	t.Helper()
	p := &networkingv1.NetworkPolicy{}
	p.Name, p.Namespace = "p", namespace
	if err := yaml.UnmarshalStrict([]byte(spec), &p.Spec); err != nil {
		t.Fatalf("%s: %v", spec, err)
	}
	return p
}

func TestEvaluatorFollowsNetworkPolicyRules(t *testing.T) {
	for _, c := range policyCases {
		evaluator := policyEvaluator{namespaces: testNamespaces}
		for _, spec := range c.policies {
			evaluator.policies = append(evaluator.policies, *parsePolicy(t, "home", spec))
		}
		if got := evaluator.allows(c.from, c.to, c.port, c.protocol); got != c.allowed {
			t.Errorf("%s: from %s to %s %s %d: allowed = %v, want %v",
				c.name, c.from.name, c.to.name, c.protocol, c.port, got, c.allowed)
		}
		for i := range evaluator.policies {
			if found := validationErrors(&evaluator.policies[i]); len(found) > 0 {
				t.Errorf("%s: %v", c.name, found)
			}
		}
	}
}

func TestInvalidPoliciesAreReported(t *testing.T) {
	for _, c := range []struct{ spec, want string }{
		{`{podSelector: {}, ingress: [{from: [{}]}]}`, "names nobody"},
		{`{podSelector: {}, policyTypes: [ingress]}`, "no policy type"},
		{`{podSelector: {}, ingress: [{ports: [{port: http, endPort: 90}]}]}`, "no port below"},
		{`{podSelector: {}, ingress: [{ports: [{port: 91, endPort: 90}]}]}`, "no port below"},
		{`{podSelector: {}, ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/8}, podSelector: {}}]}]}`, "at once"},
		{`{podSelector: {}, ingress: [{from: [{ipBlock: {cidr: 10.0.0.0}}]}]}`, "10.0.0.0"},
		{`{podSelector: {}, ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/8, except: [11.0.0.0/16]}}]}]}`, "not within"},
		{`{podSelector: {matchExpressions: [{key: role, operator: Among, values: [x]}]}}`, "Among"},
		{`{podSelector: {}, egress: [{to: [{namespaceSelector: {matchExpressions: [{key: role, operator: In}]}}]}]}`,
			"for 'in'"},
	} {
		if found := strings.Join(validationErrors(parsePolicy(t, "home", c.spec)), "; "); !strings.Contains(found,
			c.want) {
			t.Errorf("%s: %q does not contain %q", c.spec, found, c.want)
		}
	}
}
