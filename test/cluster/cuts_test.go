//go:build full

package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/history"
	"paxos/test/support/memnet"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// TestEveryCut breaks each set of one-way links between three machines, and repairs it. A broken link drops all
// packets, or only those with data. Within cutBound of each step, every machine that is connected to a majority serves,
// every health indicator (such as /readyz) says that writes work exactly if a put succeeds, and every watch has all
// events or has ended with an error. The short form tries a random sample of the cuts.
func TestEveryCut(t *testing.T) {
	for kind, fault := range map[string]memnet.Link{"all": {Cut: true}, "data": {DropsFrom: 1}} {
		for _, p := range testutil.Sample(t, map[string]int{"all": 3, "data": 1}[kind], linkPatterns()) {
			runCutTest(t, fmt.Sprint(kind, p), 3, func(s *cutTest) cutPattern {
				return s.breakLinks(p.withHostNames(s.Leader().Name, s.names), fault)
			})
		}
	}
	ports := []int{testcluster.GossipPort}
	for _, role := range paxos.Roles() {
		ports = append(ports, testcluster.Port(role))
	}
	for _, port := range testutil.Sample(t, 1, ports) {
		// One blocked port breaks no link, because the other side dials too.
		runCutTest(t, fmt.Sprint("leader:", port), 3, func(s *cutTest) cutPattern {
			s.Block(s.Leader(), port)
			return nil
		})
		runCutTest(t, fmt.Sprint("a:", port), 3, func(s *cutTest) cutPattern {
			s.Block(s.Except(s.Leader())[0], port)
			return nil
		})
	}
}

// cutTest is a cluster under one pattern of cuts.
type cutTest struct {
	*testcluster.Cluster
	t       *testing.T
	api     harness.API
	names   []string // of the hosts
	history *history.History
	watches []*keyWatch
	readers map[*testcluster.Host]*client.Client // their streams for gets were opened before the cut

	mu      sync.Mutex
	written []string // the watched keys whose puts were acknowledged
}

// runCutTest runs a subtest on a new cluster. The function cut breaks the network, and returns the links that it has
// broken.
func runCutTest(t *testing.T, name string, machines int, cut func(*cutTest) cutPattern) {
	t.Run(name, func(t *testing.T) {
		testcluster.Run(t, testcluster.Options{Machines: machines}, func(t *testing.T, c *testcluster.Cluster) {
			s := &cutTest{Cluster: c, t: t, history: history.New("value-")}
			var nodes []local.Node
			for _, h := range c.Hosts {
				s.names = append(s.names, h.Name)
				for _, role := range paxos.Roles() {
					if h.Has(role) {
						nodes = append(nodes, local.Node{ID: h.ID(role), Role: role,
							Address: h.Address(testcluster.Port(role))})
					}
				}
			}
			s.api = harness.NewAPI(t, c.HTTP, nodes)
			s.openWatches()
			s.openReaders()
			s.check("cut", cut(s))
			c.Heal()
			s.check("repair", nil)
			s.api.CheckLog(s.history, time.Second)
		})
	})
}

func (s *cutTest) breakLinks(p cutPattern, fault memnet.Link) cutPattern {
	for _, l := range p {
		s.SetLink(s.Host(l.From), s.Host(l.To), fault)
	}
	return p
}

