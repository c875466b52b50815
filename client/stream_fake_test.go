package client_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/kv"
	"paxos/internal/wire"
	"paxos/paxos"
)

// A stream is an HTTP connection that was upgraded to carry many commands as binary frames (package wire). The service
// announces a window, the most commands that may be unanswered at once, and sends a heartbeat frame at intervals.

// overHTTPAndStream runs a test twice: with services that refuse streams, and with services that accept them.
func overHTTPAndStream(t *testing.T, test func(t *testing.T, service func(*testing.T, http.HandlerFunc) string)) {
	t.Run("requests", func(t *testing.T) { test(t, startService) })
	t.Run("stream", func(t *testing.T) { test(t, startStreamService) })
}

// startStreamService starts a fake client service with streams. handler sees each command as an HTTP send or a put of
// the key "k", and its response goes back over the stream.
func startStreamService(t *testing.T, handler http.HandlerFunc) string {
	return startStreamServer(t, handler, func(s *serverStream, w wire.Write) { go s.serveAsHTTP(handler, w) })
}

// serverStream is the service's side of a stream.
type serverStream struct {
	net.Conn
	ctx    context.Context
	mu     sync.Mutex
	cancel func()
}

// startStreamServer starts a fake client service with a window of 64 commands in flight. It passes stream commands to
// onWrite and HTTP requests to handler, which is nil if none are expected.
func startStreamServer(t testing.TB, handler http.HandlerFunc, onWrite func(*serverStream, wire.Write)) string {
	t.Helper()
	server := httptest.NewServer(streamHandler(t, handler, onWrite))
	t.Cleanup(server.Close)
	return server.URL
}

// streamHandler returns the handler of startStreamServer's service.
func streamHandler(t testing.TB, handler http.HandlerFunc, onWrite func(*serverStream, wire.Write)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") != wire.Protocol {
			if handler == nil {
				t.Errorf("%s %s came by HTTP, want a stream", r.Method, r.URL)
				return
			}
			handler(w, r)
			return
		}
		w.Header().Set("Connection", "Upgrade")
		w.Header().Set("Upgrade", wire.Protocol)
		w.Header().Set(wire.HeaderFrom, "client1")
		w.Header().Set(wire.HeaderWindow, "64")
		w.WriteHeader(http.StatusSwitchingProtocols)
		conn, early, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		serveStream(t.Context(), bufferedConn{conn, early.Reader}, onWrite)
	})
}

// bufferedConn is a connection with bytes that may already be in a buffer.
type bufferedConn struct {
	net.Conn
	in *bufio.Reader
}

func (b bufferedConn) Read(p []byte) (int, error) { return b.in.Read(p) }

// serveStream sends heartbeats on conn, and passes each command that arrives to onWrite.
func serveStream(ctx context.Context, conn net.Conn, onWrite func(*serverStream, wire.Write)) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s := &serverStream{Conn: conn, ctx: ctx, cancel: cancel}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	go func() {
		for ticker := time.NewTicker(wire.HeartbeatEvery); ; {
			select {
			case <-ctx.Done():
				ticker.Stop()
				return
			case <-ticker.C:
				s.send(wire.AppendHeartbeat(nil))
			}
		}
	}()
	for frames := wire.NewKeptFrames(conn); ; {
		kind, content, err := frames.Next()
		if err != nil {
			return
		}
		if kind == wire.KindWrite {
			if w, err := wire.DecodeWrite(content); err == nil {
				onWrite(s, w)
			}
		}
	}
}

func (s *serverStream) send(frame []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, _ = s.Write(frame)
}

// sendApplied answers a put.
func (s *serverStream) sendApplied(w wire.Write) {
	s.send(wire.AppendApplied(nil, wire.Applied{ID: w.ID, Slot: 7, Position: 2,
		Name: paxos.CommandName{Session: 0x123456789abcdef, Sequence: 3}, Result: putResult(2, "k")}))
}

// putResult returns the state machine's encoded result for a put that created key.
func putResult(revision uint64, key string) []byte {
	r := kv.Revision(revision)
	return kv.EncodeResult(kv.Result{Revision: r, Succeeded: true, Responses: []kv.Response{{}, {KVs: []kv.KeyValue{{Key: key, Create: r, Mod: r, Version: 1}}, Count: 1}}})
}

// recorder records the response to a command. Hijack returns the stream's connection.
type recorder struct {
	*httptest.ResponseRecorder
	s *serverStream
}

func (r recorder) Hijack() (net.Conn, *bufio.ReadWriter, error) { return r.s.Conn, nil, nil }

// serveAsHTTP converts a stream command to an HTTP request for handler, and sends the response back as a frame.
func (s *serverStream) serveAsHTTP(handler http.HandlerFunc, w wire.Write) {
	method, path, body := http.MethodPut, "/kv/k", "v"
	if value, sends := bytes.CutPrefix(w.Body, kv.Append("")); sends {
		text, _ := json.Marshal(map[string]string{"value": string(value), "key": string(w.Key)})
		method, path, body = http.MethodPost, "/send", string(text)
	}
	if w.Timeout != 0 {
		path += "?timeout=" + url.QueryEscape(w.Timeout.String())
	}
	r, err := http.NewRequestWithContext(s.ctx, method, path, strings.NewReader(body))
	if err != nil {
		panic(err)
	}
	if len(w.Key) > 0 {
		r.Header.Set("Idempotency-Key", string(w.Key))
	}
	answer := recorder{httptest.NewRecorder(), s}
	handler(answer, r)
	switch {
	case s.ctx.Err() != nil:
	case answer.Code >= 300:
		problem := answer.Body.Bytes()
		if !json.Valid(problem) {
			problem, _ = json.Marshal(client.Problem{Status: answer.Code, Detail: answer.Body.String()})
		}
		s.send(wire.AppendRefused(nil, w.ID, problem))
	default:
		var result struct {
			client.Written
			Position uint32 `json:"position"`
		}
		_ = json.Unmarshal(answer.Body.Bytes(), &result)
		s.send(wire.AppendApplied(nil, wire.Applied{ID: w.ID, Slot: result.Slot, Position: result.Position,
			Name:   paxos.CommandName{Session: result.Session, Sequence: result.Sequence},
			Result: putResult(uint64(result.Revision), "k")}))
	}
}
