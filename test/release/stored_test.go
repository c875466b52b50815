//go:build full

package release

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paxos/internal/cluster/local"
	"paxos/internal/disk/wal"
	"paxos/internal/node"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

var storeFlag = flag.Bool("store", false, "keep what today's programs store, in testdata")

// storedDir holds, for each format version, the directories of an acceptor and a learner, and that learner's answers.
// Later releases must open them even when the old programs can no longer be built.
const storedDir = "testdata/stored"

// smallestCluster is the smallest cluster; its acceptor alone is a quorum.
var smallestCluster = local.Options{Proposers: 1, Acceptors: 1, Learners: 1, Clients: 1,
	Args: []string{"--segment-bytes=16384", "--snapshot-slots=40"}}

// TestStoredDirectoriesAreReadWhole starts the acceptor and learner of today's tree on the directories that each
// release wrote. They must answer every query as that release did. There is one release for each cluster version, up to
// paxos.Reads.
func TestStoredDirectoriesAreReadWhole(t *testing.T) {
	t.Parallel()
	if *storeFlag {
		saveTodaysDirectories(t, smallestCluster, storedDir)
		storeClusters(t, paxos.Reads, todaysPrograms(t), todaysPrograms(t), todaysPrograms(t))
	}
	releases, err := os.ReadDir(storedDir)
	testutil.Must(t, err)
	if len(releases) != int(paxos.Reads) {
		t.Errorf("a version has no directory: go test -tags full ./test/release -run TestStoredDirectoriesAre -store")
	}
	for _, r := range releases {
		t.Run(r.Name(), func(t *testing.T) {
			newStoppedCluster(t, todaysPrograms(t),
				smallestCluster).checkStoredDirectories(filepath.Join(storedDir, r.Name()), "*.snapshot")
		})
	}
}

// saveTodaysDirectories fills a cluster of today's programs, and keeps its directories in dir.
func saveTodaysDirectories(t *testing.T, o local.Options, dir string) {
	if last := Last(); last.Version == paxos.Reads {
		t.Fatalf("version %d was released with %s, so its directories must not change; a new form needs a "+
			"higher paxos.Reads", last.Version, last.Commit)
	}
	m := startCluster(t, todaysPrograms(t), o)
	m.await("learner1", "the cluster has today's version", func(paxos.NodeID) string {
		return jsonMismatch(m.query("learner1 /health"),
			fmt.Sprintf(`{"cluster_version":{"version":"%d"}}`, paxos.Reads))
	})
	m.fill()
	m.sendRequests([]string{"PUT /kv/checksummed - " + strings.Repeat("c", 4096)})
	m.saveDirectories(filepath.Join(dir, fmt.Sprint("version", paxos.Reads)))
}

// checkStoredDirectories checks that the stored journal has every kind of record and command of its version. It then
// starts today's acceptor and learner on copies of the directories, and compares the answers. Two of the learner's
// files must match the pattern.
func (m *mixedCluster) checkStoredDirectories(from, pattern string) {
	m.t.Helper()
	m.copyDirectories(from)
	records := m.journalRecords()
	var version paxos.Number
	_, err := fmt.Sscanf(filepath.Base(from), "version%d", &version)
	testutil.Must(m.t, err)
	if missing := missingOpcodes(records, version); len(missing) > 0 {
		m.t.Errorf("the journal of version %d lacks the commands %v", version, missing)
	}
	if version >= paxos.MachinesVersion && lacksConditional(records) {
		m.t.Error("the journal lacks a bundle of conditional puts")
	}
	if version >= paxos.LimitVersion && lacksLimit(records) {
		m.t.Error("the journal lacks a learner's limit")
	}
	if version >= paxos.ChecksumsVersion && lacksChecksums(records) {
		m.t.Error("the journal lacks a value with checksums")
	}
	kinds := map[paxos.RecordKind]int{}
	for _, r := range records {
		kinds[r.RecordKind()]++
	}
	for _, kind := range []paxos.RecordKind{paxos.PromisedKind, paxos.AcceptedKind, paxos.FloorKind} {
		if kinds[kind] == 0 {
			m.t.Errorf("the journal has no record of kind %d: %v", kind, kinds)
		}
	}
	if n := m.filesOf("learner1", pattern); len(n) != 2 {
		m.t.Errorf("the learner has the snapshots %v, want two", n)
	}
	testutil.Must(m.t, m.Start("acceptor1", "learner1"))
	m.t.Logf("%d answers were compared; records by kind: %v", m.compareAnswers(from), kinds)
	if version >= paxos.CredentialsVersion {
		m.checkCredentials(snapshotUser)
		m.checkCredentials(journalUser)
	}
}

