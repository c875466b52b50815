package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/internal/ctl/auth"
	"paxos/internal/ctl/backup"
	"paxos/internal/ctl/bench"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/exit"
	"paxos/internal/ctl/inspect"
	"paxos/internal/ctl/keys"
	"paxos/internal/ctl/local"
	"paxos/internal/ctl/member"
	"paxos/internal/ctl/transfer"
	"paxos/internal/human"
	"paxos/internal/service"
	"paxos/paxos"
)

// Plugin is the program's name as a plugin of kubectl: then the cluster is on
// Kubernetes unless a flag says otherwise.
const Plugin = "kubectl-paxos"

// Main runs a command line, the program's name first, and gives the exit code. A
// second signal ends the process at once.
func Main(line []string, s Streams) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	context.AfterFunc(ctx, stop)
	return Run(ctx, line, s)
}

// Run runs a command line, the program's name first, until ctx ends, and gives
// the exit code.
func Run(ctx context.Context, line []string, s Streams) int {
	name := strings.TrimSuffix(filepath.Base(line[0]), ".exe")
	env, args := newEnv(s), line[1:]
	env.Kube.Plugin = name == Plugin
	root := newRoot(env)
	strict(root)
	root.SetArgs(verbFirst(args))
	cmd, err := root.ExecuteContextC(ctx)
	err = env.CheckOutput(err)
	var own *exit.Error
	switch {
	case err == nil:
		return exit.OK
	case errors.As(err, new(exit.Status)):
		return cli.ExitCode(err) // a program that was run says itself what is wrong
	case ctx.Err() != nil && !errors.Is(err, service.ErrUsage):
		err = interrupted(err)
	case !env.Started && !errors.As(err, &own):
		// Nothing of ours ran yet: cobra did not understand the command line.
		err = exit.Errorf(exit.Usage, cmp.Or(cli.EquivalentCommand(args), "see --help"), "%w", err)
	}
	env.Report(cmd, args, err)
	return cli.ExitCode(err)
}

// strict makes the commands that cobra brings refuse what they do not know.
func strict(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd("completion")
	for _, cmd := range root.Commands() {
		switch cmd.Name() {
		case "completion":
			cli.Group(cmd)
		case "help":
			cmd.Run = nil
			cmd.RunE = func(cmd *cobra.Command, args []string) error {
				about, rest, err := cmd.Root().Find(args)
				if err != nil || len(rest) > 0 {
					return exit.Usagef("there is no command %q", strings.Join(args, " "))
				}
				about.InitDefaultHelpFlag()
				return about.Help()
			}
		}
	}
}

// interrupted says what a signal cut short, if it matters.
func interrupted(err error) error {
	if cli.ExitCode(err) == exit.Unknown {
		sentence, hint := cli.Describe(err)
		return fmt.Errorf("%w: %s; %s", exit.ErrInterrupted, sentence, hint)
	}
	return exit.ErrInterrupted
}

// badFlag says in a sentence what is wrong with a flag.
func badFlag(cmd *cobra.Command, err error) error {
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
	var value *pflag.InvalidValueError
	if errors.As(err, &value) {
		kinds := map[string]string{"uint64": "whole number", "int": "whole number", "duration": "duration, such as 500ms or 10s"}
		if kind := kinds[value.GetFlag().Value.Type()]; kind != "" {
			return exit.Usagef("--%s %q is no %s", value.GetFlag().Name, value.GetValue(), kind)
		}
	}
	return exit.Usagef("%w", err)
}

