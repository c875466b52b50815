//go:build release

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ncruces/go-sqlite3"

	"paxos/internal/base/quantile"
	"paxos/internal/base/sleep"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// processes is three processes of this program, on a loopback address of their own.
type processes struct {
	t                  *testing.T
	program, dir, host string
	running            [3]*exec.Cmd
}

func (p *processes) start(i int, flags ...string) {
	members := fmt.Sprintf("m0=%[1]s:7000,m1=%[1]s:7001,m2=%[1]s:7002", p.host)
	p.running[i] = exec.Command(p.program, slices.Concat(flags,
		[]string{"-name", fmt.Sprint("m", i), "-members", members,
			"-dir", p.path(i), "-listen", fmt.Sprint(p.host, ":808", i), "-batch", []string{"1", "256", "7"}[i],
			"--", "--heal-after=2s", "--snapshot-slots=2000"}, harness.DiskFlags(p.dir))...)
	log, err := os.OpenFile(p.path(i)+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	testutil.Must(p.t, err)
	p.running[i].Stderr = log
	testutil.Must(p.t, p.running[i].Start(), log.Close())
}

func (p *processes) path(i int) string { return filepath.Join(p.dir, fmt.Sprint("m", i)) }

func (p *processes) kill(i int) {
	_ = p.running[i].Process.Kill()
	_ = p.running[i].Wait()
}

// leaderCounts returns how often each process has become the leader that advances the clock.
func (p *processes) leaderCounts() (counts []int) {
	for i := range p.running {
		log, err := os.ReadFile(p.path(i) + ".log")
		testutil.Must(p.t, err)
		counts = append(counts, strings.Count(string(log), "keeps the clock"))
	}
	return counts
}

// post returns the status and the body of an answer, or 0 and the error.
func (p *processes) post(ctx context.Context, i int, target, key, sql string) (int, string) {
	req, _ := http.NewRequestWithContext(ctx, http.MethodPost, fmt.Sprint("http://", p.host, ":808", i, target),
		strings.NewReader(sql))
	req.Header.Set("Idempotency-Key", key)
	answer, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	body, err := io.ReadAll(answer.Body)
	if err = errors.Join(err, answer.Body.Close()); err != nil {
		return 0, err.Error()
	}
	return answer.StatusCode, string(body)
}

// awaitResult repeats a query at replica i until the answer contains want.
func (p *processes) awaitResult(i int, sql, want string) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), 10*time.Minute) // a slow disk may have to take 200 MB four times
	defer cancel()
	for body := ""; !strings.Contains(body, want); _, body = p.post(ctx, i, "/query", "", sql) {
		if !sleep.For(ctx, 50*time.Millisecond) {
			p.t.Fatalf("m%d answers %s with %s, want %s", i, sql, body, want)
		}
	}
}

// write sends numbered statements until ctx ends. It retries each at random replicas until it is answered. Every fifth
// statement is made to fail.
func (p *processes) write(ctx context.Context, next, inserted *atomic.Int64) {
	for sleep.For(ctx, 10*time.Millisecond) {
		n := next.Add(1)
		sql, want := fmt.Sprintf("INSERT INTO acks VALUES(%d, random());", n), http.StatusOK
		if n%5 == 0 {
			sql, want = sql+"INSERT OR ROLLBACK INTO old(rowid) VALUES(1)", http.StatusBadRequest
		}
		status, body := 0, ""
		for (status == 0 || status == http.StatusServiceUnavailable) && sleep.For(p.t.Context(), time.Millisecond) {
			attempt, cancel := context.WithTimeout(p.t.Context(), 2*time.Second)
			status, body = p.post(attempt, rand.IntN(3), "/execute", fmt.Sprint(n), sql)
			cancel()
		}
		if status != want {
			p.t.Errorf("%s: %d %s", sql, status, body)
		} else if status == http.StatusOK {
			inserted.Add(1)
		}
	}
}