func (m *mixedCluster) copyDirectories(from string) {
	m.t.Helper()
	for _, id := range m.processesWithDisks() {
		testutil.Must(m.t, os.CopyFS(m.DataDir(id), os.DirFS(filepath.Join(from, string(id)))))
	}
}

// compareAnswers sends the queries that are stored in a directory, compares the answers except for the ignored fields,
// and returns their number.
func (m *mixedCluster) compareAnswers(dir string, ignored ...string) int {
	m.t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "answers.txt"))
	testutil.Must(m.t, err)
	answers := strings.Split(strings.TrimSpace(string(text)), "\n\n")
	m.await("learner1", "learner1 has applied the whole log", func(paxos.NodeID) string {
		query, want, _ := strings.Cut(answers[0], "\n")
		return jsonMismatch(m.query(query), want, ignored...)
	})
	for _, answer := range answers {
		query, want, _ := strings.Cut(answer, "\n")
		got := m.query(query)
		if why := jsonMismatch(got, want, ignored...); why != "" {
			m.t.Errorf("%s: %s\ngot  %s\nwant %s", query, why, got, want)
		}
	}
	return len(answers)
}

// journalRecords returns the records of the acceptor's journal.
func (m *mixedCluster) journalRecords() []paxos.Record {
	m.t.Helper()
	d, found, err := node.OpenDisk(wal.OS(), m.DataDir("acceptor1"), "acceptor1", wal.Options{AllowUnsafeFS: true})
	testutil.Must(m.t, err)
	if found.Mute != "" {
		m.t.Fatalf("the stored acceptor is mute: %s", found.Mute)
	}
	testutil.Must(m.t, d.Close())
	return found.Records
}

// jsonMismatch describes the first part of the JSON want that got does not have, or returns "". It does not compare
// texts meant for people, nor the ignored fields of the outermost object.
func jsonMismatch(got, want string, ignored ...string) string {
	var gotValue, wantValue any
	if err := errors.Join(json.Unmarshal([]byte(got), &gotValue),
		json.Unmarshal([]byte(want), &wantValue)); err != nil {
		return err.Error()
	}
	if fields, ok := wantValue.(map[string]any); ok {
		maps.DeleteFunc(fields, func(name string, _ any) bool { return slices.Contains(ignored, name) })
	}
	return valueMismatch("", gotValue, wantValue)
}

func valueMismatch(path string, got, want any) string {
	switch want := want.(type) {
	case map[string]any:
		gotParts, _ := got.(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(want)) {
			if name == "title" || name == "detail" || name == "hint" {
				continue
			}
			if why := valueMismatch(path+"."+name, gotParts[name], want[name]); why != "" {
				return why
			}
		}
		return ""
	case []any:
		gotParts, _ := got.([]any)
		for i := range min(len(gotParts), len(want)) {
			if why := valueMismatch(fmt.Sprintf("%s.%d", path, i), gotParts[i], want[i]); why != "" {
				return why
			}
		}
		if len(gotParts) != len(want) {
			return fmt.Sprintf("%s has %d items, not %d", path, len(gotParts), len(want))
		}
		return ""
	}
	if got != want {
		return fmt.Sprintf("%s is %v, not %v", path, got, want)
	}
	return ""
}

var volatilePattern = regexp.MustCompile(`"(age_ms|remaining_ms)":([0-9]+)`)

// query sends a query of the form "learner1 /path". It rounds values that change with time to hours.
func (m *mixedCluster) query(query string) string {
	id, path, _ := strings.Cut(query, " ")
	n, _ := m.Node(paxos.NodeID(id))
	r, err := http.Get("http://root:secret@" + n.Address + path)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = r.Body.Close() }()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		return err.Error()
	}
	return volatilePattern.ReplaceAllStringFunc(strings.TrimSpace(string(text)), func(field string) string {
		var ms int64
		name, number, _ := strings.Cut(field, ":")
		_, _ = fmt.Sscan(number, &ms)
		return fmt.Sprintf(`%s:"%d h"`, name, (ms+1_800_000)/3_600_000)
	})
}

