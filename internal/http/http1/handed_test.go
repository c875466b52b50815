package http1

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"paxos/test/support/testutil"
)

const (
	cold    = "DELETE /hot/a HTTP/1.1\r\nHost: x\r\n\r\n"
	coldPut = "PUT /cold HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\nabc"
	chunks  = "PUT /cold HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n"
)

// settled waits until net/http has answered so many requests and waits for the
// next: who asks before is answered there, and rightly so.
func (s *served) settled(t *testing.T, answers int32) {
	t.Helper()
	for end := time.Now().Add(patience); s.rests.Load() < answers; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("net/http does not come to rest")
		}
	}
}

// asks sends a request and demands an answer of that listener.
func (s *served) asks(t *testing.T, u *user, text, server, body string) {
	t.Helper()
	before := s.rests.Load()
	u.send(text)
	u.want(server, body)
	if server == "net/http" {
		s.settled(t, before+1)
	}
}

func TestOneRequestThatIsNotHotDoesNotMakeTheNextSlow(t *testing.T) {
	s := serve(t)
	u := s.user(t)
	for range 3 {
		s.asks(t, u, plainPut, "http1", "PUT /hot/a%2Fb ? timeout=1s | abc")
		s.asks(t, u, cold, "net/http", "DELETE /hot/a | ")
		s.asks(t, u, coldPut, "net/http", "PUT /cold | abc")
		s.asks(t, u, plainPut, "http1", "PUT /hot/a%2Fb ? timeout=1s | abc")
		s.asks(t, u, "GET /hot/not HTTP/1.1\r\nHost: x\r\n\r\n", "net/http", "GET /hot/not | ")
	}
	large := strings.Repeat("v", 64<<10)
	head := "PUT /hot/a HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n"
	s.asks(t, u, fmt.Sprintf(head, 64<<10+1)+large+"v", "net/http", "PUT /hot/a | "+large+"v")
	s.asks(t, u, fmt.Sprintf(head, 64<<10)+large, "http1", "PUT /hot/a ?  | "+large)
}

func TestAConnectionStaysWithNetHTTPIfToldSo(t *testing.T) {
	s := serveInMemory(t)
	s.listener.opts.KeepHandedOver = true
	u := s.user(t)
	s.asks(t, u, plainPut, "http1", "PUT /hot/a%2Fb ? timeout=1s | abc")
	s.asks(t, u, cold, "net/http", "DELETE /hot/a | ")
	s.asks(t, u, plainPut, "net/http", "PUT /hot/a%2Fb?timeout=1s | abc")
}

func TestListenerWithoutRouteLeavesEveryRequestToNetHTTP(t *testing.T) {
	s := serveWith(t, newPipes(), func(o *Options, _ *http.Server) { o.Route = nil })
	u := s.user(t)
	for range 3 {
		s.asks(t, u, plainPut, "net/http", "PUT /hot/a%2Fb?timeout=1s | abc")
	}
	if n := s.listener.HandedOver(); n != 1 {
		t.Errorf("the connection was handed over %d times, want once", n)
	}
}

// TestAHotRequestMayComeInPieces to a connection that net/http has.
func TestAHotRequestMayComeInPieces(t *testing.T) {
	s := serve(t)
	u := s.user(t)
	for i := 1; i < len(plainPut); i++ {
		s.asks(t, u, cold, "net/http", "DELETE /hot/a | ")
		_, err := io.WriteString(u, plainPut[:i])
		testutil.Must(t, err)
		u.send(plainPut[i:])
		u.want("http1", "PUT /hot/a%2Fb ? timeout=1s | abc")
	}
}

// TestWhatNetHTTPHasOfTheNextRequestIsItsToAnswer: what was sent before the answer
// came.
func TestWhatNetHTTPHasOfTheNextRequestIsItsToAnswer(t *testing.T) {
	s := serveInMemory(t)
	u := s.user(t)
	u.send(cold + plainPut)
	u.want("net/http", "DELETE /hot/a | ")
	u.want("net/http", "PUT /hot/a%2Fb?timeout=1s | abc")
	s.settled(t, 2)

	// While the first is being answered, net/http takes one byte.
	u = s.user(t)
	before := s.rests.Load()
	u.send("GET /wait HTTP/1.1\r\nHost: x\r\n\r\n")
	<-s.echo.entered
	_, err := io.WriteString(u, plainPut[:1])
	testutil.Must(t, err)
	u.send(plainPut[1:])
	close(s.echo.gate)
	u.want("net/http", "GET /wait | ")
	u.want("net/http", "PUT /hot/a%2Fb?timeout=1s | abc")
	s.settled(t, before+2)
	s.asks(t, u, plainPut, "http1", "PUT /hot/a%2Fb ? timeout=1s | abc")
}

func addHeaders(request string, headers ...string) string {
	return strings.Replace(request, "\r\n", "\r\n"+strings.Join(headers, "\r\n")+"\r\n", 1)
}

