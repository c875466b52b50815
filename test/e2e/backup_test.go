//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"paxos/client"
)

// drillBackup follows docs/operate/backup.md. The CronJob makes a backup. Another backup, taken from outside, restores
// deleted keys, and then the whole cluster after all disks are lost.
func drillBackup(w *testEnv) {
	defer w.kubectl("delete", "cronjob,job,pvc,networkpolicy", "-l", "app.kubernetes.io/name=paxos-backup")
	w.deploy("--overlay", w.overlay("backup"))
	w.backupNow()

	const prefix = "e2e/backup/"
	l := w.startWriters(2)
	for i := range 20 {
		w.put(fmt.Sprintf("%s%02d", prefix, i/2), fmt.Sprintf("value %d", i)) // each key has two versions
	}
	l.awaitMoreWrites(50)
	l.stop()
	before := w.keys(prefix)
	file := filepath.Join(w.t.TempDir(), "paxos.backup")
	w.wantSuccess(w.paxosctl("backup", file), "paxos.backup")

	w.wantSuccess(w.paxosctl("del", "--prefix", prefix), "")
	w.wantSuccess(w.paxosctl("restore", "--prefix", prefix, file), "10")
	if diff := cmp.Diff(valuesByKey(before), valuesByKey(w.keys(prefix))); diff != "" {
		w.t.Errorf("the keys differ after restore --prefix (-before +after):\n%s", diff)
	}

	began := time.Now()
	w.kubectl("scale", "deployment", "--all", "--replicas=0")
	w.kubectl("delete", "pvc", "-l", "role in (acceptor,learner)")
	w.deploy()
	w.wantSuccess(w.paxosctl("restore", file), "now")
	w.runStartScript()
	w.t.Logf("a new cluster was restored from the backup in %v", time.Since(began).Round(100*time.Millisecond))
	w.awaitPodsReady(nodeIDs...)
	if diff := cmp.Diff(before, w.keys(prefix)); diff != "" {
		w.t.Errorf("the new cluster has other keys or revisions (-before +after):\n%s", diff)
	}
	w.checkNoWriteLost()
}

// backupNow runs the job of components/backup at once, instead of at its scheduled time.
func (w *testEnv) backupNow() {
	w.t.Helper()
	w.kubectl("create", "job", "backup-now", "--from=cronjob/backup")
	w.within(podLimit, "the job of the CronJob is complete", func() bool {
		ctx, cancel := w.requestContext()
		defer cancel()
		job, err := w.kube.BatchV1().Jobs(namespace).Get(ctx, "backup-now", meta.GetOptions{})
		w.must(err)
		for _, c := range job.Status.Conditions {
			if c.Type == batch.JobFailed && c.Status == core.ConditionTrue {
				w.t.Fatalf("the job failed: %s: %v", c.Message, w.kubectl("logs", "job/backup-now"))
			}
		}
		return job.Status.Succeeded == 1
	})
	w.wantSuccess(w.kubectl("logs", "job/backup-now"), "/backups/paxos/")
	w.wantSuccess(w.kubectl("get", "cronjob", "backup", "-o", "jsonpath={.status.lastSuccessfulTime}"), "T")
}

// overlay writes a Kustomize overlay that adds components to the overlay "kind", and returns its directory.
func (w *testEnv) overlay(components ...string) (dir string) {
	w.t.Helper()
	dir, err := filepath.EvalSymlinks(w.t.TempDir())
	w.must(err)
	k8s, err := filepath.Abs(filepath.Join(root, "k8s"))
	w.must(err)
	k8s, err = filepath.EvalSymlinks(k8s)
	w.must(err)
	k8s, err = filepath.Rel(dir, k8s) // kustomize rejects absolute paths
	w.must(err)
	text := fmt.Sprintf("resources: [%s/overlays/kind]\ncomponents:\n", k8s)
	for _, component := range components {
		text += fmt.Sprintf("- %s/components/%s\n", k8s, component)
	}
	w.must(os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte(text), 0o600))
	return dir
}

func (w *testEnv) wantSuccess(p commandResult, text string) {
	w.t.Helper()
	w.t.Logf("%s: %v\n%s", p.line, p.took.Round(time.Millisecond), p.output())
	if p.exit != 0 || !strings.Contains(p.stdout, text) {
		w.t.Fatalf("want exit code 0 and the output %q: %v", text, p)
	}
}

func (w *testEnv) put(key, value string) {
	w.t.Helper()
	ctx, cancel := w.requestContext()
	defer cancel()
	_, err := w.client.Put(ctx, key, value)
	w.must(err)
}

func (w *testEnv) keys(prefix string) (list []client.KV) {
	w.t.Helper()
	ctx, cancel := w.requestContext()
	defer cancel()
	for k, err := range w.client.GetPrefix(ctx, prefix) {
		w.must(err)
		list = append(list, k)
	}
	return list
}

// valuesByKey returns the values by key.
func valuesByKey(list []client.KV) map[string]string {
	found := map[string]string{}
	for _, k := range list {
		found[k.Key] = k.Text()
	}
	return found
}
