package manifests

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/resmap"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

const (
	repository = "../.."
	namespace  = "paxos"
)

// rendering holds the objects that kubectl apply -k would send for one overlay, or the error of kustomize.
type rendering struct {
	name    string
	objects []runtime.Object
	err     error
}

// basePlus begins the name of a rendering that is not an overlay, but base with components, such as "base + tls".
const basePlus = "base + "

// renderings renders everything once: base, every overlay, and base with every component. The results are shared, so
// clone one before changing it.
var renderings = sync.OnceValues(func() (map[string]*rendering, error) {
	all := map[string]*rendering{}
	dirs, err := filepath.Glob(filepath.Join(repository, "k8s/overlays/*/kustomization.yaml"))
	if err != nil {
		return nil, err
	}
	for _, dir := range append(dirs, filepath.Join(repository, "k8s/base/kustomization.yaml")) {
		dir = filepath.Dir(dir)
		addRendering(all, filepath.Base(dir), dir)
	}
	components, err := filepath.Glob(filepath.Join(repository, "k8s/components/*/kustomization.yaml"))
	if err != nil {
		return nil, err
	}
	for _, component := range components {
		name := filepath.Base(filepath.Dir(component))
		if name == "network-policies" {
			continue // base has it
		}
		if err := addCombined(all, name); err != nil {
			return nil, err
		}
	}
	return all, addCombined(all, strings.Split(strings.TrimPrefix(allFrontEnds, basePlus), " + ")...)
})

func addRendering(all map[string]*rendering, name, dir string) {
	r, err := render(dir)
	if err != nil {
		r = &rendering{err: err}
	}
	r.name, all[name] = name, r
}

// addCombined renders base with components, as an operator's own overlay
// would. Kustomize takes relative paths only.
func addCombined(all map[string]*rendering, components ...string) (err error) {
	dir, err := os.MkdirTemp("", "paxos-manifests-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if dir, err = filepath.EvalSymlinks(dir); err != nil {
		return err
	}
	k8s, err := filepath.Abs(filepath.Join(repository, "k8s"))
	if err != nil {
		return err
	}
	if k8s, err = filepath.Rel(dir, k8s); err != nil {
		return err
	}
	text := fmt.Sprintf("apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\nresources: "+
		"[%s/base]\ncomponents:\n", k8s)
	for _, component := range components {
		text += fmt.Sprintf("- %s/components/%s\n", k8s, component)
	}
	if err := os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte(text), 0o600); err != nil {
		return err
	}
	addRendering(all, basePlus+strings.Join(components, " + "), dir)
	return nil
}

// render does what kubectl kustomize does, with the library that is in kubectl.
func render(dir string) (*rendering, error) {
	resources, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), dir)
	if err != nil {
		return nil, err
	}
	return decodeAll(resources)
}

func decodeAll(resources resmap.ResMap) (*rendering, error) {
	r := &rendering{}
	for _, resource := range resources.Resources() {
		text, err := resource.AsYAML()
		if err != nil {
			return nil, err
		}
		object, err := decode(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", resource.CurId(), err)
		}
		r.objects = append(r.objects, object)
	}
	return r, nil
}

// decode decodes one document as its declared kind. It refuses unknown kinds, unknown fields and duplicate keys.
func decode(text []byte) (runtime.Object, error) {
	object, kind, err := strictDecoder().Decode(text, nil, nil)
	if err != nil {
		return nil, err
	}
	object.GetObjectKind().SetGroupVersionKind(*kind)
	return object, nil
}

var strictDecoder = sync.OnceValue(func() *json.Serializer {
	if err := monitoringv1.AddToScheme(scheme.Scheme); err != nil {
		panic(err)
	}
	scheme.Scheme.AddKnownTypeWithName(certManager.WithKind("Certificate"), &certificate{})
	scheme.Scheme.AddKnownTypeWithName(certManager.WithKind("Issuer"), &issuer{})
	return json.NewSerializerWithOptions(json.DefaultMetaFactory, scheme.Scheme, scheme.Scheme,
		json.SerializerOptions{Yaml: true, Strict: true})
})

// objectsOf lists the objects of one type.
func objectsOf[T runtime.Object](r *rendering) (list []T) {
	for _, o := range r.objects {
		if o, ok := o.(T); ok {
			list = append(list, o)
		}
	}
	return list
}

