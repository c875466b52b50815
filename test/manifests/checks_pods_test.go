package manifests

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// A rendering is the set of Kubernetes objects that kustomize produces for an overlay, or for base with components.
// Each check of a rendering returns its findings: one message for each problem.

func itoa(n int32) string { return strconv.Itoa(int(n)) }

// checkContainers checks that each pod runs one program, at the standard ports.
func checkContainers(r *rendering) []string {
	var f findings
	for _, d := range nodes(r) {
		spec := d.Spec.Template.Spec
		f.expect(d.Name+": number of containers", len(spec.Containers), 1)
		f.expect(d.Name+": number of init and ephemeral containers",
			len(spec.InitContainers)+len(spec.EphemeralContainers), 0)
		c, number := container(d), itoa(rolePorts[roleOfID(d.Name)])
		f.expect(d.Name+": container", c.Name, roleOfID(d.Name))
		f.expect(d.Name+": command", c.Command, []string{roleOfID(d.Name)})
		f.expect(d.Name+": args", c.Args, []string{})
		var have []string
		for _, p := range c.Ports {
			have = append(have, string(protocolOf(p))+" "+p.Name+" "+itoa(p.ContainerPort))
			f.expect(d.Name+": hostPort", p.HostPort, 0)
		}
		ports := []string{"TCP http " + number, "TCP gossip 7946", "UDP gossip-udp 7946"}
		for _, api := range frontEndsOf(r, d.Name) {
			ports = append(ports, "TCP "+api+" "+itoa(frontEndPorts[api]))
		}
		f.expect(d.Name+": ports", have, ports)
		for name, want := range map[string]string{"PAXOS_LISTEN": "0.0.0.0:" + number,
			"PAXOS_ADVERTISE":     "$(POD_IP):" + number,
			"PAXOS_GOSSIP_LISTEN": "0.0.0.0:7946", "PAXOS_GOSSIP_ADVERTISE": "$(POD_IP):7946",
			"PAXOS_GOSSIP_KEY_FILE": "/etc/paxos/gossip/key"} {
			f.expect(d.Name+": "+name, env(c, name), want)
		}
		f = append(f, checkEnvOrder(d.Name, c)...)
	}
	return f
}

// checkEnvOrder checks that a variable refers only to earlier ones. Kubernetes would leave a later one, such as
// "$(POD_IP)", unexpanded.
func checkEnvOrder(id string, c corev1.Container) []string {
	var f findings
	seen := map[string]bool{}
	for _, v := range c.Env {
		for rest := v.Value; strings.Contains(rest, "$("); {
			var name string
			_, rest, _ = strings.Cut(rest, "$(")
			name, rest, _ = strings.Cut(rest, ")")
			if !seen[name] {
				f.addf("%s: %s uses %s, which is not defined before it", id, v.Name, name)
			}
		}
		if seen[v.Name] {
			f.addf("%s: %s is defined twice", id, v.Name)
		}
		seen[v.Name] = true
	}
	return f
}

// checkProbes checks that liveness depends on the node's loop and disk, never on the quorum.
func checkProbes(r *rendering) []string {
	var f findings
	for _, d := range nodes(r) {
		c := container(d)
		for _, p := range []struct {
			name, path    string
			probe         *corev1.Probe
			minTimeToFail time.Duration // how long it must fail before the kubelet acts
		}{{"startup", "/livez", c.StartupProbe, time.Minute}, {"liveness", "/livez", c.LivenessProbe, 20 * time.Second},
			{"readiness", "/readyz", c.ReadinessProbe, 0}} {
			if p.probe == nil || p.probe.HTTPGet == nil {
				f.addf("%s has no %s probe over HTTP", d.Name, p.name)
				continue
			}
			f.expect(d.Name+": path of the "+p.name+" probe", p.probe.HTTPGet.Path, p.path)
			f.expect(d.Name+": port of the "+p.name+" probe", p.probe.HTTPGet.Port.String(), "http")
			f.expect(d.Name+": host of the "+p.name+" probe", p.probe.HTTPGet.Host, "")
			timeToFail := time.Duration(cmp.Or(p.probe.PeriodSeconds, 10)*cmp.Or(p.probe.FailureThreshold,
				3)) * time.Second
			if timeToFail < p.minTimeToFail {
				f.addf("%s: the %s probe gives up after %v", d.Name, p.name, timeToFail)
			}
		}
	}
	return f
}

// checkHardening checks this project's restrictions on pods, beyond the restricted profile.
func checkHardening(r *rendering) []string {
	var f findings
	for _, d := range nodes(r) {
		f = append(f, hardeningViolations(d.Name, d.Spec.Template.Spec)...)
	}
	return f
}

