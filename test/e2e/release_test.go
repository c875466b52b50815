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

// lastRelease deploys the last release. Today's script then upgrades it, rolls it back and upgrades it again, while
// users of both releases write. No write may fail.
func lastRelease(w *world) {
	w.nothing()
	tree := release.Last().Tree(w.t)
	image := w.releasedImage(tree)
	old, now := release.Last().Build(w.t, w.t.TempDir()), release.BuildToday(w.t, w.t.TempDir())

	back := []string{"--cluster", name, "--lang", "en", "--image", image}
	w.do(scriptLimit, append([]string{filepath.Join(tree, "scripts", "deploy-paxos-k8s.sh")}, back...)...)
	w.do(scriptLimit, filepath.Join(tree, "scripts", "run.sh"), "--context", kubectx, "--lang", "en")
	guarded := w.guarded()
	var services []string
	for _, id := range of(paxos.ClientRole) {
		services = append(services, strings.TrimPrefix(url(id), "http://"))
	}
	l := release.Use(w.t, old, now, 100*time.Millisecond, services)
	for _, way := range []struct {
		what string
		args []string
	}{{"upgraded", back[:4]}, {"taken back", back}, {"upgraded again", back[:4]}} {
		p := w.do(scriptLimit, append([]string{"scripts/deploy-paxos-k8s.sh"}, way.args...)...)
		w.t.Logf("%s in %v", way.what, p.took.Round(100*time.Millisecond))
		for _, id := range ids {
			if is := w.image(id); (is == image) != (len(way.args) == len(back)) {
				w.t.Errorf("%s: %s runs %s", way.what, id, is)
			}
		}
	}
	l.End()
	w.back(ids...)
	w.judge()
	if after := w.guarded(); !slices.Equal(after, guarded) {
		w.t.Errorf("%v required TLS in the release; nobody asked for a change, and %v require it now", guarded, after)
	}
}

// releasedImage builds the image of the last release, and loads it.
func (w *world) releasedImage(tree string) (image string) {
	w.t.Helper()
	image = w.buildReleasedImage(tree)
	w.load(image)
	return image
}

// buildReleasedImage builds the image of the last release from its files. The image stays, so that the next run has
// nothing to compile.
func (w *world) buildReleasedImage(tree string) (image string) {
	w.t.Helper()
	image = "paxos:e2e-release"
	p := w.do(scriptLimit, "docker", "build", "--network", "host", "--tag", image, tree)
	w.t.Logf("the image of the last release was built in %v", p.took.Round(100*time.Millisecond))
	return image
}
