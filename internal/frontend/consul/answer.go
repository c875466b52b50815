package consul

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"paxos/internal/base/plaintext"
	"paxos/internal/base/timing"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/catalog"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

const (
	jsonType = "application/json"
	textType = "text/plain; charset=utf-8"
)

// answer is an HTTP response.
type answer struct {
	status      int
	index       kv.Revision // for X-Consul-Index; 0 for none
	hash        string      // for X-Consul-ContentHash; "" for none
	contentType string
	body        func(io.Writer) error // nil for none
}

func textAnswer(status int, text string) answer {
	return answer{status: status, contentType: textType, body: func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	}}
}

func jsonAnswer(v any) answer {
	return answer{status: http.StatusOK, contentType: jsonType, body: func(w io.Writer) error {
		b, err := json.Marshal(v)
		if err == nil {
			_, err = w.Write(plaintext.JSON(b))
		}
		return err
	}}
}

func listAnswer[T any](list []T) answer { return framedListAnswer("[", list, "]") }

// framedListAnswer returns a JSON list between the texts before and after. It encodes about listChunkBytes at a time,
// so that a long list is not in memory twice.
func framedListAnswer[T any](before string, list []T, after string) answer {
	return answer{status: http.StatusOK, contentType: jsonType, body: func(w io.Writer) error {
		chunk := bytes.NewBufferString(before)
		encoder := json.NewEncoder(chunk)
		for i := range list {
			if i > 0 {
				chunk.WriteByte(',')
			}
			if err := encoder.Encode(&list[i]); err != nil {
				return err
			}
			if chunk.Truncate(chunk.Len() - len("\n")); chunk.Len() >= listChunkBytes {
				if _, err := w.Write(plaintext.JSON(chunk.Bytes())); err != nil {
					return err
				}
				chunk.Reset()
			}
		}
		chunk.WriteString(after)
		_, err := w.Write(plaintext.JSON(chunk.Bytes()))
		return err
	}}
}

const listChunkBytes = 16 << 10

// countedWriter counts the bytes of an answer.
type countedWriter struct {
	io.Writer
	times *timing.Request
}

func (w countedWriter) Write(b []byte) (int, error) {
	w.times.AddBytes(0, len(b))
	return w.Writer.Write(b)
}

func (a *answer) write(w http.ResponseWriter, times *timing.Request) {
	h := w.Header()
	h.Set("X-Content-Type-Options", "nosniff")
	if a.contentType != "" {
		h.Set("Content-Type", a.contentType)
	}
	w.WriteHeader(a.status)
	if a.body != nil {
		_ = a.body(countedWriter{w, times}) // fails only if the client is gone
	}
}

// httpError is an error with the status and the text of its HTTP response.
type httpError struct {
	status int
	text   string
}

func (r *httpError) Error() string { return r.text }

func httpErrorf(status int, format string, args ...any) error {
	return &httpError{status, fmt.Sprintf(format, args...)}
}

func badRequest(format string, args ...any) error {
	return httpErrorf(http.StatusBadRequest, format, args...)
}

// errorAnswer converts an error to the response that Consul would send. The only 5xx status that it uses is 500,
// because some clients treat the others as success.
func errorAnswer(err error) answer {
	if r, ok := errors.AsType[*httpError](err); ok {
		return textAnswer(r.status, err.Error())
	}
	if errors.Is(err, catalog.ErrUnknown) {
		return textAnswer(http.StatusNotFound, err.Error())
	}
	e, isServeErr := errors.AsType[*serve.Error](serve.FromBudget(err))
	if !isServeErr {
		return textAnswer(http.StatusInternalServerError, err.Error())
	}
	status, text := http.StatusInternalServerError, e.Detail
	switch e.Code {
	case kv.FailUnauthenticated:
		status, text = http.StatusForbidden, "Permission denied: "+text+"; send a token from paxosctl login as "+
			"X-Consul-Token, a name and password by basic authentication, or a certificate"
	case kv.FailDenied:
		status, text = http.StatusForbidden, "Permission denied: "+text
	case serve.BadRequest, serve.TooLarge, store.TooManyLogins, kv.FailTooLarge, kv.FailResult, kv.FailWork:
		status = storeio.Problem(e).Status
	case kv.FailNoLease:
		text = "invalid session: " + text
	case serve.Overloaded, serve.NoQuorum, serve.NotApplied, serve.NotInitialised:
		if e.Code == serve.Overloaded || e.Reason == paxos.Overloaded {
			status, text = http.StatusTooManyRequests, "Overloaded: "+text
		} else {
			text = "No cluster leader: " + text
		}
		text += "; nothing was changed"
	case serve.Unknown:
		text += "; check whether the write took effect before you send it again"
	}
	return textAnswer(status, text)
}
