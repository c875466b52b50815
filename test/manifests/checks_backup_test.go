package manifests

import (
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
)

// A rendering is the set of Kubernetes objects that kustomize produces for an overlay, or for base with components.
// Each check of a rendering returns its findings: one message for each problem.

// checkBackup checks that one backup runs at a time, and ends before the next is due. Its pod is not a node, and has no
// more rights than a node.
func checkBackup(r *rendering) []string {
	var f findings
	jobs := objectsOf[*batchv1.CronJob](r)
	if !strings.HasPrefix(r.name, basePlus+"backup") {
		f.expect("number of CronJobs", len(jobs), 0)
		return append(f, checkFollower(r)...)
	}
	if len(jobs) != 1 || jobs[0].Name != "backup" || len(jobs[0].Spec.JobTemplate.Spec.Template.Spec.Containers) != 1 {
		return []string{"there is not one CronJob backup with one container"}
	}
	spec, job := jobs[0].Spec, jobs[0].Spec.JobTemplate.Spec
	f.expect("concurrencyPolicy", spec.ConcurrencyPolicy, batchv1.ForbidConcurrent)
	if minute, rest, _ := strings.Cut(spec.Schedule, " "); rest != "* * * *" || minute == "*" {
		f.addf("schedule %q is not once an hour", spec.Schedule)
	}
	for what, limit := range map[string]*int64{"startingDeadlineSeconds": spec.StartingDeadlineSeconds,
		"activeDeadlineSeconds": job.ActiveDeadlineSeconds} {
		if limit == nil || time.Duration(*limit)*time.Second >= time.Hour {
			f.addf("%s is not below the hour after which the next backup is due", what)
		}
	}
	if spec.SuccessfulJobsHistoryLimit == nil || spec.FailedJobsHistoryLimit == nil ||
		*spec.FailedJobsHistoryLimit < 1 {
		f.addf("the limits of the job history are not set, or keep no failed job")
	}
	pod := job.Template
	f.expect("restartPolicy", pod.Spec.RestartPolicy, corev1.RestartPolicyNever)
	if pod.Labels["role"] != "" || pod.Labels["app.kubernetes.io/name"] == "paxos" {
		f.addf("by its labels %v the backup's pod is taken for a node", pod.Labels)
	}
	c := pod.Spec.Containers[0]
	f = append(f, hardeningViolations("backup", pod.Spec)...)
	f = append(f, resourceViolations("backup", c)...)
	f.expect("image", c.Image, container(nodes(r)[0]).Image)
	f.expect("imagePullPolicy", c.ImagePullPolicy, corev1.PullIfNotPresent)
	f.expect("command line", slices.Concat(c.Command, c.Args),
		[]string{"paxosctl", "backup", "--to", "$(BACKUP_TO)", "--keep", "24"})
	host, port, _ := strings.Cut(env(c, "PAXOS_ENDPOINTS"), ":")
	if s := service(r, host); s == nil || itoa(s.Spec.Ports[0].Port) != port {
		f.addf("no Service is at PAXOS_ENDPOINTS %s:%s", host, port)
	}
	return append(f, checkBackupDestination(r, pod.Spec, c)...)
}

// checkFollower checks the archive's follower: the one Deployment of components/archive that is not a node.
func checkFollower(r *rendering) (f findings) {
	if r.name != basePlus+"archive" {
		return nil
	}
	all := objectsOf[*appsv1.Deployment](r)
	i := slices.IndexFunc(all, func(d *appsv1.Deployment) bool { return d.Name == "backup" })
	if i < 0 || all[i].Spec.Template.Labels["role"] != "" {
		return findings{"there is no Deployment backup without a role"}
	}
	pod, c := all[i].Spec.Template.Spec, container(all[i])
	f.expect("image", c.Image, container(nodes(r)[0]).Image)
	f.expect("command line", slices.Concat(c.Command, c.Args),
		[]string{"paxosctl", "backup", "--to", "$(BACKUP_TO)", "--follow", "--keep-for", "7d"})
	return slices.Concat(f, hardeningViolations("backup", pod), resourceViolations("backup", c),
		checkTLSSecret("backup", pod, true),
		checkBackupDestination(r, pod, c))
}

