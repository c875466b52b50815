package httpio

import (
	"net/http"
	"strconv"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/plaintext"
	"paxos/internal/node/httpbase"
)

// Response is the status and the encoded body of an answer.
type Response struct {
	Status      int
	ContentType string // "" if the answer has no body
	Body        []byte
}

// Send answers with a response. It refuses a read whose body the budget has no room for.
func Send(c *gin.Context, r Response) {
	if r.ContentType == "" {
		c.Status(r.Status)
	} else if err := coverEncoded(c, r.Body); err != nil {
		Fail(c, err)
	} else {
		c.Header("Content-Length", strconv.Itoa(len(r.Body))) // a client service reserves room by it
		WriteBody(c, r.Status, r.ContentType, r.Body)
	}
}

// Reply answers in JSON. It returns nil, so that a handler can end with it.
func Reply(c *gin.Context, status int, v any) error {
	Send(c, jsonResponse(status, "application/json", v))
	return nil
}

// ProblemResponse encodes a problem, and adds the headers that its status requires.
func ProblemResponse(header http.Header, p *httpbase.ProblemDetails) Response {
	switch p.Status {
	case http.StatusServiceUnavailable, http.StatusTooManyRequests:
		header.Set("Retry-After", "1")
	case http.StatusUnauthorized:
		header.Set("WWW-Authenticate", `Basic realm="paxos", charset="UTF-8"`)
	case http.StatusUpgradeRequired:
		header.Set("Connection", "Upgrade") // it goes with the header Upgrade (RFC 9110, section 7.8)
	}
	return jsonResponse(p.Status, "application/problem+json", p)
}

func jsonResponse(status int, contentType string, v any) Response {
	b, err := httpbase.EncodeJSON(v)
	if err != nil {
		return Response{http.StatusInternalServerError, "text/plain", []byte(err.Error())}
	}
	return Response{status, contentType, plaintext.JSON(b)}
}
