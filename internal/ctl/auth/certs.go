package auth

import (
	"cmp"
	"crypto/x509"
	"errors"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/security/certs"
	"paxos/paxos"
)

const (
	day             = 24 * time.Hour
	defaultCerts    = "certs"
	authorityDays   = 3650
	certificateDays = 365 // for users and operators
	maxDays         = 36500
)

// certsCmd holds the flags and helpers that the subcommands of certs share.
type certsCmd struct {
	*cli.Printer
	dir     string
	cluster string
	days    int
	// ifMissing keeps a certificate that exists, instead of refusing the command.
	ifMissing bool
	// yearLimitedName is the name of one certificate that lasts at most certificateDays, whatever --days says. The
	// command certs cluster sets it to the operator's certificate, which it issues together with those of the machines.
	yearLimitedName string
}

// Certs returns the command certs.
func Certs(env *cli.Env) *cobra.Command {
	pr := &env.Printer
	return cli.Group(&cobra.Command{
		Use: "certs", Short: "Makes the certificates of nodes, users and operators.",
		Long: `In their directory, ca.crt is the authority, which everybody needs. ca.key signs, and must stay
there. NAME.crt and NAME.key go to their owner. revoke ends a user's certificate. To end that of an
operator or a node, replace the authority (renew --authority).`,
		Example: `  paxosctl certs init
  paxosctl certs node proposer1 acceptor1 learner1 client1 --host paxos.example.org
  paxosctl certs operator alice
  paxosctl certs show`,
	}, certsCluster(pr), certsInit(pr), certsNode(pr), certsMachine(pr), certsUser(pr), certsOperator(pr),
		certsRenew(pr), certsRevoke(env), certsShow(pr))
}

// addFlags adds the shared flags. days is the default of --days, or 0 to omit the flag. With maxDays, a certificate
// lasts as long as the authority by default, and the help says so instead of showing the number.
func (c *certsCmd) addFlags(cmd *cobra.Command, days int) {
	cmd.Flags().StringVar(&c.dir, "dir", defaultCerts, "directory of the certificates")
	_ = cmd.MarkFlagDirname("dir")
	if days == maxDays {
		cmd.Flags().IntVar(&c.days, "days", days, "validity in days (default: as long as the authority)")
		cmd.Flags().Lookup("days").DefValue = "0"
	} else if days > 0 {
		cmd.Flags().IntVar(&c.days, "days", days, "validity in days, limited by the authority's")
	}
	c.OutputFlag(cmd)
}

func (c *certsCmd) clusterFlag(cmd *cobra.Command, usage string) {
	cmd.Flags().StringVar(&c.cluster, "cluster", "", usage)
}

func (c *certsCmd) ifMissingFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&c.ifMissing, "if-missing", false, "keep a certificate that exists, instead of failing")
}

func (c *certsCmd) validity() (time.Duration, error) {
	if c.days < 1 || c.days > maxDays {
		return 0, exit.Usagef("--days %d is not between 1 and %d", c.days, maxDays)
	}
	return time.Duration(c.days) * day, nil
}

func (c *certsCmd) directory() certs.Directory { return certs.Directory(c.dir) }

// commandLine returns a "paxosctl certs" command for a hint, with --dir if that is not the default.
func (c *certsCmd) commandLine(words ...string) string {
	if c.dir != defaultCerts {
		words = append(words, "--dir", human.Quote(c.dir))
	}
	return "paxosctl certs " + strings.Join(words, " ")
}

