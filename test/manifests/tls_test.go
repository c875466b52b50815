package manifests

import (
	"crypto/x509"
	"net/url"
	"path"
	"slices"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"paxos/internal/security/certs"
	"paxos/paxos"
)

// A rendering is the set of Kubernetes objects that kustomize produces for an overlay, or for base with components.
// Each check of a rendering returns its findings: one message for each problem.

const (
	tlsVolume    = "tls"
	tlsDirectory = "/etc/paxos/tls"
	secretPrefix = "paxos-tls-"
)

// tlsRequire maps each rendering with TLS to its PAXOS_TLS_REQUIRE, which says which callers must use TLS.
var tlsRequire = map[string]string{
	"production": "all", basePlus + "tls-only": "all", basePlus + "tls": "nodes", allFrontEnds: "all",
}

var tlsFiles = map[string]string{"PAXOS_TLS_CERT": "tls.crt", "PAXOS_TLS_KEY": "tls.key", "PAXOS_TLS_CA": "ca.crt"}

var certManager = schema.GroupVersion{Group: "cert-manager.io", Version: "v1"}

// certificate has the fields of cert-manager's Certificate that components/tls uses.
type certificate struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		SecretName  string                      `json:"secretName"`
		IssuerRef   corev1.LocalObjectReference `json:"issuerRef"`
		CommonName  string                      `json:"commonName"`
		IsCA        bool                        `json:"isCA"`
		URIs        []string                    `json:"uris"`
		DNSNames    []string                    `json:"dnsNames"`
		IPAddresses []string                    `json:"ipAddresses"`
		Usages      []string                    `json:"usages"`
		Duration    metav1.Duration             `json:"duration"`
		PrivateKey  struct {
			Algorithm      string `json:"algorithm"`
			RotationPolicy string `json:"rotationPolicy"`
		} `json:"privateKey"`
	} `json:"spec"`
}

// DeepCopyObject implements runtime.Object. The copy shares the lists: tests replace them as a whole.
func (c certificate) DeepCopyObject() runtime.Object { return &c }

// issuer is like certificate, for cert-manager's Issuer.
type issuer struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		SelfSigned *struct{} `json:"selfSigned"`
		CA         struct {
			SecretName string `json:"secretName"`
		} `json:"ca"`
	} `json:"spec"`
}

// DeepCopyObject implements runtime.Object.
func (i issuer) DeepCopyObject() runtime.Object { return &i }

// checkTLS checks that each pod has its own key where the settings say, and that probes and scrapes use TLS as the
// nodes require.
func checkTLS(r *rendering) []string {
	var f findings
	settings, require := configMap(r, configName), tlsRequire[r.name]
	f.expect("PAXOS_TLS_REQUIRE", settings.Data["PAXOS_TLS_REQUIRE"], require)
	f.expect("that users are required", settings.Annotations["paxos/users"] == "required",
		r.name == "production" || r.name == basePlus+"users")
	for key, file := range tlsFiles {
		f.expect("that "+key+" is mounted", settings.Data[key] == path.Join(tlsDirectory, file), require != "")
	}
	for _, d := range nodes(r) {
		pod, c := d.Spec.Template, container(d)
		f = append(f, checkTLSSecret(d.Name, pod.Spec, r.name != basePlus+"tls")...)
		f.expect(d.Name+": TLS of scrapes", pod.Annotations["prometheus.io/scheme"] == "https", require == "all")
		for _, p := range []*corev1.Probe{c.StartupProbe, c.LivenessProbe, c.ReadinessProbe} {
			secure := p != nil && p.HTTPGet != nil && p.HTTPGet.Scheme == corev1.URISchemeHTTPS
			f.expect(d.Name+": TLS of a probe", secure, require == "all")
		}
	}
	for _, job := range objectsOf[*batchv1.CronJob](r) {
		f = append(f, checkTLSSecret(job.Name, job.Spec.JobTemplate.Spec.Template.Spec, true)...)
	}
	if r.name == basePlus+"tls" {
		f = append(f, checkCertificates(r)...)
	}
	return f
}

