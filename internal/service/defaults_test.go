package service

import (
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"paxos/internal/base/logging"
	"paxos/internal/node/assembly"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// errBuilt stops a node that a test has built, before the node serves.
var errBuilt = errors.New("the node is built")

// buildOnlyApp is an application that stops its node as soon as the node is built.
type buildOnlyApp struct {
	*process
	built *storeNode
}

func (u buildOnlyApp) Start(n assembly.Node) (assembly.Service, error) {
	u.built.Node = n
	u.built.stateMachine, _ = n.Machine.(*storeMachine)
	return nil, errBuilt
}

// buildNode builds a node with the required flags, and the flags in more.
func buildNode(t *testing.T, role paxos.RoleName, more ...string) (n *storeNode) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	settings := storeconfig.Flags(flags, role)
	args := []string{"--id", string(role) + "1", "--listen", "127.0.0.1:0", "--gossip-listen", "127.0.0.1:0",
		"--advertise", "127.0.0.1:1", "--acceptors", "acceptor1", "--learners", "learner1"}
	if flags.Lookup("data") != nil {
		args = append(args, "--data", t.TempDir(), "--allow-unsafe-filesystem")
	}
	log, err := logging.New(io.Discard, "info", "json", "node")
	testutil.Must(t, err, flags.Parse(append(args, more...)), settings.Check())
	n = new(storeNode)
	o := assembly.Options{Environment: assembly.OS(), Log: log,
		Application: buildOnlyApp{&process{nodes: []*storeconfig.Settings{settings}}, n}}
	if err := assembly.Run(t.Context(), settings.Settings, o); err != errBuilt {
		t.Fatal(err)
	}
	return n
}

// The expected values are those in the manual. Times are in ticks of 20 ms.
func TestDefaultsReachTheirRoles(t *testing.T) {
	for role, fields := range map[paxos.RoleName]map[string]uint64{
		paxos.AcceptorRole: {"Acceptor.cfg.HealTicks": 3000, "Acceptor.cfg.Snapshots": 2,
			"Acceptor.cfg.Shelf.opts.SegmentBytes": 16 << 20},
		paxos.ProposerRole: {"Proposer.cfg.HeartbeatTicks": 2, "Proposer.cfg.ElectionTicks": 20,
			"Proposer.cfg.Window": 64, "Proposer.cfg.TickMillis": 20},
		paxos.LearnerRole: {"Learner.cfg.HealTicks": 3000,
			"stateMachine.Machine.layer.options.SnapshotBytes": 256 << 20,
			"stateMachine.Machine.layer.options.SnapshotSlots": 100_000,
			"stateMachine.history.Revisions":                   200_000,
			"stateMachine.history.Bytes":                       256 << 20},
	} {
		r := buildNode(t, role)
		for path, want := range fields {
			field := reflect.ValueOf(r)
			for name := range strings.SplitSeq(path, ".") {
				for field.Kind() == reflect.Pointer || field.Kind() == reflect.Interface {
					field = field.Elem()
				}
				field = field.FieldByName(name)
			}
			if field.CanInt() && uint64(field.Int()) != want || field.CanUint() && field.Uint() != want {
				t.Errorf("%s is %v, want %d", path, field, want)
			}
		}
	}
}

func TestHistoryCannotFillTheState(t *testing.T) {
	r := buildNode(t, paxos.LearnerRole, "--state-limit-bytes=100000000")
	m := r.stateMachine
	if got := m.limit.history(m.Machine, m.history).Bytes; got != 50_000_000 {
		t.Errorf("%d bytes of history are kept, want half of the state's limit", got)
	}
}
