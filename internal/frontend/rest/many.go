package rest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/base/budget"
	"paxos/internal/base/jsonlines"
	"paxos/internal/base/timing"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// A request may carry many commands, as a list or line by line. Unlike the operations of a transaction, each command
// has its own outcome.

// commandJSON is one of many commands. It appends Value to the store's append-only log of values, or is an operation on
// a key. Restore sets a key back to an earlier value (undo.go).
type commandJSON struct {
	Value     *string          `json:"value"`
	Put       *api.PutOp       `json:"put"`
	Delete    *api.DeleteOp    `json:"delete"`
	Increment *api.IncrementOp `json:"increment"`
	Restore   *api.RestoreOp   `json:"restore"`
	Key       string           `json:"key"` // the idempotency key
}

const commandHint = `for example {"put":{"key":"a","value":"1"}}, {"value":"teste123"}, ` +
	`{"increment":{"key":"n","by":"1"}} or {"delete":{"key":"a"}}, each with its own "key" for safe resends`

// pendingCommand is a command from when it is read until it is answered.
type pendingCommand struct {
	store.Pending
	write    *store.Write // nil if the command appends to the log of values
	err      error        // the command is invalid, and was not submitted
	isRecord bool         // the line is an exported key (see record)
	hint     string       // added to the answer
	line     int          // of the request's body, from 1; 0 if it is not read line by line
	lineKey  string       // the key that the line names, "" if none
}

// newCommand encodes and checks a command, but does not submit it.
func (s *storeWriter) newCommand(o commandJSON) (*pendingCommand, error) {
	if given := countTrue(o.Value != nil, o.Put != nil, o.Delete != nil, o.Increment != nil,
		o.Restore != nil); given != 1 {
		return nil, fmt.Errorf("exactly one of value, put, delete and increment is needed, not %d", given)
	}
	if o.Restore != nil {
		return s.newRestore(store.Call{Key: o.Key}, o.Restore)
	}
	c := &pendingCommand{}
	var body []byte
	if o.Value != nil {
		if len(*o.Value) > s.Settings.MaxValueBytes {
			return nil, kv.Oversize("the value has %d bytes, at most %d are allowed", len(*o.Value),
				s.Settings.MaxValueBytes)
		}
		body = kv.Append(*o.Value)
	} else {
		op, err := s.txnReader(nil).Operation(&api.Operation{Put: o.Put, Delete: o.Delete, Increment: o.Increment})
		if err != nil {
			return nil, err
		}
		c.write = &store.Write{Op: op}
		body = kv.Encode(c.write.Txn())
	}
	var err error
	c.Request, err = s.store.Check(store.Call{Key: o.Key}, body)
	return c, err
}

func (s *storeWriter) readCommand(b []byte) (*pendingCommand, error) {
	var o commandJSON
	if err := paxos.StrictJSON(b, &o); err != nil {
		return nil, err
	}
	return s.newCommand(o)
}

// commandAnswer is the outcome of one of many commands. It has one of Sent (an appended value), Written (an operation
// on a key) and Problem (an error).
type commandAnswer struct {
	Sent    *api.Sent              `json:"sent,omitempty"`
	Written any                    `json:"written,omitempty"`
	Problem *httpio.ProblemDetails `json:"problem,omitempty"`
	Hint    string                 `json:"hint,omitempty"`
}

// answer returns the outcome of a finished command. If the store has refused the caller's login, answer calls
// retryable, which works like storeio.RetryableLoginError.
func (s *storeWriter) answer(c *pendingCommand, retryable func() error) commandAnswer {
	a, err := s.successOf(c)
	if err == nil {
		return a
	} else if c.err == nil && store.IsUnauthenticated(err) {
		err = cmp.Or(retryable(), err)
	}
	return commandAnswer{Problem: c.problem(err)}
}

// successOf returns the answer to a finished command that took effect, or else the command's error.
func (s *storeWriter) successOf(c *pendingCommand) (commandAnswer, error) {
	if c.err != nil {
		return commandAnswer{}, c.err
	} else if c.write == nil {
		sent, err := c.SendResult()
		return commandAnswer{Sent: new(s.sentJSON(sent)), Hint: c.hint}, err
	}
	result, err := c.WriteResult(c.write)
	if c.write.Delete != nil {
		return commandAnswer{Written: s.deleteJSON(result), Hint: c.hint}, err
	}
	return commandAnswer{Written: s.writeJSON(c.write, result), Hint: c.hint}, err
}

