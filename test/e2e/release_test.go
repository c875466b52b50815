//go:build e2e

package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"time"

	"paxos/paxos"
	"paxos/test/release"
)

// drillLastRelease deploys the last release. Today's script then upgrades it, rolls it back and upgrades it again,
// while users of both releases write. No write may fail.
func drillLastRelease(w *testEnv) {
	w.ensureEmptyCluster()
	tree := release.Last().Tree(w.t)
	image := w.releasedImage(tree)
	old, now := release.Last().Build(w.t, w.t.TempDir()), release.BuildToday(w.t, w.t.TempDir())

	oldImageArgs := []string{"--cluster", clusterName, "--lang", "en", "--image", image}
	w.mustRun(scriptLimit, append([]string{filepath.Join(tree, "scripts", "deploy-paxos-k8s.sh")}, oldImageArgs...)...)
	w.mustRun(scriptLimit, filepath.Join(tree, "scripts", "run.sh"), "--context", kubectx, "--lang", "en")
	requiringCerts := w.nodesRequiringCerts()
	var services []string
	for _, id := range nodesOf(paxos.ClientRole) {
		services = append(services, strings.TrimPrefix(nodeURL(id), "http://"))
	}
	l := release.StartLoad(w.t, old, now, 100*time.Millisecond, services)
	for _, step := range []struct {
		what string
		args []string
	}{{"upgraded", oldImageArgs[:4]}, {"rolled back", oldImageArgs}, {"upgraded again", oldImageArgs[:4]}} {
		p := w.mustRun(scriptLimit, append([]string{"scripts/deploy-paxos-k8s.sh"}, step.args...)...)
		w.t.Logf("%s in %v", step.what, p.took.Round(100*time.Millisecond))
		for _, id := range nodeIDs {
			if running := w.image(id); (running == image) != (len(step.args) == len(oldImageArgs)) {
				w.t.Errorf("%s: %s runs %s", step.what, id, running)
			}
		}
	}
	l.End()
	w.awaitPodsReady(nodeIDs...)
	w.checkNoWriteLost()
	if after := w.nodesRequiringCerts(); !slices.Equal(after, requiringCerts) {
		w.t.Errorf("%v required TLS before the upgrades, and %v require it now; want no change", requiringCerts,
			after)
	}
}

// releasedImage builds the image of the last release, and loads it.
func (w *testEnv) releasedImage(tree string) (image string) {
	w.t.Helper()
	image = w.buildReleasedImage(tree)
	w.loadImage(image)
	return image
}

// buildReleasedImage builds the image of the last release from its files. The image stays, so that the next run has
// nothing to compile.
func (w *testEnv) buildReleasedImage(tree string) (image string) {
	w.t.Helper()
	image = "paxos:e2e-release"
	p := w.mustRun(scriptLimit, "docker", "build", "--network", "host", "--tag", image, tree)
	w.t.Logf("the image of the last release was built in %v", p.took.Round(100*time.Millisecond))
	return image
}