// fillRequests lists the requests that fill the store: method, path, idempotency key or -, and body. TOKEN stands for
// the last token that was returned.
var fillRequests = []string{
	`PUT /kv/colour - red`, `PUT /kv/colour - green`, `PUT /kv/ol%C3%A1 - mundo`, `PUT /kv/empty - `,
	"PUT /kv/binary - \x00\xff\n",
	`PUT /kv/large - ` + strings.Repeat("large ", 300),
	`POST /kv/visits visit-1 {"increment":"5"}`, `POST /kv/visits visit-1 {"increment":"5"}`,
	`POST /kv/list - {"append":{"a":1}}`,
	`PUT /kv/gone - 1`, `DELETE /kv/gone - `, `PUT /kv/dir/1 - 1`, `PUT /kv/dir/2 - 2`,
	`DELETE /kv/dir/?prefix delete-1 `,
	`POST /txn txn-1 {"if":[{"key":"colour","value":"green"}],` +
		`"then":[{"put":{"key":"txn","value":"yes"}},{"increment":{"key":"visits","by":"1"}}]}`,
	`POST /lease - {"ttl":"8760h","lease":"00000000000000a1"}`, `PUT /kv/nodes/a?lease=00000000000000a1 - up`,
	`POST /lease - {"ttl":"8760h","lease":"00000000000000a2"}`, `PUT /kv/nodes/b?lease=00000000000000a2 - up`,
	`DELETE /lease/00000000000000a2 - `,
	`POST /lease - {"ttl":"8760h","lease":"00000000000000a3"}`, `POST /lease/00000000000000a3/keepalive - `,
	`POST /lock/printer lock-1 {"lease":"00000000000000a1","value":"Ana"}`,
	`POST /lock/printer?queue&timeout=200ms - {"lease":"00000000000000a3","value":"Rui"}`,
	`POST /lock/free - {"lease":"00000000000000a1"}`, `DELETE /lock/free?token=TOKEN - `,
	`POST /election/chair - {"lease":"00000000000000a3","value":"10.0.0.7"}`,
	`PUT /election/chair?token=TOKEN - 10.0.0.8`,
	`POST /send order-1 {"value":"two apples"}`, `POST /send order-1 {"value":"two apples"}`,
	`POST /send - {"value":"without a key"}`, `DELETE /outcome/order-2 - `,
	`PUT /auth/users/root - {"password":"secret"}`, `PUT /auth/users/root/roles/root - `, `PUT /auth/roles/dir - `,
	`PUT /auth/roles/dir/permissions - {"key":"dir/","prefix":true,"access":"read"}`, `POST /auth/enable - `,
}

// fill sends every kind of request and command, so that snapshots hold them. It then restarts all nodes and repeats
// most kinds, so that the journal holds them too, and has a promise after its floor.
func (m *mixedCluster) fill() {
	m.t.Helper()
	m.sendRequests(largeHistoryRequests)
	m.sendRequests(fillRequests)
	m.sendRequests([]string{`PUT /kv/expires/replaced?ttl=8760h - 1`, `PUT /kv/expires/kept?ttl=8760h - 1`})
	m.proposeOwners(3)
	m.proposeConditional(5, "conditional/in a snapshot")
	m.proposeFrontEndCommands(1, "in a snapshot")
	m.proposeCredentials(7, snapshotUser)
	var many []string
	for i := range 150 {
		many = append(many, fmt.Sprintf("PUT /kv/many/%d - %d", i%3, i))
	}
	m.sendRequests(many[:100])
	m.sendRequests(slices.Concat(undoRequests("in-a-snapshot"), quotaRequests("dir/", "b1")))
	m.sendRequests(many[100:])
	m.stop()
	m.addFlags(fmt.Sprint("--state-limit-bytes=", journalLimit.Bytes))
	m.startAndAwaitReady()
	m.sendRequests([]string{`POST /compact - {"revision":"165"}`, `DELETE /kv/many/0 - `, `PUT /kv/colour last-1 blue`,
		`POST /send order-3 {"value":"three pears"}`, `PUT /kv/expires/replaced?ttl=8000h - 2`,
		`PUT /auth/users/ann - {"no_password":true}`, `PUT /auth/users/ann/roles/dir - `})
	m.proposeOwners(4)
	m.proposeConditional(6, journalKey)
	m.proposeFrontEndCommands(2, "in the journal")
	m.proposeCredentials(8, journalUser)
	m.sendRequests(slices.Concat(undoRequests("in-the-journal"), quotaRequests("many/", "b2")))
}