// querySlowly keeps a replica in a query for 30 s, and logs how long stale reads take there meanwhile.
func (p *processes) querySlowly(i int) {
	ctx, cancel := context.WithTimeout(p.t.Context(), 30*time.Second)
	defer cancel()
	go func() {
		const endless = "SELECT count(*) FROM old a, old b WHERE a.data > b.data"
		if status, body := p.post(ctx, i, "/query", "", endless); ctx.Err() == nil {
			p.t.Errorf("the slow query has ended: %d %s", status, body)
		}
	}()
	var took quantile.Histogram
	for sleep.For(ctx, 50*time.Millisecond) {
		begun := time.Now()
		if status, body := p.post(p.t.Context(), i, "/query?stale", "", "SELECT 1"); status != http.StatusOK {
			p.t.Errorf("a stale read: %d %s", status, body)
		} else if took.Add(time.Since(begun)); ctx.Err() != nil && time.Since(begun) > 20*time.Second {
			p.t.Error("a stale read has waited for the slow query")
		}
	}
	p.t.Logf("stale reads during the slow query: median %v, slowest %v", took.Quantile(0.5), took.Quantile(1))
}

// The cluster is created from a file whose table old has 200 MB. Callers insert numbered rows into the table acks,
// while the leader runs a slow query, and the other replicas are killed and one loses its disk. The leader must not
// change, and every replica must have each acknowledged row exactly once.
func TestDatabaseOf200MBUnderFaults(t *testing.T) {
	p := &processes{t: t, dir: harness.Dir(t), host: fmt.Sprintf("127.78.%d.%d", rand.IntN(256), 1+rand.IntN(254))}
	old := filepath.Join(p.dir, "old.db")
	db, err := sqlite3.Open(old)
	testutil.Must(t, err)
	testutil.Must(t, db.Exec(`CREATE TABLE acks(n, salt); CREATE TABLE old AS WITH n(i) AS
		(VALUES(1) UNION ALL SELECT i+1 FROM n LIMIT 200000) SELECT randomblob(1000) AS data FROM n`), db.Close())
	p.program, err = testutil.Builder{Module: "."}.Build("paxos/examples/sqlite", p.dir)
	testutil.Must(t, err)
	for i, flags := range [][]string{{"-init-from", old}, nil, nil} {
		p.start(i, flags...)
		t.Cleanup(func() { p.kill(i) })
	}
	for i := range p.running {
		p.awaitResult(i, "SELECT count(*) FROM old", "[[200000]]")
	}
	testutil.Until(t, "a replica keeps the clock", func() bool { return slices.Contains(p.leaderCounts(), 1) })
	leaderCounts := p.leaderCounts()
	leader := slices.Index(leaderCounts, 1)

	ctx, stop := context.WithCancel(t.Context())
	var callers sync.WaitGroup
	var next, inserted atomic.Int64
	t.Cleanup(callers.Wait)
	for range 8 {
		callers.Go(func() { p.write(ctx, &next, &inserted) })
	}
	callers.Go(func() { p.querySlowly(leader) })
	for _, i := range []int{(leader + 1) % 3, (leader + 2) % 3, (leader + 1) % 3, (leader + 2) % 3} {
		sleep.For(ctx, 3*time.Second)
		p.kill(i)
		p.start(i)
		p.awaitResult(i, "SELECT 1", "[[1]]")
	}
	lost := (leader + 1) % 3
	p.kill(lost)
	testutil.Must(t, os.RemoveAll(p.path(lost)))
	p.start(lost)
	p.awaitResult(lost, "SELECT count(*) FROM old", "[[200000]]")
	sleep.For(ctx, 10*time.Second)
	stop()
	if callers.Wait(); !slices.Equal(p.leaderCounts(), leaderCounts) {
		t.Errorf("times elected per replica = %v, want still %v", p.leaderCounts(), leaderCounts)
	}
	const sums = "SELECT count(*), count(DISTINCT n), sum(salt % 1000) FROM acks"
	_, want := p.post(t.Context(), leader, "/query", "", sums)
	if !strings.Contains(want, fmt.Sprintf("[[%[1]d,%[1]d,", inserted.Load())) {
		t.Fatalf("after %d acknowledged inserts: %s", inserted.Load(), want)
	}
	for i := range p.running {
		p.awaitResult(i, sums, want)
	}
	t.Logf("%d inserts are applied once, and %d statements failed as intended",
		inserted.Load(), next.Load()-inserted.Load())
}
