package manifests

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"paxos/internal/node/config"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
)

// A rendering is the set of Kubernetes objects that kustomize produces for an overlay, or for base with components.
// Each check of a rendering returns its findings: one message for each problem.

const configName = "paxos-config"

// perNodeFlags are the flags that the ConfigMap must leave out, with the reason.
var perNodeFlags = map[string]string{
	"id":               "taken from each pod's label app",
	"listen":           "each role's own port, in its template",
	"advertise":        "the pod's address, in its template",
	"gossip-listen":    "set in the pod's template, beside the container's port",
	"gossip-advertise": "the pod's address, in its template",
	"gossip-key-file":  "where the pod's template mounts the Secret",
	"data":             "where the pod's template mounts the claim",
	"local":            "for nodes that all run on one machine; pods do not",
	"etcd-listen":      "set by components/etcd, beside the container's port",
	"metrics-listen":   "a further port of the container; pods serve /metrics on their role's port",
	"consul-listen":    "set by components/consul, beside the container's port",
}

// nonDefaults lists, by rendering, the flags that differ from their default, with the reason. "" stands for all
// renderings.
var nonDefaults = map[string]map[string]string{
	"": {
		"join":             "pods find each other through the headless Service",
		"lock-wait":        "a replacement pod may start while the deleted one is still stopping",
		"log-format":       "pods' logs are read by programs",
		"disk-limit-bytes": "below the memory limit and the size of the volume (checkDiskLimits)",
		"snapshot-bytes":   "acceptors hold the log of one to two snapshots, below that limit",
		"etcd-advertise":   "a pod's address changes, and no certificate names it",
	},
	"five-acceptors":     {"acceptors": "there are five"},
	basePlus + "ingress": {"hosts": "the name of the Ingress"},
}

var roles = []paxos.RoleName{paxos.ProposerRole, paxos.AcceptorRole, paxos.LearnerRole, paxos.ClientRole}

// allFlags are all flags of all roles, by name.
func allFlags() map[string]*pflag.Flag {
	all := map[string]*pflag.Flag{}
	for _, r := range roles {
		flagsOf(r).VisitAll(func(f *pflag.Flag) { all[f.Name] = f })
	}
	return all
}

func flagsOf(role paxos.RoleName) *pflag.FlagSet {
	set := pflag.NewFlagSet(string(role), pflag.ContinueOnError)
	storeconfig.Flags(set, role)
	return set
}

// checkTunables checks that the ConfigMap has every tunable setting and no unknown one. A value may differ from the
// default only with a reason.
func checkTunables(r *rendering) []string {
	var f findings
	data := configMap(r, configName).Data
	known := map[string]bool{}
	all := allFlags()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		flag, key := all[name], config.EnvName(name)
		known[key] = true
		value, present := data[key]
		switch {
		case perNodeFlags[name] != "" && present:
			f.addf("%s is in the ConfigMap, and is %s", key, perNodeFlags[name])
			continue
		case perNodeFlags[name] != "":
			continue
		case !present:
			f.addf("%s (--%s: %s) is not in the ConfigMap", key, name, flag.Usage)
			continue
		}
		if err := flag.Value.Set(value); err != nil {
			f.addf("%s=%q: %v", key, value, err)
		}
		reason := nonDefaults[""][name] + nonDefaults[r.name][name]
		if strings.HasPrefix(name, "tls-") && tlsRequire[r.name] != "" {
			reason = "it has TLS (checkTLS)"
		}
		if name == "insecure" && configMap(r, configName).Annotations["paxos/users"] == "" {
			reason = "it has no users"
		}
		if same := flag.Value.String() == flag.DefValue; !same && reason == "" {
			f.addf("%s=%q is not the default %s, and there is no reason", key, value, flag.DefValue)
		} else if same && reason != "" {
			f.addf("%s is the default, though %s", key, reason)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(data)) {
		if !known[key] {
			f.addf("%s: there is no such setting", key)
		}
	}
	return f
}

// checkConfiguration checks that the configured acceptors and learners are exactly the deployed ones.
func checkConfiguration(r *rendering) []string {
	var f findings
	data := configMap(r, configName).Data
	f.expect("PAXOS_ACCEPTORS", data["PAXOS_ACCEPTORS"], strings.Join(nodeIDsOfRole(r, "acceptor"), ","))
	f.expect("PAXOS_LEARNERS", data["PAXOS_LEARNERS"], strings.Join(nodeIDsOfRole(r, "learner"), ","))
	// Nodes find each other through a headless Service.
	host, _, _ := strings.Cut(data["PAXOS_JOIN"], ":")
	if s := service(r, host); s == nil || s.Spec.ClusterIP != corev1.ClusterIPNone {
		f.addf("PAXOS_JOIN is %s: no headless Service has this name", data["PAXOS_JOIN"])
	}
	return f
}

