package auth

import (
	"cmp"
	"crypto/x509"
	"errors"
	"io/fs"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/human"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/internal/security/certs"
)

// CertificateInfo describes one certificate in the output of the certs commands.
type CertificateInfo struct {
	File string `json:"file"`
	// Kind is "authority", "node", "operator" or "user".
	Kind string `json:"kind"`
	// Names are its owners. A node's name is ROLE/ID.
	Names     []string  `json:"names"`
	Cluster   string    `json:"cluster,omitempty"`
	Hosts     []string  `json:"hosts,omitempty"`
	Authority string    `json:"authority"`
	Ends      time.Time `json:"ends"`
	// State is "ended" or "ends soon", "" if neither.
	State string `json:"state,omitempty"`
}

func describeCertificate(file string, c *x509.Certificate, now time.Time) CertificateInfo {
	s := CertificateInfo{File: file, Kind: "user", Cluster: certs.Cluster(c), Hosts: c.DNSNames,
		Authority: c.Issuer.CommonName, Ends: c.NotAfter}
	names := certs.NamesIn(c, s.Cluster)
	switch {
	case c.IsCA:
		s.Kind, s.Names = "authority", []string{c.Subject.CommonName}
	case len(names.Nodes) > 0:
		s.Kind = "node"
		for _, n := range names.Nodes {
			s.Names = append(s.Names, string(n.Role)+"/"+string(n.ID))
		}
	case names.Operator != "":
		s.Kind, s.Names = "operator", []string{names.Operator}
	default:
		s.Names = []string{names.User}
	}
	for _, address := range c.IPAddresses {
		s.Hosts = append(s.Hosts, address.String())
	}
	switch left := c.NotAfter.Sub(now); {
	case left <= 0:
		s.State = "ended"
	case left <= diagnose.ExpiryWarning:
		s.State = "ends soon"
	}
	return s
}

func (c *certsCmd) printFiles(files []string) error {
	rows := []CertificateInfo{}
	now := time.Now()
	for _, file := range files {
		list, err := certs.Read(file)
		if err != nil {
			return c.withHint(err)
		}
		for _, cert := range list {
			rows = append(rows, describeCertificate(file, cert, now))
		}
	}
	return c.Print(rows, func(row func(...any)) {
		row("FILE", "FOR", "HOSTS", "AUTHORITY", "ENDS", "STATE")
		for _, r := range rows {
			names := make([]string, len(r.Names))
			for i, name := range r.Names {
				names[i] = human.Cell(name)
			}
			owner := r.Kind + " " + strings.Join(names, ", ")
			if r.Kind == "authority" {
				owner = "authority of " + human.Cell(cmp.Or(r.Cluster, "?"))
			}
			row(human.Cell(r.File), owner, human.Dash(human.OptionalCell(strings.Join(r.Hosts, ", "))),
				human.Cell(r.Authority),
				r.Ends.UTC().Format(time.DateOnly), human.Dash(r.State))
		}
	})
}

func certsShow(pr *cli.Printer) *cobra.Command {
	c := &certsCmd{Printer: pr}
	cmd := &cobra.Command{
		Use: "show [FILE...]", Short: "Shows the owner, authority and expiry of certificates.",
		Long:    `Without FILE it shows all in --dir. It marks those with less than 30 days left.`,
		Example: "  paxosctl certs show\n  paxosctl certs show -o json | jq -r '.[] | select(.state) | .file'",
	}
	c.addFlags(cmd, 0)
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		if len(args) > 0 {
			return c.printFiles(args)
		}
		files, err := c.directory().Files()
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return c.printFiles(append([]string{c.directory().AuthorityFile()}, files...))
	}
	return cmd
}
