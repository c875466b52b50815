package httpio

import (
	"net/http"
	"strconv"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/plaintext"
)

// Response is the status and the encoded body of an answer.
type Response struct {
	Status      int
	ContentType string // "" if the answer has no body
	Body        []byte
}

// autoLengthBytes is a body size up to which net/http adds Content-Length itself. That is cheaper than setting the
// header here, because one more entry would make the header's map grow in every read of a key.
const autoLengthBytes = 1 << 10

// Send writes a response. If the budget has no room for the body of a read, it sends an error instead.
func Send(c *gin.Context, r Response) {
	if r.ContentType == "" {
		c.Status(r.Status)
	} else if err := chargeAnswer(c, r.Body); err != nil {
		Fail(c, err)
	} else {
		SetHeaders(c.Writer.Header(), "Content-Type", r.ContentType)
		// A client service uses the length to reserve memory. net/http sets none for HEAD with an empty body.
		if len(r.Body) > autoLengthBytes || len(r.Body) == 0 {
			c.Header("Content-Length", strconv.Itoa(len(r.Body)))
		}
		c.Status(r.Status)
		_, _ = c.Writer.Write(r.Body) // an error means that the client is gone
	}
}

// Reply answers in JSON. It returns nil, so that a handler can end with it.
func Reply(c *gin.Context, status int, v any) error {
	Send(c, jsonResponse(status, "application/json", v))
	return nil
}

// ProblemResponse encodes the body of an error response, and adds the headers that its status requires.
func ProblemResponse(header http.Header, p *ProblemDetails) Response {
	switch p.Status {
	case http.StatusServiceUnavailable, http.StatusTooManyRequests:
		header.Set("Retry-After", "1")
	case http.StatusUnauthorized:
		header.Set("WWW-Authenticate", `Basic realm="paxos", charset="UTF-8"`)
	case http.StatusUpgradeRequired:
		header.Set("Connection", "Upgrade") // required with the header Upgrade (RFC 9110, section 7.8)
	}
	return jsonResponse(p.Status, "application/problem+json", p)
}

func jsonResponse(status int, contentType string, v any) Response {
	b, err := EncodeJSON(v)
	if err != nil {
		return Response{http.StatusInternalServerError, "text/plain", []byte(err.Error())}
	}
	return Response{status, contentType, plaintext.JSON(b)}
}

// SetHeaders sets headers from pairs of a canonical name and a value. It allocates once, whereas http.Header.Set
// allocates for each header.
func SetHeaders(header http.Header, pairs ...string) {
	values := make([]string, len(pairs)/2)
	for i := range values {
		values[i] = pairs[2*i+1]
		header[pairs[2*i]] = values[i : i+1 : i+1]
	}
}
