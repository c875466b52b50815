package client_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"paxos/client"
	"paxos/internal/wire"
)

// A stream is an HTTP connection that was upgraded to carry many commands as binary frames. The service sends a
// heartbeat frame every wire.HeartbeatEvery. An answer's field Client shows the way that it took: "client1" over a
// stream, and "by request" over HTTP.

// pipeTransport is a transport to one fake service. It passes each Upgrade to serve as a pipe, and answers
// other requests itself.
type pipeTransport struct {
	serve            func(net.Conn)
	opened, requests int // the streams opened, and the plain HTTP requests
}

// RoundTrip implements http.RoundTripper.
func (p *pipeTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	answer := &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Request: r, ProtoMajor: 1, ProtoMinor: 1}
	if r.Header.Get("Upgrade") == "" {
		p.requests++
		answer.Body = io.NopCloser(strings.NewReader(`{"revision":"2","succeeded":true,"client":"by request"}`))
		return answer, nil
	}
	p.opened++
	clientConn, serverConn := net.Pipe()
	go p.serve(serverConn)
	answer.StatusCode = http.StatusSwitchingProtocols
	answer.Header.Set("Upgrade", wire.Protocol)
	answer.Header.Set(wire.HeaderFrom, "client1")
	answer.Header.Set(wire.HeaderWindow, "64")
	answer.Body = clientConn
	return answer, nil
}

// runInFakeTime runs a test in fake time, with a Client whose streams are served by serve.
func runInFakeTime(t *testing.T, serve func(net.Conn), test func(t *testing.T, c *client.Client, p *pipeTransport)) {
	synctest.Test(t, func(t *testing.T) {
		p := &pipeTransport{serve: serve}
		c, err := client.New([]string{"a:1"}, client.WithHTTPClient(&http.Client{Transport: p}))
		if err != nil {
			t.Fatal(err)
		}
		c.StreamAtOnce()
		test(t, c, p)
		c.Close()
		advanceTime(time.Second) // let the services notice
	})
}

// noQuorumTransport is a transport to services without a quorum. They refuse after the requested timeout, or
// after 1.5 s by default.
type noQuorumTransport struct{ requests int }

// RoundTrip implements http.RoundTripper.
func (p *noQuorumTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Header.Get("Upgrade") != "" {
		return nil, errors.ErrUnsupported
	}
	p.requests++
	wait := 1500 * time.Millisecond
	if timeout := r.URL.Query().Get("timeout"); timeout != "" {
		wait, _ = time.ParseDuration(timeout)
	}
	select {
	case <-r.Context().Done():
		return nil, r.Context().Err()
	case <-time.After(wait + 40*time.Millisecond): // a service counts in ticks of 20 ms, so it may be late
	}
	return &http.Response{StatusCode: http.StatusServiceUnavailable, Request: r, ProtoMajor: 1, ProtoMinor: 1,
		Header: http.Header{"Content-Type": {"application/problem+json"}},
		Body:   io.NopCloser(strings.NewReader(`{"type":"urn:paxos:no-quorum","status":503}`))}, nil
}

// A call without a deadline ends after 10 s, which leaves the last address less than the service's
// default timeout.
func TestLastAttemptIsAnsweredBeforeTheDeadline(t *testing.T) {
	for _, addresses := range [][]string{{"a:1"}, {"a:1", "b:1"}, {"a:1", "b:1", "c:1"}} {
		synctest.Test(t, func(t *testing.T) {
			p := &noQuorumTransport{}
			c, err := client.New(addresses, client.WithHTTPClient(&http.Client{Transport: p}))
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			for range 20 { // the pauses are random
				p.requests = 0
				_, err = c.Get(t.Context(), "k")
				var problem *client.Problem
				if !errors.As(err, &problem) || problem.Kind() != "no-quorum" {
					t.Fatalf("%d addresses, %d requests: Get() = %v, want no-quorum", len(addresses), p.requests, err)
				}
				if p.requests < 4 {
					t.Fatalf("got %d requests, want at least 4", p.requests)
				}
			}
		})
	}
}

// advanceTime advances fake time.
func advanceTime(d time.Duration) { <-time.After(d) }

// readAndIgnore reads everything and never answers.
func readAndIgnore(conn net.Conn) { _, _ = io.Copy(io.Discard, conn) }

func TestStreamClosesWhenTheServiceFallsSilent(t *testing.T) {
	runInFakeTime(t, readAndIgnore, func(t *testing.T, c *client.Client, p *pipeTransport) {
		begun := time.Now()
		_, err := c.Put(t.Context(), "k", "v", client.WithoutKey())
		if took := time.Since(begun); !errors.Is(err, client.ErrUnknown) || took < wire.SilenceLimit || took > wire.SilenceLimit+time.Second {
			t.Errorf("Put() = %v after %v, want ErrUnknown after the silence limit", err, took)
		}
	})
}

func TestStreamClosesWhenTheServiceStopsReading(t *testing.T) {
	neverReads := func(conn net.Conn) {
		for {
			advanceTime(wire.HeartbeatEvery)
			if _, err := conn.Write(wire.AppendHeartbeat(nil)); err != nil {
				return
			}
		}
	}
	runInFakeTime(t, neverReads, func(t *testing.T, c *client.Client, p *pipeTransport) {
		begun := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := c.Put(ctx, "k", "v", client.WithoutKey())
		if took := time.Since(begun); !errors.Is(err, client.ErrUnknown) || took < wire.WriteLimit || took > wire.WriteLimit+time.Second {
			t.Errorf("Put() = %v after %v, want ErrUnknown after the write limit", err, took)
		}
	})
}

