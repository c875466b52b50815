//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	neturl "net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"

	"paxos/internal/base/sleep"
	"paxos/test/support/seaweed"
)

const (
	archivePlace = "s3://backups/paxos"
	// mostLost is the time of writes that may be missing after the loss of everything but the bucket.
	mostLost = 15 * time.Second
)

// archive plays docs/operate/archive.md: it undoes the delete of a prefix, and then restores a deleted namespace.
func archive(w *world) {
	defer w.kubectl("delete", "deployment,networkpolicy", "-l", "app.kubernetes.io/name=paxos-backup")
	bucket := w.startBucket()
	overlay := w.archiveOverlay(bucket)
	deploy := func() {
		w.kubectl("create", "secret", "generic", "paxos-backup", "--from-literal=BACKUP_TO="+archivePlace,
			"--from-literal=AWS_ACCESS_KEY_ID="+seaweed.Key, "--from-literal=AWS_SECRET_ACCESS_KEY="+seaweed.Secret,
			"--from-literal=AWS_ENDPOINT_URL=http://"+bucket.String())
		w.deploy("--overlay", overlay)
	}
	deploy()
	w.awaitArchive()
	w.undoDelete()

	acknowledged := w.writeWhile(func() {
		sleep.For(w.t.Context(), mostLost)
		w.kubectl("delete", "namespace", namespace)
	})
	w.kubectl("apply", "-f", "k8s/base/namespace.yaml")
	deploy()
	w.succeeds(w.paxosctl("restore", archivePlace), "now")
	w.start()
	w.forget()
	w.back(ids...)
	restored, last := texts(w.keys("e2e/written/")), acknowledged[len(acknowledged)-1].time
	missing := 0
	for _, write := range acknowledged {
		if _, found := restored[write.key]; found {
			continue
		}
		if missing++; last.Sub(write.time) > mostLost {
			w.t.Fatalf("%s is missing, from %v before the last write", write.key, last.Sub(write.time))
		}
	}
	w.t.Logf("%d of %d acknowledged writes are missing", missing, len(acknowledged))
	w.awaitArchive() // of the new cluster
}

// startBucket returns the address at which pods reach a new SeaweedFS on this host.
func (w *world) startBucket() *net.TCPAddr {
	store := seaweed.Start(w.t)
	store.Environment(w.t)
	store.Bucket(w.t, "backups")
	store.Write(w.t, "backups", "first", []byte("the first write takes long"))
	gateway := w.do(time.Minute, "docker", "inspect", name+"-control-plane", "--format",
		"{{range .NetworkSettings.Networks}}{{.Gateway}}{{end}}")
	listener, err := net.Listen("tcp", net.JoinHostPort(strings.TrimSpace(gateway.stdout), "0"))
	w.must(err)
	target, err := neturl.Parse(store.Endpoint)
	w.must(err)
	server := &http.Server{Handler: httputil.NewSingleHostReverseProxy(target), ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }()
	w.t.Cleanup(func() { _ = server.Close() })
	return listener.Addr().(*net.TCPAddr)
}

// archiveOverlay writes the overlay of the docs.
func (w *world) archiveOverlay(bucket *net.TCPAddr) string {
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

func (w *world) awaitArchive() {
	w.within(podLimit, "explain shows a working archive", func() bool {
		return strings.Contains(w.paxosctl("explain").stdout, "backup: the archive in "+archivePlace+" lacks at most")
	})
}

// readArchive runs a command of paxosctl that needs no cluster.
func (w *world) readArchive(args ...string) process {
	return w.run(time.Minute, "", append([]string{tool(w.t), "backup"}, args...)...)
}

func (w *world) undoDelete() {
	const prefix = "e2e/config/"
	for i := range 10 {
		w.put(fmt.Sprint(prefix, i), fmt.Sprint("value ", i))
	}
	before := texts(w.keys(prefix))
	sleep.For(w.t.Context(), 2*time.Second) // times are printed to the second
	w.succeeds(w.paxosctl("del", "--prefix", prefix), "")
	var deletion []string
	w.within(podLimit, "the archive has the delete", func() bool {
		for line := range strings.Lines(w.readArchive("changes", archivePlace, prefix, "--prefix").stdout) {
			if strings.Contains(line, "delete") {
				deletion = strings.Fields(line)
			}
		}
		return deletion != nil
	})
	w.succeeds(w.readArchive("show", archivePlace), "yes")
	w.succeeds(w.paxosctl("restore", archivePlace, "--until", strings.Join(deletion[:3], " "), "--prefix", prefix),
		"10")
	if diff := cmp.Diff(before, texts(w.keys(prefix))); diff != "" {
		w.t.Errorf("the undo gives other keys (-before +after):\n%s", diff)
	}
}

type timedWrite struct {
	key  string
	time time.Time
}

// writeWhile writes new keys while during runs, and returns the writes that were acknowledged.
func (w *world) writeWhile(during func()) (acknowledged []timedWrite) {
	ctx, stop := context.WithCancel(w.t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for i := 0; sleep.For(ctx, 20*time.Millisecond); i++ {
			key := fmt.Sprint("e2e/written/", i)
			if _, err := w.api.Put(ctx, key, "v"); err == nil {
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
