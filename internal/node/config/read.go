package config

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"paxos/internal/base/network"
	"paxos/paxos"
)

// These flags need special parsing.
var (
	directoryFlags = []string{"data", "learner-data"}
	keywordFlags   = []string{"log-level", "log-format", "tls-require", "roles", "tuning"} // in any letter case
)

// boolWords are the spellings of a bool that YAML and systemd accept, and Go does not.
var boolWords = map[string]string{"yes": "true", "on": "true", "no": "false", "off": "false"}

// fileAnnotation marks the flags that FileVar declares.
const fileAnnotation = "file"

// FileVar declares a flag that names a file. Its text is read by Input.File.
func FileVar(set *pflag.FlagSet, path *string, name, usage string) {
	set.StringVar(path, name, "", usage)
	set.Lookup(name).Annotations = map[string][]string{fileAnnotation: {}}
}

// EnvPrefix begins the name of every variable.
const EnvPrefix = "PAXOS_"

// EnvName is the environment variable that stands in for a flag.
func EnvName(flag string) string {
	return EnvPrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// Read completes the parsed flags from the environment, and checks the result against this host. set must be the set
// that was passed to Flags. The caller should log the warnings.
func (s *Settings) Read(set *pflag.FlagSet, n *network.Network) (warnings []string, err error) {
	r := reader{network: n}
	if err := r.readFlags(set); err != nil {
		return r.warnings, err
	}
	r.warnOfIgnored("a machine's setting, which a single "+string(s.Role)+" ignores",
		"machine", "machines", "address", "bind", "roles", "learner-data")
	if err := s.Check(); err != nil {
		return r.warnings, err
	}
	err = r.checkLoopback(s, "--listen and --advertise")
	return r.warnings, err
}

// Read is Settings.Read for a machine.
func (m *Machine) Read(set *pflag.FlagSet, n *network.Network) (warnings []string, err error) {
	r := reader{network: n}
	listGiven := set.Changed("machines")
	if err := r.readFlags(set); err != nil {
		return r.warnings, err
	}
	r.warnOfIgnored("a single node's setting, which a machine ignores: see PAXOS_MACHINE, PAXOS_BIND and "+
		"PAXOS_ADDRESS", nodeFlags...)
	if !listGiven && len(m.Machines) == 1 {
		err = checkListComplete(m.Machines[0])
	}
	if err = cmp.Or(err, m.Check()); err != nil {
		return r.warnings, err
	}
	err = r.checkLoopback(m.Nodes[0], "--address")
	return r.warnings, err
}

// ReadFlags is Read for a program that must not depend on its environment.
func (m *Machine) ReadFlags(set *pflag.FlagSet, n *network.Network) (warnings []string, err error) {
	r := reader{network: n}
	set.Visit(func(f *pflag.Flag) { err = cmp.Or(err, r.readFlag(set, f)) })
	if err = cmp.Or(err, m.Check()); err == nil {
		err = r.checkLoopback(m.Nodes[0], "--address")
	}
	return r.warnings, err
}

// reader collects the warnings of one Read.
type reader struct {
	network  *network.Network
	warnings []string
}

func (r *reader) warnf(format string, args ...any) {
	r.warnings = append(r.warnings, fmt.Sprintf(format, args...))
}

// readFlags sets every flag that was not given from its variable, and cleans the text of all.
func (r *reader) readFlags(set *pflag.FlagSet) (first error) {
	set.VisitAll(func(f *pflag.Flag) {
		_, inEnvironment := os.LookupEnv(EnvName(f.Name))
		// A variable such as PAXOS_VERSION may be set for an unrelated purpose.
		if first == nil && (f.Changed || inEnvironment) && f.Name != "help" && f.Name != "version" {
			first = r.readFlag(set, f)
		}
	})
	return first
}

// readFlag takes a flag's text from the command line or from its variable, cleans the text as the flag requires, and
// sets the flag to the result.
func (r *reader) readFlag(set *pflag.FlagSet, f *pflag.Flag) error {
	in := InputOf(f.Name, f.Value.String(), f.Changed)
	value := in.Value()
	switch {
	case f.Changed && f.Value.Type() != "string":
		return nil // pflag has read it
	case f.Value.Type() == "bool":
		value = cmp.Or(boolWords[strings.ToLower(value)], value)
	case f.Name == "address":
		value = r.ownAddress(value)
	case f.Annotations[fileAnnotation] != nil:
		value = in.File()
	case slices.Contains(directoryFlags, f.Name):
		dir, err := in.Directory()
		if err != nil {
			return err
		}
		value = dir
	case f.Name == "cluster-name" && value != in.Text:
		// Nodes of the previous release use the raw text as their gossip label. The flag keeps it, to allow an upgrade.
		if f.Changed {
			value = in.Text
		}
		r.warnf("%s is %q, and the cluster's name is %q: only nodes with the same name find each other; "+
			"--cluster-name, unlike its variable, keeps blanks and quotes", in.Source, in.Text, value)
	}
	if slices.Contains(keywordFlags, f.Name) {
		value = strings.ToLower(value)
	}
	if err := set.Set(f.Name, value); err != nil {
		return fmt.Errorf("%s=%q: %w", in.Source, in.Text, cmp.Or(errors.Unwrap(ExplainFlag(err)), err))
	}
	return nil
}

var errUnit = errors.New("write a number of bytes without a unit, such as 134217728 for 128 MiB")

// ExplainFlag adds advice to pflag's error about an invalid size. It returns other errors, and nil, unchanged.
func ExplainFlag(err error) error {
	invalid, ok := errors.AsType[*pflag.InvalidValueError](err)
	if ok && errors.Is(err, strconv.ErrSyntax) && strings.HasSuffix(invalid.GetFlag().Name, "-bytes") {
		return fmt.Errorf("--%s=%q: %w", invalid.GetFlag().Name, invalid.GetValue(), errUnit)
	}
	return err
}

// warnOfIgnored warns about each variable that is set for one of flags, which this kind of process does not have.
func (r *reader) warnOfIgnored(why string, flags ...string) {
	for _, flag := range flags {
		if Variable(EnvName(flag)) != "" {
			r.warnf("%s is %s", EnvName(flag), why)
		}
	}
}

// checkListComplete refuses a PAXOS_MACHINES of one entry if other entries seem to have become separate variables. That
// happens if an env file has one entry per line, and the first machine would then form a cluster alone. A variable is
// suspect if it has the form of an entry, and either names an IP address, has a name like the first machine's, or names
// a host that begins with its own name.
func checkListComplete(entry string) error {
	// Machines are often numbered, as m1 and m2 are. stem drops the last character.
	stem := func(name string) string { return name[:max(len(name)-1, 0)] }
	first, _, _ := strings.Cut(entry, "=")
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		name, value = Trim(name), strings.TrimRight(trimVariable(value), `,;"' \`)
		p, err := parseLocation("", name, value)
		if err != nil || paxos.CheckMachine(name) != nil || name == first || name == strings.ToUpper(name) {
			continue
		}
		if isIP(p.host) || stem(name) == stem(first) || strings.HasPrefix(p.host, name) {
			return fmt.Errorf("PAXOS_MACHINES has only %s, and %s=%s is a variable of its own: in an env file, "+
				"write the list on one line, with commas; if %s is not a machine, unset it", entry, name, value, name)
		}
	}
	return nil
}