// checkBackupDestination checks that backups go to a directory on the claim, or to the bucket that the Secret names.
func checkBackupDestination(r *rendering, pod corev1.PodSpec, c corev1.Container) []string {
	var f findings
	if r.name == basePlus+"backup" {
		if len(pod.Volumes) != 2 || len(c.VolumeMounts) != 2 || pod.Volumes[0].Name != c.VolumeMounts[0].Name {
			return []string{"there is not one volume that is mounted, beside the certificate"}
		}
		volume, at := pod.Volumes[0], c.VolumeMounts[0].MountPath
		// The volume's root may have a lost+found, and may belong to another user.
		f.expect("the directory above BACKUP_TO", path.Dir(env(c, "BACKUP_TO")), at)
		claims := objectsOf[*corev1.PersistentVolumeClaim](r)
		found := slices.ContainsFunc(claims, func(p *corev1.PersistentVolumeClaim) bool {
			return volume.PersistentVolumeClaim != nil && volume.PersistentVolumeClaim.ClaimName == p.Name &&
				rolePorts[roleOfID(p.Name)] == 0
		})
		if !found {
			f.addf("the backup's volume is not a claim of its own")
		}
		return f
	}
	f.expect("BACKUP_TO beside the Secret's", env(c, "BACKUP_TO"), "")
	if len(c.EnvFrom) != 1 || c.EnvFrom[0].SecretRef == nil || c.EnvFrom[0].SecretRef.Name != "paxos-backup" {
		f.addf("the variables do not come from the Secret paxos-backup")
	}
	f.expect("volumes, with the certificate", len(pod.Volumes), 1)
	return f
}

// backupDefects returns mistakes to plant in components/backup. Each has the check that must find it, a text that the
// finding must contain, and the change.
func backupDefects() map[string]defect {
	job := func(mutate func(*batchv1.CronJobSpec, *corev1.PodTemplateSpec)) func(*rendering) {
		return func(r *rendering) {
			c := objectsOf[*batchv1.CronJob](r)[0]
			mutate(&c.Spec, &c.Spec.JobTemplate.Spec.Template)
		}
	}
	return map[string]defect{
		"two backups at once": {"backup", "concurrencyPolicy", job(func(s *batchv1.CronJobSpec,
			_ *corev1.PodTemplateSpec) {
			s.ConcurrencyPolicy = batchv1.AllowConcurrent
		})},
		"a backup that hangs for days": {"backup", "activeDeadline",
			job(func(s *batchv1.CronJobSpec, _ *corev1.PodTemplateSpec) {
				s.JobTemplate.Spec.ActiveDeadlineSeconds = nil
			})},
		"a backup every minute": {"backup", "once an hour",
			job(func(s *batchv1.CronJobSpec, _ *corev1.PodTemplateSpec) { s.Schedule = "* * * * *" })},
		"a backup with a node's label": {"backup", "taken for a node", job(func(_ *batchv1.CronJobSpec,
			p *corev1.PodTemplateSpec) {
			p.Labels["app.kubernetes.io/name"] = "paxos"
		})},
		"a backup with a service account token": {"backup", "automount",
			job(func(_ *batchv1.CronJobSpec, p *corev1.PodTemplateSpec) { p.Spec.AutomountServiceAccountToken = nil })},
		"a backup of another version": {"backup", "image", job(func(_ *batchv1.CronJobSpec,
			p *corev1.PodTemplateSpec) {
			p.Spec.Containers[0].Image = "paxos:older"
		})},
		"a backup on a learner's disk": {"backup", "claim of its own",
			job(func(_ *batchv1.CronJobSpec, p *corev1.PodTemplateSpec) {
				p.Spec.Volumes[0].PersistentVolumeClaim.ClaimName = "learner1"
			})},
		"a backup with a wrong endpoint": {"backup", "PAXOS_ENDPOINTS",
			job(func(_ *batchv1.CronJobSpec, p *corev1.PodTemplateSpec) {
				setEnv(&p.Spec.Containers[0], "PAXOS_ENDPOINTS", "clients:6000")
			})},
	}
}

// The test changes the bucket's NetworkPolicy in several ways. Each change must show as a mismatch with the table of
// allowed connections.
func TestBucketPolicyOpensOnlyTheBucket(t *testing.T) {
	name := basePlus + "backup-to-bucket"
	for wantText, mutate := range map[string]func(*networkingv1.NetworkPolicySpec){
		"from backup to user TCP 80": func(s *networkingv1.NetworkPolicySpec) {
			s.Egress[0] = networkingv1.NetworkPolicyEgressRule{}
		},
		"from backup to api server TCP 443": func(s *networkingv1.NetworkPolicySpec) { s.Egress = nil },
		"from backup to machine TCP 443": func(s *networkingv1.NetworkPolicySpec) {
			s.Egress[0].To[0].IPBlock.CIDR = "192.0.0.0/16"
		},
	} {
		broken := getRendering(t, name).clone()
		editPolicy("backup-to-bucket", mutate)(broken)
		found, _ := policyMismatches(broken, extraAccessOf[name])
		if !slices.ContainsFunc(found, func(f string) bool { return strings.HasPrefix(f, wantText+":") }) {
			t.Errorf("no finding begins with %q", wantText)
		}
	}
}
