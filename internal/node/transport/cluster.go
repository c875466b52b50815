package transport

import (
	"errors"
	"fmt"
	"net/http"

	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// strangerError says that a node of another cluster answers at a peer's address.
type strangerError struct {
	address    string
	own, other paxos.ClusterID
}

func (e *strangerError) Error() string {
	return fmt.Sprintf("a stranger answers at %s: it belongs to cluster %s, this node to cluster %s", e.address,
		e.other, e.own)
}

// checkCluster returns the cluster that the answer to a request for a stream names, or a *strangerError.
func (h *Hub) checkCluster(address string, answer http.Header) (paxos.ClusterID, error) {
	other, err := paxos.ParseLineage(answer.Get(tlsnet.HeaderCluster))
	if own := h.Dialer.Lineage(); own.Excludes(other) {
		return other.Cluster, &strangerError{address, own.Cluster, other.Cluster}
	}
	return other.Cluster, err
}

// wrongCluster says why there is no stream, if a stranger answered, and "" if not.
func wrongCluster(err error) string {
	if stranger, ok := errors.AsType[*strangerError](err); ok {
		return stranger.Error()
	}
	return ""
}

// untilStranger wraps the handler of a stream, which then ends after the first message of an unknown cluster. The
// stream may have opened before one side had a cluster, and must not stay with a stranger. When it opens again, the
// headers decide. opened is the peer's cluster, as its header named it.
func (h *Hub) untilStranger(opened paxos.ClusterID, handle func(paxos.Envelope) error) func(paxos.Envelope) error {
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
