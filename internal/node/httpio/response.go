package httpio

import (
	"strconv"

	"github.com/gin-gonic/gin"

	"paxos/internal/http/http1"
)

// ResponseWriter writes an answer, over net/http or over internal/http/http1.
type ResponseWriter interface {
	Header(name, value string)
	Number(name string, n uint64) // a header
	// Buffer is what the body may be appended to, so that it need not be allocated.
	Buffer() []byte
	Write(status int, kind string, body []byte)
	WriteStatus(status int) // without a body
}

// Response writes through gin.
type Response struct{ *gin.Context }

// Number implements ResponseWriter.
func (r Response) Number(name string, n uint64) { r.Header(name, strconv.FormatUint(n, 10)) }

// Buffer implements ResponseWriter.
func (r Response) Buffer() []byte { return make([]byte, 0, 512) }

// Write implements ResponseWriter.
func (r Response) Write(status int, kind string, body []byte) {
	if err := coverEncoded(r.Context, body); err != nil {
		Fail(r.Context, err)
		return
	}
	r.Header("Content-Length", strconv.Itoa(len(body))) // a relay needs it to tell a whole body from a part
	WriteBody(r.Context, status, kind, body)
}

// WriteStatus implements ResponseWriter.
func (r Response) WriteStatus(status int) { r.Status(status) }

// FastResponse writes over internal/http/http1.
type FastResponse struct{ *http1.Answer }

// Header implements ResponseWriter.
func (r FastResponse) Header(name, value string) { r.Add(name, value) }

// Number implements ResponseWriter.
func (r FastResponse) Number(name string, n uint64) {
	r.Head = append(strconv.AppendUint(append(append(r.Head, name...), ": "...), n, 10), "\r\n"...)
}

// Buffer implements ResponseWriter.
func (r FastResponse) Buffer() []byte { return r.Body[:0] }

// Write implements ResponseWriter.
func (r FastResponse) Write(status int, kind string, body []byte) {
	r.Status, r.Body = status, body
	r.Add("Content-Type", kind)
}

// WriteStatus implements ResponseWriter.
func (r FastResponse) WriteStatus(status int) { r.Status = status }
