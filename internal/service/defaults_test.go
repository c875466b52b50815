package service

import (
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"paxos/internal/base/logging"
	"paxos/internal/node/config"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// builtWithDefaults makes a role with the flags that it must have, and more.
func builtWithDefaults(t *testing.T, role paxos.RoleName, more ...string) *running {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	settings := config.Flags(flags, role)
	args := []string{"--id", string(role) + "1", "--listen", "127.0.0.1:3001", "--acceptors", "acceptor1", "--learners",
		"learner1"}
	if flags.Lookup("data") != nil {
		args = append(args, "--data", t.TempDir(), "--allow-unsafe-filesystem")
	}
	log, err := logging.New(io.Discard, "info", "json", "node")
	testutil.Must(t, err, flags.Parse(append(args, more...)), settings.Check())
	r := newRunning(settings, log)
	testutil.Must(t, r.build(t.Context()))
	t.Cleanup(func() { r.close(); r.unlock() })
	return r
}

// The numbers are those that the manual gives, with times in ticks of 20 ms.
func TestDefaultsReachTheirRoles(t *testing.T) {
	for role, fields := range map[paxos.RoleName]map[string]uint64{
		paxos.AcceptorRole: {"parts.Acceptor.cfg.HealTicks": 3000, "parts.Acceptor.cfg.Snapshots": 2,
			"disk.opts.SegmentBytes": 16 << 20},
		paxos.ProposerRole: {"parts.Proposer.cfg.HeartbeatTicks": 2, "parts.Proposer.cfg.ElectionTicks": 20,
			"parts.Proposer.cfg.Window": 64, "parts.Proposer.cfg.TickMillis": 20},
		paxos.LearnerRole: {"parts.Learner.cfg.HealTicks": 3000, "parts.Machine.options.SnapshotBytes": 256 << 20,
			"parts.Machine.options.SnapshotSlots": 100_000, "learner.history.Revisions": 200_000,
			"learner.history.Bytes": 256 << 20},
	} {
		r := builtWithDefaults(t, role)
		for path, want := range fields {
			field := reflect.ValueOf(r)
			for name := range strings.SplitSeq(path, ".") {
				field = reflect.Indirect(field).FieldByName(name)
			}
			if field.CanInt() && uint64(field.Int()) != want || field.CanUint() && field.Uint() != want {
				t.Errorf("%s is %v, want %d", path, field, want)
			}
		}
	}
}

func TestHistoryCannotFillTheState(t *testing.T) {
	r := builtWithDefaults(t, paxos.LearnerRole, "--state-limit-bytes=100000000")
	if got := r.learner.state.history(r.parts.Machine, r.learner.history).Bytes; got != 50_000_000 {
		t.Errorf("%d bytes of history are kept, want half of the state's limit", got)
	}
}