// checkTLSSecret checks that a pod mounts its own TLS Secret, and whether that Secret is optional.
func checkTLSSecret(owner string, pod corev1.PodSpec, optional bool) (f findings) {
	i := slices.IndexFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == tlsVolume && v.Secret != nil })
	mount := func(m corev1.VolumeMount) bool {
		return m.Name == tlsVolume && m.MountPath == tlsDirectory && m.SubPath == "" // a subPath is never renewed
	}
	if i < 0 || len(pod.Containers) == 0 || !slices.ContainsFunc(pod.Containers[0].VolumeMounts, mount) {
		return findings{owner + " mounts no certificate"}
	}
	secret := pod.Volumes[i].Secret
	f.expect(owner+": its Secret", secret.SecretName, secretPrefix+owner)
	f.expect(owner+": that its Secret is optional", secret.Optional != nil && *secret.Optional, optional)
	return f
}

// checkCertificates checks that cert-manager issues the certificates that nodes and tools accept, from one authority.
func checkCertificates(r *rendering) (f findings) {
	bySecret, issuerSecrets := map[string]*certificate{}, map[string]string{}
	for _, c := range objectsOf[*certificate](r) {
		bySecret[c.Spec.SecretName] = c
	}
	for _, i := range objectsOf[*issuer](r) {
		issuerSecrets[i.Name] = i.Spec.CA.SecretName
	}
	if a := bySecret["paxos-authority"]; a == nil || !a.Spec.IsCA || a.Spec.PrivateKey.RotationPolicy != "Never" {
		f.addf("there is no authority that keeps its key")
	}
	for _, owner := range append(expectedShapes[r.name].ids(), "operator", "backup") {
		c := bySecret[secretPrefix+owner]
		if c == nil {
			f.addf("%s has no Certificate", owner)
			continue
		}
		want, issued := certs.Names{Operator: owner}, &x509.Certificate{}
		if roleOfID(owner) != owner {
			want = certs.Names{Nodes: []certs.Node{{Role: paxos.RoleName(roleOfID(owner)), ID: paxos.NodeID(owner)}}}
			f.expect(owner+": that it serves a port-forward", slices.Contains(c.Spec.Usages, "server auth") &&
				slices.Contains(c.Spec.DNSNames, "localhost") && slices.Contains(c.Spec.IPAddresses, "127.0.0.1"), true)
		}
		for _, serviceName := range []string{"client", "etcd", "consul"} {
			for _, name := range []string{serviceName, serviceName + ".paxos", serviceName + ".paxos.svc"} {
				f.expect(owner+": that it names "+name, slices.Contains(c.Spec.DNSNames, name),
					roleOfID(owner) == "client")
			}
		}
		for _, text := range c.Spec.URIs {
			uri, err := url.Parse(text)
			if err != nil {
				return append(f, err.Error())
			}
			issued.URIs = append(issued.URIs, uri)
		}
		cluster := configMap(r, configName).Data["PAXOS_CLUSTER_NAME"]
		f.expect(owner+": names in the certificate", certs.NamesIn(issued, cluster), want)
		f.expect(owner+": client auth", slices.Contains(c.Spec.Usages, "client auth"), true)
		f.expect(owner+": its authority", issuerSecrets[c.Spec.IssuerRef.Name], "paxos-authority")
		f.expect(owner+": renewal before the alert", c.Spec.Duration.Duration/3 > 30*24*time.Hour, true)
	}
	return f
}

func TestDefectsOfTLSAreFound(t *testing.T) {
	for what, mutate := range map[string]func(*rendering){
		"no certificate": removeObject[*certificate]("paxos-tls-learner2"),
		"no issuer":      removeObject[*issuer]("paxos"),
		"another name":   func(r *rendering) { configMap(r, configName).Data["PAXOS_CLUSTER_NAME"] = "blue" },
	} {
		broken := getRendering(t, basePlus+"tls").clone()
		if mutate(broken); len(checkTLS(broken)) == 0 {
			t.Errorf("the defect %q is not detected", what)
		}
	}
}

func TestCertManagerDoesNotWeakenTLSOnly(t *testing.T) {
	for _, order := range [][]string{{"tls", "tls-only"}, {"tls-only", "tls"}} {
		all := map[string]*rendering{}
		if err := addCombined(all, order...); err != nil {
			t.Fatal(err)
		}
		for _, r := range all {
			if got := configMap(r, configName).Data["PAXOS_TLS_REQUIRE"]; got != "all" {
				t.Errorf("%s requires %q (%v)", r.name, got, r.err)
			}
		}
	}
}
