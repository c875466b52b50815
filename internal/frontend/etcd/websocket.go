package etcd

import (
	"context"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"golang.org/x/net/websocket"
)

func isWebSocket(r *http.Request) bool {
	return r.ProtoMajor == 1 && strings.EqualFold(r.Header.Get("Upgrade"), "websocket")
}

// serveWebSocket serves one call of the gateway over a WebSocket, with a message for each request and each response.
func (s *Server) serveWebSocket(gateway *runtime.ServeMux, w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	post := r.Clone(ctx)
	post.Method = http.MethodPost
	handshake := func(config *websocket.Config, _ *http.Request) error {
		// A browser cannot set headers, so it sends its token as a protocol.
		if offered := config.Protocol; len(offered) == 2 && offered[0] == "Bearer" {
			post.Header.Set("Authorization", offered[1])
		}
		config.Protocol = config.Protocol[:min(len(config.Protocol), 1)]
		return s.Refuse(post) // check the origin again: a GET from another site is allowed, a POST is not
	}
	websocket.Server{Handshake: handshake, Handler: func(conn *websocket.Conn) {
		defer func() { _ = conn.Close() }()
		// The http.Server no longer tracks the connection.
		defer context.AfterFunc(s.lifetime, func() { _ = conn.Close() })()
		socket := &socketAdapter{conn: conn, header: http.Header{}, cancel: cancel}
		if post.Body = io.NopCloser(socket); streamedRequests[post.URL.Path] == nil {
			post.Body, post.ContentLength = io.NopCloser(&firstObjectReader{in: socket}), -1
		}
		s.serveGateway(gateway, socket, post)
	}}.ServeHTTP(w, r)
}

// socketAdapter is a WebSocket as the body and the http.ResponseWriter of a request.
type socketAdapter struct {
	conn   *websocket.Conn
	header http.Header // is never sent
	cancel context.CancelFunc
}

// SetReadDeadline is for http.ResponseController.
func (s *socketAdapter) SetReadDeadline(t time.Time) error { return s.conn.SetReadDeadline(t) }

// Read ends the call when the client closes the socket.
func (s *socketAdapter) Read(b []byte) (int, error) {
	n, err := s.conn.Read(b)
	if err != nil {
		s.cancel()
	}
	return n, err
}

// Write sends one message. It drops the line breaks that the gateway writes between messages.
func (s *socketAdapter) Write(b []byte) (int, error) {
	if string(b) == "\n" {
		return len(b), nil
	}
	return s.conn.Write(b)
}

func (s *socketAdapter) Header() http.Header { return s.header }
func (s *socketAdapter) WriteHeader(int)     {}
func (s *socketAdapter) Flush()              {}

// firstObjectReader is the body of a unary call: it ends with a socket's first JSON object. Unlike json.Decoder it
// buffers nothing, so the limits and the budget apply as to any other body.
type firstObjectReader struct {
	in                       *socketAdapter
	depth                    int
	inString, escaped, ended bool
}

func (f *firstObjectReader) Read(b []byte) (int, error) {
	if f.ended {
		return 0, io.EOF
	}
	n, err := f.in.Read(b)
	for i, c := range b[:n] {
		switch {
		case f.escaped:
			f.escaped = false
		case f.inString:
			f.inString, f.escaped = c != '"', c == '\\'
		case c == '"':
			f.inString = true
		case c == '{':
			f.depth++
		case c == '}':
			f.depth--
		}
		if f.ended = f.depth <= 0 && c > ' '; f.ended {
			go func() { _, _ = io.Copy(io.Discard, f.in) }() // answers pings, and notices when the client is gone
			return i + 1, nil
		}
	}
	return n, err
}
