package service

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"paxos/internal/base/tuning"
	"paxos/internal/node/config"
	"paxos/paxos"
)

// machineArg is the argument that runs a machine instead of a single role. It is optional if --machine or PAXOS_MACHINE
// is set.
const machineArg = "machine"

// MainByName runs the role that the program's name selects, or else its first argument. So one binary can replace the
// four programs.
func MainByName() {
	tuning.Restart() // may execute the program anew, with other settings for Go's runtime
	role := paxos.RoleName(filepath.Base(os.Args[0]))
	if _, ok := roleDescriptions[role]; !ok {
		if args, isMachine := machineArguments(os.Args[1:]); isMachine {
			cmd := MachineCommand()
			cmd.SetArgs(args)
			execute(cmd)
		}
		var text string
		var err error
		if role, text, err = roleOf(os.Args[1:]); role == "" {
			fmt.Print(text)
			os.Exit(ExitCode(err))
		}
		os.Args = os.Args[1:]
	}
	Main(role)
}

// machineArguments reports whether the arguments ask for a machine, and returns its flags.
func machineArguments(args []string) (flags []string, isMachine bool) {
	if len(args) > 0 && !strings.HasPrefix(args[0], "-") {
		return args[1:], args[0] == machineArg
	}
	return args, os.Getenv(config.EnvName(machineArg)) != "" ||
		slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--"+machineArg) })
}

// roleOf returns the role that the first argument names. If it names none, roleOf returns either text to print, such as
// the help, or a usage error.
func roleOf(args []string) (role paxos.RoleName, text string, err error) {
	switch {
	case len(args) == 0:
		return "", "", fmt.Errorf("%w: a role is needed: proposer, acceptor, learner or client; "+
			"or --machine NAME for all four", ErrUsage)
	case slices.Contains(paxos.Roles(), paxos.RoleName(args[0])):
		return paxos.RoleName(args[0]), "", nil
	case slices.Contains([]string{"--help", "-h", "help"}, args[0]):
		return "", helpOfRoles(), nil
	case args[0] == "--version":
		return "", "node version " + Version() + "\n", nil
	}
	return "", "", fmt.Errorf("%w: %q is not a role: use proposer, acceptor, learner or client", ErrUsage, args[0])
}

func helpOfRoles() string {
	var b strings.Builder
	b.WriteString("Runs one node. Its role is the first argument, " +
		"or the name under which this program is called.\n\nUsage:\n  node ROLE [flags]\n" +
		"  node --machine NAME --machines NAME=HOST,... --data DIR [flags]\n\nRoles:\n")
	for _, role := range paxos.Roles() {
		fmt.Fprintf(&b, "  %-9s %s\n", role, roleDescriptions[role])
	}
	b.WriteString("\n" + aboutMachine + "\n\n\"node ROLE --help\" and \"node machine --help\" show the flags.\n")
	return b.String()
}
