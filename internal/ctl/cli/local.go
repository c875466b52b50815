package cli

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/cluster/local"
	"paxos/internal/node/config"
	"paxos/paxos"
)

// LocalDir is the directory of a local cluster, with a Printer.
type LocalDir struct {
	Printer
	Data      string
	DataGiven bool // --data was on the command line

	newRoot func() *cobra.Command
}

// RequireCluster returns the local cluster of --data, which must exist.
func (dir *LocalDir) RequireCluster() (*local.Cluster, error) {
	c, err := dir.SavedCluster()
	if err == nil && c == nil {
		err = dir.noCluster()
	}
	return c, err
}

func (dir *LocalDir) noCluster() error {
	hint := "paxosctl local up makes one; --data DIR says where"
	if !dir.DataGiven && config.Variable("PAXOS_DATA") != "" {
		hint = "that directory is $PAXOS_DATA; " + hint
	}
	return exit.Errorf(exit.NotFound, hint, "there is no local cluster in %s", human.Quote(dir.Data))
}

// CountInState returns how many nodes of c have the status.
func CountInState(c *local.Cluster, status local.Status) int {
	return len(InState(c, AllNodes(c), status))
}

// AllNodes returns the ids of all nodes of c.
func AllNodes(c *local.Cluster) []paxos.NodeID {
	var ids []paxos.NodeID
	for _, n := range c.Nodes() {
		ids = append(ids, n.ID)
	}
	return ids
}

// InState returns the ids whose processes have the status.
func InState(c *local.Cluster, ids []paxos.NodeID, status local.Status) []paxos.NodeID {
	return slices.DeleteFunc(slices.Clone(ids), func(id paxos.NodeID) bool { return c.State(id).Status != status })
}

// localCommandPattern matches a paxosctl command of one or two words, and a following --data.
var localCommandPattern = regexp.MustCompile(`\bpaxosctl [a-z]+( [a-z]+(-[a-z]+)*\b)?( --data\b)?`)

// addDataFlag adds --data to the paxosctl commands in a hint, which would otherwise reach another cluster.
func (dir *LocalDir) addDataFlag(text string) string {
	if !dir.DataGiven || !strings.Contains(text, "paxosctl ") {
		return text
	}
	root := dir.newRoot()
	return localCommandPattern.ReplaceAllStringFunc(text, func(line string) string {
		cmd, rest, err := root.Find(strings.Fields(line)[1:])
		if err != nil || strings.HasSuffix(line, " --data") || cmd.Flags().Lookup("data") == nil {
			return line
		}
		return strings.Join(append([]string{cmd.CommandPath(), "--data", human.Quote(dir.Data)}, rest...), " ")
	})
}

// LocalCommand returns the command line "paxosctl local verb" for these nodes, for use in hints.
func (dir *LocalDir) LocalCommand(verb string, ids []paxos.NodeID) string {
	words := []string{"paxosctl local", verb}
	if dir.DataGiven {
		words = append(words, "--data", human.Quote(dir.Data))
	}
	var names []string
	for _, id := range ids {
		names = append(names, string(local.ProcessOf(id)))
	}
	return strings.Join(append(words, paxos.Union(names)...), " ")
}

// LeaderArg stands for the current leader where a command takes a node's id.
const LeaderArg = "leader"

// CompleteNodes completes the ids of local nodes, and LeaderArg if leader is set.
func (dir *LocalDir) CompleteNodes(leader bool) cobra.CompletionFunc {
	return func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
		c, err := dir.SavedCluster()
		if err != nil || c == nil {
			if c, err = local.New(local.Options{Dir: defaultData}); err != nil {
				return nil, cobra.ShellCompDirectiveError
			}
		}
		var names []string
		for _, n := range c.Nodes() {
			names = append(names, string(n.ID)+"\t"+string(n.Role)+" at "+n.Address)
		}
		if leader {
			names = append(names, LeaderArg+"\twhichever proposer leads")
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

const defaultData = "paxos-data"

// DataFlag adds the flag --data to cmd.
func (dir *LocalDir) DataFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&dir.Data, "data", defaultData, "directory of the local cluster ($PAXOS_DATA)")
	_ = cmd.MarkFlagDirname("data")
}

