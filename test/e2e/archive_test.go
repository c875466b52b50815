//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"

	"paxos/internal/base/sleep"
)

const (
	archivePage = "docs/operate/archive.md"
	archiveURL  = "s3://backups/paxos"
	// maxLostTime is how many seconds of writes may be missing after the loss of everything but the archive's bucket.
	maxLostTime = 15 * time.Second
)

// drillArchive follows archivePage with the deploy script: it undoes the delete of a prefix, and then restores a
// deleted namespace.
func drillArchive(w *testEnv) {
	defer w.kubectl("delete", "deployment,networkpolicy", "-l", "app.kubernetes.io/name=paxos-backup")
	bucket := w.startBucket(nil)
	overlay := w.archiveOverlay(bucket)
	deploy := func() {
		w.kubectl("create", "secret", "generic", "paxos-backup",
			"--from-env-file="+w.writeBucketEnvFile(w.t.TempDir(), "http://"+bucket.String()))
		w.deploy("--overlay", overlay)
	}
	deploy()
	w.awaitArchive()
	w.undoDelete()

	acknowledged := w.deleteNamespaceUnderWrites()
	w.kubectl("apply", "-f", "k8s/base/namespace.yaml")
	deploy()
	w.wantSuccess(w.paxosctl("restore", archiveURL), "now")
	w.runStartScript()
	w.resetHistory()
	w.awaitPodsReady(nodeIDs...)
	w.checkRestored(acknowledged)
	w.awaitArchive() // of the new cluster
}

// drillChartArchive does the same by the page's commands for the chart. The cluster is closed, and the bucket's
// certificate is from a private authority.
func drillChartArchive(w *testEnv) {
	w.ensureEmptyCluster()
	r := w.newChartRunner()
	r.runSection("With Helm")
	defer w.kubectl("delete", "namespace", namespace, "--wait=false")
	r.page, r.fence, r.replacements = archivePage, "text",
		append(r.replacements, "s3://company-backups/paxos", archiveURL)
	endpoint := "https://" + w.startBucket(w.bucketCertificate(r.dir)).String()
	w.writeBucketEnvFile(r.dir, endpoint)
	r.mustShell(fmt.Sprintf("export AWS_ENDPOINT_URL=%s AWS_CA_BUNDLE=bucket-ca.crt", endpoint))
	w.t.Setenv("AWS_ENDPOINT_URL", endpoint)
	w.wantText(w.readArchive("show", archiveURL), "AWS_CA_BUNDLE")
	w.t.Setenv("AWS_CA_BUNDLE", filepath.Join(r.dir, "bucket-ca.crt"))

	r.runSection("Start the follower", "With Helm")
	w.wantText(w.paxosctl("explain"), "access: closed")
	w.awaitArchive()
	r.checkAuthorityReplaced() // the follower must go on, or the steps below miss their writes
	w.awaitArchive()
	w.exposeClients()
	undo := w.useProgramCredentials("https")
	w.undoDelete()
	acknowledged := w.deleteNamespaceUnderWrites()
	undo()

	r.runSection("Restore a lost cluster", "With Helm")
	w.exposeClients()
	w.wantOutsidersRefused()
	defer w.useProgramCredentials("https")()
	w.checkRestored(acknowledged)
	r.runSection("Start the follower", "With Helm")
	w.awaitArchive() // of the new cluster
}

func (w *testEnv) deleteNamespaceUnderWrites() (acknowledged []timedWrite) {
	return w.writeWhile(func() {
		sleep.For(w.t.Context(), maxLostTime)
		w.mustRun(scriptLimit, "kubectl", "--context", kubectx, "delete", "namespace", namespace)
	})
}

// checkRestored fails if a write is missing that is older than maxLostTime.
func (w *testEnv) checkRestored(acknowledged []timedWrite) {
	restored, last := valuesByKey(w.keys("e2e/written/")), acknowledged[len(acknowledged)-1].time
	missing := 0
	for _, write := range acknowledged {
		if _, found := restored[write.key]; found {
			continue
		}
		if missing++; last.Sub(write.time) > maxLostTime {
			w.t.Fatalf("%s is missing, from %v before the last write", write.key, last.Sub(write.time))
		}
	}
	w.t.Logf("%d of %d acknowledged writes are missing", missing, len(acknowledged))
}

// archiveOverlay writes the Kustomize overlay that the docs describe, with a network policy for the bucket, and returns
// its directory.
func (w *testEnv) archiveOverlay(bucket *net.TCPAddr) string {
	dir := w.overlay("archive")
	file := filepath.Join(dir, "kustomization.yaml")
	text, err := os.ReadFile(file)
	w.must(err)
	w.must(os.WriteFile(file, fmt.Appendf(text, `patches:
  - target: {kind: NetworkPolicy, name: backup-to-bucket}
    patch: |-
      - op: replace
        path: /spec/egress/0
        value: {to: [{ipBlock: {cidr: %s/32}}], ports: [{port: %d, protocol: TCP}]}
`, bucket.IP, bucket.Port), 0o600))
	return dir
}

func (w *testEnv) awaitArchive() {
	w.within(podLimit, "explain shows a working archive", func() bool {
		return strings.Contains(w.paxosctl("explain").stdout, "backup: the archive in "+archiveURL+" lacks at most")
	})
}

// readArchive runs a command of paxosctl that needs no cluster.
func (w *testEnv) readArchive(args ...string) commandResult {
	return w.run(time.Minute, "", append([]string{paxosctlPath(w.t), "backup"}, args...)...)
}

// undoDelete writes some keys and deletes them, and then restores them from the archive.
func (w *testEnv) undoDelete() {
	const prefix = "e2e/config/"
	for i := range 10 {
		w.put(fmt.Sprint(prefix, i), fmt.Sprint("value ", i))
	}
	before := valuesByKey(w.keys(prefix))
	sleep.For(w.t.Context(), 2*time.Second) // times are printed to the second
	w.wantSuccess(w.paxosctl("del", "--prefix", prefix), "")
	var deletion []string
	w.within(podLimit, "the archive has the delete", func() bool {
		for line := range strings.Lines(w.readArchive("changes", archiveURL, prefix, "--prefix").stdout) {
			if strings.Contains(line, "delete") {
				deletion = strings.Fields(line)
			}
		}
		return deletion != nil
	})
	w.wantSuccess(w.readArchive("show", archiveURL), "yes")
	w.wantSuccess(w.paxosctl("restore", archiveURL, "--until", strings.Join(deletion[:3], " "), "--prefix", prefix),
		"10")
	if diff := cmp.Diff(before, valuesByKey(w.keys(prefix))); diff != "" {
		w.t.Errorf("the restored keys differ (-before +after):\n%s", diff)
	}
}

type timedWrite struct {
	key  string
	time time.Time
}

// writeWhile writes new keys while during runs, and returns the writes that were acknowledged.
func (w *testEnv) writeWhile(during func()) (acknowledged []timedWrite) {
	ctx, stop := context.WithCancel(w.t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for i := 0; sleep.For(ctx, 20*time.Millisecond); i++ {
			key := fmt.Sprint("e2e/written/", i)
			if _, err := w.client.Put(ctx, key, "v"); err == nil {
				acknowledged = append(acknowledged, timedWrite{key, time.Now()})
			}
		}
	}()
	defer func() { stop(); <-ended }()
	during()
	stop()
	<-ended
	return acknowledged
}
