//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	admission "k8s.io/api/admissionregistration/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"paxos/paxos"
)

// policyName names the admission policy that refuses a second replica of a node.
const policyName = "paxos-one-pod-per-node"

func (w *testEnv) requestContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), kubectlLimit)
}

// drillOnePodPerNode checks that more than one replica is refused. Without the policy, a second pod of an acceptor must
// find its data directory locked, not vote, and break nothing.
func drillOnePodPerNode(w *testEnv) {
	const two = `{"spec":{"replicas":2}}`
	for _, args := range [][]string{
		{"scale", "deployment", "acceptor1", "--replicas=2"},
		{"patch", "deployment", "acceptor1", "-p", two},
		{"patch", "deployment", "acceptor1", "--subresource=scale", "--type=merge", "-p", two},
	} {
		p := w.tryKubectl(args...)
		if p.exit == 0 || !strings.Contains(p.stderr, policyName) ||
			!strings.Contains(p.stderr, "acceptor1 is one node of the cluster") {
			w.t.Errorf("a second replica must be refused, with the reason: %v", p)
		}
	}
	for _, id := range nodeIDs {
		if p := w.tryKubectl("scale", "deployment", string(id), "--replicas=2", "--dry-run=server"); p.exit == 0 ||
			!strings.Contains(p.stderr, policyName) {
			w.t.Errorf("a second replica must be refused: %v", p)
		}
	}

	before := w.restartCounts()
	l := w.startWriters(4)
	l.awaitMoreWrites(50)
	restore := w.withoutPolicy()
	defer restore()
	w.within(10*time.Second, "two replicas are possible without the policy", func() bool {
		return w.tryKubectl("scale", "deployment", "acceptor1", "--replicas=2").exit == 0
	})
	w.awaitSecondPodLockedOut(before)
	l.awaitMoreWrites(200)
	w.scale(1, "acceptor1")
	w.within(podLimit, "one pod of acceptor1 is left", func() bool { return len(w.pods()["acceptor1"]) == 1 })
	w.awaitVoting("acceptor1")
	l.stop()
	l.wantAllAcknowledged()
	w.wantSamePods(before)
	w.checkNoWriteLost()
}

// awaitSecondPodLockedOut waits until the second process reports that the directory is locked. Its pod must not be
// ready.
func (w *testEnv) awaitSecondPodLockedOut(before map[string]int32) {
	w.t.Helper()
	var second core.Pod
	w.within(podLimit, "the second pod of acceptor1 finds its data directory locked", func() bool {
		for _, p := range w.pods()["acceptor1"] {
			if _, old := before["acceptor1 ("+string(p.UID)+")"]; old {
				continue
			}
			second = p
			log := w.tryKubectl("logs", p.Name).output() + w.tryKubectl("logs", "--previous", p.Name).output()
			if strings.Contains(log, "is held by") {
				w.t.Logf("%s: %s", p.Name, lastLine(log, "is held by"))
				return true
			}
		}
		return false
	})
	if _, ok := podReadySince(second); ok {
		w.t.Errorf("%s is ready, so one acceptor has two processes", second.Name)
	}
}

// lastLine returns the last line of text that contains word.
func lastLine(text, word string) string {
	last := ""
	for line := range strings.Lines(text) {
		if strings.Contains(line, word) {
			last = strings.TrimSpace(line)
		}
	}
	return last
}

// wantSamePods fails if a pod that existed before is gone or was restarted. It ignores new pods.
func (w *testEnv) wantSamePods(before map[string]int32) {
	w.t.Helper()
	now := w.restartCounts()
	for pod, was := range before {
		if n, exists := now[pod]; !exists || n > was {
			w.t.Errorf("%s: it is gone, or was restarted (%d times before, %d now)", pod, was, n)
		}
	}
}