// quotaRequests returns the requests that paxos.QuotaVersion added or changed. The lease gets an owner.
func quotaRequests(prefix, lease string) []string {
	return []string{`PUT /quotas/removed/ - {"bytes":"1024"}`, `PUT /quotas/` + prefix + ` - {"bytes":"99999","keys":"9"}`,
		`DELETE /quotas/removed/ - `, `PUT /kv/` + prefix + `1 - counted`, `PUT /kv/` + prefix + `1 - counted again`,
		`POST /lease - {"ttl":"8760h","lease":"00000000000000` + lease + `"}`}
}

// undoRequests returns the requests that the cluster version paxos.UndoVersion added: one makes the revision jump
// ahead, and one restores a key on a condition about its deletion.
func undoRequests(key string) []string {
	name := base64.StdEncoding.EncodeToString([]byte(key))
	return []string{fmt.Sprintf(`POST /revision - {"above":"1","prefixes_base64":[%q]}`, name),
		fmt.Sprintf(`POST /kv - {"commands":[{"restore":{"key_base64":%q,"value_base64":"dg==","mod_revision":"0",`+
			`"seen_at":"1"}}]}`, name)}
}

var tokenPattern = regexp.MustCompile(`"token":"([0-9]+)"`)

// sendRequests sends requests in the format of fillRequests as root. Each must succeed.
func (m *mixedCluster) sendRequests(requests []string) {
	m.t.Helper()
	token := ""
	for _, line := range requests {
		part := strings.SplitN(line, " ", 4)
		url := "http://root:secret@" + m.NodesWithRole(paxos.ClientRole)[0].Address +
			strings.ReplaceAll(part[1], "TOKEN", token)
		r, err := http.NewRequestWithContext(m.t.Context(), part[0], url, strings.NewReader(part[3]))
		testutil.Must(m.t, err)
		if part[2] != "-" {
			r.Header.Set("Idempotency-Key", part[2])
		}
		answer, err := http.DefaultClient.Do(r)
		testutil.Must(m.t, err)
		text, err := io.ReadAll(answer.Body)
		testutil.Must(m.t, err)
		_ = answer.Body.Close()
		if answer.StatusCode > 202 {
			m.t.Fatalf("%s: %s: %s", line, answer.Status, text)
		}
		if found := tokenPattern.FindSubmatch(text); found != nil {
			token = string(found[1])
		}
	}
}

// saveDirectories stops the writes, saves the learner's answers, and copies the nodes' directories.
func (m *mixedCluster) saveDirectories(to string) {
	m.t.Helper()
	m.stop("client1", "proposer1")
	var text strings.Builder
	for _, q := range m.storedQueries() {
		fmt.Fprintf(&text, "%s\n%s\n\n", q, m.query(q))
	}
	m.stop()
	testutil.Must(m.t, os.RemoveAll(to))
	for _, id := range []paxos.NodeID{"acceptor1", "learner1"} {
		testutil.Must(m.t, os.CopyFS(filepath.Join(to, string(id)), os.DirFS(m.DataDir(id))))
		testutil.Must(m.t, os.Remove(filepath.Join(to, string(id), "LOCK")))
	}
	testutil.Must(m.t, os.WriteFile(filepath.Join(to, "answers.txt"), []byte(text.String()), 0o644))
}

// storedQueries returns the queries for the learner: the current state, each revision that is not compacted, and the
// last compacted one. None asks for a future revision.
func (m *mixedCluster) storedQueries() (list []string) {
	stale := "consistency=stale"
	list = []string{"/kv/?prefix&" + stale, "/get-values", "/lease?" + stale, "/lock/printer?" + stale,
		"/lock/free?" + stale, "/election/chair?" + stale, "/auth?" + stale, "/auth/users/ann?" + stale,
		"/auth/roles/dir?" + stale, "/quotas?" + stale}
	for _, id := range []string{"a1", "a2", "a3"} {
		list = append(list, "/lease/00000000000000"+id+"?"+stale)
	}
	for _, key := range strings.Fields("visit-1 delete-1 txn-1 lock-1 order-1 order-2 order-3 last-1 never") {
		list = append(list, "/outcome?key="+key+"&"+stale)
	}
	for revision := 160; revision < 300; revision++ {
		query := fmt.Sprintf("/kv/?prefix&revision=%d&%s", revision, stale)
		if strings.Contains(m.query("learner1 "+query), "future") {
			break
		}
		list = append(list, query)
	}
	for i := range list {
		list[i] = "learner1 " + list[i]
	}
	return list
}