// A frame may take longer than the silence limit, as long as bytes keep arriving.
func TestSlowAnswerKeepsTheStreamOpen(t *testing.T) {
	slow := func(conn net.Conn) {
		frames := wire.NewKeptFrames(conn)
		for {
			kind, content, err := frames.Next()
			if err != nil {
				return
			}
			w, err := wire.DecodeWrite(content)
			if kind != wire.KindWrite || err != nil {
				continue
			}
			go func() {
				answer := wire.AppendApplied(nil, wire.Applied{ID: w.ID, Slot: 7, Result: putResult(2, "k")})
				for _, b := range answer {
					advanceTime(2 * wire.SilenceLimit / time.Duration(len(answer)))
					_, _ = conn.Write([]byte{b})
				}
			}()
		}
	}
	runInFakeTime(t, slow, func(t *testing.T, c *client.Client, p *pipeTransport) {
		begun := time.Now()
		_, err := c.Put(t.Context(), "k", "v", client.WithoutKey())
		if took := time.Since(begun); err != nil || took < 2*wire.SilenceLimit-time.Second {
			t.Errorf("Put() = %v after %v, want success after twice the silence limit", err, took)
		}
	})
}

// answerAfter returns a stream server that sends heartbeats, and answers each command after the given time; 0 means
// never.
func answerAfter(after time.Duration) func(net.Conn) {
	return func(conn net.Conn) {
		serveStream(context.Background(), conn, func(s *serverStream, w wire.Write) {
			if after > 0 {
				time.AfterFunc(after, func() { s.sendApplied(w) })
			}
		})
	}
}

func TestACallWithoutADeadlineEndsAfterItsOwnLimit(t *testing.T) {
	runInFakeTime(t, answerAfter(0), func(t *testing.T, c *client.Client, p *pipeTransport) {
		begun := time.Now()
		_, err := c.Put(t.Context(), "k", "v", client.WithoutKey())
		if took := time.Since(begun); !errors.Is(err, client.ErrUnknown) || took < 10*time.Second || took > 11*time.Second {
			t.Errorf("Put() = %v after %v, want ErrUnknown after 10 s", err, took)
		}
	})
}

func TestIdleStreamIsClosedAndReopened(t *testing.T) {
	runInFakeTime(t, answerAfter(time.Millisecond), func(t *testing.T, c *client.Client, p *pipeTransport) {
		for range 3 {
			for range 2 {
				if w, err := c.Put(t.Context(), "k", "v"); err != nil || w.Client != "client1" {
					t.Errorf("Put() = %+v, %v; want an answer over a stream", w, err)
				}
			}
			advanceTime(client.IdleLimit + time.Second)
		}
		if p.opened != 3 || p.requests != 0 {
			t.Errorf("%d streams and %d HTTP requests, want 3 and 0", p.opened, p.requests)
		}
	})
}

func TestStreamReopensAtOnceUnlessItKeepsFailing(t *testing.T) {
	closeAfterOneAnswer := func(conn net.Conn) {
		serveStream(context.Background(), conn, func(s *serverStream, w wire.Write) { s.sendApplied(w); s.cancel() })
	}
	runInFakeTime(t, closeAfterOneAnswer, func(t *testing.T, c *client.Client, p *pipeTransport) {
		for range 50 {
			if _, err := c.Put(t.Context(), "k", "v"); err != nil {
				t.Error(err)
			}
			advanceTime(10 * time.Millisecond)
		}
		// The stream is reopened after pauses of 100 ms, 200 ms and 400 ms.
		if p.opened < 2 || p.opened > 4 || p.requests < 40 {
			t.Errorf("%d streams and %d HTTP requests, want 2 to 4 and at least 40", p.opened, p.requests)
		}
	})
	closeAfterTwoSeconds := func(conn net.Conn) {
		time.AfterFunc(2*time.Second, func() { _ = conn.Close() })
		answerAfter(time.Millisecond)(conn)
	}
	runInFakeTime(t, closeAfterTwoSeconds, func(t *testing.T, c *client.Client, p *pipeTransport) {
		for range 100 {
			if _, err := c.Put(t.Context(), "k", "v"); err != nil {
				t.Error(err)
			}
			advanceTime(100 * time.Millisecond)
		}
		if p.opened < 5 || p.requests != 0 {
			t.Errorf("%d streams and %d HTTP requests, want at least 5 and 0", p.opened, p.requests)
		}
	})
}

func TestAnAddressWithoutStreamsIsAskedAgainAfterAWhile(t *testing.T) {
	runInFakeTime(t, func(conn net.Conn) { _ = conn.Close() }, func(t *testing.T, _ *client.Client, p *pipeTransport) {
		transport := &noStreamTransport{pipeTransport: p}
		c, err := client.New([]string{"a:1"}, client.WithHTTPClient(&http.Client{Transport: transport}))
		if err != nil {
			t.Fatal(err)
		}
		c.StreamAtOnce()
		for range 30 {
			if w, err := c.Put(t.Context(), "k", "v"); err != nil || w.Client != "by request" {
				t.Errorf("Put() = %+v, %v; want an answer over HTTP", w, err)
			}
			advanceTime(client.NoStreamFor / 10)
		}
		if transport.upgrades != 3 {
			t.Errorf("%d upgrade attempts, want 3", transport.upgrades)
		}
	})
}

// noStreamTransport opens no streams.
type noStreamTransport struct {
	*pipeTransport
	upgrades int
}

// RoundTrip implements http.RoundTripper.
func (p *noStreamTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Header.Get("Upgrade") == "" {
		return p.pipeTransport.RoundTrip(r)
	}
	p.upgrades++
	return &http.Response{StatusCode: http.StatusNotFound, Header: http.Header{}, Request: r, Body: http.NoBody}, nil
}
