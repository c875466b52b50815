package http1

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"paxos/test/support/testutil"
)

// greeted is a connection whose first line said who comes. Below it is no socket
// that could be read past it.
type greeted struct {
	net.Conn
	rest io.Reader
}

func (g *greeted) Read(b []byte) (int, error) { return g.rest.Read(b) }

// greet takes a line "hello NAME", leaves a request as it is, and refuses others.
func greet(nc net.Conn, first []byte) (net.Conn, any, error) {
	line, rest, _ := bytes.Cut(bytes.Clone(first), []byte("\n"))
	switch name, hello := bytes.CutPrefix(line, []byte("hello ")); {
	case hello:
		return &greeted{nc, io.MultiReader(bytes.NewReader(rest), nc)}, string(name), nil
	case bytes.Contains(line, []byte(" HTTP/1.1")):
		return nil, nil, nil
	}
	return nil, nil, errors.New("not greeted")
}

type peerKey struct{}

func greeting(t testing.TB) *served {
	return serveWith(t, newSockets(t), func(o *Options, web *http.Server) {
		o.Secure = greet
		o.Route = func(r *Request) Handler {
			if string(r.Path) != "/hot/peer" {
				return nil
			}
			return func(r *Request, a *Answer) bool {
				a.Add("X-Server", "http1")
				a.Body = fmt.Appendf(a.Body, "%v", r.Peer)
				return true
			}
		}
		web.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, peerKey{}, PeerOf(c))
		}
		web.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Server", "net/http")
			_, _ = fmt.Fprintf(w, "%v", r.Context().Value(peerKey{}))
		})
	})
}

func TestBothSidesKnowWhoIsAtTheOtherEnd(t *testing.T) {
	s := greeting(t)
	for _, test := range []struct{ hello, peer string }{{"hello bob\n", "bob"}, {"", "<nil>"}} {
		for _, pause := range []bool{false, true} {
			u := s.user(t)
			if pause && test.hello != "" {
				_, err := io.WriteString(u, test.hello)
				testutil.Must(t, err)
			} else {
				u.send(test.hello + "GET /hot/peer HTTP/1.1\r\nHost: x\r\n\r\n")
				u.want("http1", test.peer)
			}
			u.send("GET /hot/peer HTTP/1.1\r\nHost: x\r\n\r\n")
			u.want("http1", test.peer)
			for _, path := range []string{"/other", "/hot/peer", "/other"} { // it may have gone back
				u.send("GET " + path + " HTTP/1.1\r\nHost: x\r\n\r\n")
				if _, peer := u.hear(); peer != test.peer {
					t.Errorf("%s is asked by %q, want %q", path, peer, test.peer)
				}
			}
		}
	}
}

func TestWhoIsNotSecuredIsNotAnswered(t *testing.T) {
	u := greeting(t).user(t)
	u.send("GET /hot/peer HTTP/1.0\r\nHost: x\r\n\r\n")
	if b, err := io.ReadAll(u.in); len(b) > 0 {
		t.Errorf("%q, %v", b, err)
	}
}

func TestShutdownWaitsForNoHandshake(t *testing.T) {
	begun := make(chan struct{})
	s := serveWith(t, newSockets(t), func(o *Options, _ *http.Server) {
		o.Secure = func(nc net.Conn, _ []byte) (net.Conn, any, error) {
			_ = nc.SetDeadline(time.Time{})
			close(begun)
			_, err := io.ReadAll(nc)
			return nil, nil, err
		}
	})
	s.user(t).send("hello")
	<-begun
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Patience)
	defer cancel()
	testutil.Must(t, s.listener.Shutdown(ctx))
}
