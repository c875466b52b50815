package http1

import (
	"io"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// Answer is what a handler writes. Its buffers are reused for later answers.
type Answer struct {
	Status int
	Head   []byte // header lines, each with its end; see Add
	Body   []byte
	// Rest, if not nil, is a reader of the RestBytes bytes that follow Body. If it
	// fails, the connection is closed, so that nobody takes a part for the whole.
	Rest      io.ReadCloser
	RestBytes int64

	out     []byte // the encoded answer without Rest
	buffers *answerBuffers
}

type answerBuffers struct{ head, body, out []byte }

// maxPooledBytes bounds the buffers that are kept for later answers.
const maxPooledBytes = 256 << 10

var answerPool = sync.Pool{New: func() any { return new(answerBuffers) }}

func (a *Answer) reset() {
	a.buffers = answerPool.Get().(*answerBuffers)
	a.Status, a.Head, a.Body, a.out = http.StatusOK, a.buffers.head[:0], a.buffers.body[:0], a.buffers.out[:0]
}

// release returns the buffers to the pool, also those that a handler put in their
// place.
func (a *Answer) release() {
	if cap(a.Body)+cap(a.out) <= maxPooledBytes {
		*a.buffers = answerBuffers{a.Head, a.Body, a.out}
		answerPool.Put(a.buffers)
	}
	if a.Rest != nil {
		_ = a.Rest.Close()
	}
	*a = Answer{}
}

// Add adds a header line. The text must hold no line end.
func (a *Answer) Add(name, value string) {
	a.Head = append(append(append(append(a.Head, name...), ": "...), value...), "\r\n"...)
}

// encode writes all but Rest into out. The last answer of a connection says so.
func (a *Answer) encode(last bool) {
	b := append(a.out, "HTTP/1.1 "...)
	b = strconv.AppendInt(b, int64(a.Status), 10)
	b = append(append(append(b, ' '), http.StatusText(a.Status)...), "\r\n"...)
	b = append(b, a.Head...)
	b = append(append(append(b, "Date: "...), formatDate(time.Now())...), "\r\n"...)
	if last {
		b = append(b, "Connection: close\r\n"...)
	}
	if a.Status == http.StatusNotModified || a.Status == http.StatusNoContent { // they have no body
		a.out = append(b, "\r\n"...)
		return
	}
	b = strconv.AppendInt(append(b, "Content-Length: "...), int64(len(a.Body))+a.RestBytes, 10)
	a.out = append(append(b, "\r\n\r\n"...), a.Body...)
}

type formattedDate struct {
	second int64
	text   string
}

var lastDate atomic.Pointer[formattedDate]

// formatDate returns the text of a Date header, which it makes once a second.
func formatDate(now time.Time) string {
	d := lastDate.Load()
	if d == nil || d.second != now.Unix() {
		d = &formattedDate{now.Unix(), now.UTC().Format(http.TimeFormat)}
		lastDate.Store(d)
	}
	return d.text
}
