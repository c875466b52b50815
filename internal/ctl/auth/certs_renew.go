package auth

import (
	"encoding/pem"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/newfile"
	"paxos/internal/ctl/cli"
	"paxos/internal/security/certs"
)

type renewCmd struct {
	certsCmd
	newKey, authority, forget bool
}

func certsRenew(pr *cli.Printer) *cobra.Command {
	r := &renewCmd{certsCmd: certsCmd{Printer: pr}}
	cmd := &cobra.Command{
		Use: "renew [FILE...]", Short: "Renews certificates, or replaces the authority.",
		Long: `Without FILE it renews all in --dir. Names stay the same, and so do keys, unless the authority was
replaced. Nodes reload changed files.

To replace the authority without downtime, take three steps, and distribute the changed files after
each. renew --authority adds a new authority to ca.crt. renew gives each certificate a new key, signed
by that authority; one whose key is not in --dir is only listed. renew --forget removes the old
authority from ca.crt, and nodes close the connections that rested on it. A step may be repeated.`,
		Example: `  paxosctl certs renew
  paxosctl certs renew certs/acceptor1.crt --new-key
  paxosctl certs renew --authority
  paxosctl certs renew --forget`,
	}
	r.addFlags(cmd, 0)
	cmd.Flags().IntVar(&r.days, "days", 0,
		"validity in days (default: as before, but for nodes as long as the authority; 3650 for an authority)")
	cmd.Flags().BoolVar(&r.newKey, "new-key", false, "make new keys, also for certificates whose keys are elsewhere")
	cmd.Flags().BoolVar(&r.authority, "authority", false, "make a new authority, and keep the old one in ca.crt")
	cmd.Flags().BoolVar(&r.forget, "forget", false, "remove old authorities from ca.crt")
	cli.Exclusive(cmd, "authority", "forget", "new-key")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case (r.authority || r.forget) && len(args) > 0:
			return exit.Usagef("%s: %q cannot be combined with --authority or --forget", cmd.CommandPath(), args[0])
		case r.forget:
			return r.forgetOld()
		case !cmd.Flags().Changed("days") && r.authority:
			r.days = authorityDays
		case !cmd.Flags().Changed("days"):
			return r.renew(args, 0)
		}
		valid, err := r.validity()
		switch {
		case err != nil:
			return err
		case r.authority:
			return r.replaceAuthority(valid)
		}
		return r.renew(args, valid)
	}
	return cmd
}

func (r *renewCmd) replaceAuthority(valid time.Duration) error {
	// A further authority would sign for callers and nodes that were given ca.crt before it existed.
	isRepeated, err := r.directory().AwaitsRenewals()
	if err == nil && !isRepeated {
		_, err = r.directory().Replace(valid)
	}
	if err != nil {
		return r.withHint(err)
	}
	if err := r.printFiles([]string{r.directory().AuthorityFile()}); err != nil {
		return err
	}
	if isRepeated {
		r.Note("\nthe new authority exists already, and has signed nothing yet; nothing was changed")
	}
	r.Note("\nNext: give %s to every node and client, and then %s", human.Cell(r.directory().AuthorityFile()),
		r.commandLine("renew"))
	return nil
}

func (r *renewCmd) forgetOld() error {
	removed, err := r.directory().Forget()
	if err != nil {
		return r.withHint(err)
	}
	if err := r.printFiles([]string{r.directory().AuthorityFile()}); err != nil {
		return err
	}
	if len(removed) == 0 {
		r.Note("\nno other authority was there; nothing was changed")
		return nil
	}
	r.Note("\nNext: give %s to every node and client; until then they trust the old authority too",
		human.Cell(r.directory().AuthorityFile()))
	return nil
}

// renew renews the files, or all certificates if none is named. If valid is 0, each keeps its lifetime.
func (r *renewCmd) renew(files []string, valid time.Duration) error {
	_, trusted, err := r.directory().Authorities()
	if err != nil {
		return r.withHint(err)
	}
	all := len(files) == 0
	if all {
		if files, err = r.directory().Files(); err != nil {
			return err
		}
	}
	var renewed, keyless []string
	for _, file := range files {
		switch err := r.renewFile(file, valid); {
		case err == nil:
			renewed = append(renewed, file)
		case all && errors.Is(err, certs.ErrForeign):
			r.Note("%v: it stays as it is", err)
		case all && errors.Is(err, certs.ErrKeyElsewhere):
			keyless = append(keyless, file)
		default:
			return r.withHint(err)
		}
	}
	const notSigned = "the new authority has not signed these certificates, because their keys are elsewhere: %s"
	switch {
	case len(renewed) == 0 && len(keyless) > 0:
		return exit.Errorf(exit.Conflict, r.keyElsewhereHint(), notSigned, listFiles(keyless))
	case len(renewed) == 0:
		return exit.Errorf(exit.NotFound, "to create certificates, run "+r.commandLine("node"),
			"there is no certificate in %s to renew", human.Cell(r.dir))
	}
	if err := r.printFiles(renewed); err != nil {
		return err
	}
	if len(keyless) > 0 {
		r.Warn("\n"+notSigned+"\n%s", listFiles(keyless), r.keyElsewhereHint())
	}
	next := "give the files to their owners"
	if len(keyless) > 0 {
		next = "give each certificate and its key to their owner, and renew or delete those that were not signed"
	} else if len(trusted) > 1 {
		next = "give each certificate and its key to their owner, and then " + r.commandLine("renew", "--forget")
	}
	r.Note("\nNext: %s", next)
	return nil
}

// renewFile renews one certificate. If --new-key replaces a user's key, the old key stays valid, so renewFile keeps a
// copy of the old certificate, by which it can be revoked.
func (r *renewCmd) renewFile(file string, valid time.Duration) error {
	old, err := certs.Read(file)
	if err == nil {
		_, err = r.directory().Renew(file, valid, r.newKey)
	}
	if err != nil || !r.newKey {
		return err
	}
	names := certs.NamesIn(old[0], "")
	if names.User == "" {
		return nil
	}
	kept := fmt.Sprintf("%s.%x.replaced", file, names.Stamp.Key[:4])
	r.Warn("the old key of %s stays valid, unless it is revoked: paxosctl certs revoke %s", human.Cell(names.User),
		human.Quote(kept))
	return newfile.Write(kept, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: old[0].Raw}), 0o644)
}