// SavedCluster returns the local cluster of --data, or nil.
func (dir *LocalDir) SavedCluster() (*local.Cluster, error) {
	opts, found, err := local.LoadOptions(dir.Data)
	if err != nil || !found {
		return nil, err
	}
	return local.New(opts)
}

// localPlatform is the platform of the local cluster in dir. That cluster may never have been started.
type localPlatform struct {
	dir     *LocalDir
	cluster *local.Cluster
}

func (l *localPlatform) Location() string { return "the local cluster in " + l.cluster.Dir() }

func (l *localPlatform) Reload(context.Context) {
	if c, _ := l.dir.SavedCluster(); c != nil {
		l.cluster = c
	}
}

func (l *localPlatform) isSaved() bool {
	c, _ := l.dir.SavedCluster() // nil after an error
	return c != nil
}

func (l *localPlatform) WhySilent(id paxos.NodeID) string {
	if last := l.cluster.State(id).Hint; strings.Contains(last, paxos.BrokenInvariant) {
		return last
	}
	return ""
}

func (l *localPlatform) StartCommand(ids []paxos.NodeID) string {
	paused, stopped := InState(l.cluster, ids, local.Paused), InState(l.cluster, ids, local.Stopped)
	switch {
	case !l.isSaved():
		return l.dir.LocalCommand("up", nil)
	case len(paused) > 0:
		return l.dir.LocalCommand("resume", paused)
	case len(stopped) == 0:
		return ""
	case len(stopped) == CountInState(l.cluster, local.Stopped):
		return l.dir.LocalCommand("start", nil) // without names, it starts the stopped nodes
	}
	return l.dir.LocalCommand("start", stopped)
}

func (l *localPlatform) Remedies() diagnose.Platform {
	return diagnose.Platform{
		Local: true,
		State: func(id paxos.NodeID) string {
			if status := l.cluster.State(id).Status; status != local.Running {
				return string(status)
			}
			return ""
		},
		Start: func(state string, ids []paxos.NodeID) string {
			switch {
			case !l.isSaved():
				return l.dir.LocalCommand("up", nil)
			case state == string(local.Paused):
				return l.dir.LocalCommand("resume", ids)
			case state == "":
				return ""
			}
			return l.dir.LocalCommand("start", ids)
		},
		Heal: l.dir.LocalCommand("heal", nil),
		Restart: func(ids []paxos.NodeID) string {
			return l.dir.LocalCommand("stop", ids) + " && " + l.dir.LocalCommand("start", ids)
		},
	}
}

func (l *localPlatform) deployed() (list []diagnose.Target) {
	for _, n := range l.cluster.Nodes() {
		list = append(list, diagnose.Target{ID: n.ID, Role: n.Role, Address: n.Address})
	}
	return list
}

func (l *localPlatform) addressOf(m client.Member) (string, bool) {
	_, has := l.cluster.Node(m.ID)
	return m.REST, has || m.State != "left" && m.State != "dead"
}

func (l *localPlatform) outageHint(error) string {
	c := l.cluster
	var services []paxos.NodeID
	for _, n := range c.NodesWithRole(paxos.ClientRole) {
		services = append(services, n.ID)
	}
	paused, stopped := InState(c, services, local.Paused), InState(c, services, local.Stopped)
	switch {
	case !l.isSaved():
		return "nothing was changed; there is no local cluster in " + l.dir.Data +
			": see --endpoints, and paxosctl local up"
	case CountInState(c, local.Stopped) == len(c.Nodes()):
		return "nothing was changed; " + l.dir.LocalCommand("start", nil)
	case len(stopped) > 0:
		return "nothing was changed; " + l.dir.LocalCommand("start", stopped)
	case len(paused) > 0:
		return "nothing was changed; " + l.dir.LocalCommand("resume", paused)
	}
	return ""
}
