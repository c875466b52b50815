package auth

import (
	"archive/tar"
	"bytes"
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/gossip"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/newfile"
	"paxos/internal/ctl/cli"
	"paxos/internal/node/config"
	"paxos/internal/security/certs"
)

const (
	gossipName   = "gossip"
	operatorName = "admin"
	// initialMachinesFile records the names of the machines that the cluster began with.
	initialMachinesFile = "first-machines"
	// addedMachinesFile records the machines of --added, as NAME=HOST, for later runs.
	addedMachinesFile = "added-machines"
	minMachines       = 3 // the fewest that tolerate a failure
	// The installed service reads a machine's files from installedDir, as a member of installedGroup.
	installedDir   = "/etc/paxos"
	installedGroup = "paxos"
)

// clusterCmd implements paxosctl certs cluster.
type clusterCmd struct {
	certsCmd
	initial, added []string // machines, as NAME=HOST
	hosts          []string
}

func certsCluster(pr *cli.Printer) *cobra.Command {
	c := &clusterCmd{certsCmd: certsCmd{Printer: pr, ifMissing: true,
		yearLimitedName: certBaseName("operator", operatorName)}}
	cmd := &cobra.Command{
		Use: "cluster NAME=HOST...", Short: "Makes all keys, certificates and settings that a list of machines needs.",
		Long: `It makes an authority, a gossip key, and certificates for each machine and for the operator admin, and
keeps those that exist. NAME.tar has a machine's files and settings, and the certificate of the
operator backup if there is one: unpack it in /etc/paxos there. operator.env points paxosctl at the
cluster. The operator's certificate lasts a year, and paxosctl renews it when needed. After "certs renew",
run this command again to update the archives. The machines of --added are kept in the file
added-machines: delete a line there to forget one.`,
		Example: "  paxosctl certs cluster m1=10.0.0.1,m2=10.0.0.2,m3=10.0.0.3",
	}
	c.addFlags(cmd, maxDays)
	c.clusterFlag(cmd, `the cluster's name (default: the authority's, or "`+certs.DefaultCluster+`")`)
	cmd.Flags().StringSliceVar(&c.hosts, "host", nil, "further names and addresses of all machines, comma separated")
	cmd.Flags().StringSliceVar(&c.added, "added", nil, "machines that join later, as NAME=HOST; they are remembered")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if c.initial, c.added = splitMachines(args), splitMachines(c.added); len(c.initial) == 0 {
			return exit.Usagef("%s: which machines?", cmd.CommandPath())
		}
		return c.withHint(c.run())
	}
	return cmd
}

func (c *clusterCmd) run() (err error) {
	if err := c.recallAdded(); err != nil {
		return err
	}
	entries, d := slices.Concat(c.initial, c.added), c.directory()
	isNew := d.CheckMissing("ca") == nil
	if isNew && len(c.added) == 0 { // a machine that joins needs the cluster's own authority
		c.cluster = cmp.Or(c.cluster, certs.DefaultCluster)
	} else if c.cluster, err = c.clusterName(); err != nil {
		return err
	}
	endpoints, listErr := config.Endpoints(entries)
	if listErr != nil && len(c.added) > 0 {
		return exit.Errorf(exit.Usage, "to forget a machine that was added earlier, delete its line in "+
			human.Cell(filepath.Join(c.dir, addedMachinesFile)), "the machines would refuse this list: %w", listErr)
	} else if listErr != nil {
		return exit.Usagef("the machines would refuse this list: %w", listErr)
	}
	operator, nameErr := certs.ForOperator(c.cluster, operatorName)
	if err := cmp.Or(certs.CheckName("cluster", c.cluster), nameErr); err != nil {
		return exit.Usagef("%w", err)
	}
	names, templates, err := machineTemplates(c.cluster, entries, c.hosts)
	if _, daysErr := c.validity(); err != nil || daysErr != nil {
		return cmp.Or(err, daysErr)
	}
	packed := slices.Concat(names, c.sharedCertificates())
	if err := cmp.Or(c.checkExisting(names, templates), c.checkKeys(packed), c.checkInitialMachines()); err != nil {
		return err
	}
	if isNew {
		if _, err := d.Init(c.cluster, authorityDays*day); err != nil {
			return err
		}
	}
	if _, err = os.Lstat(d.Key(gossipName)); errors.Is(err, fs.ErrNotExist) {
		err = newfile.Write(d.Key(gossipName), []byte(gossip.NewKey()), 0o600)
	}
	if err != nil {
		return err
	}
	if err := c.issue(append(names, certBaseName("operator", operatorName)), append(templates, operator)); err != nil {
		return err
	}
	if err := c.writeSettings(entries, endpoints); err != nil {
		return err
	}
	return c.noteNextSteps(len(entries), packed)
}

