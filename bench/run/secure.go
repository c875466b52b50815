package run

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"paxos/bench/load"
	"paxos/bench/report"
	"paxos/bench/system"
	"paxos/bench/wire"
	"paxos/client"
	"paxos/test/support/users"
)

const (
	// wrongPasswords is the variant of ours with TLS and users that gets wrong passwords while it is measured.
	wrongPasswords = "paxos/wrong-passwords"
	wrongRate      = 1000 // in a second
	// wrongConnections keep up the rate while a refusal takes a quarter of a second on average.
	wrongConnections = 256
)

// securePlans compare ours with itself.
func securePlans() []plan {
	return []plan{
		{name: "secure-rest", what: "puts over REST with TLS everywhere, 512 clients, against ours without",
			ours: "paxos/tls http", peers: "paxos http", op: load.Put, users: 512, atLeast: 0.8},
		{name: "secure-stream", what: "puts through a stream with TLS everywhere, 512 callers, against ours without",
			ours: "paxos/tls stream", peers: "paxos stream", op: load.Put, users: 512, atLeast: 0.8},
		{name: "secure-users", what: "puts over REST with TLS as a user, 512 clients, against ours with TLS alone",
			ours: "paxos/users http", peers: "paxos/tls http", op: load.Put, users: 512},
		{name: "secure-passwords", what: "p99 of puts at 512 clients with 1,000 wrong passwords a second, against none",
			ours: wrongPasswords + " http", peers: "paxos/users http", op: load.Put, users: 512, figure: report.P99,
			atLeast: 1.5},
	}
}

// amidWrongPasswords drives the load while requests come with the name of its user, each with another wrong password.
func (b *bench) amidWrongPasswords(ctx context.Context, sys system.System, r *report.Result) error {
	ours, ok := sys.(*system.Ours)
	if !ok {
		return fmt.Errorf("wrong passwords: %w", system.ErrNot)
	}
	conns := make([]*wire.Conn, wrongConnections)
	for n := range conns {
		conns[n] = ours.Anonymous(n)
	}
	sending, stop := context.WithCancel(ctx)
	logins := &wrongLogins{began: time.Now()}
	var senders sync.WaitGroup
	for _, conn := range conns {
		senders.Go(func() { logins.send(sending, conn) })
	}
	err := b.loaded(ctx, sys, r)
	stop()
	seconds := time.Since(logins.began).Seconds()
	senders.Wait()
	checked, limited := float64(logins.checked.Load())/seconds, float64(logins.limited.Load())/seconds
	r.More = map[string]float64{"401 a second": checked, "429 a second": limited}
	if err == nil && checked+limited < 0.9*wrongRate {
		err = fmt.Errorf("%.0f wrong passwords a second were refused, and %d were to be", checked+limited, wrongRate)
	}
	return err
}

// wrongLogins are sent at wrongRate, over whichever connection is free.
type wrongLogins struct {
	began            time.Time
	next             atomic.Int64
	checked, limited atomic.Int64 // answers with status 401, and with 429
}

func (w *wrongLogins) send(ctx context.Context, conn *wire.Conn) {
	defer func() { _ = conn.Close() }()
	for ctx.Err() == nil {
		n := w.next.Add(1)
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Until(w.began.Add(time.Duration(n) * time.Second / wrongRate))):
		}
		header := "Authorization: " + client.Basic(users.Name, fmt.Sprint("wrong-", n)) + "\r\n"
		// What ends otherwise is not counted, and so fails the run if it is frequent.
		switch answer, _ := conn.Do(ctx, "PUT", "/kv/bench/denied", header, nil); answer.Status {
		case http.StatusUnauthorized:
			w.checked.Add(1)
		case http.StatusTooManyRequests:
			w.limited.Add(1)
		}
	}
}