// withoutPolicy removes the policy's binding, and returns a function that restores it.
func (w *testEnv) withoutPolicy() (restore func()) {
	w.t.Helper()
	ctx, cancel := w.requestContext()
	defer cancel()
	bindings := w.kube.AdmissionregistrationV1().ValidatingAdmissionPolicyBindings()
	old, err := bindings.Get(ctx, policyName, meta.GetOptions{})
	w.must(err)
	w.must(bindings.Delete(ctx, policyName, meta.DeleteOptions{}))
	return func() {
		w.t.Helper()
		ctx, cancel := w.requestContext()
		defer cancel()
		fresh := &admission.ValidatingAdmissionPolicyBinding{
			ObjectMeta: meta.ObjectMeta{Name: old.Name, Labels: old.Labels, Annotations: old.Annotations}, Spec: old.Spec}
		_, err := bindings.Create(ctx, fresh, meta.CreateOptions{})
		w.must(err)
		w.within(10*time.Second, "the policy refuses again", func() bool {
			return w.tryKubectl("scale", "deployment", "acceptor1", "--replicas=2", "--dry-run=server").exit != 0
		})
	}
}

// drillLostDisk replaces an acceptor's PersistentVolumeClaim with an empty one. The acceptor must not vote, explain
// must say why, and the others must continue. The old disk is put back before the new one heals.
func drillLostDisk(w *testEnv) {
	const id = paxos.NodeID("acceptor3")
	l := w.startWriters(4)
	l.awaitMoreWrites(50)
	old, volume := w.loseDisk(id)
	l.awaitMoreWrites(100)
	l.stop()
	l.wantAllAcknowledged()
	w.wantNeverVoted(id)
	p := w.paxosctl("explain")
	if !strings.Contains(p.stdout, "acceptor3 has lost its disk") ||
		!strings.Contains(p.stdout, "member replace acceptor3") {
		w.t.Errorf("explain does not say that acceptor3 has lost its disk: %v", p)
	} else {
		w.t.Logf("explain, after %v:\n%s", p.took.Round(time.Millisecond), p.stdout)
	}

	w.restoreDisk(id, old, volume)
	w.checkNoWriteLost()
}

// loseDisk gives an acceptor an empty claim; its volume is kept.
func (w *testEnv) loseDisk(id paxos.NodeID) (old *core.PersistentVolumeClaim, volume string) {
	w.t.Helper()
	w.scale(0, id)
	w.awaitPodsGone(id)
	old, volume = w.deleteClaimKeepVolume(string(id))
	w.recreateClaim(old, "")
	w.scale(1, id)
	w.awaitAcceptorStatus(id, "waiting", "waiting")
	return old, volume
}

// awaitAcceptorStatus waits until an acceptor's /health shows this status and standing.
func (w *testEnv) awaitAcceptorStatus(id paxos.NodeID, status, standing string) {
	w.t.Helper()
	var now acceptorState
	w.within(podLimit, string(id)+" answers, "+status, func() bool {
		return getJSON(id, "/health", &now) == http.StatusOK && now.Status == status && now.State.Standing == standing
	})
	w.t.Logf("%s says: %s", id, now.Why)
}

// restoreDisk replaces the empty volume with the retained one.
func (w *testEnv) restoreDisk(id paxos.NodeID, old *core.PersistentVolumeClaim, volume string) {
	w.t.Helper()
	w.scale(0, id)
	w.awaitPodsGone(id)
	empty, _ := w.deleteClaimKeepVolume(string(id))
	w.recreateClaim(old, volume)
	w.dropVolume(empty.Spec.VolumeName)
	l := w.startWriters(2)
	w.scale(1, id)
	w.awaitVoting(id)
	l.stop()
	w.setReclaimPolicy(volume, core.PersistentVolumeReclaimDelete)
}

