package service

import (
	"errors"
	"strings"
	"testing"

	"paxos/paxos"
)

func TestRoleOfParsesTheRoleOrExplainsUsage(t *testing.T) {
	for _, x := range []struct {
		args       string
		role       paxos.RoleName
		text, fail string // substrings of the output and of the error
	}{
		{"--help", "", "node ROLE --help", ""},
		{"-h", "", "acceptor  An acceptor stores", ""},
		{"help", "", "Roles:", ""},
		{"--version", "", "node version ", ""},
		{"learner --help", paxos.LearnerRole, "", ""},
		{"", "", "", "a role is needed"},
		{"--id x", "", "", `"--id" is not a role: use proposer`},
	} {
		role, text, err := roleOf(strings.Fields(x.args))
		if role != x.role || !strings.Contains(text, x.text) || (text == "") != (x.text == "") || errors.Is(err, ErrUsage) != (x.fail != "") || err != nil && !strings.Contains(err.Error(), x.fail) {
			t.Errorf("roleOf(%q) = %q, %q, %v", x.args, role, text, err)
		}
	}
}
