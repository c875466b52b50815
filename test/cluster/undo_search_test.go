//go:build full

package cluster

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/sleep"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/memnet"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// undoScenario is a store whose keys were changed by accident. The undo, paxosctl restore --prefix, runs while other
// writers work. The source is the backup, archive or old revision that it restores from.
type undoScenario struct {
	*driver
	rng    *rand.Rand
	keys   []string
	leases map[string]kv.LeaseID // of the keys in the source; 0 for none
	ended  map[kv.LeaseID]bool
	// isImport means that the source is an export, which lacks the leased keys.
	isImport bool
	locks    []func() // each checks that a lock can be taken by a new holder
}

// TestUndoSearch randomizes keys, leases, locks, an accident, writers on all three APIs, and kills of paxosctl and of a
// machine. The store's history then shows the undo's writes, because only the undo writes the value "old". Each seed
// also plays an importScenario.
func TestUndoSearch(t *testing.T) {
	first := testutil.Seed(t)
	for i := range uint64(testutil.Size(1, 60)) {
		t.Run(fmt.Sprint(first+i), func(t *testing.T) {
			runWithoutTLS(t, func(t *testing.T, c *driver) {
				s := &undoScenario{driver: c, rng: rand.New(rand.NewPCG(first+i, 0)),
					leases: map[string]kv.LeaseID{}, ended: map[kv.LeaseID]bool{}}
				s.run()
			}, "--max-operations=16") // so an undo needs several requests
		})
		t.Run(fmt.Sprint("import/", first+i), func(t *testing.T) {
			runClosedCluster(t, 3, func(_ *testing.T, c *driver) {
				(&importScenario{driver: c, rng: rand.New(rand.NewPCG(first+i, 1))}).run()
			})
		})
	}
}

func (s *undoScenario) run() {
	s.fill()
	var command string
	kind := []string{"backup", "history", "archive", "export"}[s.rng.IntN(4)]
	if s.isImport = kind == "export"; s.isImport {
		command = "import " + s.tempFile(s.cluster.Paxosctl("export", "--prefix", "k/").Out)
	} else {
		command = "restore --prefix k/ " + undoSources[kind](s.driver)
	}
	for _, key := range s.keys {
		if s.rng.IntN(4) > 0 {
			s.change(s.rng, s.host("m3"), key)
		}
	}
	mode := []string{"--missing", "--overwrite"}[s.rng.IntN(2)]
	line := strings.Fields(command + " -o json " + mode)
	for _, h := range s.cluster.Hosts {
		s.cluster.Net.SetLink(testcluster.UserIP, h.IP, memnet.Link{Delay: 10 * time.Millisecond})
	}
	for range s.rng.IntN(3) {
		s.undoWithConcurrentWriters(line, time.Duration(s.rng.IntN(1500))*time.Millisecond)
	}
	s.undoWithConcurrentWriters(line, time.Hour)

	s.mustCtl(strings.Join(line, " "))
	for key, lease := range s.leases {
		now := s.getKey(key)
		isLeftOut := s.ended[lease] || s.isImport && lease != 0
		if now.Mod == 0 && !isLeftOut || mode == "--overwrite" && lease == 0 && now.Text() != "old" {
			s.t.Errorf("%s was not restored: %+v", key, now)
		}
	}
	for _, lease := range s.leases {
		s.revoke(lease)
	}
	for key, lease := range s.leases {
		if lease != 0 && s.getKey(key).Text() == "old" {
			s.t.Errorf("%s has outlived its lease", key)
		}
	}
	for _, handOver := range s.locks {
		handOver()
	}
}

// fill stores keys through all APIs. Some have a lease, and some are held as locks of etcd or Consul.
func (s *undoScenario) fill() {
	m1 := s.host("m1")
	for i := range 60 {
		key, lease := fmt.Sprintf("k/%02d", i), kv.LeaseID(0)
		switch s.rng.IntN(7) {
		case 0:
			s.must(m1.Put(key, "old").Err())
		case 1:
			s.must(m1.Consul("PUT /v1/kv/"+key+"?flags=9", "old").Err())
		case 2:
			s.holdConsulLock(key)
		case 3:
			lease = s.grant()
			key = s.holdEtcdLock(key, lease)
			s.putAtEtcd(key, lease)
		case 4:
			s.putAtEtcd(key, 0)
		default:
			lease = s.grant()
			s.putAtEtcd(key, lease)
		}
		s.keys, s.leases[key] = append(s.keys, key), lease
	}
}

func (s *undoScenario) grant() kv.LeaseID {
	lease, err := s.Store().Grant(s.t.Context(), time.Hour)
	s.must(err)
	return lease.ID
}

func (s *undoScenario) putAtEtcd(key string, lease kv.LeaseID) {
	_, err := pb.NewKVClient(s.host("m2").Etcd()).Put(s.t.Context(),
		&pb.PutRequest{Key: []byte(key), Value: []byte("old"), Lease: int64(lease)})
	s.must(err)
}

// holdEtcdLock takes a lock, and returns its key.
func (s *undoScenario) holdEtcdLock(name string, lease kv.LeaseID) string {
	take := func(lease kv.LeaseID) string {
		ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
		defer cancel()
		held, err := v3lockpb.NewLockClient(s.host("m2").Etcd()).Lock(ctx,
			&v3lockpb.LockRequest{Name: []byte(name), Lease: int64(lease)})
		s.must(err)
		return string(held.Key)
	}
	key := take(lease)
	s.locks = append(s.locks, func() {
		if s.getKey(key).Text() != "new" { // a writer's put takes the key off its lease, as in etcd
			take(s.grant())
		}
	})
	return key
}