// postList submits a list of commands at once, and answers when all have finished. If any command is invalid, it
// submits none.
func (s *storeWriter) postList(c *gin.Context, b []byte, call store.Call) error {
	commands, err := s.readList(b)
	if err == nil {
		err = refuseSingleCommandHeaders(c)
	}
	if err != nil {
		return httpio.BadRequest(err,
			`for example {"commands":[{"put":{"key":"a","value":"1"}},{"value":"teste123"}]}; `+linesHint)
	}
	results := s.store.NewResults(call.Caller)
	defer results.Close()
	for _, command := range commands {
		command.Results = results
	}
	if !s.submitAll(c.Request.Context(), commands, call) {
		return s.LoopError(context.DeadlineExceeded, paxos.KindPropose)
	}
	answers := make([]commandAnswer, len(commands))
	retryable := sync.OnceValue(func() error { return storeio.RetryableLoginError(c) })
	for i, command := range commands {
		answers[i] = s.answer(command, retryable)
	}
	return storeio.Reply(c, http.StatusOK, gin.H{"answers": answers})
}

func (s *storeWriter) readList(b []byte) ([]*pendingCommand, error) {
	if err := s.checkShape(b, "too many commands, at most %d are allowed"); err != nil {
		return nil, err
	}
	var request struct {
		Commands []commandJSON `json:"commands"`
	}
	if err := paxos.StrictJSON(b, &request); err != nil {
		return nil, err
	}
	list := request.Commands
	if len(list) == 0 {
		return nil, fmt.Errorf("commands is empty; 1 to %d are needed", s.Node.Settings.MaxOperations)
	}
	commands := make([]*pendingCommand, len(list))
	for i, o := range list {
		var err error
		if commands[i], err = s.newCommand(o); err != nil {
			return nil, fmt.Errorf("commands[%d]: %w", i, err)
		}
	}
	return commands, nil
}

// refuseSingleCommandHeaders refuses the headers that apply only to a single command: the idempotency key and the
// conditions.
func refuseSingleCommandHeaders(c *gin.Context) error {
	return httpio.RefuseHeaders(c, append([]string{"Idempotency-Key"}, storeio.ConditionHeaders...)...)
}

// submitAll submits commands and waits for all of them. It returns false if the loop is stuck or ctx ends; the outcomes
// are then unknown.
func (s *storeWriter) submitAll(ctx context.Context, commands []*pendingCommand, call store.Call) bool {
	budget.TimingOf(ctx).SetSubject(commands[0].Body, nil)
	defer budget.TimingOf(ctx).Begin().End(timing.Quorum)
	timeout := s.store.Timeout(call.Timeout)
	var remaining atomic.Int64
	remaining.Store(int64(len(commands)))
	all := make(chan struct{})
	submitCtx, cancel := context.WithTimeout(ctx, timeout) // one limit for submitting all commands
	defer cancel()
	for _, c := range commands {
		s.store.Start(submitCtx, &c.Pending, call, func() {
			if remaining.Add(-1) == 0 {
				close(all)
			}
		})
	}
	timer := time.NewTimer(timeout + s.Settings.RequestTimeout)
	defer timer.Stop()
	select {
	case <-all:
		return true
	case <-timer.C:
	case <-ctx.Done():
	}
	return false
}

var listField = []byte(`"commands"`)

// isList reports whether a body is a list of commands, and not a value.
func isList(b []byte) bool {
	if inside, ok := bytes.CutPrefix(bytes.TrimLeft(b, jsonlines.Blanks), []byte{'{'}); ok &&
		bytes.HasPrefix(bytes.TrimLeft(inside, jsonlines.Blanks), listField) {
		return true
	}
	if !bytes.Contains(b, listField) {
		return false
	}
	var fields struct {
		Commands json.RawMessage `json:"commands"`
	}
	return json.Unmarshal(b, &fields) == nil && fields.Commands != nil
}

var errIncompleteLine = errors.New("the last line is incomplete, and was not submitted")