// TestAForeignHostOverLoopbackIsLeftToNetHTTP, and so is what names an Origin:
// whether they may ask here is decided there.
func TestAForeignHostOverLoopbackIsLeftToNetHTTP(t *testing.T) {
	s := serve(t)
	u := s.user(t)
	foreign := strings.Replace(plainPut, "Host: x:1", "Host: foreign", 1)
	for range 2 {
		s.asks(t, u, foreign, "net/http", "PUT /hot/a%2Fb?timeout=1s | abc")
		s.asks(t, u, addHeaders(plainPut, "Origin: http://x:1"), "net/http", "PUT /hot/a%2Fb?timeout=1s | abc")
		s.asks(t, u, plainPut, "http1", "PUT /hot/a%2Fb ? timeout=1s | abc")
	}
	elsewhere := serveInMemory(t) // no address, so no loopback
	elsewhere.asks(t, elsewhere.user(t), foreign, "http1", "PUT /hot/a%2Fb ? timeout=1s | abc")
}

// TestAfterAnOfferOfHTTP2TheNextIsFast: clients send one with their first request.
func TestAfterAnOfferOfHTTP2TheNextIsFast(t *testing.T) {
	s := serve(t)
	u := s.user(t)
	offer := addHeaders(plainPut, "Connection: Upgrade, HTTP2-Settings", "Upgrade: h2c", "HTTP2-Settings: AA")
	s.asks(t, u, offer, "net/http", "PUT /hot/a%2Fb?timeout=1s | abc")
	s.asks(t, u, plainPut, "http1", "PUT /hot/a%2Fb ? timeout=1s | abc")
}

// TestWhereTheEndOfARequestIsNotCertainTheConnectionStays with who knows it.
func TestWhereTheEndOfARequestIsNotCertainTheConnectionStays(t *testing.T) {
	s := serve(t)
	u := s.user(t)
	s.asks(t, u, plainPut, "http1", "PUT /hot/a%2Fb ? timeout=1s | abc")
	s.asks(t, u, chunks, "net/http", "PUT /cold | abc")
	s.asks(t, u, plainPut, "net/http", "PUT /hot/a%2Fb?timeout=1s | abc")
	s.asks(t, u, cold, "net/http", "DELETE /hot/a | ")
}

func TestAHandedConnectionEndsWithNetHTTP(t *testing.T) {
	s := serve(t)
	u, silent := s.user(t), s.user(t)
	s.asks(t, u, cold, "net/http", "DELETE /hot/a | ")
	s.asks(t, silent, cold, "net/http", "DELETE /hot/a | ")
	testutil.Must(t, s.web.Shutdown(context.Background()))
	for _, c := range []*user{u, silent} {
		if _, err := c.in.ReadByte(); err == nil {
			t.Error("the connection is open")
		}
	}
}

// TestOneThatComesBackAtTheEndIsClosed.
func TestOneThatComesBackAtTheEndIsClosed(t *testing.T) {
	s := serve(t)
	u := s.user(t)
	s.asks(t, u, cold, "net/http", "DELETE /hot/a | ")
	testutil.Must(t, s.listener.Shutdown(context.Background()))
	u.send(plainPut)
	if _, err := u.in.ReadByte(); err == nil {
		t.Error("it is answered")
	}
}

func TestHowManyBytesARequestHas(t *testing.T) {
	head := "PUT / HTTP/1.1\r\n"
	for text, want := range map[string]int{
		cold: len(cold), coldPut: len(coldPut), cold + plainPut: len(cold), chunks: unknownSize,
		head + "content-LENGTH:  12\t\r\n\r\n":                     len(head) + 24 + 12,
		head + "Content-Length: 1\r\nContent-Length: 1\r\n\r\n":    unknownSize,
		head + "Content-Length: +1\r\n\r\n":                        unknownSize,
		head + "Content-Length: \r\n\r\n":                          unknownSize,
		head + "Expect: 100-continue\r\nContent-Length: 1\r\n\r\n": unknownSize,
		head + "UPGRADE: x\r\n\r\n":                                len(head) + 14,
		head + "A: b\n\r\n\r\n":                                    unknownSize,
		head + "A: b\r\n":                                          unknownSize,
	} {
		if got := requestSize([]byte(text)); got != want {
			t.Errorf("%q has %d bytes, want %d", text, got, want)
		}
	}
}

// TestWithBytesInFrontAConnectionIsNotBetweenTwoRequests, though net/http has
// taken one request to its end: where the next one begins is behind those.
func TestWithBytesInFrontAConnectionIsNotBetweenTwoRequests(t *testing.T) {
	listener := New(testOptions(echo{}.handle))
	for _, watched := range []bool{false, true} {
		h := &handedConn{conn: &conn{listener: listener}}
		h.prepend([]byte(cold+plainPut[:9]), 0)
		for _, size := range []int{len(cold), 1} {
			if size == 1 && !watched {
				break
			}
			n, err := h.Read(make([]byte, size))
			testutil.Must(t, err)
			if n != size {
				t.Fatalf("%d bytes are read, not %d", n, size)
			}
		}
		listener.ConnState(h, http.StateIdle)
		if h.state.Load() != handedBusy {
			t.Errorf("net/http watches: %v, and it counts as between", watched)
		}
	}
	h := &handedConn{conn: &conn{listener: listener}}
	h.prepend([]byte(cold), 0)
	_, err := h.Read(make([]byte, len(cold)))
	testutil.Must(t, err)
	listener.ConnState(h, http.StateIdle)
	if h.state.Load() != handedIdle {
		t.Error("with nothing in front it does not")
	}
}
