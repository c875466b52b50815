//go:build full

package scripts

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// hostileValues lists values that must arrive byte for byte, and must be printed so that a terminal does not interpret
// them.
var hostileValues = []string{
	"", " ", "teste123", "it's", `"quoted"`, `back\slash`, `\`, `\\"`, `\n`, "two\nlines\n", "\ttab\r\n",
	"\x01\x1b[31mred\x1b[0m\x7f",
	"é ü 漢字 😀 e\u0301", "\u009b31m", "right \u202e left", "\u2028\ufeff\ufffd", "$(touch pwned)", "`touch pwned`",
	"$HOME ${PATH} $$", "a;touch pwned;b|c&d>e",
	"*", "~", "[a-z]*?", "%s %d %n", "& &amp; \\&", "-n", "--help", "--", "-", "@/etc/passwd", `{"value":"x"}`,
	`","key":"k","x":"`, "null", "0", "!!", "#",
	strings.Repeat(`"\`+"\n", 3000), strings.Repeat("é", 50000),
}

func TestHostileValues(t *testing.T) {
	t.Parallel()
	c := sharedCluster(t)
	for i, value := range hostileValues {
		s := script{name: "paxos-client.sh", env: clusterEnv(c)}
		args := []string{"--client", fmt.Sprintf("client%d", i%2+1), "send", "--", value}
		if i%3 == 0 {
			s.stdin, args = value, []string{"--stdin", "2"}
		}
		got := s.run(t, args...)
		got.want(t, 0, "Applied at slot ")
		words := strings.Fields(got.out) // Applied at slot 8, position 0. (key …)
		slot, position := strings.TrimSuffix(words[3], ","), strings.TrimSuffix(words[5], ".")
		// Other tests send too, and a slot holds many commands.
		found := slices.ContainsFunc(readSlot(t, c, slot).Values, func(v client.Value) bool {
			return fmt.Sprint(v.Position) == position && v.Value == value
		})
		if !found {
			t.Errorf("%.60q is not at slot %s, position %s", value, slot, position)
		}
		if _, err := os.Stat("pwned"); err == nil {
			t.Fatalf("%q was executed", value)
		}
	}
	script{name: "paxos-client.sh", env: clusterEnv(c)}.run(t, "read").want(t, 0, `\x1b[31mred`, "$(touch pwned)")
}

// readSlot returns the values of one slot, read at client1.
func readSlot(t *testing.T, c *local.Cluster, slot string) (page client.Page) {
	t.Helper()
	address := c.NodesWithRole(paxos.ClientRole)[0].Address
	response, err := http.Get("http://" + address + "/read?limit=10000&slot=" + slot)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	b, err := io.ReadAll(response.Body)
	if err == nil {
		err = json.Unmarshal(b, &page)
	}
	if err != nil {
		t.Fatalf("%v: %s", err, b)
	}
	return page
}

func TestBadValues(t *testing.T) {
	t.Parallel()
	s := script{name: "paxos-client.sh", env: clusterEnv(sharedCluster(t))}
	s.run(t, "send", "a\xc3").want(t, 2, "must be UTF-8")
	s.run(t, "propose", "a\xc3").want(t, 2, "must be UTF-8")
	s.stdin = strings.Repeat("x", 1<<20+1)
	s.run(t, "--stdin", "send").want(t, 2, "at most 1048576 are allowed")
}

// Each case is a wrong command line, which must exit with code 2, and a part of its message. A command can be given by
// its name or by its number in the menu.
func TestUsage(t *testing.T) {
	t.Parallel()
	s := script{name: "paxos-client.sh", env: clusterEnv(sharedCluster(t))}
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"nonsense"}, `"nonsense"`}, {[]string{"14"}, `"14"`}, {[]string{""}, `""`},
		{[]string{"\x1b[31m"}, `\u001b[31m`},
		{[]string{"put"}, "a key and a value"}, {[]string{"9", "k", "v", "x"}, `"x"`},
		{[]string{"--stdin", "put"}, "a key"}, {[]string{"get"}, "a key"},
		{[]string{"put", "", "v"}, "empty"},
		{[]string{"--consistency", "x", "get", "k"}, "linearizable"},
		{[]string{"--consistency", "bounded", "--max-age", "1y", "get", "k"}, "--max-age"},
		{[]string{"send"}, "a value"}, {[]string{"2", "a", "b"}, `"b"`}, {[]string{"--stdin", "send", "x"}, "not both"},
		{[]string{"send", "-x"}, `"-x"`}, {[]string{"--client"}, "--client"},
		{[]string{"--client", "$(id)", "5"}, "client1 client2"},
		{[]string{"--proposer", "x[$(id)]", "7", "v"}, "no node"},
		{[]string{"--slot", "-1", "read"}, "--slot"}, {[]string{"--from", "a", "read"}, "--from"},
		{[]string{"--limit", "1x", "read"}, "--limit"},
		{[]string{"--timeout", "1h", "send", "x"}, "--timeout"}, {[]string{"read", "x"}, `"x"`},
		{[]string{"--lang", "../x", "read"}, "../x"},
	} {
		s.run(t, c.args...).want(t, 2, c.want)
	}
	s.run(t, "--help").want(t, 0, "Exit codes")
	s.env = []string{"PAXOS_LEARNER_ADDRESSES=127.0.0.1:1"}
	s.run(t, "read").want(t, 2, "may name another cluster")
}

// TestClientCommands runs each command of paxos-client.sh, by name or by its number in the menu.
func TestClientCommands(t *testing.T) {
	t.Parallel()
	c := sharedCluster(t)
	leader := awaitLeader(t, c)
	s := script{name: "paxos-client.sh", env: clusterEnv(c)}
	s.run(t, "1").want(t, 0, "client1", "client2")
	s.run(t, "send", "reported").want(t, 0)
	s.run(t, "4").want(t, 0, "LEARNER", "applied")
	status := s.run(t, "--client=client2", "status")
	if status.want(t, 0, "\nclient2 ", "sends to"); strings.Count(status.out, "\n") != 2 {
		t.Errorf("want the row of client2 alone:\n%s", status.out)
	}
	s.run(t, "6").want(t, 0, string(leader)+" leads at 127.0.0.1:")
	s.run(t, "8").want(t, 0, "acceptor3", "member, ", "10 of 10 nodes answer")
	s.run(t, "--key", "k1", "7", "direct").want(t, 0, "Chosen at slot ", "k1")
	first := s.run(t, "--key", "k2", "send", "once")
	again := s.run(t, "--key", "k2", "--client", "client2", "send", "once")
	first.want(t, 0, "k2")
	if again != first {
		t.Errorf("a resend under the same key: %+v, then %+v", first, again)
	}
	s.run(t, "outcome", "k2").want(t, 0, "applied at slot")
	s.run(t, "--key", "k2", "send", "other").want(t, 4, "used for something else")
	s.run(t, "burn", "k2").want(t, 4, "applied at slot")
	s.run(t, "outcome", "k3").want(t, 3, "not seen")
	s.run(t, "burn", "k3").want(t, 0, "ruled out")
	s.run(t, "--key", "k3", "send", "x").want(t, 4, "burnt")
	s.run(t, "--timeout", "0.1", "read", "--slot", "999999").want(t, 5, "Unavailable")
	for _, n := range c.NodesWithRole(paxos.ProposerRole) {
		if n.ID != leader {
			s.run(t, "--proposer", string(n.ID), "propose", "x").want(t, 5, "does not lead")
		}
	}
}

// TestPages reads more values than paxosctl or the menu shows on a page.
func TestPages(t *testing.T) {
	t.Parallel()
	c := sharedCluster(t)
	s := script{name: "paxos-client.sh", env: clusterEnv(c)}
	sendValues(t, c, s, "page", 230)
	all := s.run(t, "read")
	for i := range 230 {
		if n := strings.Count(all.out, " page "+strconv.Itoa(i)+"\n"); n != 1 {
			t.Errorf("page %d is shown %d times", i, n)
		}
	}
	if few := s.run(t, "--limit", "7", "3"); strings.Count(few.out, "\n") != 1+7 {
		t.Errorf("want a heading and 7 values:\n%.2000s", few.out)
	}
	s.stdin = "3\n\nq\nq\n"
	if n := len(regexp.MustCompile(`(?m)^[0-9]+ +[0-9]+ `).FindAllString(s.run(t).out, -1)); n != 40 {
		t.Errorf("two pages of the menu have %d values", n)
	}
}

// sendValues sends n values, and waits until they can be read.
func sendValues(t *testing.T, c *local.Cluster, s script, name string, n int) {
	t.Helper()
	url := "http://" + c.NodesWithRole(paxos.ClientRole)[0].Address + "/send"
	for i := range n {
		response, err := http.Post(url+"?wait=none", "", strings.NewReader(fmt.Sprintf(`{"value":"%s %d"}`, name, i)))
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
	}
	last := strings.Fields(s.run(t, "send", "end of "+name).out)[3]
	readSlot(t, c, strings.TrimSuffix(last, ","))
}

// TestMenu types into the script's interactive menu, first invalid choices and then each item. Items are chosen by
// number: 1 selects a client service, 2 sends a value, 3 reads, 7 proposes directly, and q quits.
func TestMenu(t *testing.T) {
	t.Parallel()
	c := sharedCluster(t)
	s := script{name: "paxos-client.sh", env: clusterEnv(c)}
	sendValues(t, c, s, "before the menu", 120) // so that "3" shows one page and prompts
	s.stdin = strings.Join([]string{
		"", "x", "$(touch pwned)", "é", "-1", "99999999999999999999", strings.Repeat("z", 100000), "\x1b[2J", "2 3",
		"1", "client2", "1", "nobody", "1", "2", "1", "", "1", "a[$(touch pwned)]", "1", "08",
		"2", `menu "value" $(touch pwned) \n é`, "2", "", "n", "2", "", "y", "2", "\xff",
		"3", "q", "4", "5", "6", "7", "", "menu direct", "7", "9", "7", "proposer1", "menu at one", "n", "8", "q", "2",
		"never read",
	}, "\n")
	got := s.run(t)
	got.want(t, 0, "Selected client: client2", `no client "nobody"; there are: client1 client2`, "Nothing was sent.",
		"must be UTF-8",
		"Chosen at slot", `there is no proposer "9"`, "10 of 10 nodes answer", "Bye.")
	if n := strings.Count(got.out, "Applied at slot"); n != 2 {
		t.Errorf("%d values were sent, want 2\n%s", n, got.out)
	}
	s.run(t, "read").want(t, 0, `menu "value" $(touch pwned) \n é`)
	// The end of the input ends the menu at any prompt.
	for _, stdin := range []string{"", "2", "2\n", "2\nlast value without newline", "7\n", "1\n", "x"} {
		s.stdin = stdin
		s.run(t).want(t, 0, "Bye.")
	}
}

func TestMonitorAndResponsesShowValues(t *testing.T) {
	env := clusterEnv(sharedCluster(t))
	menu := script{name: "paxos-client.sh", env: env}
	menu.run(t, "send", "olá \x1b[31m $(id)").want(t, 0)
	menu.run(t, "put", "shown", strings.Repeat("v", 65)).want(t, 0)
	values := []string{`send "olá \x1b[31m $(id)"`, `put "shown" "` + strings.Repeat("v", 64) + `"…`}
	menu.run(t, "responses").want(t, 0, values...)
	script{name: "monitor.sh", env: env}.run(t, "--no-follow", "--learners").want(t, 0, values...)
}

// TestScriptsNeedOnlyPOSIXToolsAndOldBash runs the scripts with only paxosctl and POSIX tools, and without the features
// that bash 3.2 is known to lack.
func TestScriptsNeedOnlyPOSIXToolsAndOldBash(t *testing.T) {
	t.Parallel()
	s := script{name: "paxos-client.sh", env: clusterEnv(sharedCluster(t))}
	bin := t.TempDir()
	for tool := range strings.FieldsSeq("paxosctl awk cat grep mktemp od rm sed tail tr") {
		path, err := exec.LookPath(tool)
		testutil.Must(t, err, os.Symlink(path, filepath.Join(bin, tool)))
	}
	startup := filepath.Join(bin, "startup")
	testutil.Must(t, os.WriteFile(startup, []byte("enable -n mapfile readarray declare"), 0o600))
	s.env = append(s.env, "PATH="+bin, "HOME=/nonexistent", "LC_ALL=C", "BASH_COMPAT=32", "BASH_ENV="+startup)
	s.run(t, "send", "alone é").want(t, 0, "Applied at slot")
	s.run(t, "read").want(t, 0, "alone é")
	s.run(t, "system").want(t, 0, "10 of 10")
	s.name = "monitor.sh"
	s.run(t, "--no-follow").want(t, 0, "applied")
}
