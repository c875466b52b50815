// Package wire is an HTTP/1.1 client for a load generator. It sends one request after another on a kept connection, and
// uses very little CPU, because it shares the processors with the servers that it measures.
//
// It is not a general client: it follows no redirect, and returns an error for any answer that it does not understand.
// All systems that speak HTTP are measured with it, so none gets a better client than another.
package wire

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"
)

// Conn is a connection to one server, for one goroutine. It dials at the first request, and again after every error,
// because an unknown part of an answer may be left unread.
type Conn struct {
	// Limit is the timeout of each request.
	Limit time.Duration
	// Dial connects to the server.
	Dial func(ctx context.Context, address string) (net.Conn, error)

	address    string
	conn       *exchange
	in         *bufio.Reader
	out        []byte
	body       []byte
	deadline   time.Time // the deadline that is set on conn
	closeAfter bool      // the server closes the connection after this response
}

// Response is the server's response. Its body is valid until the next request.
type Response struct {
	Status int
	Body   []byte
	// RetryAfter reports whether the response had a Retry-After header.
	RetryAfter bool
}

// StatusError is an answer whose status is not a success.
type StatusError struct {
	Status     int
	Body       string // the first 300 bytes
	RetryAfter bool
}

// Error implements error.
func (e *StatusError) Error() string { return fmt.Sprintf("it answers %d: %s", e.Status, e.Body) }

// Err is nil for a status of 2xx.
func (a Response) Err() error {
	if a.Status >= 200 && a.Status < 300 {
		return nil
	}
	return &StatusError{a.Status, string(a.Body[:min(len(a.Body), 300)]), a.RetryAfter}
}

// ErrMalformed means that this client does not understand the server's answer.
var ErrMalformed = errors.New("the answer cannot be understood")

const (
	defaultLimit = 10 * time.Second
	maxBodyBytes = 64 << 20 // bytes of an answer
)

// New returns a connection to a host:port, without dialling yet.
func New(address string) *Conn { return &Conn{Limit: defaultLimit, Dial: dialTCP, address: address} }

