package httpio

import (
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/budget"
	"paxos/internal/base/codec"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

// BadRequest returns the error for an invalid request, with a hint on what to do. The status is 413 if err is about a
// size, and otherwise 400.
func BadRequest(err error, hint string) error { return serve.Invalid(err, hint) }

// Fail answers with an error, and calls no further handler.
func Fail(c *gin.Context, err error) {
	c.Abort()
	if w, ok := partWriterOf(c); ok && w.refine != nil {
		err = w.refine(c, err)
	}
	Send(c, ProblemResponse(c.Writer.Header(), Problem(err)))
}

// ReadBody reads the whole body, up to limit bytes. The memory is charged to the process's budget until the request
// ends.
func ReadBody(c *gin.Context, limit int64) ([]byte, error) {
	if c.Request.ContentLength > limit { // refuse at once, so that the client need not send the body
		return nil, errBodyTooLarge(limit)
	}
	b, err := readAll(c, limit)
	switch {
	case err == nil:
	case errors.As(err, new(*http.MaxBytesError)):
		return nil, errBodyTooLarge(limit)
	case serve.LacksRoom(err):
		return nil, err
	default:
		return nil, BadRequest(fmt.Errorf("the body could not be read: %w", err), "send it again")
	}
	return b, nil
}

func readAll(c *gin.Context, limit int64) ([]byte, error) {
	size := c.Request.ContentLength
	if size > 0 && size <= budget.FreeBytes {
		b := make([]byte, size)
		_, err := io.ReadFull(c.Request.Body, b)
		return b, err
	}
	body := budget.BodyReader{Ticket: TicketOf(c), In: http.MaxBytesReader(c.Writer, c.Request.Body, limit), Size: size}
	return body.ReadAll()
}

func errBodyTooLarge(limit int64) error {
	return BadRequest(codec.Oversize("the body is larger than %d bytes", limit), "")
}

// ReadJSON decodes the body with paxos.StrictJSON. If the JSON is invalid, the error includes hint.
func ReadJSON(c *gin.Context, limit int64, into any, hint string) error {
	b, err := ReadBody(c, limit)
	if err != nil {
		return err
	}
	if err := paxos.StrictJSON(b, into); err != nil {
		return BadRequest(err, hint)
	}
	return nil
}
