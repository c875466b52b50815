package relay

import (
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"paxos/client"
	"paxos/internal/http/http1"
	"paxos/internal/node/httpbase"
	"paxos/internal/node/httpio"
	"paxos/internal/store/learners"
	"paxos/internal/store/storeio"
)

// isForReader reports whether a header of a learner's answer is for its reader.
func isForReader(name string) bool {
	switch name {
	case "Content-Type", "Content-Length", "Etag", "Cache-Control", "Vary", "Retry-After", "Www-Authenticate",
		"X-Content-Type-Options":
		return true
	}
	return strings.HasPrefix(name, "Paxos-")
}

// forLearner are the headers of a reader's request that are for the learner.
var forLearner = []string{"Accept", "If-Match", "If-None-Match", "Prefer", client.HeaderToken}

func learnerHeader(r *http.Request) http.Header {
	header := http.Header{}
	for _, name := range forLearner {
		if values := r.Header.Values(name); len(values) > 0 {
			header[http.CanonicalHeaderKey(name)] = values
		}
	}
	return header
}

func write(a *learners.Answer, c *gin.Context) {
	defer a.Close()
	if a.Status == http.StatusUnauthorized {
		if ended := storeio.EndedLogin(c); ended != nil {
			httpio.Fail(c, ended)
			return
		}
	}
	for name, values := range a.Header {
		if isForReader(name) {
			c.Writer.Header()[name] = values
		}
	}
	if a.Header == nil {
		defer a.Recycle()
		for line := range strings.Lines(string(a.Head)) {
			name, value, _ := strings.Cut(strings.TrimSuffix(line, "\r\n"), ": ")
			c.Writer.Header().Set(name, value)
		}
		c.Header("Content-Length", strconv.Itoa(len(a.Body)))
	}
	c.Status(a.Status)
	if _, err := c.Writer.Write(a.Body); err != nil || a.Rest == nil {
		return
	}
	// Content-Length is set. If the answer breaks off, so does this connection, and the user notices.
	if _, err := io.CopyBuffer(struct{ io.Writer }{c.Writer}, a.Rest, make([]byte, httpbase.PartBytes)); err != nil {
		c.Abort()
	}
}

func writeFast(a *learners.Answer, to *http1.Answer) bool {
	if a.Header == nil {
		to.Status, to.Head, to.Body = a.Status, append(to.Head, a.Head...), append(to.Body[:0], a.Body...)
		a.Recycle()
		return true
	}
	for name, values := range a.Header {
		if isForReader(name) && name != "Content-Length" {
			for _, v := range values {
				to.Add(name, v)
			}
		}
	}
	to.Status, to.Body = a.Status, append(to.Body[:0], a.Body...)
	if a.Rest == nil {
		a.Close()
		return true
	}
	whole, err := strconv.ParseInt(a.Header.Get("Content-Length"), 10, 64)
	to.Rest, to.RestBytes = rest{a}, whole-int64(len(a.Body))
	return err == nil // an answer with a Rest always has a length
}

// rest is the remainder of an answer as an io.ReadCloser.
type rest struct{ answer *learners.Answer }

func (r rest) Read(b []byte) (int, error) { return r.answer.Rest.Read(b) }

func (r rest) Close() error {
	r.answer.Close()
	return nil
}
