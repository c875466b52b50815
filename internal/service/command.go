package service

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"syscall"

	"github.com/spf13/cobra"

	"paxos/internal/base/tuning"
	"paxos/internal/node/assembly"
	"paxos/internal/node/config"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
)

// ErrUsage is wrapped by errors that mean a wrong flag or value: exit code 2.
var ErrUsage = assembly.ErrUsage

var roleDescriptions = map[paxos.RoleName]string{
	paxos.ProposerRole: "A proposer leads the cluster, or stands by to lead it.",
	paxos.AcceptorRole: "An acceptor stores promises and accepted values on disk.",
	paxos.LearnerRole:  "A learner counts votes, applies what is chosen, and answers reads.",
	paxos.ClientRole:   "A client service accepts users' writes and reads, and finds the leader for them.",
}

const aboutMachine = "A machine runs a proposer, an acceptor, a learner and a client service in one process."

// Command returns the command that runs a role. cmd/ and local clusters share it.
func Command(role paxos.RoleName) *cobra.Command {
	cmd := newCommand(string(role), roleDescriptions[role])
	settings := storeconfig.Flags(cmd.Flags(), role)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		configureSignals()
		env := OS(os.Stderr)
		if err := readSettings(cmd, env.Network, settings.Read); err != nil {
			return err
		}
		tuneRuntime(settings)
		return Run(cmd.Context(), settings, env)
	}
	return cmd
}

// MachineCommand returns the command that runs a machine.
func MachineCommand() *cobra.Command {
	cmd := newCommand(machineArg, aboutMachine)
	cmd.Example = "  node --machine m1 --machines m1=10.0.0.1,m2=10.0.0.2,m3=10.0.0.3 --data /var/lib/paxos"
	settings := storeconfig.MachineFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		configureSignals()
		env := OS(os.Stderr)
		if err := readSettings(cmd, env.Network, settings.Read); err != nil {
			return err
		}
		tuneRuntime(settings.Common)
		return RunMachine(cmd.Context(), settings, env)
	}
	return cmd
}

// tuneRuntime adapts Go's runtime to the settings.
func tuneRuntime(s *storeconfig.Settings) {
	if !s.Pprof {
		runtime.MemProfileRate = 0 // the samples take over 1 MB, and nobody can read them
	}
	tuning.Start(s.Tuning)
}

func newCommand(name, short string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   name,
		Short: short,
		Long: short + "\n\nEvery flag can also be set by an environment variable: --request-timeout is " +
			"PAXOS_REQUEST_TIMEOUT.\nDurations are written like 50ms or 2s, sizes in bytes. Exit codes: 0 stopped, " +
			"1 failed, 2 usage. A crash ends with SIGABRT. SIGHUP is ignored.",
		Version: Version(), SilenceUsage: true, SilenceErrors: true,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return fmt.Errorf("%w: %q is not expected: a node takes flags only", ErrUsage, args[0])
			}
			return nil
		},
	}
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error {
		return fmt.Errorf("%w: %v", ErrUsage, config.ExplainFlag(err))
	})
	return cmd
}

// configureSignals decides what ends this process. A closed terminal or a log rotation (SIGHUP), and a closed log pipe
// (SIGPIPE), do not; Go already ignores SIGUSR1 and SIGUSR2. A crash ends the process with SIGABRT. By default Go would
// exit with 2, which tells a supervisor that a setting is wrong, and that a restart is useless.
func configureSignals() {
	signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE)
	debug.SetTraceback("crash")
}

// Main runs a role and exits: with 0 after SIGTERM or SIGINT, 1 if the node has failed, and 2 for an invalid flag or
// value.
func Main(role paxos.RoleName) { execute(Command(role)) }

func execute(cmd *cobra.Command) {
	tuning.Restart() // may execute the program anew, with other settings for Go's runtime
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	err := cmd.ExecuteContext(ctx)
	stop()
	os.Exit(ExitCode(err))
}

// ExitCode prints the error, if there is one, and returns its exit code.
func ExitCode(err error) int {
	switch {
	case err == nil:
		return 0
	case errors.Is(err, ErrUsage):
		fmt.Fprintf(os.Stderr, "%v\nsee --help\n", err)
		return 2
	default:
		fmt.Fprintf(os.Stderr, "%v\n", err)
		return 1
	}
}