// check sends requests for cutBound, and then checks the guarantees that hold under the cuts p.
func (s *cutTest) check(phase string, p cutPattern) {
	var load, checking sync.WaitGroup
	defer load.Wait()
	const pause = 500 * time.Millisecond
	var expectedKeys []string
	for i := range cutBound / pause {
		s.mu.Lock()
		expectedKeys = slices.Clone(s.written) // the events of these keys have one pause to arrive
		s.mu.Unlock()
		for _, h := range s.With(paxos.ClientRole) {
			load.Go(func() { s.putWatched(h, fmt.Sprintf("%s%s-%s-%d", watchedPrefix, phase, h, i)) })
			// These values let CheckLog find a command that was applied twice, or applied although it was refused.
			load.Go(func() { s.api.SendNext(s.history, h.ID(paxos.ClientRole), "1s") })
		}
		s.Sleep(pause)
	}
	s.Logf("check the %s", phase)
	var leader paxos.NodeID
	if s.Hosts[0].Role != "" { // these are separate nodes; with machines, the leader does not affect which must serve
		leader = s.Leader().ID(paxos.ProposerRole)
	}
	puts, gets := s.mustServe(p, leader)
	for _, w := range s.watches {
		if missing := w.missing(expectedKeys); len(missing) > 0 {
			s.t.Errorf("after the %s, %s is open and lacks %q", phase, w.name, missing)
		}
	}
	for _, h := range s.With(paxos.ClientRole) {
		checking.Go(func() {
			put, get := s.checkIndicators(h, phase)
			get = errors.Join(get, s.getNewestOnStream(h))
			id := h.ID(paxos.ClientRole)
			if put != nil && slices.Contains(puts, id) || get != nil && slices.Contains(gets, id) {
				s.t.Errorf("after the %s, %s does not serve: put: %v; get: %v", phase, h, put, get)
			}
		})
	}
	checking.Wait()
}

func (s *cutTest) putWatched(h *testcluster.Host, key string) {
	if h.Put(key, "x").Err() == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.written = append(s.written, key)
	}
}

func (s *cutTest) openReaders() {
	s.readers = map[*testcluster.Host]*client.Client{}
	for _, h := range s.With(paxos.ClientRole) {
		s.readers[h] = s.Client(h)
		s.Until("a get on the stream", func() bool {
			_, isStreamed, err := harness.GetWithin(s.readers[h], "missing", time.Second)
			return isStreamed && errors.Is(err, client.ErrNotFound)
		})
	}
}

// getNewestOnStream reads the key whose put was acknowledged last, at whichever host, over the stream of h's Go client.
// A host that is cut off lacks that key, and must refuse the read.
func (s *cutTest) getNewestOnStream(h *testcluster.Host) error {
	s.mu.Lock()
	written := s.written
	s.mu.Unlock()
	if len(written) == 0 {
		return nil
	}
	key := written[len(written)-1]
	_, isStreamed, err := harness.GetWithin(s.readers[h], key, time.Second)
	if errors.Is(err, client.ErrNotFound) || err == nil && !isStreamed {
		s.t.Errorf("Get(%s) at %s after its put = %v, streamed: %v", key, h, err, isStreamed)
	}
	return err
}

// putAndGet puts a new key at a host, and reads it with a linearizable get.
func (s *cutTest) putAndGet(h *testcluster.Host, key string) (put, get error) {
	put = h.Put(key+"?timeout=1s", key).Err()
	switch got := h.Get(key + "?timeout=1s"); {
	case got.Status != http.StatusOK && got.Status != http.StatusNotFound:
		get = got.Err()
	case put == nil && got.Body != key:
		s.t.Errorf("%s answers %v after the put of %s", h, got, key)
	}
	return put, get
}

// checkIndicators compares each health indicator of a host with a concurrent put, and returns the errors of that put
// and of a get.
func (s *cutTest) checkIndicators(h *testcluster.Host, phase string) (put, get error) {
	var using, reading sync.WaitGroup
	using.Go(func() { put, get = s.putAndGet(h, phase+"-"+h.Name) })
	for name, read := range s.healthIndicators(h) {
		reading.Go(func() {
			good, text, err := read()
			using.Wait()
			outcome := put
			if strings.HasPrefix(name, "etcd's") { // as in etcd, these also make a linearizable read
				outcome = cmp.Or(put, get)
			}
			if err != nil || good != (outcome == nil) {
				s.t.Errorf("after the %s, %s at %s says %q (%v), but a request returns %v",
					phase, name, h, text, err, outcome)
			}
		})
	}
	reading.Wait()
	return put, get
}
