package ctl

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"time"

	"paxos/internal/certs"
	"paxos/internal/local"
	"paxos/paxos"
)

// checkCertificates fails if the authority or a certificate of the cluster has ended. The nodes would run, and refuse
// each other.
func (u *up) checkCertificates() error {
	files, secure := u.cluster.TLS()
	dir := u.cluster.Secrets().Directory
	signs, _, err := dir.Authorities()
	if !secure || err != nil { // the start makes what is missing, and names what it cannot read
		return nil
	}
	renew := "paxosctl certs renew --dir " + quoted(string(dir))
	if end := signs.Certificate.NotAfter; time.Now().After(end) {
		return failed(ExitError, renew+" --authority, and then "+renew, "the authority in %s has ended on %s",
			cell(files.Authorities), end.UTC().Format(time.DateTime+" UTC"))
	}
	paths := []string{files.Certificate}
	for _, n := range u.cluster.Nodes() {
		paths = append(paths, dir.Certificate(string(n.ID)))
	}
	for _, path := range paths {
		if list, err := certs.Read(path); err == nil && time.Now().After(list[0].NotAfter) {
			return failed(ExitError, renew, "the certificate %s has ended on %s", cell(filepath.Clean(path)),
				list[0].NotAfter.UTC().Format(time.DateTime+" UTC"))
		}
	}
	return nil
}

// checkDisks fails if so many acceptors are blank that no proposer can lead. All nodes must answer.
func (u *up) checkDisks(ctx context.Context) error {
	var blank []paxos.NodeID
	acceptors := u.cluster.Of(paxos.AcceptorRole)
	for _, n := range acceptors {
		var state shownState
		h, err := u.cluster.Health(ctx, n.ID)
		if err == nil && stateOf(h.State, &state) == nil && state.Standing == paxos.Blank.String() {
			blank = append(blank, n.ID)
		}
		if c := h.Configuration; c != nil && len(c.ListedAcceptors()) != len(acceptors) {
			return nil // some are no members
		}
	}
	switch {
	case 2*len(blank) <= len(acceptors):
		return nil
	case isBlank(ctx, u.cluster):
		return failed(ExitUnavailable, u.localHint("start", nil)+", and then "+blankHint,
			"%s, and its directories have other files", blankSentence)
	}
	return failed(ExitUnavailable, "put their directories back; if these are lost for good: "+
		u.localHint("start", nil)+", and then paxosctl recover", "the disks of %s are blank, and without them the "+
		"acceptors are no quorum", joined(blank))
}

// explained adds what to do where it is known.
func (u *up) explained(err error) error {
	var ended *local.EndedError
	switch {
	case errors.As(err, &ended) && (strings.Contains(ended.Hint, "tmpfs") || strings.Contains(ended.Hint, "overlayfs")):
		return failed(ExitError, "choose a directory on a disk with --data, or say --allow-unsafe-filesystem", "%w", err)
	case errors.Is(err, context.DeadlineExceeded):
		return failed(ExitUnavailable, "the nodes' logs are in "+filepath.Join(u.cluster.Dir(), "log"), "%w", err)
	}
	return err
}

// warn tells of acceptors that may not vote: without them there may never be a
// leader.
func (u *up) warn(ctx context.Context) {
	for _, n := range u.cluster.Of(paxos.AcceptorRole) {
		if h, err := u.cluster.Health(ctx, n.ID); err == nil && h.Status == "mute" {
			u.note("        %s does not vote: %s", n.ID, h.Why)
		}
	}
}
