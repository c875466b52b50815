//go:build full

package service_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"paxos/internal/base/sleep"
	"paxos/internal/ctl"
	"paxos/internal/service"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// site runs machines in this process. A place is a number that stands for the ports of one machine.
type site struct {
	t      *testing.T
	offset int
}

func newSite(t *testing.T) site { return site{t, ports.Offset(t)} }

func (s site) client(place int) string  { return fmt.Sprint("127.0.0.1:", 6001+s.offset+place) }
func (s site) learner(place int) string { return fmt.Sprint("127.0.0.1:", 5001+s.offset+place) }
func (s site) gossip(place int) string  { return fmt.Sprint("127.0.0.1:", 16001+s.offset+place) }

// list returns --machines with m1, m2 and so on at the places.
func (s site) list(places ...int) string {
	entries := make([]string, len(places))
	for i, place := range places {
		entries[i] = fmt.Sprintf("m%d=%s", i+1, s.client(place))
	}
	return "--machines=" + strings.Join(entries, ",")
}

type host struct {
	dir   string
	log   *output
	ended chan struct{}
	stop  func() error // returns what RunMachine returned
}

func (s site) start(name, dir string, flags ...string) host {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	m := storeconfig.MachineFlags(set)
	flags = append(flags, "--machine", name, "--data", dir, "--local", "--allow-unsafe-filesystem")
	testutil.Must(s.t, set.Parse(flags), m.Check())
	ctx, cancel := context.WithCancel(context.Background())
	h := host{dir: dir, log: &output{}, ended: make(chan struct{})}
	var err error
	go func() { err = service.RunMachine(ctx, m, service.OS(h.log)); close(h.ended) }()
	h.stop = sync.OnceValue(func() error { cancel(); <-h.ended; return err })
	s.t.Cleanup(func() {
		if _ = h.stop(); s.t.Failed() {
			s.t.Logf("%s %q:\n%s", name, flags, h.log)
		}
	})
	return h
}

// cluster starts and initialises machines at the places. The key "whose" has the value.
func (s site) cluster(value string, places ...int) (hosts []host) {
	for i := range places {
		hosts = append(hosts, s.start(fmt.Sprint("m", i+1), s.t.TempDir(), s.list(places...)))
	}
	s.until(places[0], "", "init")
	s.serves(value, places...)
	return hosts
}

// paxosctl runs a command at a machine, and returns what it printed.
func (s site) paxosctl(place int, args ...string) (text string, ok bool) {
	var out output
	line := append([]string{"paxosctl", "--endpoints", s.client(place), "--timeout", "10s"}, args...)
	code := ctl.Run(s.t.Context(), line, ctl.Streams{In: strings.NewReader(""), Out: &out, Err: &out})
	return out.String(), code == 0
}

// until repeats a command until it succeeds and prints want.
func (s site) until(place int, want string, args ...string) {
	s.t.Helper()
	last := ""
	defer func() {
		if s.t.Failed() {
			s.t.Log(last)
		}
	}()
	testutil.Until(s.t, fmt.Sprintf("%q at place %d prints %q", args, place, want), func() (ok bool) {
		last, ok = s.paxosctl(place, args...)
		return ok && strings.Contains(last, want)
	})
}

// serves waits until each machine takes a put and answers a read. It fails at once at another cluster's value.
func (s site) serves(value string, places ...int) {
	s.t.Helper()
	for _, place := range places {
		s.neverOther(value, place)
		s.until(place, "", "put", "whose", value)
		testutil.Until(s.t, fmt.Sprintf("place %d answers a read", place), func() bool {
			return s.neverOther(value, place)
		})
	}
}

// neverOther reads in each way, and fails at another value. It reports whether all reads were answered.
func (s site) neverOther(value string, place int) (answered bool) {
	s.t.Helper()
	answered = true
	for _, query := range []string{"timeout=300ms", "timeout=300ms&consistency=stale", "timeout=300ms&prefix=true"} {
		code, body, _ := get(s.client(place), "/kv/whose?"+query)
		if code == http.StatusOK && bytes.Contains(body, []byte("of-")) && !bytes.Contains(body, []byte(value)) {
			s.t.Fatalf("place %d answers %q with %s, want %s", place, query, body, value)
		}
		answered = answered && code == http.StatusOK
	}
	return answered
}

