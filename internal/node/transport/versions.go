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

// Both sides of a stream say which cluster version they read, and which one the cluster has as far as they know. A node
// that does not say so is of a release without versions.
const (
	HeaderReads   = "Paxos-Reads"
	HeaderVersion = "Paxos-Version"
)

// versions is what a node was told of versions.
type versions struct {
	mu      sync.Mutex
	cluster paxos.Number
	reads   map[paxos.NodeID]paxos.Number // as each said when its newest stream was opened
	newer   error                         // of the first peer that was asked, and has a version above paxos.Reads
	risen   func(paxos.Number) error      // nil if nobody wants to know
}

// OnRaise sets the function that is called when a peer tells of a higher version, before anything of that version can
// come from it. If it fails, there is no stream. It is set before the first Send.
func (h *Hub) OnRaise(risen func(paxos.Number) error) { h.versions.risen = risen }

// Version is the cluster's, as far as this node was told.
func (h *Hub) Version() paxos.Number {
	h.versions.mu.Lock()
	defer h.versions.mu.Unlock()
	return max(h.versions.cluster, paxos.FirstVersion)
}

// Newer gives a *paxos.NewerError once a peer that this node dialled has answered with a version that it does not read.
// What callers say does not count: anybody can call.
func (h *Hub) Newer() error {
	h.versions.mu.Lock()
	defer h.versions.mu.Unlock()
	return h.versions.newer
}

// checkAnswer is CheckVersions for the answer of a peer that was dialled.
func (h *Hub) checkAnswer(peer paxos.NodeID, header http.Header) error {
	err := h.CheckVersions(peer, header)
	if errors.As(err, new(*paxos.NewerError)) {
		h.versions.mu.Lock()
		defer h.versions.mu.Unlock()
		h.versions.newer = cmp.Or(h.versions.newer, err)
	}
	return err
}

// Reads gives the newest cluster version that each node reads which has a stream with this one. Of a node that is down,
// nobody knows as which release it comes back.
func (h *Hub) Reads() map[paxos.NodeID]paxos.Number {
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

// Greet opens a stream to a node unless there is one, to hear what it reads.
func (h *Hub) Greet(to paxos.NodeID) {
	if h.RoleOf(to) != "" {
		h.link(to)
	}
}

// Raise makes the cluster's version known to this node, and to every peer that has not been told: its stream is opened
// anew.
func (h *Hub) Raise(version paxos.Number) {
	h.versions.mu.Lock()
	h.versions.cluster = max(h.versions.cluster, version)
	h.versions.mu.Unlock()
	h.mu.RLock()
	defer h.mu.RUnlock()
	for _, l := range h.links {
		if s := l.open.Load(); s != nil && s.told < version {
			_ = s.Conn.Close()
		}
	}
}

// SeedsMustAgree reports whether a peer that asks for a stream with this header needs this node's seeds. From the
// version on in which the members can change, seeds may be out of date.
func (h *Hub) SeedsMustAgree(header http.Header) bool {
	return max(h.Version(), versionIn(header, HeaderVersion)) < paxos.MembersVersion
}

// wrongRelease says why there is no stream, if that is a matter of releases, and "" if not.
func wrongRelease(err error) string {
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

// SetVersions says what this node reads and knows in the header of a stream.
func (h *Hub) SetVersions(header http.Header) {
	header.Set(HeaderReads, strconv.FormatUint(uint64(paxos.Reads), 10))
	header.Set(HeaderVersion, strconv.FormatUint(uint64(h.Version()), 10))
}

// CheckVersions takes what a peer says in the header of a stream. The error says that one of both does not read the
// cluster's version: there is to be no stream then.
func (h *Hub) CheckVersions(peer paxos.NodeID, header http.Header) error {
	reads, cluster := versionIn(header, HeaderReads), versionIn(header, HeaderVersion)
	if cluster > paxos.Reads {
		return &paxos.NewerError{What: string(peer), Version: cluster}
	}
	v := &h.versions
	if v.risen != nil && cluster > h.Version() {
		if err := v.risen(cluster); err != nil {
			return err
		}
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.reads[peer] = reads
	v.cluster = max(v.cluster, cluster)
	if reads < v.cluster {
		return &OlderError{Peer: peer, Reads: reads, Version: v.cluster}
	}
	return nil
}

func versionIn(header http.Header, name string) paxos.Number {
	n, err := strconv.ParseUint(header.Get(name), 10, 64)
	if err != nil {
		return paxos.FirstVersion
	}
	return max(paxos.Number(n), paxos.FirstVersion)
}

// OlderError says that a peer does not read the cluster's version.
type OlderError struct {
	Peer           paxos.NodeID
	Reads, Version paxos.Number
}

// Error names the release that the peer needs.
func (e *OlderError) Error() string {
	return fmt.Sprintf("the cluster has version %d, and %s reads up to version %d: "+
		"it needs release %[1]d or a later one", e.Version, e.Peer, e.Reads)
}
