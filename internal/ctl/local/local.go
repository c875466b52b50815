package local

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/human"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/cluster/local"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
)

func Command(dir *cli.LocalDir) *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:   "local",
		Short: "Runs a cluster of ten processes on this host.",
		Long: `On 127.0.0.1, proposer1 to proposer3 listen at ports 3001 to 3003, acceptor1 to acceptor3 at 4001 to
4003, learner1 and learner2 at 5001 and 5002, client1 and client2 at 6001 and 6002. Data and logs
stay in --data DIR. "local up --machines 3" runs three processes instead, each with all four roles.

client1 serves etcd's API at port 2379 and Consul's at 8500, client2 at 22379 and 18500, client3 at
22380 and 18501, and so on. DNS is at port 8600, or 20600 plus --port-offset; client2 has 21600.
If such a port is taken, the node runs without that API. Health checks may connect to loopback.`,
		Example: "  paxosctl local up --detach\n  paxosctl local kill acceptor1\n  paxosctl local start acceptor1\n  paxosctl local down",
	}, localUp(dir), localDown(dir), localStatus(dir),
		localAction(dir, nodeAction{name: "stop", short: "Stops nodes gracefully.", acceptsLeader: true,
			do: (*local.Cluster).Stop}),
		localStart(dir), localAdd(dir), localRemove(dir), localCut(dir), localHeal(dir),
		localAction(dir,
			nodeAction{name: "kill", short: "Kills nodes (SIGKILL).", acceptsLeader: true,
				do: ignoreContext((*local.Cluster).Kill)}),
		localAction(dir, nodeAction{name: "pause", short: "Freezes nodes (SIGSTOP).", acceptsLeader: true,
			needsRunning: true, do: ignoreContext((*local.Cluster).Pause)}),
		localAction(dir, nodeAction{name: "resume", short: "Resumes paused nodes (SIGCONT), by default all.",
			defaultStatus: local.Paused, needsRunning: true, do: ignoreContext((*local.Cluster).Resume)}))
}

const stopTimeout = 15 * time.Second

// nodeCommandLine returns a node's command line. Nodes run a copy of this program in the data directory, which outlives
// this process.
func nodeCommandLine(data string) ([]string, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	copyPath, err := local.InstallProgram(data, self)
	return []string{copyPath, "node"}, err
}

// NodeRow describes a node's process and health.
type NodeRow struct {
	Node    paxos.NodeID   `json:"node"`
	Role    paxos.RoleName `json:"role"`
	Address string         `json:"address"`
	Process local.Status   `json:"process"`
	PID     int            `json:"pid,omitempty"`
	// Health is the status that the node reports: "ok", "waiting" or "mute". It is "silent" if the node does not
	// answer, and "" if it was not asked.
	Health string `json:"health,omitempty"`
	Leads  bool   `json:"leads,omitempty"`
	// Full is set if an acceptor accepts only writes that free room.
	Full bool   `json:"full,omitempty"`
	Why  string `json:"why,omitempty"`
	Log  string `json:"log"`
	// Listeners are a client service's ports for etcd, Consul and DNS.
	Listeners []client.Listener `json:"listeners,omitempty"`
}

func printProcesses(dir *cli.LocalDir, c *local.Cluster, ids []paxos.NodeID) error {
	rows := []NodeRow{}
	for _, id := range ids {
		rows = append(rows, processRow(c, id))
	}
	return dir.Print(rows, func(line func(...any)) {
		line("NODE", "PROCESS", "PID", "ADDRESS")
		for _, r := range rows {
			line(r.Node, r.Process, human.Dash(r.PID), r.Address)
		}
	})
}

func processRow(c *local.Cluster, id paxos.NodeID) NodeRow {
	n, _ := c.Node(id)
	st := c.State(id)
	return NodeRow{Node: id, Role: n.Role, Address: c.URL(n), Process: st.Status, PID: st.PID, Why: st.Hint,
		Log: c.LogFile(id)}
}