// hardeningViolations lists a pod's violations of the restrictions of checkHardening.
func hardeningViolations(name string, spec corev1.PodSpec) []string {
	var f findings
	isFalse, isTrue := func(b *bool) bool { return b != nil && !*b }, func(b *bool) bool { return b != nil && *b }
	for _, c := range spec.Containers {
		pod, own := spec.SecurityContext, c.SecurityContext
		if pod == nil || own == nil {
			f.addf("%s has no security context", name)
			continue
		}
		for what, ok := range map[string]bool{
			"automountServiceAccountToken is not false": isFalse(spec.AutomountServiceAccountToken),
			"enableServiceLinks is not false":           isFalse(spec.EnableServiceLinks),
			"it has a service account": spec.ServiceAccountName == "" ||
				spec.ServiceAccountName == "default",
			"runAsNonRoot is not true": isTrue(pod.RunAsNonRoot),
			"it does not run as 65532:65532": pointsTo(pod.RunAsUser, 65532) &&
				pointsTo(pod.RunAsGroup, 65532) && own.RunAsUser == nil && own.RunAsGroup == nil,
			"its disks are not group 65532's": pointsTo(pod.FSGroup, 65532),
			"seccomp is not RuntimeDefault": pod.SeccompProfile != nil &&
				pod.SeccompProfile.Type == corev1.SeccompProfileTypeRuntimeDefault,
			"the root file system is not read-only": isTrue(own.ReadOnlyRootFilesystem),
			"privileges may be escalated":           isFalse(own.AllowPrivilegeEscalation),
			"not all capabilities are dropped": own.Capabilities != nil &&
				slices.Equal(own.Capabilities.Drop, []corev1.Capability{"ALL"}) && len(own.Capabilities.Add) == 0,
			"it is in the machine's own namespaces": !spec.HostNetwork && !spec.HostPID && !spec.HostIPC,
		} {
			if !ok {
				f.addf("%s: %s", name, what)
			}
		}
	}
	return f
}

func pointsTo(n *int64, want int64) bool { return n != nil && *n == want }

// checkResources checks the resource requests, and that the garbage collector's limit is below the kernel's.
func checkResources(r *rendering) []string {
	var f findings
	for _, d := range nodes(r) {
		c := container(d)
		if !c.Resources.Limits.Cpu().IsZero() && roleOfID(d.Name) == "acceptor" {
			f.addf("%s has a processor limit, which would slow every write", d.Name)
		}
		f = append(f, resourceViolations(d.Name, c)...)
	}
	return f
}

// resourceViolations lists the resource settings that a container lacks.
func resourceViolations(name string, c corev1.Container) []string {
	var f findings
	if c.Resources.Requests.Cpu().IsZero() || c.Resources.Requests.Memory().IsZero() {
		f.addf("%s does not request processor and memory", name)
	}
	limit, goMemLimit := c.Resources.Limits.Memory(), parseMemoryLimit(env(c, "GOMEMLIMIT"))
	if limit.Cmp(*c.Resources.Requests.Memory()) < 0 {
		f.addf("%s: less memory is allowed (%v) than requested", name, limit)
	}
	if share := float64(goMemLimit) / float64(max(1, limit.Value())); share < 0.80 || share > 0.95 {
		f.addf("%s: GOMEMLIMIT is %.0f %% of the memory limit %v, not 80 to 95", name, 100*share, limit)
	}
	return f
}

// parseMemoryLimit returns the bytes of a GOMEMLIMIT in KiB, MiB, GiB or TiB, or 0 for any other text.
func parseMemoryLimit(text string) int64 {
	q, err := resource.ParseQuantity(strings.TrimSuffix(text, "B"))
	if err != nil || !strings.HasSuffix(text, "iB") {
		return 0
	}
	return q.Value()
}

// checkStopping checks that a stopping node is not killed while it hands over, drains and leaves gossip.
func checkStopping(r *rendering) []string {
	var f findings
	stop, err := stopLimit()
	if err != nil {
		f.addf("%v", err)
	}
	for _, d := range nodes(r) {
		need := stop
		if l := container(d).Lifecycle; l != nil && l.PreStop != nil {
			if l.PreStop.Sleep == nil {
				f.addf("%s: preStop is not a sleep, and the image has no shell", d.Name)
				continue
			}
			need += time.Duration(l.PreStop.Sleep.Seconds) * time.Second
		}
		if grace := graceOf(d); grace < need+need/2 {
			f.addf("%s: the grace period is %v, want 1.5 times the %v that stopping may take", d.Name, grace, need)
		}
	}
	return f
}

func graceOf(d *appsv1.Deployment) time.Duration {
	if g := d.Spec.Template.Spec.TerminationGracePeriodSeconds; g != nil {
		return time.Duration(*g) * time.Second
	}
	return 0
}

// checkImages checks that all nodes have one version, and that a loaded image is not pulled from a registry.
func checkImages(r *rendering) []string {
	var f findings
	want := "paxos:local"
	for i, d := range nodes(r) {
		c := container(d)
		if r.name == "production" && i == 0 {
			want = c.Image // whatever the operator's registry is called
		}
		f.expect(d.Name+": image", c.Image, want)
		f.expect(d.Name+": imagePullPolicy", c.ImagePullPolicy, corev1.PullIfNotPresent)
	}
	if strings.HasSuffix(want, ":latest") || !strings.Contains(want, ":") {
		f.addf("image %s: it has no fixed version", want)
	}
	return f
}