// sharedCertificates returns the names of the certificates that every machine's archive has besides its own. The
// backup's follower may run on any machine, and a machine's own key gives full access already.
func (c *clusterCmd) sharedCertificates() []string {
	d, name := c.directory(), certBaseName("operator", backupOperator)
	for _, path := range []string{d.Certificate(name), d.Key(name)} {
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			return nil
		}
	}
	return []string{name}
}

func (c *clusterCmd) writeSettings(entries, endpoints []string) error {
	err := newfile.Write(filepath.Join(c.dir, initialMachinesFile), []byte(strings.Join(c.initialNames(), " ")+"\n"),
		0o600)
	if len(c.added) > 0 {
		added := []byte(strings.Join(c.added, "\n") + "\n")
		err = cmp.Or(err, newfile.Write(filepath.Join(c.dir, addedMachinesFile), added, 0o600))
	}
	for _, entry := range entries {
		err = cmp.Or(err, c.writeArchive(entry))
	}
	return cmp.Or(err, c.writeOperatorEnv(endpoints))
}

// noteNextSteps says what is left to do. packed names the certificates in the archives.
func (c *clusterCmd) noteNextSteps(machines int, packed []string) error {
	others, err := c.directory().Files()
	if err != nil {
		return err
	}
	for _, name := range append(packed, certBaseName("operator", operatorName)) {
		others = slices.DeleteFunc(others, func(path string) bool { return path == c.directory().Certificate(name) })
	}
	if len(others) > 0 {
		c.Note("\nNo archive has these certificates, so give their files to their owners yourself: %s",
			listFiles(others))
	}
	if machines < minMachines {
		c.Note("\nFewer than %d machines tolerate no failure", minMachines)
	}
	c.Note("\nKeep %s safe: its keys allow everything\nNext: unpack NAME.tar in %s on each machine, and start the "+
		"service paxos there\nThen, for a new cluster: . %s && paxosctl init", human.Cell(c.dir), installedDir,
		human.Quote(filepath.Join(c.dir, "operator.env")))
	return nil
}

