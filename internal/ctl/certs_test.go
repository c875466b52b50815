package ctl

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"paxos/internal/ctl/auth"
	"paxos/internal/security/certs"
)

func TestCertificatesAreMadeAndReplaced(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, step := range []struct {
		line string
		code int
		out  []string // parts of standard output
		err  string   // part of standard error
	}{
		{"node acceptor1", ExitNotFound, nil, "there is no authority in certs\npaxosctl certs init makes one"},
		{"init --cluster blue", ExitOK, []string{"authority of blue"}, "Next: paxosctl certs node"},
		{"init", ExitConflict, nil, "certs renew --authority replaces an authority"},
		{"node acceptor1 client/gate --host paxos.example.org,10.0.0.7", ExitOK, []string{"node acceptor/acceptor1",
			"node client/gate", "10.0.0.7"},
			"--tls-ca certs/ca.crt --tls-cert certs/acceptor1.crt --tls-key certs/acceptor1.key"},
		{"node learner1 acceptor1", ExitConflict, nil, `"certs/acceptor1.crt" already exists`},
		{"show certs/learner1.crt", ExitNotFound, nil, "there is no file certs/learner1.crt"}, // nothing was written
		{"node proposer1 learner1 --shared machine1 --cluster blue", ExitOK,
			[]string{"node proposer/proposer1, learner/learner1"}, "certs/machine1.key"},
		{"node learner2 --cluster red", ExitUsage, nil, "is for the cluster blue, not red"},
		{"user alice --days 5", ExitOK, []string{"certs/user.alice.crt", "ends soon"},
			"--tls-cert certs/user.alice.crt"},
		{"operator a/b", ExitOK, []string{"operator a/b"}, "--tls-key certs/operator.a%2Fb.key"},
		{"renew certs/ca.crt", ExitUsage, nil, "paxosctl certs renew --authority replaces it"},
		{"renew --forget", ExitOK, nil, "nothing was changed"},
		{"renew --authority", ExitOK, nil,
			"Next: give certs/ca.crt to every node and client, and then paxosctl certs renew"},
		{"renew --forget", ExitConflict, nil, "nothing was changed; first paxosctl certs renew"},
		{"renew certs/user.alice.crt", ExitOK, []string{"user alice", "ends soon"},
			"and then paxosctl certs renew --forget"},
		{"renew --new-key --days 400", ExitOK,
			[]string{"acceptor1.crt", "machine1.crt", "user.alice.crt", "operator.a%2Fb.crt"}, "certs renew --forget"},
		{"renew --forget", ExitOK, []string{"authority of blue"}, "Next: give certs/ca.crt to every node and client"},
	} {
		got := run(t.Context(), nil, append([]string{"certs"}, strings.Fields(step.line)...)...)
		if got.code != step.code || !strings.Contains(got.stderr, step.err) ||
			(got.stdout == "") != (step.code != ExitOK) {
			t.Errorf("%s: want exit code %d and %q\n%v", step.line, step.code, step.err, got)
		}
		for _, part := range step.out {
			if !strings.Contains(got.stdout, part) {
				t.Errorf("%s: the output lacks %q\n%v", step.line, part, got)
			}
		}
	}
	trusted, err := certs.Read("certs/ca.crt")
	if err != nil || len(trusted) != 1 {
		t.Fatalf("%d authorities are trusted: %v", len(trusted), err)
	}
	node, err := certs.Read("certs/acceptor1.crt")
	if err != nil || node[0].VerifyHostname("paxos.example.org") != nil ||
		node[0].CheckSignatureFrom(trusted[0]) != nil {
		t.Errorf("the renewed certificate lacks its host or the new authority's signature: %v", err)
	}
}

func TestCertsRefusesInvalidInput(t *testing.T) {
	t.Chdir(t.TempDir())
	if got := run(t.Context(), nil, "certs", "init"); got.code != ExitOK {
		t.Fatalf("unexpected result: %v", got)
	}
	if err := os.WriteFile("text.crt", []byte("text"), 0o644); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"node":                             "which nodes?",
		"node gate":                        `"gate" does not begin with its role` + "\nname the role, as in client/gate",
		"node operator/x":                  `"operator" is not a node role`,
		"node acceptor1/":                  "is not a node role",
		"node client_1":                    "only letters, digits and hyphens",
		"node client1 client1":             `"client1" is named twice`,
		"node client1 --host http://a":     `"http://a" is neither a DNS name nor an IP address`,
		"node client1 --host a:6000":       `"a:6000" is neither`,
		"node client1 --shared ../x":       "is not a valid file name",
		"node client1 --days 0":            "--days 0 is not between 1 and 36500",
		"user":                             "NAME is missing",
		"user alice bob":                   `"bob" is not expected`,
		"user a\x1b[31m":                   `"a\x1b[31m", has characters that cannot be printed`,
		"init --dir other --cluster=":      "the name of the cluster is empty",
		"renew --authority --forget":       "--authority and --forget cannot be combined",
		"renew --authority certs/x.crt":    "cannot be combined with --authority",
		"renew text.crt":                   `"text.crt" cannot be read as a certificate`,
		"show text.crt":                    `"text.crt" cannot be read as a certificate`,
		"operator x --dir certs --days -1": "--days -1 is not between",
	} {
		got := run(t.Context(), nil, append([]string{"certs"}, strings.Fields(line)...)...)
		if got.code != ExitUsage || !strings.Contains(got.stderr, want) || got.stdout != "" {
			t.Errorf("%s: want %q\n%v", line, want, got)
		}
	}
	if files, err := certs.Directory("certs").Files(); err != nil || len(files) > 0 {
		t.Errorf("certificates = %v, %v; want none", files, err)
	}
}

func TestCertificatesAsJSON(t *testing.T) {
	t.Chdir(t.TempDir())
	run(t.Context(), nil, "certs", "init")
	got := run(t.Context(), nil, "certs", "node", "acceptor1", "-o", "json")
	var rows []auth.CertificateInfo
	if err := json.Unmarshal([]byte(got.stdout), &rows); err != nil || len(rows) != 1 {
		t.Fatalf("%v: %v", err, got)
	}
	rows[0].Authority, rows[0].Ends = "", time.Time{}
	want := auth.CertificateInfo{File: "certs/acceptor1.crt", Kind: "node", Names: []string{"acceptor/acceptor1"},
		Cluster: "paxos", Hosts: []string{"localhost", "127.0.0.1", "::1"}}
	if diff := cmp.Diff(want, rows[0]); diff != "" {
		t.Error(diff)
	}
}

func TestCertsRenewKeepsAUsersReplacedCertificateForItsRevocation(t *testing.T) {
	t.Chdir(t.TempDir())
	run(t.Context(), nil, "certs", "init")
	run(t.Context(), nil, "certs", "user", "ann")
	old, _ := os.ReadFile("certs/user.ann.crt")
	got := run(t.Context(), nil, "certs", "renew", "--new-key")
	_, rest, _ := strings.Cut(got.stderr, "paxosctl certs revoke ")
	file, _, _ := strings.Cut(rest, "\n")
	if kept, err := os.ReadFile(file); err != nil || string(kept) != string(old) {
		t.Errorf("the old certificate is not kept (%v): %v", err, got)
	}
}
