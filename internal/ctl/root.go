package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/auth"
	"paxos/internal/ctl/backup"
	"paxos/internal/ctl/bench"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/guard"
	"paxos/internal/ctl/inspect"
	"paxos/internal/ctl/keys"
	"paxos/internal/ctl/local"
	"paxos/internal/ctl/member"
	"paxos/internal/ctl/show"
	"paxos/internal/ctl/transfer"
	"paxos/internal/node/config"
	"paxos/internal/service"
	"paxos/paxos"
)

// Plugin is the program's name as a kubectl plugin, under which --kube is the default.
const Plugin = "kubectl-paxos"

// Main calls Run with a context that the first signal cancels. A second signal ends the process. If paxosctl was
// started as a guard, the helper process that watches a program under a lock, Main runs the guard instead.
func Main(argv []string, s Streams) int {
	if guard.IsGuard(argv) {
		return guard.Main(argv)
	}
	signaled, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	ctx, interrupt := context.WithCancelCause(context.Background())
	defer interrupt(nil)
	detach := context.AfterFunc(signaled, func() { stop(); interrupt(context.Cause(signaled)) })
	s.TakeSignals = func(to chan<- os.Signal, signals ...os.Signal) {
		signal.Notify(to, signals...)
		detach()
	}
	return Run(ctx, argv, s)
}

// Run runs a command line, whose first word is the program's name, and returns the exit code.
func Run(ctx context.Context, argv []string, s Streams) int {
	name := strings.TrimSuffix(filepath.Base(argv[0]), ".exe")
	env, args := cli.NewEnv(s, Commands), argv[1:]
	defer env.Network.EndLookups()
	env.Kube.Plugin = name == Plugin
	env.Completes = slices.ContainsFunc(args, func(arg string) bool {
		return arg == cobra.ShellCompRequestCmd || arg == cobra.ShellCompNoDescRequestCmd
	})
	root := newRoot(env)
	rejectUnknownArgs(root)
	env.Line = moveClusterFlags(args)
	root.SetArgs(env.Line)
	cmd, err := root.ExecuteContextC(ctx)
	err = env.CheckOutput(err)
	switch {
	case err == nil:
		return exit.OK
	case errors.As(err, new(exit.Status)):
		return cli.ExitCode(err) // the child has reported its failure
	case ctx.Err() != nil && !errors.Is(err, service.ErrUsage):
		err = interruptError(err)
	case !env.Started && !errors.As(err, new(*exit.Error)):
		// Cobra could not parse the command line.
		err = exit.Errorf(exit.Usage, cmp.Or(cli.EquivalentCommand(args), "see --help"), "%w", err)
	}
	env.Report(cmd, args, err)
	return cli.ExitCode(err)
}

// rejectUnknownArgs makes cobra's own commands reject unknown arguments.
func rejectUnknownArgs(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd("completion")
	for _, cmd := range root.Commands() {
		switch cmd.Name() {
		case "completion":
			cli.Group(cmd)
		case "help":
			cmd.Run = nil
			cmd.RunE = func(cmd *cobra.Command, args []string) error {
				topic, rest, err := cmd.Root().Find(args)
				if err != nil || len(rest) > 0 {
					return exit.Usagef("there is no command %q", strings.Join(args, " "))
				}
				topic.InitDefaultHelpFlag()
				return topic.Help()
			}
		}
	}
}

// interruptError returns the error of an interrupted command. If the outcome is unknown, the error still says so.
func interruptError(err error) error {
	if cli.ExitCode(err) == exit.Unknown {
		sentence, hint := cli.Describe(err)
		return fmt.Errorf("%w: %s; %s", exit.ErrInterrupted, sentence, hint)
	}
	return exit.ErrInterrupted
}

// explainFlagError turns an error from parsing flags into a usage error, with a hint if there is one.
func explainFlagError(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	takeValues := []string{"send", "put", "cas", "incr", "append"}
	if errors.As(err, &unknown) && slices.Contains(takeValues, cmd.Name()) && unknown.GetSpecifiedShortnames() != "" {
		words := human.Quote("-" + unknown.GetSpecifiedShortnames())
		if cmd.Name() != "send" {
			words = "KEY " + words
		}
		return exit.Errorf(exit.Usage, "a value that begins with - goes after --: "+cmd.CommandPath()+" -- "+words,
			"%w", err)
	}
	if unknown != nil {
		if hint := flagHints[cmp.Or(unknown.GetSpecifiedShortnames(), unknown.GetSpecifiedName())]; hint != "" {
			return exit.Errorf(exit.Usage, hint, "%w", err)
		}
	}
	if value, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		kinds := map[string]string{"uint64": "whole number", "int": "whole number", "duration": "duration, such as 500ms or 10s"}
		if kind := kinds[value.GetFlag().Value.Type()]; kind != "" {
			return exit.Usagef("--%s %q is not a %s", value.GetFlag().Name, value.GetValue(), kind)
		}
	}
	return exit.Usagef("%w", err)
}

// Commands returns the tree of all commands, from which manual pages are made.
func Commands() *cobra.Command { return newRoot(&cli.Env{}) }

