package replica

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/pflag"

	"paxos/internal/base/network"
	"paxos/internal/node/config"
	"paxos/paxos"
)

// Config identifies and configures a replica. Name and Dir are required, and either Members, or Address and Join. No
// environment variable changes it.
type Config struct {
	// Name identifies this replica, and must never change.
	Name string
	// Members lists the replicas that the cluster began with, as NAME=HOST or NAME=HOST:PORT, separated by commas. It
	// is the same at all replicas, and stays so when members change. A replica listens on PORT (default 6001), on the
	// three ports 1000, 2000 and 3000 below it, and gossips 10000 above it.
	Members string
	// Dir is the data directory, on a real disk. Open creates it.
	Dir string

	// Address is the HOST or HOST:PORT of a replica that is not in Members. [Replica.AddMember] makes it a member.
	Address string
	// Join has the HOST or HOST:PORT of running replicas, separated by commas. One is enough, and it need not run once
	// Dir knows the members. A replica that is alone in Members creates a cluster by itself, unless it has Join. So
	// once its cluster has grown, that replica must always be opened with Join.
	Join string
	// Reader makes a replica that has the state and accepts all calls, but neither votes nor orders commands. It must
	// not be in Members. Readers do not raise the number of failures that the cluster survives, and no quorum waits for
	// them.
	Reader bool
	// TLSCert, TLSKey and TLSAuthority are PEM files, as paxosctl certs writes them for a machine. With them only nodes
	// and operators of the cluster can send messages or read the state. GossipKey is a file that protects gossip.
	TLSCert, TLSKey, TLSAuthority, GossipKey string
	// Insecure lets the replica open without these four files, although other hosts can reach it. Anybody who reaches
	// a port can then read and change the state.
	Insecure bool
	// KeyLife is how long [Replica.ProposeOnce] remembers a key: at least a second, and by default 24 hours. Give all
	// replicas the same value, because the value sent with the latest key applies to all keys.
	KeyLife time.Duration
	// Log receives warnings and errors. The default is standard error.
	Log io.Writer
	// Flags are further settings of a machine, such as "--heal-after=10s" (docs/reference/settings.md).
	Flags []string
}

// programFlags are the flags of a machine that would do nothing here, or would break the replica.
var programFlags = []string{"tuning", "roles"}

// fieldNames translates an error about a flag into one about the field that stands for it.
var fieldNames = strings.NewReplacer("--machines", "Config.Members", "--machine", "Config.Name",
	"--data", "Config.Dir", "--address", "Config.Address", "--tls-cert", "Config.TLSCert", "--tls-key", "Config.TLSKey",
	"--tls-ca", "Config.TLSAuthority")

// settings returns the checked settings of the machine that runs the replica, and warnings for the log.
func (c *Config) settings(n *network.Network) (m *config.Machine, warnings []string, err error) {
	if c.KeyLife != 0 && c.KeyLife < time.Second {
		return nil, nil, fmt.Errorf("Config.KeyLife: %v is less than a second", c.KeyLife)
	}
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	set.SetOutput(io.Discard)
	m = config.MachineFlags(set)
	flags := []string{"--log-level=warn", "--tuning=none", "--machine=" + c.Name, "--machines=" + c.Members,
		"--data=" + c.Dir, "--address=" + c.Address, "--tls-cert=" + c.TLSCert, "--tls-key=" + c.TLSKey,
		"--tls-ca=" + c.TLSAuthority, "--gossip-key-file=" + c.GossipKey}
	if c.Insecure {
		flags = append(flags, "--insecure")
	}
	if c.Reader {
		flags = append(flags, "--roles=learner,client")
	}
	m.JoinAt = strings.FieldsFunc(c.Join, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
	for _, flag := range c.Flags {
		name, _, _ := strings.Cut(flag, "=")
		name, isFlag := strings.CutPrefix(name, "--")
		if isFlag && (set.Lookup(name) == nil || slices.Contains(programFlags, name)) {
			return nil, nil, fmt.Errorf("Config.Flags: unknown flag: --%s is misspelt, or a setting of the "+
				"key-value store", name)
		}
	}
	if err := config.ExplainFlag(set.Parse(append(flags, c.Flags...))); err != nil || set.NArg() > 0 {
		return nil, nil, fmt.Errorf("Config.Flags: %w", cmp.Or(err, fmt.Errorf("%q is not a flag", set.Arg(0))))
	}
	if warnings, err = m.ReadFlags(set, n); err != nil {
		return nil, nil, fmt.Errorf("%s", fieldNames.Replace(err.Error()))
	}
	if c.Reader && m.Common.Seeds().IsAcceptor(paxos.NodeOf(m.Name, paxos.AcceptorRole)) {
		return nil, nil, fmt.Errorf("Config.Reader: %s is in Config.Members, whose replicas vote; a reader needs "+
			"Config.Address and Config.Join instead", m.Name)
	}
	return m, warnings, nil
}