// withHint maps an error of package certs to an exit code and a hint.
func (c *certsCmd) withHint(err error) error {
	var missing *fs.PathError
	switch {
	case err == nil, errors.As(err, new(*exit.Error)):
		return err
	case errors.Is(err, fs.ErrNotExist) && errors.As(err, &missing):
		switch missing.Path {
		case c.directory().AuthorityFile():
			return exit.Errorf(exit.NotFound,
				c.commandLine("init")+" makes one; --dir names an existing one, such as a "+
					"local cluster's in paxos-data/certs", "there is no authority in %s", human.Cell(c.dir))
		case c.directory().Key("ca"):
			return exit.Errorf(exit.NotFound, "run this command where the authority's key is kept",
				"%s is missing, so nothing can be signed", human.Cell(missing.Path))
		}
		return exit.Errorf(exit.NotFound, "", "there is no file %s", human.Cell(missing.Path))
	case errors.Is(err, certs.ErrExists) && strings.Contains(err.Error(), strconv.Quote(c.directory().AuthorityFile())):
		return exit.Errorf(exit.Conflict,
			"nothing was changed; "+c.commandLine("renew", "--authority")+" replaces an authority",
			"%w", err)
	case errors.Is(err, certs.ErrExists):
		return exit.Errorf(exit.Conflict, "nothing was changed; "+c.commandLine("renew")+" renews certificates; for a "+
			"new holder, run "+c.commandLine("renew", "--new-key", "FILE"), "%w", err)
	case errors.Is(err, certs.ErrNoLeaf):
		return exit.Errorf(exit.Usage, c.commandLine("renew", "--authority")+" replaces it", "%w", err)
	case errors.Is(err, certs.ErrNeeded):
		return exit.Errorf(exit.Conflict, "nothing was changed; first "+c.commandLine("renew"), "%w", err)
	case errors.Is(err, certs.ErrKeyElsewhere):
		return exit.Errorf(exit.Conflict, c.keyElsewhereHint(), "%w", err)
	case errors.Is(err, certs.ErrNotPEM):
		return exit.Errorf(exit.Usage, "put back a good copy of that file, or move it out of "+human.Cell(c.dir),
			"%w", err)
	case errors.Is(err, certs.ErrForeign):
		return exit.Errorf(exit.Usage, c.commandLine("show")+" lists the certificates", "%w", err)
	}
	return err
}

func (c *certsCmd) keyElsewhereHint() string {
	return c.commandLine("renew", "--new-key", "FILE") + " makes a new key here, for you to give to the owner; " +
		"delete the file of a certificate that shall end"
}

// listFiles returns paths for a message.
func listFiles(paths []string) string {
	cells := make([]string, len(paths))
	for i, path := range paths {
		cells[i] = human.Cell(path)
	}
	return strings.Join(cells, ", ")
}

func certsInit(pr *cli.Printer) *cobra.Command {
	c := &certsCmd{Printer: pr}
	cmd := &cobra.Command{
		Use: "init", Short: "Makes the authority that signs all certificates of a cluster.", Args: cli.ExactArgs(),
		Long:    `It writes ca.crt and ca.key, and never overwrites them.`,
		Example: "  paxosctl certs init\n  paxosctl certs init --dir /etc/paxos/certs --cluster blue",
	}
	c.addFlags(cmd, authorityDays)
	c.clusterFlag(cmd, `the cluster's name, as --cluster-name of its nodes says (default "`+certs.DefaultCluster+`")`)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		valid, err := c.validity()
		if err != nil {
			return err
		}
		name := certs.DefaultCluster
		if cmd.Flags().Changed("cluster") {
			name = c.cluster
		}
		if err := certs.CheckName("cluster", name); err != nil {
			return exit.Usagef("%w", err)
		}
		if _, err := c.directory().Init(name, valid); err != nil {
			return c.withHint(err)
		}
		if err := c.printFiles([]string{c.directory().AuthorityFile()}); err != nil {
			return err
		}
		c.Note("\n%s signs for the cluster: keep it safe, because its holder can impersonate anyone\nNext: %s",
			human.Cell(c.directory().Key("ca")),
			c.commandLine("node", "proposer1", "acceptor1", "…"))
		return nil
	}
	return cmd
}

// clusterName returns the cluster's name from the authority, --cluster or the default. It fails if the first two
// differ.
func (c *certsCmd) clusterName() (string, error) {
	authority, _, err := c.directory().Authorities()
	if err != nil {
		return "", c.withHint(err)
	}
	inAuthority := certs.Cluster(authority.Certificate)
	if inAuthority != "" && c.cluster != "" && c.cluster != inAuthority {
		return "", exit.Errorf(exit.Usage, "another cluster has its own authority, in another --dir",
			"the authority in %s is for the cluster %s, not %s",
			human.Cell(c.dir), human.Cell(inAuthority), human.Cell(c.cluster))
	}
	return cmp.Or(inAuthority, c.cluster, certs.DefaultCluster), nil
}

