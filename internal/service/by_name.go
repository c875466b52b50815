package service

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"paxos/internal/tuning"
	"paxos/paxos"
)

// rolesInOrder are the roles in the order in which values pass them.
var rolesInOrder = []paxos.RoleName{paxos.ProposerRole, paxos.AcceptorRole, paxos.LearnerRole, paxos.ClientRole}

// MainByName runs the program of a role that the program is called by, or else of
// its first argument: one file can stand for the four programs.
func MainByName() {
	tuning.Restart()
	role := paxos.RoleName(filepath.Base(os.Args[0]))
	if _, ok := about[role]; !ok {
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

// roleOf gives the role that the first argument names. If it names none, text is
// what was asked for instead, or err says what is wrong.
func roleOf(args []string) (role paxos.RoleName, text string, err error) {
	switch {
	case len(args) == 0:
		return "", "", fmt.Errorf("%w: a role is needed: proposer, acceptor, learner or client", ErrUsage)
	case slices.Contains(rolesInOrder, paxos.RoleName(args[0])):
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
		"or the name under which this program is called.\n\nUsage:\n  node ROLE [flags]\n\nRoles:\n")
	for _, role := range rolesInOrder {
		fmt.Fprintf(&b, "  %-9s %s\n", role, about[role])
	}
	b.WriteString("\n\"node ROLE --help\" shows the flags of a role.\n")
	return b.String()
}