// wantNeverVoted checks that an acceptor has not voted since it started.
func (w *testEnv) wantNeverVoted(id paxos.NodeID) {
	w.t.Helper()
	var log struct {
		Events []struct {
			Kind string `json:"kind"`
		} `json:"events"`
	}
	if status := getJSON(id, "/view-logs?limit=10000&kind=accepted,promise", &log); status != http.StatusOK ||
		len(log.Events) > 0 {
		w.t.Errorf("%s promised or accepted something on an empty disk: status %d, %v", id, status, log.Events)
	}
	var state acceptorState
	if getJSON(id, "/health", &state) != http.StatusOK || state.Status != "waiting" || state.State.Highest != 0 {
		w.t.Errorf("%s does not wait: %+v", id, state)
	}
	if status := getJSON(id, "/highest", &json.RawMessage{}); status == http.StatusOK {
		w.t.Errorf("%s answers a quorum read", id)
	}
	if _, _, ok := w.pod(id); ok {
		w.t.Errorf("the pod of %s is ready, and %s does not vote", id, id)
	}
}

// deleteClaimKeepVolume deletes a claim and keeps its volume.
func (w *testEnv) deleteClaimKeepVolume(claim string) (old *core.PersistentVolumeClaim, volume string) {
	w.t.Helper()
	ctx, cancel := w.requestContext()
	defer cancel()
	claims := w.kube.CoreV1().PersistentVolumeClaims(namespace)
	old, err := claims.Get(ctx, claim, meta.GetOptions{})
	w.must(err)
	volume = old.Spec.VolumeName
	w.setReclaimPolicy(volume, core.PersistentVolumeReclaimRetain)
	w.must(claims.Delete(ctx, claim, meta.DeleteOptions{}))
	w.within(podLimit, "the claim "+claim+" is deleted", func() bool {
		ctx, cancel := w.requestContext()
		defer cancel()
		_, err := claims.Get(ctx, claim, meta.GetOptions{})
		return errors.IsNotFound(err)
	})
	return old, volume
}

// recreateClaim creates a claim like an old one: for a retained volume, or for a new one if volume is "".
func (w *testEnv) recreateClaim(like *core.PersistentVolumeClaim, volume string) {
	w.t.Helper()
	ctx, cancel := w.requestContext()
	defer cancel()
	fresh := &core.PersistentVolumeClaim{ObjectMeta: meta.ObjectMeta{Name: like.Name, Labels: like.Labels}, Spec: *like.Spec.DeepCopy()}
	fresh.Spec.VolumeName = volume
	if last := "kubectl.kubernetes.io/last-applied-configuration"; like.Annotations[last] != "" {
		fresh.Annotations = map[string]string{last: like.Annotations[last]}
	}
	if volume != "" {
		// A released volume stays reserved for its old claim until claimRef is cleared.
		_, err := w.kube.CoreV1().PersistentVolumes().Patch(ctx, volume, types.MergePatchType,
			[]byte(`{"spec":{"claimRef":null}}`), meta.PatchOptions{})
		w.must(err)
	}
	_, err := w.kube.CoreV1().PersistentVolumeClaims(namespace).Create(ctx, fresh, meta.CreateOptions{})
	w.must(err)
}

// setReclaimPolicy sets a volume's reclaim policy. A released volume loses its data as soon as that is Delete.
func (w *testEnv) setReclaimPolicy(volume string, policy core.PersistentVolumeReclaimPolicy) {
	w.t.Helper()
	ctx, cancel := w.requestContext()
	defer cancel()
	patch := fmt.Sprintf(`{"spec":{"persistentVolumeReclaimPolicy":%q}}`, policy)
	_, err := w.kube.CoreV1().PersistentVolumes().Patch(ctx, volume, types.MergePatchType, []byte(patch), meta.PatchOptions{})
	w.must(err)
}

func (w *testEnv) dropVolume(volume string) {
	w.t.Helper()
	ctx, cancel := w.requestContext()
	defer cancel()
	w.must(w.kube.CoreV1().PersistentVolumes().Delete(ctx, volume, meta.DeleteOptions{}))
}