// clone returns a copy that a test may damage.
func (r *rendering) clone() *rendering {
	c := &rendering{name: r.name}
	for _, o := range r.objects {
		c.objects = append(c.objects, o.DeepCopyObject())
	}
	return c
}

// allRenderings returns all renderings of single nodes, sorted by name.
func allRenderings(t *testing.T) []*rendering {
	t.Helper()
	all, err := renderings()
	if err != nil {
		t.Fatal(err)
	}
	var list []*rendering
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if all[name].err != nil {
			t.Errorf("%s: %v", name, all[name].err)
			continue
		}
		if name != compact {
			list = append(list, all[name])
		}
	}
	return list
}

// getRendering returns the rendering with this name.
func getRendering(t *testing.T, name string) *rendering {
	t.Helper()
	all, err := renderings()
	if err != nil {
		t.Fatal(err)
	}
	r := all[name]
	if r == nil {
		t.Fatalf("there is no overlay %q", name)
	}
	if r.err != nil {
		t.Fatalf("%s: %v", name, r.err)
	}
	return r
}

func TestEveryOverlayRendersAndDecodes(t *testing.T) {
	missing := []string{"base", "kind", "minikube", "five-acceptors", "production", basePlus + "nodeports",
		basePlus + "ingress", basePlus + "monitoring", basePlus + "operators",
		basePlus + "prometheus-operator", basePlus + "backup", basePlus + "backup-to-bucket"}
	for _, r := range allRenderings(t) {
		missing = slices.DeleteFunc(missing, func(name string) bool { return name == r.name && len(r.objects) > 30 })
		kinds := map[string]int{}
		seen := map[string]bool{}
		for _, o := range r.objects {
			m, err := meta.Accessor(o)
			if err != nil {
				t.Fatal(err)
			}
			kind := o.GetObjectKind().GroupVersionKind().Kind
			kinds[kind]++
			id := kind + "/" + m.GetNamespace() + "/" + m.GetName()
			if seen[id] {
				t.Errorf("%s: %s is there twice", r.name, id)
			}
			seen[id] = true
		}
		var parts []string
		for _, kind := range slices.Sorted(maps.Keys(kinds)) {
			parts = append(parts, fmt.Sprintf("%d %s", kinds[kind], kind))
		}
		t.Logf("%-22s %3d objects: %s", r.name, len(r.objects), strings.Join(parts, ", "))
	}
	if len(missing) > 0 {
		t.Errorf("renderings are missing or almost empty: %q", missing)
	}
}

func TestTheDecoderIsStrict(t *testing.T) {
	good := "apiVersion: v1\nkind: Service\nmetadata:\n  name: x\nspec:\n  publishNotReadyAddresses: true\n"
	if o, err := decode([]byte(good)); err != nil || !o.(*corev1.Service).Spec.PublishNotReadyAddresses {
		t.Errorf("a valid object is refused: %v", err)
	}
	for what, bad := range map[string]string{
		"an unknown field":     strings.Replace(good, "publishNot", "publishnot", 1),
		"a duplicate key":      good + "  publishNotReadyAddresses: false\n",
		"a wrong type":         strings.Replace(good, "true", "perhaps", 1),
		"an unknown kind":      strings.Replace(good, "kind: Service", "kind: Servant", 1),
		"an unknown version":   strings.Replace(good, "v1", "v7", 1),
		"an unknown API group": strings.Replace(good, "v1", "paxos.example/v1", 1),
	} {
		if _, err := decode([]byte(bad)); err == nil {
			t.Errorf("%s is accepted", what)
		}
	}
}

// documents splits a file of YAML into its documents.
func documents(text []byte) (list [][]byte, err error) {
	r := json.YAMLFramer.NewFrameReader(io.NopCloser(bytes.NewReader(text)))
	buffer := make([]byte, 1<<20)
	for {
		n, err := r.Read(buffer)
		if errors.Is(err, io.EOF) {
			return list, nil
		}
		if err != nil {
			return nil, err
		}
		if document := bytes.TrimSpace(buffer[:n]); len(document) > 0 {
			list = append(list, bytes.Clone(document))
		}
	}
}