func dialTCP(ctx context.Context, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

// Get sends one GET request over a new connection.
func Get(ctx context.Context, address, target string) (Response, error) {
	c := New(address)
	defer func() { _ = c.Close() }()
	a, err := c.Do(ctx, "GET", target, "", nil)
	if err == nil {
		err = a.Err()
	}
	return a, err
}

// Close ends the connection. The next request makes another one.
func (c *Conn) Close() error {
	if c.conn == nil {
		return nil
	}
	conn := c.conn
	c.conn, c.deadline = nil, time.Time{}
	return conn.Close()
}

// Do sends a request and reads its whole answer. The target is escaped already;
// header is "" or lines that end with CRLF.
func (c *Conn) Do(ctx context.Context, method, target, header string, body []byte) (Response, error) {
	answer, err := c.do(ctx, method, target, header, body)
	if err != nil || c.closeAfter {
		_ = c.Close()
	}
	return answer, err
}

func (c *Conn) do(ctx context.Context, method, target, header string, body []byte) (Response, error) {
	if err := c.prepare(ctx); err != nil {
		return Response{}, err
	}
	out := append(c.out[:0], method...)
	out = append(append(append(out, ' '), target...), " HTTP/1.1\r\nHost: "...)
	out = append(append(out, c.address...), "\r\n"...)
	out = append(out, header...)
	if body != nil || method != "GET" {
		out = append(strconv.AppendInt(append(out, "Content-Length: "...), int64(len(body)), 10), "\r\n"...)
	}
	c.out = append(append(out, "\r\n"...), body...)
	c.conn.queueRequest(c.out)
	for {
		// Skip 1xx responses, which precede the final one.
		if answer, err := c.readResponse(); err != nil || answer.Status >= 200 {
			return answer, err
		}
	}
}

// prepare dials if needed, and sets the request's deadline. Setting a deadline costs a timer, so the old deadline is
// kept while it is at most an eighth of the timeout too early.
func (c *Conn) prepare(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	now := time.Now()
	deadline := now.Add(c.Limit)
	if d, has := ctx.Deadline(); has && d.Before(deadline) {
		deadline = d
	}
	if c.conn == nil {
		limited, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		dialled, err := c.Dial(limited, c.address)
		if err != nil {
			return err
		}
		conn, err := newExchange(dialled)
		if err != nil {
			return errors.Join(err, dialled.Close())
		}
		c.conn, c.closeAfter = conn, false
		if c.in == nil {
			c.in = bufio.NewReaderSize(conn, 4<<10)
		} else {
			c.in.Reset(conn)
		}
	}
	if slack := deadline.Sub(now) / 8; c.deadline.After(deadline) || c.deadline.Before(deadline.Add(-slack)) {
		c.deadline = deadline
		return c.conn.SetDeadline(deadline)
	}
	return nil
}

// framing says how to find the end of a response.
type framing struct {
	length  int // -1 without a Content-Length
	chunked bool
}

func (c *Conn) readResponse() (Response, error) {
	var a Response
	line, err := c.readLine()
	if err != nil {
		return a, err
	}
	if len(line) < 12 || !bytes.HasPrefix(line, []byte("HTTP/1.")) || line[8] != ' ' {
		return a, fmt.Errorf("%w: it begins %q", ErrMalformed, line)
	}
	c.closeAfter = line[7] == '0'
	if a.Status, err = strconv.Atoi(string(line[9:12])); err != nil {
		return a, fmt.Errorf("%w: it begins %q", ErrMalformed, line)
	}
	f := framing{length: -1}
	for {
		line, err := c.readLine()
		if err != nil {
			return a, err
		}
		if len(line) == 0 {
			break
		}
		if err := c.parseHeaderLine(&a, &f, line); err != nil {
			return a, err
		}
	}
	switch {
	case a.Status < 200 || a.Status == 204 || a.Status == 304:
		return a, nil
	case f.chunked:
		err = c.readChunks()
	case f.length < 0:
		err = fmt.Errorf("%w: it does not say how long it is", ErrMalformed)
	default:
		c.body = c.body[:0]
		err = c.readBody(f.length)
	}
	a.Body = c.body
	return a, err
}

// parseHeaderLine parses one header line.
func (c *Conn) parseHeaderLine(a *Response, f *framing, line []byte) error {
	name, value, ok := bytes.Cut(line, []byte(":"))
	if !ok {
		return fmt.Errorf("%w: its head has the line %q", ErrMalformed, line)
	}
	value = bytes.TrimSpace(value)
	// Comparing lengths first rules out most header names cheaply.
	switch len(name) {
	case len("Content-Length"):
		if bytes.EqualFold(name, []byte("Content-Length")) {
			n, err := strconv.Atoi(string(value))
			if err != nil || n < 0 || n > maxBodyBytes || f.length >= 0 && f.length != n {
				return fmt.Errorf("%w: its length is said to be %q", ErrMalformed, value)
			}
			f.length = n
		}
	case len("Transfer-Encoding"):
		if bytes.EqualFold(name, []byte("Transfer-Encoding")) {
			if f.chunked = bytes.EqualFold(value, []byte("chunked")); !f.chunked {
				return fmt.Errorf("%w: its transfer encoding is %q", ErrMalformed, value)
			}
		}
	case len("Connection"):
		if bytes.EqualFold(name, []byte("Connection")) && bytes.EqualFold(value, []byte("close")) {
			c.closeAfter = true
		}
	case len("Retry-After"):
		if bytes.EqualFold(name, []byte("Retry-After")) {
			a.RetryAfter = true
		}
	}
	return nil
}

func (c *Conn) readChunks() error {
	c.body = c.body[:0]
	for {
		line, err := c.readLine()
		if err != nil {
			return err
		}
		size, _, _ := bytes.Cut(line, []byte(";"))
		n, err := strconv.ParseUint(string(bytes.TrimSpace(size)), 16, 31)
		if err != nil || len(c.body)+int(n) > maxBodyBytes {
			return fmt.Errorf("%w: a chunk begins %q", ErrMalformed, line)
		}
		if n > 0 {
			if err := c.readBody(int(n)); err != nil {
				return err
			}
		}
		// An empty line follows each chunk. After the last chunk, trailers may come first.
		for {
			line, err := c.readLine()
			if err != nil {
				return err
			}
			if len(line) == 0 {
				break
			}
			if n > 0 {
				return fmt.Errorf("%w: a chunk is longer than it says", ErrMalformed)
			}
		}
		if n == 0 {
			return nil
		}
	}
}

// readBody reads n bytes of the body.
func (c *Conn) readBody(n int) error {
	at := len(c.body)
	if cap(c.body) < at+n {
		c.body = append(make([]byte, 0, max(at+n, 2*cap(c.body))), c.body...)
	}
	c.body = c.body[:at+n]
	_, err := io.ReadFull(c.in, c.body[at:])
	return err
}

// readLine returns the next line without its line ending.
func (c *Conn) readLine() ([]byte, error) {
	line, err := c.in.ReadSlice('\n')
	switch {
	case errors.Is(err, bufio.ErrBufferFull):
		return nil, fmt.Errorf("%w: a line is too long", ErrMalformed)
	case errors.Is(err, io.EOF):
		return nil, io.ErrUnexpectedEOF
	case err != nil:
		return nil, err
	}
	return bytes.TrimSuffix(line[:len(line)-1], []byte("\r")), nil
}