func (s site) backsUpItself(place int) {
	s.t.Helper()
	s.until(place, healthOf(s.t, s.client(place)).Cluster.String(),
		"backup", "-o", "json", filepath.Join(s.t.TempDir(), "backup"))
}

func (s site) logs(h host, text string) {
	s.t.Helper()
	testutil.Until(s.t, "the log has "+text, func() bool { return strings.Contains(h.log.String(), text) })
}

func TestClustersStayApartAfterAWrongAddress(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	a, b := s.cluster("of-a", 0, 1, 2), s.cluster("of-b", 3, 4, 5)
	testutil.Must(t, b[0].stop())
	wrong := s.start("m1", b[0].dir, s.list(3, 4, 2))
	s.serves("of-b", 3, 4, 5)
	s.serves("of-a", 0, 1, 2)
	s.backsUpItself(0)
	s.logs(a[2], "stranger m1 at "+s.gossip(3))
	s.until(0, "stranger: m1 at "+s.gossip(3), "explain")
	s.until(4, "m1 expects a member at that address", "explain")

	// On an empty directory, only the name tells which of the two clusters is its own.
	testutil.Must(t, wrong.stop())
	blank := s.start("m1", t.TempDir(), s.list(3, 4, 2))
	s.serves("of-b", 3)
	s.serves("of-a", 0, 1, 2)

	testutil.Must(t, blank.stop())
	s.start("m1", b[0].dir, s.list(3, 4, 5))
	s.serves("of-b", 3, 4, 5)
	s.serves("of-a", 0, 1, 2)
}

func TestClustersStayApartAfterAWrongAddressBeforeInit(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.cluster("of-a", 0, 1, 2)
	wrong := s.start("m1", t.TempDir(), s.list(3, 4, 2))
	s.logs(wrong, "has its own m1 at "+s.gossip(0))
	s.start("m2", t.TempDir(), s.list(3, 4, 5))
	s.start("m3", t.TempDir(), s.list(3, 4, 5))
	s.until(4, "", "init")
	s.serves("of-b", 3, 4, 5)
	s.serves("of-a", 0, 1, 2)
}

// A client service has no disk, so only its seeds can tell it that the learner at a fixed address is a stranger.
func TestClustersStayApartAfterAWrongPeerWhileTheSeedsAreSlow(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.cluster("of-a", 0)
	s.cluster("of-b", 1)
	runOnOS(t, paxos.ClientRole, []string{"--listen", s.client(2), "--gossip-listen", s.gossip(2), "--local",
		"--join", slowProxy(t, s.gossip(0)), "--acceptors", "m1-acceptor", "--learners", "m1-learner",
		"--peers", "m1-learner=" + s.learner(1)})
	s.serves("of-a", 2)
}

// slowProxy returns an address that passes each connection on to target after half a second.
func slowProxy(t *testing.T, target string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	t.Cleanup(func() { listener.Close() })
	pass := func(in net.Conn) {
		defer in.Close()
		sleep.For(t.Context(), 500*time.Millisecond)
		if out, err := net.Dial("tcp", target); err == nil {
			defer out.Close()
			go func() { _, _ = io.Copy(out, in) }()
			_, _ = io.Copy(in, out)
		}
	}
	go func() {
		for in, err := listener.Accept(); err == nil; in, err = listener.Accept() {
			go pass(in)
		}
	}()
	return listener.Addr().String()
}

func TestClustersStayApartOnASwappedDirectory(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	a, b := s.cluster("of-a", 0, 1, 2), s.cluster("of-b", 3, 4, 5)
	// After this typo, the directory has had the same other seeds as the first cluster's m1.
	testutil.Must(t, b[0].stop())
	typo := s.start("m1", b[0].dir, s.list(3, 1, 2))
	s.serves("of-b", 3)
	testutil.Must(t, a[0].stop(), typo.stop())
	for dir, flags := range map[string][]string{
		b[0].dir: {s.list(0, 1, 2)},
		a[0].dir: {s.list(0, 1, 2), "--learner-data", filepath.Join(b[0].dir, "learner")},
	} {
		wrong := s.start("m1", dir, flags...)
		// If only the learner's directory is wrong, the learner soon hears the acceptors, and then it ends.
		testutil.Until(t, "the learner refuses reads or has ended, and names both clusters", func() bool {
			code, body, err := get(s.learner(0), "/kv/whose?consistency=stale")
			if err != nil {
				return dir == a[0].dir && strings.Contains(wrong.log.String(), "the acceptors to cluster")
			}
			return code == http.StatusServiceUnavailable && bytes.Contains(body, []byte("its seeds belong to cluster"))
		})
		s.neverOther("of-a", 0)
		testutil.Must(t, wrong.stop())
	}
	s.start("m1", a[0].dir, s.list(0, 1, 2))
	s.serves("of-a", 0, 1, 2)
}

