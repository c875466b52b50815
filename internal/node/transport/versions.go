package transport

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"

	"paxos/paxos"
)

// In the handshake, each side states the newest cluster version that it can read (for this node, paxos.Reads), and the
// cluster's version as far as it knows. A missing header counts as paxos.FirstVersion.
const (
	HeaderReads   = "Paxos-Reads"
	HeaderVersion = "Paxos-Version"
)

// versions holds what a node has learned about its cluster's version and its peers' releases.
type versions struct {
	mu      sync.Mutex
	cluster paxos.Number
	reads   map[paxos.NodeID]paxos.Number // each peer's HeaderReads in its latest accepted handshake
	newer   error                         // from the first dialled peer with a version above paxos.Reads
	onRaise func(paxos.Number) error      // set by OnRaise; may be nil
}

// OnRaise sets the function that the hub calls when a peer reports a higher version, before any message of that version
// can arrive from the peer. If onRaise fails, the stream does not open. Call OnRaise before the first Send.
func (h *Hub) OnRaise(onRaise func(paxos.Number) error) { h.versions.onRaise = onRaise }

// Version returns the cluster's version as far as this node knows.
func (h *Hub) Version() paxos.Number {
	h.versions.mu.Lock()
	defer h.versions.mu.Unlock()
	return max(h.versions.cluster, paxos.FirstVersion)
}

// NewerVersionError returns a *paxos.NewerError once a dialled peer has reported a version that this node cannot read.
// Incoming requests do not count, because anybody can send one.
func (h *Hub) NewerVersionError() error {
	h.versions.mu.Lock()
	defer h.versions.mu.Unlock()
	return h.versions.newer
}

// checkAnswer calls CheckVersions on the response of a dialled peer, and records the error for NewerVersionError.
func (h *Hub) checkAnswer(peer paxos.NodeID, header http.Header) error {
	err := h.CheckVersions(peer, header)
	if errors.As(err, new(*paxos.NewerError)) {
		h.versions.mu.Lock()
		defer h.versions.mu.Unlock()
		h.versions.newer = cmp.Or(h.versions.newer, err)
	}
	return err
}

// PeerVersions returns, for each peer with an open stream, the newest cluster version that the peer can read. It omits
// other nodes, because a node that is down may come back with any release.
func (h *Hub) PeerVersions() map[paxos.NodeID]paxos.Number {
	open := map[paxos.NodeID]paxos.Number{}
	for _, id := range h.Streams() {
		open[id] = 0
	}
	h.versions.mu.Lock()
	defer h.versions.mu.Unlock()
	for id := range open {
		open[id] = h.versions.reads[id]
	}
	return open
}

// EnsureStream opens an outgoing stream to a node unless one exists, to learn which version the node can read.
func (h *Hub) EnsureStream(to paxos.NodeID) {
	if h.RoleOf(to) != "" {
		h.link(to)
	}
}

// Raise records the cluster's version, and reopens each outgoing stream whose handshake stated a lower version, so that
// the peer learns the new version.
func (h *Hub) Raise(version paxos.Number) {
	h.versions.mu.Lock()
	h.versions.cluster = max(h.versions.cluster, version)
	h.versions.mu.Unlock()
	h.mu.RLock()
	defer h.mu.RUnlock()
	for _, l := range h.links {
		if s := l.open.Load(); s != nil && s.sentVersion < version {
			_ = s.Conn.Close()
		}
	}
}

// SeedsMustAgree reports whether a peer that requests a stream with this header must have the same seeds as this node.
// From paxos.MembersVersion on, the members can change, so seeds may be out of date.
func (h *Hub) SeedsMustAgree(header http.Header) bool {
	return max(h.Version(), versionIn(header, HeaderVersion)) < paxos.MembersVersion
}

// releaseErrorText returns the text of the *paxos.NewerError or *OlderError in err, or "" if there is none.
func releaseErrorText(err error) string {
	var newer *paxos.NewerError
	var older *OlderError
	switch {
	case errors.As(err, &newer):
		return newer.Error()
	case errors.As(err, &older):
		return older.Error()
	}
	return ""
}

// SetVersions sets HeaderReads and HeaderVersion for a handshake.
func (h *Hub) SetVersions(header http.Header) {
	header.Set(HeaderReads, strconv.FormatUint(uint64(paxos.Reads), 10))
	header.Set(HeaderVersion, strconv.FormatUint(uint64(h.Version()), 10))
}

// CheckVersions records the versions in a peer's handshake. It returns an error if either side cannot read the
// cluster's version, if the peer does not read paxos.OldestVersion, or if the OnRaise function fails. The stream must
// not open then.
func (h *Hub) CheckVersions(peer paxos.NodeID, header http.Header) error {
	reads, cluster := versionIn(header, HeaderReads), versionIn(header, HeaderVersion)
	if cluster > paxos.Reads {
		return &paxos.NewerError{What: string(peer), Version: cluster}
	}
	v := &h.versions
	if v.onRaise != nil && cluster > h.Version() {
		if err := v.onRaise(cluster); err != nil {
			return err
		}
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.cluster = max(v.cluster, cluster)
	if needed := max(v.cluster, paxos.OldestVersion); reads < needed {
		return &OlderError{Peer: peer, Reads: reads, Needed: needed}
	}
	v.reads[peer] = reads
	return nil
}

func versionIn(header http.Header, name string) paxos.Number {
	n, err := strconv.ParseUint(header.Get(name), 10, 64)
	if err != nil {
		return paxos.FirstVersion
	}
	return max(paxos.Number(n), paxos.FirstVersion)
}

// OlderError reports that a peer's release is too old for this node, or for the cluster's version.
type OlderError struct {
	Peer          paxos.NodeID
	Reads, Needed paxos.Number
}

// Error names the release that the peer needs.
func (e *OlderError) Error() string {
	return fmt.Sprintf("%s reads up to cluster version %d: it needs release %d or a later one",
		e.Peer, e.Reads, e.Needed)
}
