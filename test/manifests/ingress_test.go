package manifests

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
	"sigs.k8s.io/yaml"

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

// clientPaths returns all paths of a client service, from its API description. internal/frontend/rest compares that
// description with the routes.
func clientPaths(t *testing.T) (list []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repository, "internal/frontend/rest/openapi.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var api struct {
		Paths map[string]map[string]any `json:"paths"`
	}
	if err := yaml.Unmarshal(text, &api); err != nil {
		t.Fatal(err)
	}
	for _, p := range slices.Sorted(maps.Keys(api.Paths)) {
		for _, operation := range api.Paths[p] {
			if o, _ := operation.(map[string]any); o != nil && slices.Contains(o["x-roles"].([]any), any("client")) {
				list = append(list, p)
				break
			}
		}
	}
	return list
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

var pathParameter = regexp.MustCompile(`\{[a-z]+\}`)

// checkIngress checks that every path for users leads to the client services, and that no other path is routed.
func checkIngress(r *rendering, all []string) []string {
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
		used := map[string]bool{}
		for _, p := range list {
			if s := p.Backend.Service; s == nil || s.Name != "client" || s.Port.Name != "http" {
				f.addf("%s leads elsewhere than to the port http of client", p.Path)
			}
		}
		for _, p := range all {
			if slices.Contains(internalPaths, p) || slices.Contains(messagePaths(), p) || strings.HasPrefix(p, "/ui/") {
				continue
			}
			to := matchingPath(list, pathParameter.ReplaceAllString(p, "x"))
			if used[to] = true; to == "" {
				f.addf("%s is a user's, and is not routed", p)
			}
		}
		for _, p := range slices.Concat(internalPaths, messagePaths(), []string{"", "/any"}) {
			for _, request := range []string{p, p + "/", p + "/x"} {
				if to := matchingPath(list, request); to != "" {
					f.addf("%s is no user's, and goes to %s", request, to)
				}
			}
		}
		for _, p := range list {
			if !used[p.Path] {
				f.addf("nothing goes to %s", p.Path)
			}
		}
	}
	return f
}

func TestIngressRoutesOnlyUserPaths(t *testing.T) {
	all := clientPaths(t)
	for _, p := range append(internalPaths, "/notify", "/proposed", "/refused", "/surveyed") {
		if !slices.Contains(all, p) {
			t.Errorf("the API description of a client service lacks %s", p)
		}
	}
	r := getRendering(t, basePlus+"ingress")
	if n := len(objectsOf[*networkingv1.Ingress](r)); n != 1 {
		t.Fatalf("there are %d Ingresses, want 1", n)
	}
	for _, finding := range checkIngress(r, all) {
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
		"nothing goes to /scan":               add("/scan", networkingv1.PathTypeExact),
		"leads elsewhere":                     func(l paths) paths { l[0].Backend.Service.Name = "learner1"; return l },
		"/kv/{key} is a user's":               setPathType("/kv", networkingv1.PathTypeExact),
		"/lease/{id}/keepalive is a user's":   setPathType("/lease", networkingv1.PathTypeExact),
	}
	for i, p := range objectsOf[*networkingv1.Ingress](r)[0].Spec.Rules[0].HTTP.Paths {
		defects[p.Path] = func(l paths) paths { return slices.Delete(l, i, i+1) }
	}
	annotated := r.clone()
	objectsOf[*networkingv1.Ingress](annotated)[0].Annotations = map[string]string{
		"nginx.ingress.kubernetes.io/proxy-buffering": "off"}
	if found := strings.Join(checkIngress(annotated, all), "\n"); !strings.Contains(found, "one controller") {
		t.Errorf("an annotation of one controller is accepted: %q", found)
	}
	for wantText, mutate := range defects {
		broken := r.clone()
		http := objectsOf[*networkingv1.Ingress](broken)[0].Spec.Rules[0].HTTP
		http.Paths = mutate(http.Paths)
		if found := strings.Join(checkIngress(broken, all), "\n"); !strings.Contains(found, wantText) {
			t.Errorf("no finding contains %q: %q", wantText, found)
		}
	}
	t.Logf("%d paths of client services, %d defects planted", len(all), len(defects))
}

func setPathType(path string, kind networkingv1.PathType) func(paths) paths {
	return func(l paths) paths {
		for i := range l {
			if l[i].Path == path {
				l[i].PathType = &kind
			}
		}
		return l
	}
}
