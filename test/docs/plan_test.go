//go:build full

package docs

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// bash runs each command line of the documentation, rewritten only by the method change. It runs in an empty directory
// that has the real scripts/. By default a line must exit with code 0, and a curl line must get a status of its
// examples, or 2xx if it has none. In the README and the course, it must print the output shown. This file lists the
// exceptions.

// change turns a command line into the one that is run:
//
//   - "go run ./cmd/paxosctl" becomes the program that it builds, since go run
//     hides exit codes (the README's first command is run as it stands);
//   - ports are moved by the offset, and addresses that stand for another
//     machine's acceptors become this one's;
//   - "local up" gets the ports and the directory of this test;
//   - a password that is asked for comes from a file;
//   - a send waits longer, since machines that run tests are slow;
//   - the examples are run where they are.
func (c *cluster) change(line string) string {
	if strings.HasPrefix(line, "go run ./examples/banks") {
		return fmt.Sprintf("cd %q && %s -port %d", c.module, line, 6001+c.other)
	}
	line = strings.Replace(line, `-w '\n'`, `-w '\n%{stderr}status %{http_code}\n'`, 1) // it overrides .curlrc
	line = strings.ReplaceAll(line, "go run ./cmd/paxosctl", "paxosctl")
	line = asksNewPassword.ReplaceAllString(line, "$0 --new-password-file secret")
	line = asksPassword.ReplaceAllString(line, "$0 --password-file secret")
	line = otherMachine.ReplaceAllString(line, "127.0.0.1:400$1")
	line = localPort.ReplaceAllStringFunc(line, func(address string) string {
		port, _ := strconv.Atoi(strings.TrimPrefix(address, "127.0.0.1:"))
		return fmt.Sprintf("127.0.0.1:%d", port+c.offset)
	})
	line = strings.ReplaceAll(line, "/var/tmp/paxos", c.dir+"/other")
	line = strings.ReplaceAll(line, "/etc/paxos", c.dir+"/etc")
	line = strings.ReplaceAll(line, "--port-offset 200", fmt.Sprintf("--port-offset %d%s", c.other, c.unsafe))
	if !strings.Contains(line, "--port-offset") {
		line = strings.ReplaceAll(line, "local up", fmt.Sprintf("local up --port-offset %d%s", c.offset, c.unsafe))
	}
	return strings.ReplaceAll(line, "paxosctl send ", "paxosctl send --timeout 7500ms ")
}

var (
	localPort       = regexp.MustCompile(`127\.0\.0\.1:[0-9]+`)
	asksNewPassword = regexp.MustCompile(`^paxosctl user (add|passwd) \w+( --prefix \S+)?$`)
	asksPassword    = regexp.MustCompile(`^paxosctl login \w+$`)
	otherMachine    = regexp.MustCompile(`10\.0\.0\.1([1-3]):4001`)
)

// firstCommand is the README's first command. Only its directory and ports are changed. It runs in the background while
// the pages are played.
const firstCommand = "go run ./cmd/paxosctl local up"

// order lists the pages in the order in which they are played. The manual has
// independent examples, so nodes that one of its blocks stops are started again.
var order = []string{
	readme, coursePage, protocolPage, storePage, backupPage, apiPage, manual, "docs/*.md", "docs/*/*.md",
}

const (
	storePage  = "docs/guides/store.md"
	backupPage = "docs/operate/backup.md"
	manual     = "docs/reference/cli.md"
)

// securityPage begins in an empty directory, and starts a cluster of its own.
const securityPage = "docs/operate/security.md"

// These are reasons to skip a line.
const needsKubernetes = "it needs Kubernetes: test/e2e runs it"

const fillsTheHistory = "its writes would crowd out the history that later lines read: internal/ctl runs it"

const needsABucket = "it needs a bucket: internal/ctl runs it with one"

const changesMembers = "later lines need the first members: test/integration changes them"

const needsAnArchive = "it needs an archive: test/cluster and test/e2e make one"

const needsOldDirectories = "it needs the directories of a lost cluster: test/cluster has them"

// expectation describes a command line that differs from the default.
type expectation struct {
	page, line string
	exit       int
	status     string   // a pattern for curl's status, if there is no example
	contains   []string // texts that the output must have, once each
	or         []string // pairs of old and new text, which turn the output shown into the other possible one
	endless    bool     // it never ends: it gets SIGTERM after its first output
	elsewhere  string   // why it is not run here
	before     string   // run first
	after      string   // run when it is done
}