// recallAdded puts the added machines of earlier runs before those of --added, which may give them new addresses. A
// certificate is moved away when the address changes, so a new one is never made for a remembered address.
func (c *clusterCmd) recallAdded() error {
	path := filepath.Join(c.dir, addedMachinesFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	isNamed := func(earlier string) bool {
		name, _, _ := strings.Cut(earlier, "=")
		return slices.ContainsFunc(slices.Concat(c.initial, c.added),
			func(entry string) bool { return strings.HasPrefix(entry, name+"=") })
	}
	recalled := slices.DeleteFunc(strings.Fields(string(text)), isNamed)
	for _, entry := range recalled {
		name, _, _ := strings.Cut(entry, "=")
		_, err := os.Stat(c.directory().Certificate(name)) // #nosec G703 -- the operator named the machine
		if errors.Is(err, fs.ErrNotExist) {
			return exit.Errorf(exit.Conflict, "nothing was changed; give its present address, as in --added "+
				human.Cell(entry)+", or delete its line in "+human.Cell(path),
				"the added machine %s needs a new certificate", human.Cell(name))
		}
	}
	c.added = append(recalled, c.added...)
	return err
}

// checkInitialMachines fails if the initial machines differ from those of an earlier run. Their addresses may change.
func (c *clusterCmd) checkInitialMachines() error {
	path := filepath.Join(c.dir, initialMachinesFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if earlier := strings.Fields(string(text)); err == nil && !slices.Equal(earlier, c.initialNames()) {
		return exit.Errorf(exit.Conflict, "nothing was changed; name further machines with --added, or use another "+
			"--dir for another cluster", "%s says that the cluster began with %q", human.Cell(path), earlier)
	}
	return err
}

func (c *clusterCmd) initialNames() (names []string) {
	for _, entry := range c.initial {
		name, _, _ := strings.Cut(entry, "=")
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// checkExisting fails if an existing certificate is unusable for its machine, or if the gossip key is missing.
func (c *clusterCmd) checkExisting(names []string, templates []*x509.Certificate) error {
	for i, name := range names {
		path := c.directory().Certificate(name)
		existing, err := certs.Read(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return err
		}
		if _, err := os.Stat(c.directory().Key(gossipName)); err != nil {
			return exit.Errorf(exit.Conflict, "nothing was changed; copy the machines' gossip key there",
				"%s exists, but %s does not", human.Cell(path), human.Cell(c.directory().Key(gossipName)))
		}
		if err := c.verify(existing[0], templates[i]); err != nil {
			return exit.Errorf(exit.Conflict, "nothing was changed; move that file away to get a new certificate",
				"%s exists, and cannot be used: %w", human.Cell(path), err)
		}
	}
	return nil
}

// checkKeys fails if one of the named certificates exists and does not match its key, as after an interrupted renewal.
// No program could start with such files.
func (c *clusterCmd) checkKeys(names []string) error {
	for _, name := range names {
		path := c.directory().Certificate(name)
		chain, err := certs.Read(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return err
		}
		if _, err := certs.WithKey(chain, c.directory().Key(name)); err != nil {
			return exit.Errorf(exit.Conflict, "nothing was changed; "+c.commandLine("renew", human.Quote(path),
				"--new-key")+" makes a matching pair", "%s cannot be used: %w", human.Cell(path), err)
		}
	}
	return nil
}

// verify checks that a certificate is trusted today, for all hosts of the template.
func (c *clusterCmd) verify(certificate, template *x509.Certificate) error {
	_, trusted, err := c.directory().Authorities()
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	for _, authority := range trusted {
		roots.AddCert(authority)
	}
	_, err = certificate.Verify(x509.VerifyOptions{Roots: roots})
	for _, name := range template.DNSNames {
		err = cmp.Or(err, certificate.VerifyHostname(name))
	}
	for _, ip := range template.IPAddresses {
		err = cmp.Or(err, certificate.VerifyHostname(ip.String()))
	}
	return err
}

// writeArchive writes NAME.tar for the machine NAME=HOST.
func (c *clusterCmd) writeArchive(entry string) (err error) {
	name, address, _ := strings.Cut(entry, "=")
	d, files := c.directory(), map[string][]byte{}
	settings := map[string]string{"machine": name, "address": address, "machines": strings.Join(c.initial, ","),
		"cluster-name": c.cluster}
	for flag, path := range map[string]string{"tls-ca": d.AuthorityFile(), "tls-cert": d.Certificate(name),
		"tls-key": d.Key(name), "gossip-key-file": d.Key(gossipName)} {
		settings[flag] = installedDir + "/" + filepath.Base(path)
		if files[filepath.Base(path)], err = os.ReadFile(path); err != nil {
			return err
		}
	}
	for _, shared := range c.sharedCertificates() {
		for _, path := range []string{d.Certificate(shared), d.Key(shared)} {
			if files[filepath.Base(path)], err = os.ReadFile(path); err != nil {
				return err
			}
		}
	}
	files["machine.env"] = formatEnvFile("", settings)
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, file := range slices.Sorted(maps.Keys(files)) {
		header := tar.Header{Name: file, Size: int64(len(files[file])), Mode: 0o640, Uname: "root",
			Gname: installedGroup, ModTime: time.Now().Truncate(time.Second)}
		if err := w.WriteHeader(&header); err != nil {
			return err
		}
		if _, err := w.Write(files[file]); err != nil {
			return err
		}
	}
	if err := w.Close(); err != nil {
		return err
	}
	return newfile.Write(filepath.Join(c.dir, name+".tar"), archive.Bytes(), 0o600)
}

func (c *clusterCmd) writeOperatorEnv(endpoints []string) error {
	dir, err := filepath.Abs(c.dir)
	if err != nil {
		return err
	}
	d, name := certs.Directory(dir), certBaseName("operator", operatorName)
	settings := map[string]string{"endpoints": strings.Join(endpoints, ","), "tls-ca": d.AuthorityFile(),
		"tls-cert": d.Certificate(name), "tls-key": d.Key(name)}
	return newfile.Write(filepath.Join(dir, "operator.env"), formatEnvFile("export ", settings), 0o600)
}

// formatEnvFile returns one line for each flag, which sets its environment variable in a shell or in systemd.
func formatEnvFile(prefix string, flags map[string]string) []byte {
	text := []byte("# Written by paxosctl certs cluster.\n")
	for _, flag := range slices.Sorted(maps.Keys(flags)) {
		text = fmt.Appendf(text, "%s%s=%s\n", prefix, config.EnvName(flag), human.Quote(flags[flag]))
	}
	return text
}
