package routes

import (
	"context"
	"errors"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/node/httpio"
)

// Frontend adds the routes and checks for the users of a node's state machine.
type Frontend interface {
	// Prepare is middleware that runs before every route.
	Prepare(*gin.Context)
	// Guards returns the middleware for the routes of a Class, which says who may use them. It runs before and after
	// the check of certificates.
	Guards(Class) (before, after []gin.HandlerFunc)
	// AddRoutes adds the front end's routes, each to the group of its class.
	AddRoutes(Groups)
	// AnswerUnrouted may answer a request that has no route. Otherwise it returns a text that the server puts before
	// the hint in its own error, or "".
	AnswerUnrouted(*gin.Context) (hint string, answered bool)

	// ReadValue turns the body of POST /propose, in the form {"value": …}, into an idempotency key and a command.
	ReadValue(c *gin.Context, body []byte) (key string, command []byte, err error)
	// ValueOf is the inverse of ReadValue. ok is false for any other command.
	ValueOf(command []byte) (text string, ok bool)
	// ExportCheck is called in a learner's loop. The function that it returns refuses callers who may not see the state
	// as it was at that moment.
	ExportCheck() func(*gin.Context) error
	// AddHealth adds the front end's fields to the answer of /health.
	AddHealth(*api.Health)
	// CheckReady returns why the front end keeps the node from being ready, or nil. It is called in the loop.
	CheckReady() error

	// WaitForStreams waits until the users' streams have ended, and CutStreams ends them.
	WaitForStreams(context.Context) error
	CutStreams()
}

// noFrontend is the Frontend of a state machine that has no routes and no users. Only certificates protect its state.
type noFrontend struct{ *httpio.Endpoint }

func (noFrontend) Prepare(*gin.Context) {}

func (f noFrontend) Guards(class Class) (before, after []gin.HandlerFunc) {
	if class == Admin {
		after = append(after, PeersOnly(f.Endpoint))
	}
	return nil, after
}

func (noFrontend) ReadValue(*gin.Context, []byte) (string, []byte, error) {
	return "", nil, errors.New(`this cluster has a state machine of its own, which takes no "value"`)
}

func (noFrontend) AnswerUnrouted(*gin.Context) (string, bool) {
	return "this cluster has a state machine of its own, and no keys; ", false
}

func (noFrontend) ValueOf([]byte) (string, bool) { return "", false }
func (noFrontend) AddRoutes(Groups)              {}
func (noFrontend) ExportCheck() func(*gin.Context) error {
	return func(*gin.Context) error { return nil }
}
func (noFrontend) AddHealth(h *api.Health)              { h.Custom = true }
func (noFrontend) CheckReady() error                    { return nil }
func (noFrontend) WaitForStreams(context.Context) error { return nil }
func (noFrontend) CutStreams()                          {}
