//go:build full

package docs

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// bash runs each command line of the documentation, changed only by rewriteLine. It runs in an empty directory that has
// the real scripts/. By default a line must exit with code 0, and a curl line must get a status of its examples, or 2xx
// if it has none. In the README and the course, it must print the output shown. This file lists the exceptions.

// rewriteLine turns a command line into the one that is run:
//
//   - "go run ./cmd/paxosctl" becomes the program that it builds, since go run
//     hides exit codes (the README's first command is run as it stands);
//   - ports are moved by the offset, and addresses that stand for another
//     machine's acceptors become this one's;
//   - "local up" gets the ports and the directory of this test;
//   - a password that is asked for comes from a file;
//   - a send waits longer, since machines that run tests are slow;
//   - the examples are run where they are.
func (c *cluster) rewriteLine(line string) string {
	if strings.HasPrefix(line, "go run ./examples/banks") {
		return fmt.Sprintf("cd %q && %s -port %d", c.module, line, 6001+c.otherOffset)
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
	line = strings.ReplaceAll(line, "--port-offset 200", fmt.Sprintf("--port-offset %d%s", c.otherOffset, c.diskFlags))
	if !strings.Contains(line, "--port-offset") {
		line = strings.ReplaceAll(line, "local up", fmt.Sprintf("local up --port-offset %d%s", c.offset, c.diskFlags))
	}
	return strings.ReplaceAll(line, "paxosctl send ", "paxosctl send --timeout 7500ms ")
}

var (
	localPort       = regexp.MustCompile(`127\.0\.0\.1:[0-9]+`)
	asksNewPassword = regexp.MustCompile(`^paxosctl user (add|passwd) [\w-]+( --(prefix|quota|user|keep-old) \S+)*$`)
	asksPassword    = regexp.MustCompile(`^paxosctl (login|user passwd \w+ --user) \w+( --new-password-file \w+)?$`)
	otherMachine    = regexp.MustCompile(`10\.0\.0\.1([1-3]):4001`)
)

// firstCommand is the README's first command. Only its directory and ports are changed. It runs in the background while
// the other commands are tested.
const firstCommand = "go run ./cmd/paxosctl local up"

// pageOrder lists the pages in the order in which their commands run. The examples of cli.md are independent, so nodes
// that one of its blocks stops are started again.
var pageOrder = []string{
	readme, coursePage, protocolPage, storePage, backupPage, apiPage, cliPage, "docs/*.md", "docs/*/*.md",
}

const (
	storePage  = "docs/guides/store.md"
	backupPage = "docs/operate/backup.md"
	cliPage    = "docs/reference/cli.md"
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
	altOutput  []string // pairs of old and new text, which turn the shown output into the other valid one
	endless    bool     // the command never exits, and gets SIGTERM after its first output
	skipReason string   // if not empty, why the line is not run here
	before     string   // a command to run first
	after      string   // a command to run afterwards
}

var expectations = []expectation{
	{page: "README.md", line: firstCommand, skipReason: "it runs in the background all the time"},
	{page: "README.md", line: "go test ./...", skipReason: ".ci/run runs it"},

	{page: "README.md", line: "scripts/deploy-paxos-k8s.sh", skipReason: needsKubernetes},
	{page: "README.md", line: "scripts/run.sh", skipReason: needsKubernetes},
	{page: "README.md", line: "scripts/paxos-client.sh", skipReason: needsKubernetes},
	{page: "README.md", line: "scripts/monitor.sh", skipReason: needsKubernetes},
	{page: "README.md", line: "kubectl scale deployment acceptor1 -n paxos --replicas=0", skipReason: needsKubernetes},
	{page: "README.md", line: "kubectl scale deployment acceptor1 -n paxos --replicas=1", skipReason: needsKubernetes},
	{page: "README.md", line: "scripts/fault-test.sh", skipReason: needsKubernetes},
	{page: "README.md", line: "scripts/cleanup-paxos-k8s.sh", skipReason: needsKubernetes},

	{page: coursePage, line: `curl -s -w '\n' 127.0.0.1:5001/kv/seat 127.0.0.1:5002/kv/seat`,
		altOutput: []string{"Ana", "Bob"}},
	{page: coursePage, line: "(curl -s -X PUT 127.0.0.1:6001/kv/seat -H 'If-None-Match: *' -d Ana & " +
		" curl -s -X PUT 127.0.0.1:6002/kv/seat -H 'If-None-Match: *' -d Bob; wait)",
		contains: []string{`"succeeded":true`, `"status":412`}},
	{page: coursePage, line: "paxosctl member quorum --read 1 --write 2", exit: 2},
	{page: coursePage, line: `curl -s 127.0.0.1:6001/send -d '{"value":"with one acceptor"}'`,
		altOutput: []string{"not-applied", "unknown", "503", "504"}},
	{page: coursePage, line: "curl -s 127.0.0.1:6002/read", contains: []string{`"with two acceptors"`, `"healed"`}},
	{page: coursePage, line: `curl -s -w '\n' 127.0.0.1:5001/kv/door`, contains: []string{"closed\n"}},
	{page: coursePage, line: "scripts/monitor.sh", exit: 143, endless: true},

	{page: storePage, line: "curl -s '127.0.0.1:6002/kv/config/?prefix'",
		contains: []string{`"config/colour"`, `"config/size"`}},
	{page: storePage, line: "go run ./cmd/paxosctl get config/ --prefix -o table",
		contains: []string{"config/colour ", "config/size "}},
	{page: storePage, line: "curl -s 127.0.0.1:6001/outcome/visit-1", contains: []string{`"applied"`}},
	{page: storePage, line: `curl -s -X PUT 127.0.0.1:6001/kv/config/colour -H 'If-None-Match: *' -d 'red'`,
		status: "412"},
	{page: storePage, line: "curl -s -N '127.0.0.1:6001/watch?prefix=config/&from=2'", exit: 143, endless: true},
	{page: storePage, line: "go run ./cmd/paxosctl watch config/ --from 2", endless: true},
	{page: storePage, line: "go run ./cmd/paxosctl watch config/ --initial", endless: true},
	{page: storePage, line: `curl -s -X PUT 127.0.0.1:6001/kv/job -H 'If-Fence: press:1' -d 'by nobody who holds it'`,
		status: "412"},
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
	{page: securityPage, skipReason: needsKubernetes,
		line: "scripts/kubectl.sh get secret paxos-tls-client1 -o jsonpath='{.data.ca\\.crt}' | " +
			"base64 -d |   curl -sS --cacert /dev/stdin https://127.0.0.1:30601/health"},
	{page: backupPage, line: "go run ./cmd/paxosctl backup paxos.backup --kube",
		skipReason: needsKubernetes},

	// The manual's examples are in the order of their commands' names, and each stands alone.
	{page: cliPage, line: "paxosctl user add root", before: "paxosctl user delete root"},
	{page: cliPage, line: "paxosctl auth enable", after: "paxosctl auth disable --user root --password-file secret"},
	{page: cliPage, line: "paxosctl certs cluster m1=10.0.0.1,m2=10.0.0.2,m3=10.0.0.3", before: "rm -rf certs",
		after: "rm certs/m?.*"},
	{page: cliPage, line: "paxosctl certs revoke certs/user.alice.crt", exit: 4, // this cluster has no users
		before: "paxosctl certs user alice", after: "rm certs/user.alice.*"},
	{page: cliPage, line: "paxosctl certs init", before: "rm -rf certs"},
	{page: cliPage, line: "paxosctl certs renew --forget", before: "paxosctl certs renew"},
	{page: cliPage, line: "paxosctl quota remove /team-b/", before: "paxosctl quota set /team-b/ 4GiB"},
	{page: cliPage, line: "paxosctl role add reports", before: "paxosctl role delete reports || true"},
	{page: cliPage, line: "paxosctl role delete reports", after: "paxosctl role add reports"},
	{page: cliPage, line: "paxosctl user add alice", before: "paxosctl user delete alice || true"},
	{page: cliPage, line: "paxosctl user add alice --new-password-file secret",
		before: "paxosctl user delete alice || true"},
	{page: cliPage, line: "paxosctl user add team-b --prefix /team-b/ --quota 2GiB",
		before: "paxosctl quota remove /team-b/"},
	{page: cliPage, line: "paxosctl user add alice --no-password", before: "paxosctl user delete alice"},
	{page: cliPage, line: "paxosctl user delete alice", after: "paxosctl user add alice"},
	{page: cliPage, line: "paxosctl backup --to s3://company-backups/paxos --every 1h --keep 24",
		skipReason: needsABucket},
	{page: cliPage, line: "paxosctl backup list s3://company-backups/paxos -o json | jq -r '.[-1].file'",
		skipReason: needsABucket},
	{page: cliPage, line: "paxosctl restore s3://company-backups/paxos/NAME", skipReason: needsABucket},
	{page: cliPage, line: "paxosctl backup --to s3://company-backups/paxos --follow --keep-for 7d",
		skipReason: needsAnArchive},
	{page: cliPage, line: "paxosctl backup changes archive config/ --prefix", skipReason: needsAnArchive},
	{page: cliPage, line: "paxosctl backup changes s3://company-backups/paxos config/port --since '3 days ago'",
		skipReason: needsAnArchive},
	{page: cliPage, line: "paxosctl restore s3://company-backups/paxos --until '10 minutes ago' --prefix config/",
		skipReason: needsAnArchive},
	{page: cliPage, line: "paxosctl restore etcd-snapshot.db", skipReason: "it needs an etcd: test/foreign runs it"},
	{page: cliPage, line: "paxosctl bench", skipReason: fillsTheHistory},
	{page: cliPage, line: "paxosctl bench get --clients 256 --consistency stale", skipReason: fillsTheHistory},
	{page: cliPage, line: "paxosctl bench mixed --for 1m --size 4096 --keys 100", skipReason: fillsTheHistory},
	{page: cliPage, line: "paxosctl bench put --for 5s -o json | jq '.operations[] | {per_second, p99_ms}'",
		skipReason: fillsTheHistory},
	{page: cliPage, line: `curl -s -X POST $(paxosctl leader -o json | jq -r .address)/propose -d '{"value":"x"}'`,
		contains: []string{`"placed":`}},
	{page: cliPage, line: "paxosctl local up --detach --data /var/tmp/paxos --port-offset 200",
		contains: []string{" leads"},
		// the examples with -- need nodes that do not run
		after: "paxosctl local down --data /var/tmp/paxos && paxosctl local down"},
	{page: cliPage, line: "paxosctl member add acceptor4 acceptor5", skipReason: changesMembers},
	{page: cliPage, line: "paxosctl member add learner3", skipReason: changesMembers},
	{page: cliPage, line: "paxosctl member remove acceptor1", skipReason: changesMembers},
	{page: cliPage, line: "paxosctl member remove acceptor4 acceptor5", skipReason: changesMembers},
	{page: cliPage, line: "paxosctl member replace acceptor1=acceptor6", skipReason: changesMembers},
	{page: cliPage, line: "paxosctl member replace acceptor1=acceptor4 learner1=learner3", skipReason: changesMembers},
	{page: cliPage, line: "paxosctl member replace acceptor2", skipReason: changesMembers},
	{page: cliPage, line: "paxosctl member add m4 m5", skipReason: changesMembers},
	{page: cliPage, line: "paxosctl member replace m1=m4", skipReason: changesMembers},
	{page: cliPage, line: "paxosctl local up --machines 3", skipReason: "test/integration starts machines"},
	{page: cliPage, line: "paxosctl member quorum --read 4 --write 2", exit: 2}, // there are only three acceptors
	{page: cliPage, line: "paxosctl local add acceptor4 acceptor5", after: "paxosctl local remove acceptor4 acceptor5"},
	{page: cliPage, line: "paxosctl local remove acceptor1", exit: 4}, // it is still a member
	{page: cliPage, line: "paxosctl recover", exit: 4},                // nothing is lost
	{page: cliPage, line: "paxosctl recover --accept-loss", exit: 4},
	{page: cliPage, line: "paxosctl recover --accept-loss paxos.backup old/acceptor2", skipReason: needsOldDirectories},
	{page: cliPage, line: "paxosctl restore paxos.backup old/m1 old/m2 old/m3", skipReason: needsOldDirectories},
	{page: cliPage, line: "paxosctl lower-tls", exit: 4}, // this cluster has no TLS
	{page: cliPage, line: "paxosctl recover --accept-loss --without learner2 --onto acceptor1,acceptor4,acceptor5",
		exit: 4},
	{page: cliPage, line: "paxosctl local cut leader acceptor1", after: "paxosctl local heal"},
	{page: cliPage, line: "paxosctl scene election", contains: []string{"The cluster is whole"}},
	{page: cliPage, line: "paxosctl scene quorum --kube --lang pt", skipReason: needsKubernetes},
	{page: cliPage, line: "paxosctl ui", skipReason: "it would open a browser"},
	{page: cliPage, line: "paxosctl ui --kube", skipReason: needsKubernetes},
	{page: cliPage, line: "paxosctl ui --no-browser", contains: []string{"/ui/\n"}},
	{page: cliPage, line: "paxosctl explain --context kind-paxos", skipReason: needsKubernetes},
	{page: cliPage, line: "paxosctl logs --follow --kind prepare,promise,elected", endless: true},
	{page: cliPage, line: "paxosctl outcome order-4711", exit: 3},                // no such key was used
	{page: cliPage, line: "paxosctl outcome 0123456789abcdef/7", exit: 3},        // no such command was sent
	{page: cliPage, line: "paxosctl cas config/color green blue", exit: 4},       // it is blue by then
	{page: cliPage, line: "paxosctl compact 120", exit: 2},                       // there are not so many revisions yet
	{page: cliPage, line: "paxosctl elect scheduler --leader -o value", exit: 3}, // nobody leads any more
	{page: cliPage, line: "paxosctl get config/color", exit: 3},                  // it was deleted
	{page: cliPage, line: "paxosctl get config/color -o json --consistency bounded --max-age 500ms", exit: 3},
	// all these keys were deleted
	{page: cliPage, line: "paxosctl import --prefix config/ --to-prefix test/config/ backup.jsonl", exit: 3},
	{page: cliPage, line: "paxosctl lease keep-alive 00000000000000ab", endless: true},
	{page: cliPage, line: "paxosctl put --lease 00000000000000ab workers/7 ready", exit: 3}, // it was revoked
	{page: cliPage, line: "paxosctl put --if-match 12 config/color blue", exit: 4},          // another revision
	{page: cliPage, line: "paxosctl watch config/", endless: true},
	{page: cliPage, line: "paxosctl watch --key config/color -o value", endless: true},
	{page: cliPage, line: "paxosctl watch config/ --from 120 -o json", endless: true},
	{page: cliPage, line: "paxosctl watch config/ --initial", endless: true},
	{page: cliPage, line: `paxosctl watch config/ -- sh -c 'echo "$PAXOS_WATCH_KEY is now $(cat)"'`, endless: true},
	{page: cliPage, line: "paxosctl elect scheduler --observe", endless: true},
	{page: cliPage, line: "paxosctl service watch web", endless: true,
		before: "paxosctl service run web --port 8080 --ttl 1h -- sh -c 'kill -9 $PPID' || true"},
	{page: cliPage, line: "paxosctl read --slot 42", before: "for i in $(seq 42); do paxosctl put slots $i; done"},
	{page: cliPage, line: "paxosctl restore paxos.backup", exit: 4}, // the cluster already exists
	{page: cliPage, line: "gunzip <paxos.backup.gz | paxosctl restore -", exit: 4},
	{page: cliPage, line: "paxosctl restore paxos.backup --prefix config/ --dry-run", // needs this cluster's backup
		before: "paxosctl put config/host h && rm paxos.backup && paxosctl backup paxos.backup"},
}

// expectationFor returns the expectation for a line and its index in expectations, or the default and -1.
func expectationFor(page, line string) (expectation, int) {
	for i, e := range expectations {
		if e.page == page && e.line == line {
			return e, i
		}
	}
	return expectation{page: page, line: line}, -1
}