// queryRows queries the running nodes concurrently.
func queryRows(ctx context.Context, c *local.Cluster, ids []paxos.NodeID) []NodeRow {
	ctx, cancel := context.WithTimeout(ctx, diagnose.AnswerTimeout)
	defer cancel()
	list := make([]NodeRow, len(ids))
	st := diagnose.Status{Nodes: make([]diagnose.NodeStatus, len(ids))}
	done := make(chan int)
	for i, id := range ids {
		go func() {
			list[i] = processRow(c, id)
			st.Nodes[i].Target = diagnose.Target{ID: id, Role: list[i].Role}
			if list[i].Process == local.Running {
				h, err := c.Health(ctx, id)
				list[i].Health, list[i].Why = cmp.Or(h.Status, "silent"), h.Why
				if err != nil {
					list[i].Why = err.Error()
				} else {
					st.Nodes[i].Health = &h
				}
				list[i].Leads, list[i].Listeners = diagnose.Leads(h), h.Listeners
			}
			done <- i
		}()
	}
	for range ids {
		<-done
	}
	st.FindLeader()
	for i, n := range st.Nodes {
		if list[i].Full = n.Full(st); list[i].Full {
			list[i].Why = cmp.Or(list[i].Why, "its disk is full")
		}
	}
	return list
}

func printRows(dir *cli.LocalDir, list []NodeRow) error {
	return dir.Print(list, func(line func(...any)) {
		line("NODE", "ROLE", "ADDRESS", "PROCESS", "PID", "ETCD", "CONSUL", "DNS", "STATE")
		for _, r := range list {
			line(r.Node, r.Role, r.Address, r.Process, human.Dash(r.PID), r.Listener("etcd"), r.Listener("consul"),
				r.Listener("dns"), r.state())
		}
	})
}

func (r NodeRow) state() string {
	parts := []string{}
	if r.Health != "" && r.Health != "ok" {
		parts = append(parts, r.Health)
	}
	if r.Leads {
		parts = append(parts, "leads")
	}
	if r.Why != "" {
		parts = append(parts, r.Why)
	}
	state := cmp.Or(strings.Join(parts, ": "), human.Dash(r.Health))
	for _, l := range r.Listeners {
		if l.Error != "" {
			state += "; " + diagnose.DescribeListener(l)
		}
	}
	return state
}

// Listener returns an API's address, "none" if its port was unavailable, or "-" if it is disabled.
func (r NodeRow) Listener(api string) string {
	for _, l := range r.Listeners {
		switch {
		case l.API != api:
		case l.Error != "":
			return "none"
		case strings.HasPrefix(r.Address, "https://") && api != "dns":
			return "https://" + l.Address
		default:
			return l.Address
		}
	}
	return "-"
}

func localStatus(dir *cli.LocalDir) *cobra.Command {
	cmd := &cobra.Command{
		Use: "status", Short: "Shows the processes of the local cluster and their health.", Args: cli.ExactArgs(),
		Example: "  paxosctl local status\n  paxosctl local status -o json | jq -r '.[] | select(.process != \"running\") | .node'",
	}
	dir.DataFlag(cmd)
	dir.OutputFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c, err := dir.RequireCluster()
		if err != nil {
			return err
		}
		return printRows(dir, queryRows(cmd.Context(), c, cli.AllNodes(c)))
	}
	return cmd
}

func localDown(dir *cli.LocalDir) *cobra.Command {
	cmd := &cobra.Command{
		Use: "down", Short: "Stops all nodes of the local cluster; their data stays.", Args: cli.ExactArgs(),
		Example: "  paxosctl local down\n  rm -r paxos-data    # forget everything",
	}
	dir.DataFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c, err := dir.RequireCluster()
		if err != nil {
			return err
		}
		n := cli.CountInState(c, local.Running) + cli.CountInState(c, local.Paused)
		if n == 0 {
			dir.Note("no node is running in %s", c.Dir())
			return nil
		}
		if err := stopAll(cmd.Context(), dir, c, n); err != nil {
			return err
		}
		dir.Note("stopped; the data stays in %s", filepath.Join(c.Dir(), "data"))
		return nil
	}
	return cmd
}

// stopAll stops all nodes, even after Ctrl-C. A second Ctrl-C ends this process.
func stopAll(ctx context.Context, dir *cli.LocalDir, c *local.Cluster, n int) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	dir.Note("stopping %d nodes", n)
	return c.Stop(ctx)
}
