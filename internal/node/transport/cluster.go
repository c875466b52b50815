package transport

import (
	"errors"
	"fmt"
	"net/http"

	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// strangerError reports that a stranger, a node of another cluster, answers at a peer's address.
type strangerError struct {
	address    string
	own, other paxos.ClusterID
}

func (e *strangerError) Error() string {
	return fmt.Sprintf("a stranger answers at %s: it belongs to cluster %s, this node to cluster %s", e.address,
		e.other, e.own)
}

// checkCluster returns the cluster named in a handshake response. It returns a *strangerError for a stranger.
func (h *Hub) checkCluster(address string, answer http.Header) (paxos.ClusterID, error) {
	other, err := paxos.ParseLineage(answer.Get(tlsnet.HeaderCluster))
	if own := h.Dialer.Lineage(); own.Excludes(other) {
		return other.Cluster, &strangerError{address, own.Cluster, other.Cluster}
	}
	return other.Cluster, err
}

// strangerText returns the text of the *strangerError in err, or "" if there is none.
func strangerText(err error) string {
	if stranger, ok := errors.AsType[*strangerError](err); ok {
		return stranger.Error()
	}
	return ""
}

// withStrangerCheck wraps a stream's handler so that the stream ends after the first message from another cluster. The
// stream may have opened before one side had a cluster, and must not stay connected to a stranger. When it reopens, the
// handshake decides. opened is the cluster that the peer named in the handshake.
func (h *Hub) withStrangerCheck(opened paxos.ClusterID, handle func(paxos.Envelope) error) func(paxos.Envelope) error {
	checked := opened
	return func(e paxos.Envelope) error {
		if err := handle(e); err != nil || e.Cluster == checked || e.Cluster.IsZero() {
			return err
		}
		switch own := h.Dialer.Lineage(); {
		case own.Excludes(paxos.Lineage{Cluster: e.Cluster}):
			return fmt.Errorf("%s belongs to cluster %s, this node to cluster %s", e.From, e.Cluster, own.Cluster)
		case !own.IsZero():
			checked = e.Cluster
		}
		return nil
	}
}
