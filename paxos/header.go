package paxos

import "fmt"

// Header identifies a node. It is copied into each outgoing envelope, and checked against each incoming one.
type Header struct {
	Node    NodeID
	Cluster ClusterID
	Config  Stamp // identifies the node's seeds: the acceptors in its settings
	At      Slot  // the slot in which the node's newest known configuration last changed
}

// Envelope wraps m for sending.
func (h Header) Envelope(to NodeID, m Message) Envelope {
	return Envelope{From: h.Node, To: to, Cluster: h.Cluster, Config: h.Config, At: h.At, Message: m}
}

// HeaderError reports an envelope that was not meant for this node.
type HeaderError struct {
	Field     string // "to", "cluster" or "config"
	Got, Want string
}

func (e *HeaderError) Error() string {
	switch e.Field {
	case "to":
		return fmt.Sprintf("this is %s, not %s", e.Want, e.Got)
	case "cluster":
		return fmt.Sprintf("this node belongs to cluster %s, not %s", orNone(e.Want), orNone(e.Got))
	default:
		return fmt.Sprintf("this node's acceptor configuration is %s, the sender's is %s", e.Want, e.Got)
	}
}

func orNone(cluster string) string {
	if cluster == "" {
		return "(none yet)"
	}
	return cluster
}

// Check rejects an envelope that is meant for another node or cluster. It also rejects the envelope if the two nodes
// have different seeds (the members named in their settings). Seeds are not compared once either node knows a
// configuration that was recorded in the log. A node without a cluster accepts only the messages that help it find or
// create a cluster.
func (h Header) Check(e Envelope) error {
	if e.To != h.Node {
		return &HeaderError{"to", string(e.To), string(h.Node)}
	}
	if e.Message.Kind() == KindLocal {
		return nil
	}
	if e.Config != h.Config && e.At == 0 && h.At == 0 {
		return &HeaderError{"config", e.Config.String(), h.Config.String()}
	}
	if e.Cluster == h.Cluster && !h.Cluster.IsZero() {
		return nil
	}
	switch e.Message.Kind() {
	case KindSurvey, KindSurveyed:
		// A node finds its cluster by surveying the acceptors.
		if e.Cluster.IsZero() || h.Cluster.IsZero() {
			return nil
		}
	case KindInit, KindInitialised, KindForm, KindFormed, KindEnroll, KindBegin:
		return nil
	case KindConfigured:
		c := e.Message.(Configured).Configuration
		if !e.Cluster.IsZero() && (h.Cluster.IsZero() || c.Replaces(h.Cluster)) {
			return nil
		}
	}
	return &HeaderError{"cluster", e.Cluster.String(), h.Cluster.String()}
}

// String returns "number/hash".
func (s Stamp) String() string { return fmt.Sprintf("%d/%v", s.Number, s.Acceptors) }