func TestClustersStayApartOnASwappedDirectoryThatItsClusterReaches(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	a, b := s.cluster("of-a", 0, 1, 2), s.cluster("of-b", 3, 4, 5)
	testutil.Must(t, a[0].stop(), b[0].stop(), b[1].stop())
	s.start("m2", b[1].dir, s.list(0, 4, 5)) // it calls the first cluster's m1
	wrong := s.start("m1", b[0].dir, s.list(0, 1, 2))
	s.logs(wrong, "m2-acceptor joined")
	if text, ok := s.paxosctl(0, "put", "whose", "of-a", "--timeout", "2s"); ok || s.neverOther("of-a", 0) {
		t.Errorf("a machine serves the other cluster: %s", text)
	}
	s.serves("of-b", 4, 5)
}

func TestClustersStayApartAtAReusedAddress(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	a, b := s.cluster("of-a", 0, 1, 2), s.cluster("of-b", 3, 4, 5)
	testutil.Must(t, a[0].stop(), b[0].stop())
	moved := s.start("m1", b[0].dir, s.list(0, 4, 5))
	s.serves("of-b", 0, 4, 5)
	s.serves("of-a", 1, 2)
	s.backsUpItself(1)
	s.until(1, "stranger: m1 at "+s.gossip(0), "explain")
	for _, path := range []string{"/kv/whose", "/watch?key=whose", "/snapshot", "/health"} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.learner(0)+path, nil)
		testutil.Must(t, err)
		request.Header.Set("Paxos-Cluster", healthOf(t, s.client(1)).Cluster.String())
		if code, body, err := answerOf(http.DefaultClient.Do(request)); code != http.StatusConflict {
			t.Errorf("%s for another cluster: %d %s (%v)", path, code, body, err)
		}
	}

	// With the other cluster's settings, the directory must not lead the machine back to its own cluster.
	testutil.Must(t, moved.stop())
	swapped := s.start("m1", a[0].dir, s.list(3, 4, 5))
	s.logs(swapped, "stranger m2 at "+s.gossip(4))
	s.serves("of-b", 4, 5)
	if s.neverOther("of-b", 3) {
		t.Error("a machine serves with the other cluster's directory")
	}

	testutil.Must(t, swapped.stop())
	s.start("m1", a[0].dir, s.list(0, 1, 2))
	s.start("m1", b[0].dir, s.list(3, 4, 5))
	s.serves("of-a", 0, 1, 2)
	s.serves("of-b", 3, 4, 5)
}

func TestGrownClusterOutlivesItsFirstMachine(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	m1 := s.start("m1", t.TempDir(), s.list(0))
	s.serves("of-a", 0)
	testutil.Must(t, m1.stop())
	m1 = s.start("m1", m1.dir, s.list(0), "--join", s.gossip(1))
	join := func(place int, dir string) host {
		return s.start(fmt.Sprint("m", place+1), dir, s.list(0), "--address", s.client(place))
	}
	m2, m3 := join(1, t.TempDir()), join(2, t.TempDir())
	s.until(0, "", "member", "add", "m2", "m3")
	testutil.Must(t, m1.stop(), m3.stop())
	m3 = join(2, m3.dir)
	s.serves("of-a", 1, 2)

	// One file is enough, and a damaged one stops nothing.
	testutil.Must(t, m2.stop(), m3.stop(), os.WriteFile(filepath.Join(m3.dir, "acceptor", "peers.json"), nil, 0o600))
	join(1, m2.dir)
	join(2, m3.dir)
	s.serves("of-a", 1, 2)
}
