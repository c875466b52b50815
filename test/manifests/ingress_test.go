package manifests

import (
	"slices"
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"

	"paxos/paxos"
)

// A rendering is the set of Kubernetes objects that kustomize produces for an overlay, or for base with components.
// Each check of a rendering returns its findings: one message for each problem.

// internalPaths lists a client service's paths that are not for users, apart from messagePaths. They are for nodes,
// Prometheus, the kubelet and operators, none of which use the Ingress.
var internalPaths = []string{"/gossip", "/gossip/nodes", "/view-logs", "/metrics", "/livez", "/readyz",
	"/ui", "/lower-tls"}

// messagePaths returns the paths at which nodes send messages to each other.
func messagePaths() (list []string) {
	for k := paxos.Kind(0); ; k++ {
		word := k.String()
		if strings.HasPrefix(word, "unknown(") {
			return list
		}
		list = append(list, "/"+word)
	}
}

// paths are the paths of an Ingress.
type paths = []networkingv1.HTTPIngressPath

// matchingPath returns the Ingress path that matches a request, exactly or as a prefix of whole elements, or "".
func matchingPath(list paths, request string) string {
	for _, p := range list {
		switch {
		case p.PathType == nil:
		case *p.PathType == networkingv1.PathTypeExact && p.Path == request,
			*p.PathType == networkingv1.PathTypePrefix &&
				strings.HasPrefix(strings.TrimSuffix(request, "/")+"/", strings.TrimSuffix(p.Path, "/")+"/"):
			return p.Path
		}
	}
	return ""
}

// checkIngress checks that every path leads to the client services, and that no internal path is routed. A test of
// internal/frontend/rest checks that the paths are those of the routes for users.
func checkIngress(r *rendering) []string {
	var f findings
	for _, in := range objectsOf[*networkingv1.Ingress](r) {
		if len(in.Annotations) > 0 || in.Spec.IngressClassName != nil {
			f.addf("%s works with one controller only", in.Name)
		}
		if in.Spec.DefaultBackend != nil || len(in.Spec.Rules) != 1 || in.Spec.Rules[0].HTTP == nil {
			f.addf("%s has a default backend, or other than one rule", in.Name)
			continue
		}
		list := in.Spec.Rules[0].HTTP.Paths
		for _, p := range list {
			if s := p.Backend.Service; s == nil || s.Name != "client" || s.Port.Name != "http" {
				f.addf("%s leads elsewhere than to the port http of client", p.Path)
			}
		}
		for _, p := range slices.Concat(internalPaths, messagePaths(), []string{"", "/any"}) {
			for _, request := range []string{p, p + "/", p + "/x"} {
				if to := matchingPath(list, request); to != "" {
					f.addf("%s is no user's, and goes to %s", request, to)
				}
			}
		}
	}
	return f
}

func TestIngressRoutesOnlyUserPaths(t *testing.T) {
	r := getRendering(t, basePlus+"ingress")
	if n := len(objectsOf[*networkingv1.Ingress](r)); n != 1 {
		t.Fatalf("there are %d Ingresses, want 1", n)
	}
	for _, finding := range checkIngress(r) {
		t.Error(finding)
	}
	add := func(path string, kind networkingv1.PathType) func(paths) paths {
		return func(list paths) paths {
			return append(list, networkingv1.HTTPIngressPath{Path: path, PathType: &kind, Backend: list[0].Backend})
		}
	}
	// Each defect changes the Ingress's paths. Its key is a text that checkIngress must then report.
	defects := map[string]func(paths) paths{
		"/notify is no user's, and goes to /": add("/", networkingv1.PathTypePrefix),
		"/notify is no user's":                add("/notify", networkingv1.PathTypeExact),
		"/gossip/nodes is no user's":          add("/gossip", networkingv1.PathTypePrefix),
		"/view-logs is no user's":             add("/view-logs", networkingv1.PathTypeExact),
		"/metrics is no user's":               add("/metrics", networkingv1.PathTypeExact),
		"leads elsewhere":                     func(l paths) paths { l[0].Backend.Service.Name = "learner1"; return l },
	}
	annotated := r.clone()
	objectsOf[*networkingv1.Ingress](annotated)[0].Annotations = map[string]string{
		"nginx.ingress.kubernetes.io/proxy-buffering": "off"}
	if found := strings.Join(checkIngress(annotated), "\n"); !strings.Contains(found, "one controller") {
		t.Errorf("an annotation of one controller is accepted: %q", found)
	}
	for wantText, mutate := range defects {
		broken := r.clone()
		http := objectsOf[*networkingv1.Ingress](broken)[0].Spec.Rules[0].HTTP
		http.Paths = mutate(http.Paths)
		if found := strings.Join(checkIngress(broken), "\n"); !strings.Contains(found, wantText) {
			t.Errorf("no finding contains %q: %q", wantText, found)
		}
	}
}