// issue issues a certificate for each name. If one already exists, it issues none, unless ifMissing is set.
func (c *certsCmd) issue(names []string, templates []*x509.Certificate) error {
	valid, err := c.validity()
	if err != nil {
		return err
	}
	isKept := func(err error) bool { return c.ifMissing && errors.Is(err, certs.ErrExists) }
	var files []string
	for _, name := range names {
		if err := c.directory().CheckMissing(name); err != nil && !isKept(err) {
			return c.withHint(err)
		}
		files = append(files, c.directory().Certificate(name))
	}
	for i, name := range names {
		lifetime := valid
		if name == c.yearLimitedName {
			lifetime = min(valid, certificateDays*day)
		}
		if _, err := c.directory().Issue(name, templates[i], lifetime); err != nil && !isKept(err) {
			return c.withHint(err)
		}
	}
	return c.printFiles(files)
}

// parseNodes parses ROLE/ID, or an id that begins with its role.
func parseNodes(words []string) ([]certs.Node, error) {
	var list []certs.Node
	for _, word := range words {
		role, id, hasRole := strings.Cut(word, "/")
		if !hasRole {
			id = word
			i := slices.IndexFunc(certs.Roles, func(r paxos.RoleName) bool {
				return strings.HasPrefix(word, string(r))
			})
			if i < 0 {
				return nil, exit.Errorf(exit.Usage, "name the role, as in client/"+human.Quote(word)+
					"; the roles are proposer, acceptor, learner and client", "%q does not begin with its role", word)
			}
			role = string(certs.Roles[i])
		}
		n := certs.Node{Role: paxos.RoleName(role), ID: paxos.NodeID(id)}
		if slices.Contains(list, n) {
			return nil, exit.Usagef("%q is named twice", word)
		}
		list = append(list, n)
	}
	return list, nil
}

func certsNode(pr *cli.Printer) *cobra.Command {
	c := &certsCmd{Printer: pr}
	var hosts []string
	var shared string
	cmd := &cobra.Command{
		Use: "node ROLE/ID...", Short: "Makes a certificate and a key for each node.",
		Long: `Omit ROLE/ if the id begins with the role, as acceptor1 does. Nodes, the Go client and paxosctl
identify a node by role and id. Other programs check the host name. The certificate is valid for
localhost, 127.0.0.1, ::1 and each --host.`,
		Example: `  paxosctl certs node acceptor1 acceptor2 acceptor3
  paxosctl certs node client/gate --host paxos.example.org,10.0.0.7
  paxosctl certs node acceptor1 learner1 --shared machine1`,
	}
	c.addFlags(cmd, maxDays)
	c.clusterFlag(cmd, "the cluster's name (default: the authority's)")
	cmd.Flags().StringSliceVar(&hosts, "host", nil,
		"DNS names and addresses at which users reach the nodes, comma separated")
	cmd.Flags().StringVar(&shared, "shared", "", "make one certificate for all these nodes, under this name")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return exit.Usagef("%s: which nodes?", cmd.CommandPath())
		}
		nodes, err := parseNodes(args)
		if err != nil {
			return err
		}
		if paxos.CheckNodeID(paxos.NodeID(shared)) != nil && cmd.Flags().Changed("shared") {
			return exit.Usagef("--shared %q is not a valid file name: only letters, digits and hyphens are allowed",
				shared)
		}
		cluster, err := c.clusterName()
		if err != nil {
			return err
		}
		groups := slices.Collect(slices.Chunk(nodes, 1))
		if shared != "" {
			groups = [][]certs.Node{nodes}
		}
		var names []string
		var templates []*x509.Certificate
		for _, group := range groups {
			template, err := certs.ForNodes(cluster, group, append(slices.Clone(certs.LocalHosts), hosts...))
			if err != nil {
				return exit.Usagef("%w", err)
			}
			names, templates = append(names, cmp.Or(shared, string(group[0].ID))), append(templates, template)
		}
		if err := c.issue(names, templates); err != nil {
			return err
		}
		c.Note("\nNext: start each node with a --gossip-key-file and its own files: --tls-ca %s --tls-cert %s "+
			"--tls-key %s",
			human.Quote(c.directory().AuthorityFile()),
			human.Quote(c.directory().Certificate(names[0])), human.Quote(c.directory().Key(names[0])))
		return nil
	}
	return cmd
}
