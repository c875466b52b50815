package transport

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// versionHeader returns a handshake in which the peer can read cluster versions up to reads, and believes that the
// cluster has version cluster. paxos.Reads is the newest version that this program can read.
func versionHeader(reads, cluster string) http.Header {
	h := http.Header{}
	if reads != "" {
		h.Set(HeaderReads, reads)
		h.Set(HeaderVersion, cluster)
	}
	return h
}

func TestStreamIsRefusedUnlessBothSidesReadTheVersion(t *testing.T) {
	h := newHub(t, newFakeResolver())
	want := fmt.Sprintf("it needs release %d or a later one", paxos.OldestVersion)
	for _, reads := range []string{"", fmt.Sprint(paxos.OldestVersion - 1)} {
		if err := h.CheckVersions("old1", versionHeader(reads, "1")); !errors.As(err, new(*OlderError)) ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("a node that reads %q: %v", reads, err)
		}
	}
	if err := h.CheckVersions("learner1", versionHeader(fmt.Sprint(paxos.OldestVersion), "2")); err != nil ||
		h.Version() != 2 {
		t.Errorf("a learner that says version 2: %v, version %d", err, h.Version())
	}
	err := h.CheckVersions("new1", versionHeader("99", "99"))
	if !errors.As(err, new(*paxos.NewerError)) || !strings.Contains(err.Error(), "use release 99 or a later one") ||
		h.Version() != 2 {
		t.Errorf("a node of a newer release: %v, version %d", err, h.Version())
	}
	if err := h.NewerVersionError(); err != nil {
		t.Errorf("an incoming request makes NewerVersionError fail: %v", err)
	}
	if got := h.PeerVersions(); len(got) != 0 {
		t.Errorf("without streams, PeerVersions returns %v", got)
	}
}

func TestPeerLearnsTheVersionFromANewStream(t *testing.T) {
	t.Parallel()
	resolver := newFakeResolver()
	old := newFakePeer(t, "learner1", "s", "127.0.0.1:0")
	resolver.set("learner1", old.address())
	h := newHub(t, resolver)
	h.EnsureStream("learner1")
	old.stream(t)
	testutil.Until(t, "the peer's version", func() bool { return h.PeerVersions()["learner1"] == paxos.Reads })
	h.Raise(1)
	if old.dials.Load() != 1 || len(h.Streams()) != 1 {
		t.Error("the stream was reopened, although the peer knew the version")
	}
	h.Raise(paxos.Reads + 1)
	old.stream(t)
	testutil.Until(t, "the end of the stream to a peer that cannot read the version", func() bool {
		return len(h.Streams()) == 0
	})
}