func newRoot(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "paxosctl",
		Short: "Runs a local Paxos cluster, and speaks to any cluster.",
		Long: `Runs a local Paxos cluster, and speaks to any cluster.

Results go to standard output, everything else to standard error; with -o json standard output is
JSON and nothing else, and a failure is one line of JSON on standard error.

Where the cluster is: on Kubernetes with --kube or --context, else --endpoints, else the local
cluster of --data, else $PAXOS_ENDPOINTS, else the local cluster in $PAXOS_DATA or ./paxos-data,
else 127.0.0.1:6001,127.0.0.1:6002. Other nodes are found through these. On Kubernetes the context
is that of --context, else $PAXOS_CONTEXT, else the current one of the kubeconfig; nodes are found
by their Deployments. Under the name kubectl-paxos in $PATH this is a plugin, kubectl paxos, and
--kube is the default.`,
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
	cmd.SetFlagErrorFunc(badFlag)
	cmd.CompletionOptions.HiddenDefaultCmd = false
	cmd.AddGroup(&cobra.Group{ID: "local", Title: "A cluster on this machine:"}, &cobra.Group{ID: "values", Title: "Values:"},
		&cobra.Group{ID: "keys", Title: "Keys:"}, &cobra.Group{ID: "leases", Title: "Leases, locks, elections:"},
		&cobra.Group{ID: "nodes", Title: "Nodes:"}, &cobra.Group{ID: "security", Title: "Who may do what:"})
	for group, verbs := range map[string][]*cobra.Command{
		"local":  {local.Command(&env.LocalDir)},
		"values": {keys.Send(env), keys.Read(env), keys.Outcome(env), keys.Burn(env)},
		"keys": {keys.Put(env), keys.Get(env), keys.Del(env), keys.CAS(env), keys.Incr(env), keys.Append(env),
			keys.Txn(env), keys.Watch(env), keys.Compact(env),
			transfer.Export(env), transfer.Import(env)},
		"leases": {keys.Lease(env), keys.Lock(env), keys.Elect(env)},
		"nodes": {member.Init(env), backup.Restore(env), inspect.Status(env), inspect.Explain(env), inspect.Leader(env),
			inspect.Members(env), member.Command(env),
			member.Recover(env), inspect.Logs(env),
			inspect.Audit(env), bench.Command(env), backup.Command(env)},
		"security": {auth.Login(env), auth.Logout(env), auth.Command(env), auth.User(env), auth.Role(env),
			auth.Certs(&env.Printer)},
	} {
		for _, v := range verbs {
			v.GroupID = group
			cmd.AddCommand(v)
		}
	}
	cmd.AddCommand(inspect.Version(env))
	addExits(cmd)
	cmd.AddCommand(node()) // whose exit codes are those of the roles' programs
	return cmd
}

// addExits adds the exit codes to the help text of a command, and of those below it.
func addExits(cmd *cobra.Command) {
	cmd.Long += "\n\nExit codes:"
	for _, e := range exit.Codes {
		cmd.Long += fmt.Sprintf("\n  %3d  %s", e.Code, e.Meaning)
	}
	for _, verb := range cmd.Commands() {
		addExits(verb)
	}
}

// flagHints say what to type in place of flags that are not taken.
var flagHints = map[string]string{
	"w":                "-o json gives JSON; there are -o value, table and ndjson too",
	"print-value-only": "-o value",
	"sort-by":          "keys come in the order of their bytes; sort(1) has all others",
	"order":            "keys come in the order of their bytes; sort(1) has all others",
	"recurse":          "--prefix",
	"keys":             "--prefix --keys-only",
	"separator":        "--prefix --keys-only",
	"hex":              "-o json has value_base64 for what is no text",
	"i":                "paxosctl txn asks for its parts by itself on a terminal",
	"interactive":      "paxosctl txn asks for its parts by itself on a terminal",
}

// placeFlags say where the cluster is; each takes a value or none.
var placeFlags = map[string]bool{"--kube": false, "--context": true, "--namespace": true, "-n": true, "--endpoints": true}

// verbFirst puts what says where the cluster is behind the verb, where cobra
// takes it: kubectl's users are used to say it first.
func verbFirst(args []string) []string {
	first := 0
	for first < len(args) {
		name, _, joined := strings.Cut(args[first], "=")
		value, ours := placeFlags[name]
		if !ours {
			break
		}
		first++
		if value && !joined && first < len(args) {
			first++
		}
	}
	if first == 0 || first == len(args) || strings.HasPrefix(args[first], "-") {
		return args // there is no verb behind it, and that is what will be said
	}
	rest := args[first:]
	end := slices.Index(rest, "--")
	if end < 0 {
		end = len(rest)
	}
	return slices.Concat(rest[:end], args[:first], rest[end:])
}

// node runs one node in this process: the very code of cmd/proposer and the
// others, so that a local cluster needs no other program than this one.
func node() *cobra.Command {
	cmd := &cobra.Command{Use: "node", Short: "Runs one node, as the program of its role does.", Hidden: true}
	for _, role := range []paxos.RoleName{paxos.ProposerRole, paxos.AcceptorRole, paxos.LearnerRole, paxos.ClientRole} {
		cmd.AddCommand(service.Command(role))
	}
	return cli.Group(cmd)
}

// Streams are the standard streams of a command line.
type Streams = cli.Streams

// The exit codes that Run returns.
const (
	ExitOK          = exit.OK
	ExitError       = exit.Failure
	ExitUsage       = exit.Usage
	ExitNotFound    = exit.NotFound
	ExitConflict    = exit.Conflict
	ExitUnavailable = exit.Unavailable
	ExitUnknown     = exit.Unknown
	ExitDenied      = exit.Denied
	ExitNoProgram   = exit.NoProgram
	ExitInterrupted = exit.Interrupted
)

func newEnv(s Streams) *cli.Env {
	return cli.NewEnv(s, func() *cobra.Command { return newRoot(&cli.Env{}) })
}