var plan = []expectation{
	{page: "README.md", line: firstCommand, elsewhere: "it runs in the background all the time"},
	{page: "README.md", line: "go test ./...", elsewhere: ".ci/run runs it"},

	{page: "README.md", line: "scripts/deploy-paxos-k8s.sh", elsewhere: needsKubernetes},
	{page: "README.md", line: "scripts/run.sh", elsewhere: needsKubernetes},
	{page: "README.md", line: "scripts/paxos-client.sh", elsewhere: needsKubernetes},
	{page: "README.md", line: "scripts/monitor.sh", elsewhere: needsKubernetes},
	{page: "README.md", line: "kubectl scale deployment acceptor1 -n paxos --replicas=0", elsewhere: needsKubernetes},
	{page: "README.md", line: "kubectl scale deployment acceptor1 -n paxos --replicas=1", elsewhere: needsKubernetes},
	{page: "README.md", line: "scripts/fault-test.sh", elsewhere: needsKubernetes},
	{page: "README.md", line: "scripts/cleanup-paxos-k8s.sh", elsewhere: needsKubernetes},

	{page: coursePage, line: `curl -s -w '\n' 127.0.0.1:5001/kv/seat 127.0.0.1:5002/kv/seat`,
		or: []string{"Ana", "Bob"}},
	{page: coursePage, line: "(curl -s -X PUT 127.0.0.1:6001/kv/seat -H 'If-None-Match: *' -d Ana & " +
		" curl -s -X PUT 127.0.0.1:6002/kv/seat -H 'If-None-Match: *' -d Bob; wait)",
		contains: []string{`"succeeded":true`, `"status":412`}},
	{page: coursePage, line: "paxosctl member quorum --read 1 --write 2", exit: 2},
	{page: coursePage, line: `curl -s 127.0.0.1:6001/send -d '{"value":"with one acceptor"}'`,
		or: []string{"not-applied", "unknown", "503", "504"}},
	{page: coursePage, line: "curl -s 127.0.0.1:6002/read", contains: []string{`"with two acceptors"`, `"healed"`}},
	{page: coursePage, line: `curl -s -w '\n' 127.0.0.1:5001/kv/door`, contains: []string{"closed\n"}},
	{page: coursePage, line: "scripts/monitor.sh", exit: 143, endless: true},

	{page: storePage, line: "curl -s '127.0.0.1:6002/kv/config/?prefix'", contains: []string{`"config/colour"`, `"config/size"`}},
	{page: storePage, line: "go run ./cmd/paxosctl get config/ --prefix -o table",
		contains: []string{"config/colour ", "config/size "}},
	{page: storePage, line: "curl -s 127.0.0.1:6001/outcome/visit-1", contains: []string{`"applied"`}},
	{page: storePage, line: `curl -s -X PUT 127.0.0.1:6001/kv/config/colour -H 'If-None-Match: *' -d 'red'`, status: "412"},
	{page: storePage, line: "curl -s -N '127.0.0.1:6001/watch?prefix=config/&from=2'", exit: 143, endless: true},
	{page: storePage, line: "go run ./cmd/paxosctl watch config/ --from 2", endless: true},
	{page: storePage, line: "go run ./cmd/paxosctl watch config/ --initial", endless: true},
	{page: storePage, line: `curl -s -X PUT 127.0.0.1:6001/kv/job -H 'If-Fence: press:1' -d 'by nobody who holds it'`, status: "412"},
	{page: storePage, line: `go run ./cmd/paxosctl elect scheduler node-7 -- echo "I lead"`,
		contains: []string{"I lead\n"}},

	{page: apiPage, line: "curl -s -N '127.0.0.1:5001/view-logs?format=text&follow=1'", exit: 143, endless: true},
	{page: apiPage, line: "curl -s -N '127.0.0.1:6001/watch?prefix=config/&from=2'", exit: 143, endless: true},
	{page: apiPage, line: "curl -s -N '127.0.0.1:6001/watch?key=config/color&initial'", exit: 143, endless: true,
		contains: []string{`"present":"begin"`}},
	{page: apiPage, line: "curl -s 127.0.0.1:6001/kv/config/color", contains: []string{"blue"}},
	{page: apiPage, line: "curl -s -X DELETE 127.0.0.1:3001/hold 127.0.0.1:3002/hold 127.0.0.1:3003/hold",
		after: "paxosctl send released"}, // later lines need a leader
	{page: apiPage, line: "curl -s 127.0.0.1:3001/openapi.yaml", contains: []string{"openapi: 3.1.0\n"}},
	{page: apiPage, line: "curl -s 127.0.0.1:4001/livez", contains: []string{"ok\n"}},
	{page: apiPage, line: "curl -s 127.0.0.1:4001/readyz", contains: []string{"ok\n"}},
	{page: apiPage, line: "curl -s 127.0.0.1:4001/metrics", contains: []string{"\npaxos_records_kept_total{"}},

	{page: securityPage, line: "paxosctl local up --tls --detach",
		before: "paxosctl local down && rm -r paxos-data certs"},
	{page: securityPage, line: "paxosctl put salary 100", exit: 7},
	{page: securityPage, line: "curl -s --cacert paxos-data/certs/ca.crt https://127.0.0.1:6001/kv/config/color",
		status: "401"},
	{page: securityPage, elsewhere: needsKubernetes,
		line: "scripts/kubectl.sh get secret paxos-tls-client1 -o jsonpath='{.data.ca\\.crt}' | " +
			"base64 -d |   curl -sS --cacert /dev/stdin https://127.0.0.1:30601/health"},
	{page: backupPage, line: "go run ./cmd/paxosctl backup paxos.backup --kube",
		elsewhere: needsKubernetes},

	// The manual's examples are in the order of their commands' names, and each stands alone.
	{page: manual, line: "paxosctl user add root", before: "paxosctl user delete root"},
	{page: manual, line: "paxosctl auth enable", after: "paxosctl auth disable --user root --password-file secret"},
	{page: manual, line: "paxosctl certs cluster m1=10.0.0.1,m2=10.0.0.2,m3=10.0.0.3", before: "rm -rf certs",
		after: "rm certs/m?.*"},
	{page: manual, line: "paxosctl certs init", before: "rm -rf certs"},
	{page: manual, line: "paxosctl certs renew --forget", before: "paxosctl certs renew"},
	{page: manual, line: "paxosctl role add reports", before: "paxosctl role delete reports || true"},
	{page: manual, line: "paxosctl role delete reports", after: "paxosctl role add reports"},
	{page: manual, line: "paxosctl user add alice", before: "paxosctl user delete alice || true"},
	{page: manual, line: "paxosctl user add alice --new-password-file secret",
		before: "paxosctl user delete alice || true"},
	{page: manual, line: "paxosctl user add alice --no-password", before: "paxosctl user delete alice"},
	{page: manual, line: "paxosctl user delete alice", after: "paxosctl user add alice"},
	{page: manual, line: "paxosctl backup --to s3://company-backups/paxos --every 1h --keep 24",
		elsewhere: needsABucket},
	{page: manual, line: "paxosctl backup list s3://company-backups/paxos -o json | jq -r '.[-1].file'",
		elsewhere: needsABucket},
	{page: manual, line: "paxosctl restore s3://company-backups/paxos/NAME", elsewhere: needsABucket},
	{page: manual, line: "paxosctl backup --to s3://company-backups/paxos --follow --keep-for 7d",
		elsewhere: needsAnArchive},
	{page: manual, line: "paxosctl backup changes archive config/ --prefix", elsewhere: needsAnArchive},
	{page: manual, line: "paxosctl backup changes s3://company-backups/paxos config/port --since '3 days ago'",
		elsewhere: needsAnArchive},
	{page: manual, line: "paxosctl restore s3://company-backups/paxos --until '10 minutes ago' --prefix config/",
		elsewhere: needsAnArchive},
	{page: manual, line: "paxosctl restore etcd-snapshot.db", elsewhere: "it needs an etcd: test/foreign runs it"},
	{page: manual, line: "paxosctl bench", elsewhere: fillsTheHistory},
	{page: manual, line: "paxosctl bench get --clients 256 --consistency stale", elsewhere: fillsTheHistory},
	{page: manual, line: "paxosctl bench mixed --for 1m --size 4096 --keys 100", elsewhere: fillsTheHistory},
	{page: manual, line: "paxosctl bench put --for 5s -o json | jq '.operations[] | {per_second, p99_ms}'", elsewhere: fillsTheHistory},
	{page: manual, line: `curl -s -X POST $(paxosctl leader -o json | jq -r .address)/propose -d '{"value":"x"}'`, contains: []string{`"placed":`}},
	{page: manual, line: "paxosctl local up --detach --data /var/tmp/paxos --port-offset 200",
		contains: []string{" leads"},
		// the examples with -- need nodes that do not run
		after: "paxosctl local down --data /var/tmp/paxos && paxosctl local down"},
	{page: manual, line: "paxosctl member add acceptor4 acceptor5", elsewhere: changesMembers},
	{page: manual, line: "paxosctl member add learner3", elsewhere: changesMembers},
	{page: manual, line: "paxosctl member remove acceptor1", elsewhere: changesMembers},
	{page: manual, line: "paxosctl member remove acceptor4 acceptor5", elsewhere: changesMembers},
	{page: manual, line: "paxosctl member replace acceptor1=acceptor6", elsewhere: changesMembers},
	{page: manual, line: "paxosctl member replace acceptor1=acceptor4 learner1=learner3", elsewhere: changesMembers},
	{page: manual, line: "paxosctl member replace acceptor2", elsewhere: changesMembers},
	{page: manual, line: "paxosctl member add m4 m5", elsewhere: changesMembers},
	{page: manual, line: "paxosctl member replace m1=m4", elsewhere: changesMembers},
	{page: manual, line: "paxosctl local up --machines 3", elsewhere: "test/integration starts machines"},
	{page: manual, line: "paxosctl member quorum --read 4 --write 2", exit: 2}, // there are only three acceptors
	{page: manual, line: "paxosctl local add acceptor4 acceptor5", after: "paxosctl local remove acceptor4 acceptor5"},
	{page: manual, line: "paxosctl local remove acceptor1", exit: 4}, // it is still a member
	{page: manual, line: "paxosctl recover", exit: 4},                // nothing is lost
	{page: manual, line: "paxosctl recover --accept-loss", exit: 4},
	{page: manual, line: "paxosctl recover --accept-loss paxos.backup old/acceptor2", elsewhere: needsOldDirectories},
	{page: manual, line: "paxosctl restore paxos.backup old/m1 old/m2 old/m3", elsewhere: needsOldDirectories},
	{page: manual, line: "paxosctl lower-tls", exit: 4}, // this cluster has no TLS
	{page: manual, line: "paxosctl recover --accept-loss --without learner2 --onto acceptor1,acceptor4,acceptor5",
		exit: 4},
	{page: manual, line: "paxosctl local cut leader acceptor1", after: "paxosctl local heal"},
	{page: manual, line: "paxosctl scene election", contains: []string{"The cluster is whole"}},
	{page: manual, line: "paxosctl scene quorum --kube --lang pt", elsewhere: needsKubernetes},
	{page: manual, line: "paxosctl ui", elsewhere: "it would open a browser"},
	{page: manual, line: "paxosctl ui --kube", elsewhere: needsKubernetes},
	{page: manual, line: "paxosctl ui --no-browser", contains: []string{"/ui/\n"}},
	{page: manual, line: "paxosctl explain --context kind-paxos", elsewhere: needsKubernetes},
	{page: manual, line: "paxosctl logs --follow --kind prepare,promise,elected", endless: true},
	{page: manual, line: "paxosctl outcome order-4711", exit: 3},                // no such key was used
	{page: manual, line: "paxosctl outcome 0123456789abcdef/7", exit: 3},        // no such command was sent
	{page: manual, line: "paxosctl cas config/color green blue", exit: 4},       // it is blue by then
	{page: manual, line: "paxosctl compact 120", exit: 2},                       // there are not so many revisions yet
	{page: manual, line: "paxosctl elect scheduler --leader -o value", exit: 3}, // nobody leads any more
	{page: manual, line: "paxosctl get config/color", exit: 3},                  // it was deleted
	{page: manual, line: "paxosctl get config/color -o json --consistency bounded --max-age 500ms", exit: 3},
	// all these keys were deleted
	{page: manual, line: "paxosctl import --prefix config/ --to-prefix test/config/ backup.jsonl", exit: 3},
	{page: manual, line: "paxosctl lease keep-alive 00000000000000ab", endless: true},
	{page: manual, line: "paxosctl put --lease 00000000000000ab workers/7 ready", exit: 3}, // it was revoked
	{page: manual, line: "paxosctl put --if-match 12 config/color blue", exit: 4},          // it is at another revision
	{page: manual, line: "paxosctl watch config/", endless: true},
	{page: manual, line: "paxosctl watch --key config/color -o value", endless: true},
	{page: manual, line: "paxosctl watch config/ --from 120 -o json", endless: true},
	{page: manual, line: "paxosctl watch config/ --initial", endless: true},
	{page: manual, line: `paxosctl watch config/ -- sh -c 'echo "$PAXOS_WATCH_KEY is now $(cat)"'`, endless: true},
	{page: manual, line: "paxosctl elect scheduler --observe", endless: true},
	{page: manual, line: "paxosctl service watch web", endless: true,
		before: "paxosctl service run web --port 8080 --ttl 1h -- sh -c 'kill -9 $PPID' || true"},
	{page: manual, line: "paxosctl read --slot 42", exit: 5},       // there is no such slot yet
	{page: manual, line: "paxosctl restore paxos.backup", exit: 4}, // the cluster already exists
	{page: manual, line: "gunzip <paxos.backup.gz | paxosctl restore -", exit: 4},
}

// expected returns the expectation for a line and its index in plan, or the default and -1.
func expected(page, line string) (expectation, int) {
	for i, e := range plan {
		if e.page == page && e.line == line {
			return e, i
		}
	}
	return expectation{page: page, line: line}, -1
}