func (s *undoScenario) holdConsulLock(key string) {
	m2 := s.host("m2")
	take := func() string {
		var session struct{ ID string }
		s.must(m2.Consul("PUT /v1/session/create", `{"LockDelay":"1ms"}`).Decode(&session))
		s.must(m2.Consul("PUT /v1/kv/"+key+"?acquire="+session.ID, "old").Want(http.StatusOK, "true"))
		return session.ID
	}
	holder := take()
	s.locks = append(s.locks, func() {
		s.must(m2.Consul("PUT /v1/session/destroy/"+holder, "").Err())
		s.cluster.Sleep(time.Second)
		take()
	})
}

func (s *undoScenario) revoke(lease kv.LeaseID) {
	if lease != 0 && !s.ended[lease] {
		_, err := s.Store().Revoke(s.t.Context(), lease)
		s.must(err)
		s.ended[lease] = true
	}
}

// change writes or deletes a key through one of the APIs, or ends its lease. A failure leaves the outcome unknown.
func (s *undoScenario) change(rng *rand.Rand, h *testcluster.Host, key string) {
	switch rng.IntN(7) {
	case 0:
		h.Put(key, "new")
	case 1:
		h.Consul("PUT /v1/kv/"+key, "new")
	case 2:
		h.Request(testcluster.EtcdPort, "POST /v3/kv/put",
			fmt.Sprintf(`{"key":%q,"value":"bmV3"}`, base64.StdEncoding.EncodeToString([]byte(key))))
	case 3:
		h.Consul("DELETE /v1/kv/"+key, "")
	case 4:
		s.revoke(s.leases[key])
	default:
		h.Do(paxos.ClientRole, "DELETE /kv/"+key, "")
	}
}

// undoWithConcurrentWriters runs paxosctl until it exits or is killed after killAfter, and checks its writes.
func (s *undoScenario) undoWithConcurrentWriters(line []string, killAfter time.Duration) {
	before, run := s.revision(), s.cluster.PreparePaxosctl(line...)
	writing, stop := context.WithCancel(s.t.Context())
	var working sync.WaitGroup
	rng := rand.New(rand.NewPCG(s.rng.Uint64(), 0))
	working.Go(func() {
		for sleep.For(writing, time.Duration(rng.IntN(20))*time.Millisecond) {
			s.change(rng, s.host("m3"), s.keys[rng.IntN(len(s.keys))])
		}
	})
	var got testcluster.Result
	working.Go(func() {
		defer stop()
		ctx, cancel := context.WithTimeout(s.t.Context(), killAfter)
		defer cancel()
		got = run(ctx)
	})
	killsMachine := s.rng.IntN(3) == 0
	if killsMachine {
		s.cluster.Sleep(time.Duration(s.rng.IntN(1500)) * time.Millisecond)
		s.host("m1").Kill()
	}
	if working.Wait(); killsMachine {
		s.start("m1")
		s.cluster.AwaitReady()
	}
	s.cluster.Sleep(15 * time.Second) // until the commands of a killed paxosctl are settled
	if got.Code == exit.OK || got.Code == exit.Conflict || killAfter == time.Hour {
		s.checkReport(got, before, killsMachine)
	}
}

// checkReport compares paxosctl's report with the store's history after the revision before.
func (s *undoScenario) checkReport(got testcluster.Result, before paxos.Number, mayHaveRepeated bool) {
	var report struct {
		undoReport
		SeenAt  paxos.Number `json:"compared_at"`
		LeftOut int          `json:"left_out"`
		List    []struct{ Key string }
	}
	if err := json.Unmarshal([]byte(got.Out), &report); err != nil || report.SeenAt < before {
		s.t.Fatalf("%v: %v", err, got)
	}
	if counted := report.Missing + report.Different + report.Equal + report.LeftOut; counted < len(s.keys) ||
		(got.Code == exit.Conflict) != (report.Conflicts > 0) || len(report.List) != report.Conflicts {
		s.t.Errorf("the counts contradict each other: %v", got)
	}
	written, overwritten := 0, 0
	for _, key := range s.keys {
		changes, err := s.Store().LastChanges(s.t.Context(), client.One(key), 1000)
		s.must(err)
		for i, change := range changes.Changes {
			if change.Revision <= before || change.Type != "put" || s.valueAt(key, change.Revision) != "old" {
				continue
			}
			if written++; i+1 < len(changes.Changes) {
				overwritten++
			}
			// An import does not notice a missing key that was created and deleted again.
			if i > 0 && changes.Changes[i-1].Revision > report.SeenAt &&
				(!s.isImport || changes.Changes[i-1].Type == "put") {
				s.t.Errorf("the undo has replaced revision %d of %s, and compared at %d", changes.Changes[i-1].Revision,
					key, report.SeenAt)
			}
		}
	}
	// If a response was lost and another writer has since replaced the key, paxosctl does not count its own write.
	uncounted := written - report.Written
	if uncounted < 0 || uncounted > 0 && (!mayHaveRepeated || uncounted > overwritten) {
		s.t.Errorf("the history has %d writes of the undo: %v", written, got)
	}
}

func (s *undoScenario) valueAt(key string, revision paxos.Number) string {
	got, err := s.Store().Get(s.t.Context(), key, client.AtRevision(uint64(revision)))
	s.must(err)
	return got.Text()
}
