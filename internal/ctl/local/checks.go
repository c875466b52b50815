package local

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"time"

	"paxos/client/api"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/cluster/local"
	"paxos/internal/ctl/cli"
	"paxos/internal/security/certs"
	"paxos/paxos"
)

// checkCertificates fails if a certificate has expired, because the nodes would run but reject each other.
func (u *upCmd) checkCertificates() error {
	files, secure := u.cluster.TLS()
	dir := u.cluster.Secrets().Directory
	authority, _, err := dir.Authorities()
	if !secure || err != nil { // starting creates missing files, and reports unreadable ones
		return nil
	}
	renew := "paxosctl certs renew --dir " + human.Quote(string(dir))
	if end := authority.Certificate.NotAfter; time.Now().After(end) {
		return exit.Errorf(exit.Failure, renew+" --authority, and then "+renew, "the authority in %s expired on %s",
			human.Cell(files.Authorities), end.UTC().Format(time.DateTime+" UTC"))
	}
	paths := []string{files.Certificate}
	for _, n := range u.cluster.Nodes() {
		paths = append(paths, dir.Certificate(string(local.ProcessOf(n.ID))))
	}
	for _, path := range paths {
		if list, err := certs.Read(path); err == nil && time.Now().After(list[0].NotAfter) {
			return exit.Errorf(exit.Failure, renew, "the certificate %s expired on %s",
				human.Cell(filepath.Clean(path)),
				list[0].NotAfter.UTC().Format(time.DateTime+" UTC"))
		}
	}
	return nil
}

// checkDisks fails if so many acceptors are blank that no proposer can lead. Call it once all nodes answer.
func (u *upCmd) checkDisks(ctx context.Context) error {
	var blank []paxos.NodeID
	acceptors := u.cluster.NodesWithRole(paxos.AcceptorRole)
	for _, n := range acceptors {
		h, err := u.cluster.Health(ctx, n.ID)
		if state, _ := api.DecodeRoleState(h.State); err == nil && state.HasStanding(paxos.Blank) {
			blank = append(blank, n.ID)
		}
		if c := h.Configuration; c != nil && len(c.ListedAcceptors()) != len(acceptors) {
			return nil // the members differ from the local acceptors, so a count proves nothing
		}
	}
	switch {
	case 2*len(blank) <= len(acceptors):
		return nil
	case cli.IsBlank(ctx, u.cluster):
		return exit.Errorf(exit.Unavailable, u.LocalCommand("start", nil)+", and then "+cli.BlankHint,
			"%s, and its directories have other files", cli.BlankSentence)
	}
	return exit.Errorf(exit.Unavailable, "put their directories back; if the directories are lost for good, run "+
		u.LocalCommand("start", nil)+", and then paxosctl recover", "the disks of %s are blank, and without them the "+
		"acceptors are not a quorum", human.List(blank))
}

func (u *upCmd) withHint(err error) error {
	var ended *local.EndedError
	switch {
	case errors.As(err, &ended) && (strings.Contains(ended.Hint, "tmpfs") || strings.Contains(ended.Hint, "overlayfs")):
		return exit.Errorf(exit.Failure, "choose a directory on a disk with --data, or use --allow-unsafe-filesystem",
			"%w", err)
	case errors.Is(err, context.DeadlineExceeded):
		return exit.Errorf(exit.Unavailable, "the nodes' logs are in "+filepath.Join(u.cluster.Dir(), "log"), "%w", err)
	}
	return err
}

// warnMuteAcceptors reports mute acceptors, which may prevent an election.
func (u *upCmd) warnMuteAcceptors(ctx context.Context) {
	for _, n := range u.cluster.NodesWithRole(paxos.AcceptorRole) {
		if h, err := u.cluster.Health(ctx, n.ID); err == nil && h.Status == "mute" {
			u.Note("        %s does not vote: %s", n.ID, h.Why)
		}
	}
}
