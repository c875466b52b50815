package auth

import (
	"crypto/x509"
	"net"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/node/config"
	"paxos/internal/security/certs"
	"paxos/paxos"
)

func certsMachine(pr *cli.Printer) *cobra.Command {
	c := &certsCmd{Printer: pr}
	var hosts []string
	cmd := &cobra.Command{
		Use: "machine NAME[=HOST]...", Short: "Makes one certificate and key for all nodes of each machine.",
		Long: `It takes the list of --machines as it is. The certificate is valid for the machine's HOST, localhost,
127.0.0.1, ::1 and each --host.`,
		Example: "  paxosctl certs machine m1=10.0.0.1,m2=10.0.0.2,m3=10.0.0.3\n" +
			"  paxosctl certs machine m4 --host paxos.example.org",
	}
	c.addFlags(cmd, maxDays)
	c.ifMissingFlag(cmd)
	c.clusterFlag(cmd, "the cluster's name (default: the authority's)")
	cmd.Flags().StringSliceVar(&hosts, "host", nil, "further DNS names and addresses of all machines, comma separated")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		entries := splitMachines(args)
		if len(entries) == 0 {
			return exit.Usagef("%s: which machines?", cmd.CommandPath())
		}
		cluster, err := c.clusterName()
		if err != nil {
			return err
		}
		names, templates, err := machineTemplates(cluster, entries, hosts)
		if err != nil {
			return err
		}
		if err := c.issue(names, templates); err != nil {
			return err
		}
		d := c.directory()
		c.Note("\nNext: start each machine with a --gossip-key-file and its own files: --tls-ca %s --tls-cert %s "+
			"--tls-key %s", human.Quote(d.AuthorityFile()), human.Quote(d.Certificate(names[0])),
			human.Quote(d.Key(names[0])))
		return nil
	}
	return cmd
}

// splitMachines returns the entries of arguments that may each be a list of machines.
func splitMachines(lists []string) (entries []string) {
	for _, list := range lists {
		entries = append(entries, config.SplitList(list)...)
	}
	return entries
}

// machineTemplates returns the name and the certificate template of each machine.
func machineTemplates(cluster string, entries, hosts []string) (names []string, list []*x509.Certificate, _ error) {
	for _, entry := range entries {
		name, template, err := machineTemplate(cluster, entry, hosts)
		switch {
		case err != nil:
			return nil, nil, exit.Usagef("%w", err)
		case slices.Contains(names, name):
			return nil, nil, exit.Usagef("%q is named twice", name)
		case strings.EqualFold(name, "ca"), strings.EqualFold(name, gossipName):
			return nil, nil, exit.Usagef("a machine cannot be named %s, because %s.key is another key", name, name)
		}
		names, list = append(names, name), append(list, template)
	}
	return names, list, nil
}

// machineTemplate reads NAME, NAME=HOST or NAME=HOST:PORT.
func machineTemplate(cluster, entry string, hosts []string) (name string, _ *x509.Certificate, err error) {
	name, host, hasHost := strings.Cut(entry, "=")
	if err := paxos.CheckMachine(name); err != nil {
		return name, nil, err
	}
	hosts = slices.Concat(certs.LocalHosts, hosts)
	if bare, _, err := net.SplitHostPort(host); err == nil {
		host = bare
	}
	if hasHost {
		hosts = paxos.Union(hosts, []string{strings.Trim(host, "[]")})
	}
	template, err := certs.ForNodes(cluster, certs.OfMachine(name), hosts)
	return name, template, err
}