func newRoot(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "paxosctl",
		Short: "Runs a local Paxos cluster, and talks to any cluster.",
		Long: `Results go to standard output, everything else to standard error. With -o json, standard output has
only JSON, and a failure is one line of JSON on standard error.

--kube, --context, --endpoints or --data name the cluster; otherwise $PAXOS_ENDPOINTS,
$PAXOS_CONTEXT or $PAXOS_DATA do. You get that cluster or an error. The default is ./paxos-data, or
else 127.0.0.1:6001,127.0.0.1:6002. Installed as kubectl-paxos in $PATH, this program is the
plugin kubectl paxos, and --kube is the default.`,
		Example: "  paxosctl local up --detach\n  paxosctl send teste123\n  paxosctl read\n  paxosctl put color green\n  paxosctl get color\n  paxosctl status -o json",
		Version: service.Version(), SilenceErrors: true, SilenceUsage: true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error { return env.Begin(cmd) },
	}
	if env.Kube.Plugin {
		cmd.Annotations = map[string]string{cobra.CommandDisplayNameAnnotation: "kubectl paxos"}
	}
	cmd.SetOut(env.Out)
	cmd.SetErr(env.Err)
	cmd.SetIn(env.In)
	cmd.SetFlagErrorFunc(explainFlagError)

	cmd.AddGroup(&cobra.Group{ID: "local", Title: "A cluster on this host:"},
		&cobra.Group{ID: "show", Title: "See it:"}, &cobra.Group{ID: "values", Title: "Values:"},
		&cobra.Group{ID: "keys", Title: "Keys:"},
		&cobra.Group{ID: "leases", Title: "Leases, locks, elections, services:"},
		&cobra.Group{ID: "nodes", Title: "Nodes:"}, &cobra.Group{ID: "security", Title: "Who may do what:"})
	for group, commands := range map[string][]*cobra.Command{
		"local": {local.Command(&env.LocalDir)},
		"show":  {show.UI(env), show.Scene(env)},
		"values": {keys.Send(env), keys.Read(env), keys.Outcome(env), keys.Burn(env), keys.Propose(env),
			inspect.Responses(env)},
		"keys": {keys.Put(env), keys.Get(env), keys.Del(env), keys.CAS(env), keys.Incr(env), keys.Append(env),
			keys.Txn(env), keys.Watch(env), keys.Compact(env), auth.Usage(env),
			transfer.Export(env), transfer.Import(env)},
		"leases": {keys.Lease(env), keys.Lock(env), keys.Elect(env), keys.Service(env)},
		"nodes": {member.Init(env), backup.Restore(env), inspect.Status(env), inspect.Explain(env), inspect.Leader(env),
			inspect.Members(env), member.Command(env),
			backup.Recover(env), inspect.Logs(env), inspect.Slow(env),
			inspect.Audit(env), bench.Command(env), backup.Command(env)},
		"security": {auth.Login(env), auth.Logout(env), auth.Command(env), auth.User(env), auth.Role(env),
			auth.Quota(env), auth.Certs(env), auth.LowerTLS(env)},
	} {
		for _, v := range commands {
			v.GroupID = group
			cmd.AddCommand(v)
		}
	}
	cmd.AddCommand(inspect.Version(env))
	addHelp(cmd)
	useSplitList(cmd)
	cmd.AddCommand(nodeCommand(env)) // after addHelp: it has its own flags and exit codes
	return cmd
}

// useSplitList makes all commands parse list flags in the same way as nodes do.
func useSplitList(cmd *cobra.Command) {
	config.UseSplitList(cmd.Flags())
	for _, sub := range cmd.Commands() {
		useSplitList(sub)
	}
}

// flagHints suggest replacements for flags of etcdctl and consul.
var flagHints = map[string]string{
	"w":                "-o json prints JSON; the other formats are value, table and ndjson",
	"print-value-only": "-o value",
	"sort-by":          "keys are sorted by their bytes; use sort(1) for another order",
	"order":            "keys are sorted by their bytes; use sort(1) for another order",
	"recurse":          "--prefix",
	"keys":             "--prefix --keys-only",
	"separator":        "--prefix --keys-only",
	"hex":              "-o json has value_base64 for binary values",
	"i":                "paxosctl txn prompts for its parts on a terminal",
	"interactive":      "paxosctl txn prompts for its parts on a terminal",
	"to-prefix":        "paxosctl import takes --to-prefix, also with etcd's snapshot",
	"anew":             "import and restore --prefix compare again when repeated; --overwrite writes keys that differ",
}

// clusterFlags select the cluster. The value reports whether the flag takes an argument.
var clusterFlags = map[string]bool{"--kube": false, "--context": true, "--namespace": true, "-n": true,
	"--endpoints": true}

// moveClusterFlags moves leading clusterFlags behind the command, because kubectl's users type them first.
func moveClusterFlags(args []string) []string {
	first := 0
	for first < len(args) {
		name, _, joined := strings.Cut(args[first], "=")
		takesValue, isClusterFlag := clusterFlags[name]
		if !isClusterFlag {
			break
		}
		first++
		if takesValue && !joined && first < len(args) {
			first++
		}
	}
	if first == 0 || first == len(args) || strings.HasPrefix(args[first], "-") {
		return args // no command follows; cobra reports that
	}
	rest := args[first:]
	end := slices.Index(rest, "--")
	if end < 0 {
		end = len(rest)
	}
	return slices.Concat(rest[:end], args[:first], rest[end:])
}

// nodeCommand returns the hidden command that runs one node, so that a local cluster needs no program but paxosctl.
func nodeCommand(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{Use: "node", Short: "Runs one proposer, acceptor, learner or client service.", Hidden: true}
	cmd.PersistentPreRun = func(*cobra.Command, []string) { env.Started = true } // a node reads its own variables
	for _, role := range paxos.Roles() {
		cmd.AddCommand(service.Command(role))
	}
	cmd.AddCommand(service.MachineCommand())
	return cli.Group(cmd)
}

// Streams are the standard streams of a command line.
type Streams = cli.Streams