// checkSettings checks that the program accepts each pod's complete settings.
func checkSettings(r *rendering) []string {
	var f findings
	for _, d := range nodes(r) {
		variables, err := environment(r, d)
		if err != nil {
			f.addf("%s: %v", d.Name, err)
			continue
		}
		set := pflag.NewFlagSet(d.Name, pflag.ContinueOnError)
		s := storeconfig.Flags(set, paxos.RoleName(roleOfID(d.Name)))
		all := allFlags()
		for _, key := range slices.Sorted(maps.Keys(variables)) {
			name := strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(key, "PAXOS_")), "_", "-")
			switch {
			case !strings.HasPrefix(key, "PAXOS_"):
			case all[name] == nil:
				f.addf("%s: %s: there is no such setting", d.Name, key)
			case set.Lookup(name) != nil:
				if err := set.Set(name, variables[key]); err != nil {
					f.addf("%s: %s: %v", d.Name, key, err)
				}
			case !inConfigMap(r, key):
				f.addf("%s: %s is not a setting of a %s", d.Name, key, roleOfID(d.Name))
			}
		}
		s.TLS = config.TLS{} // Check would read files that only a pod has; checkTLS looks at these settings
		if err := s.Check(); err != nil {
			f.addf("%s would not start: %v", d.Name, err)
		}
		f.expect(d.Name+": its id", s.ID, d.Name)
	}
	return f
}

func inConfigMap(r *rendering, key string) bool {
	_, present := configMap(r, configName).Data[key]
	return present
}

// environment returns the variables that the kubelet would give a pod.
func environment(r *rendering, d *appsv1.Deployment) (map[string]string, error) {
	variables := map[string]string{}
	c := container(d)
	for _, from := range c.EnvFrom {
		if from.ConfigMapRef == nil || from.ConfigMapRef.Name != configName || from.Prefix != "" {
			return nil, fmt.Errorf("it takes variables from something else than %s", configName)
		}
		maps.Copy(variables, configMap(r, configName).Data)
	}
	for _, v := range c.Env {
		value := v.Value
		if v.ValueFrom != nil {
			if v.ValueFrom.FieldRef == nil {
				return nil, fmt.Errorf("%s comes from something else than a field", v.Name)
			}
			path := v.ValueFrom.FieldRef.FieldPath
			label, isLabel := strings.CutPrefix(path, "metadata.labels['")
			switch {
			case path == "status.podIP":
				value = "10.2.0.1"
			case path == "metadata.namespace":
				value = d.Namespace
			case isLabel:
				value = d.Spec.Template.Labels[strings.TrimSuffix(label, "']")]
			default:
				return nil, fmt.Errorf("%s comes from %s", v.Name, path)
			}
		}
		for name, before := range variables {
			value = strings.ReplaceAll(value, "$("+name+")", before)
		}
		variables[v.Name] = value
	}
	return variables, nil
}

// checkDiskLimits checks that the limits fit. An acceptor uses a little memory for each slot in its journal, and a slot
// takes at least a sector, so the journal's limit must be below GOMEMLIMIT. It must also fit the volume. A learner's
// volume must hold three snapshots: two complete ones, and one being written.
func checkDiskLimits(r *rendering) []string {
	var f findings
	data := configMap(r, configName).Data
	journal, err := resource.ParseQuantity(data["PAXOS_DISK_LIMIT_BYTES"])
	if err != nil {
		return []string{"PAXOS_DISK_LIMIT_BYTES: " + err.Error()}
	}
	for _, claim := range objectsOf[*corev1.PersistentVolumeClaim](r) {
		storage := claim.Spec.Resources.Requests.Storage()
		for _, d := range nodes(r) {
			if d.Name != claim.Name || roleOfID(d.Name) != "acceptor" {
				continue
			}
			c := container(d)
			if goMemLimit := env(c, "GOMEMLIMIT"); journal.Value() > parseMemoryLimit(goMemLimit) {
				f.addf("%s: a journal of %v is more than the memory of %s", d.Name, &journal, goMemLimit)
			}
			if 10*journal.Value() > 7*storage.Value() {
				f.addf("%s: a journal of %v is more than 70 %% of the volume of %v", d.Name, &journal, storage)
			}
		}
	}
	return f
}
