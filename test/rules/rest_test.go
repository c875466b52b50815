//go:build full

package rules

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"math"
	"net/http"
	"net/url"
	"strings"
	"time"

	"paxos/client"
	"paxos/internal/base/sleep"
	"paxos/internal/kv"
	"paxos/internal/kvjson"
	"paxos/internal/wire"
	"paxos/paxos"
	"paxos/test/support/testcluster"
)

var restPort = testcluster.Port(paxos.ClientRole)

// pathOf returns the part of a URL that names a span. More parameters may follow it, each with an ampersand.
func pathOf(span client.KeySpan) string {
	path := url.PathEscape(span.Key) + "?timeout=2s"
	if span.Prefix {
		return path + "&prefix="
	} else if span.End != "" {
		return path + "&end=" + url.QueryEscape(span.End)
	}
	return path
}

func restReads(c *connection, port int) adapter {
	get := func(path string) answer { return c.request(port, "GET "+path, "") }
	return adapter{
		read: func(span client.KeySpan) answer { return get("/kv/" + pathOf(span)) },
		peek: func(span client.KeySpan) []answer {
			return []answer{get("/kv/" + pathOf(span) + "&count_only"), get("/changes/" + pathOf(span))}
		},
		watch: func(ctx context.Context, span client.KeySpan, received func(string)) answer {
			query := url.Values{"key": {span.Key}, "end": {span.End}}
			if span.Prefix {
				query = url.Values{"prefix": {span.Key}}
			}
			response, refusal := c.open(ctx, port, "GET /watch?"+query.Encode(), nil)
			if response == nil {
				return refusal
			}
			return follow(response, received)
		},
	}
}

func newREST(c *connection) adapter {
	a := restReads(c, restPort)
	a.write = func(key, value string) answer { return c.request(restPort, "PUT /kv/"+url.PathEscape(key), value) }
	a.remove = func(span client.KeySpan, all bool) answer {
		if all {
			return c.request(restPort, "DELETE /kv/"+pathOf(span)+"&all", "")
		}
		return c.request(restPort, "DELETE /kv/"+pathOf(span), "")
	}
	return a
}

func newLearner(c *connection) adapter {
	c.node = c.With(paxos.LearnerRole)[1]
	return restReads(c, testcluster.Port(paxos.LearnerRole))
}

// operations returns the adapter of a way that takes single operations of a transaction, but no reads.
func operations(send func(client.Operation) answer) adapter {
	return adapter{
		write: func(key, value string) answer { return send(client.ThenPut(key, value)) },
		remove: func(span client.KeySpan, all bool) answer {
			return send(client.Operation{Delete: &client.DeleteOp{KeySpan: span, All: all}})
		},
	}
}

// transactions returns the adapter of a way that takes transactions.
func transactions(send func(client.Txn) answer) adapter {
	then := func(op client.Operation) answer { return send(client.Txn{Then: []client.Operation{op}}) }
	a := operations(then)
	a.read = func(span client.KeySpan) answer { return then(client.ThenGet(span)) }
	a.peek = func(span client.KeySpan) []answer {
		return []answer{
			send(client.Txn{If: []client.Condition{{KeySpan: span, Version: new(paxos.Number(0))}}}),
			send(client.Txn{Else: []client.Operation{client.ThenGet(span)}}),
		}
	}
	return a
}

func newTxn(c *connection) adapter {
	return transactions(func(txn client.Txn) answer { return c.request(restPort, "POST /txn", jsonOf(txn)) })
}

func newNestedTxn(c *connection) adapter {
	return transactions(func(inner client.Txn) answer {
		return c.request(restPort, "POST /txn", jsonOf(client.Txn{Then: []client.Operation{client.ThenTxn(inner)}}))
	})
}

// commandAnswer returns the answer to one of many commands, whose JSON has a problem if it was refused.
func commandAnswer(text []byte) answer {
	var entry struct{ Problem *client.Problem }
	if err := json.Unmarshal(text, &entry); err != nil {
		return newAnswer("no answer", err)
	} else if entry.Problem != nil {
		return newAnswer(entry.Problem.Status, string(text))
	}
	return newAnswer(http.StatusOK, string(text))
}

func newList(c *connection) adapter {
	return operations(func(op client.Operation) answer {
		got := c.request(restPort, "POST /kv", `{"commands":[`+jsonOf(op)+`]}`)
		var list struct{ Answers []json.RawMessage }
		if json.Unmarshal([]byte(got.text), &list) != nil || len(list.Answers) != 1 {
			return got
		}
		return commandAnswer(list.Answers[0])
	})
}

// newLines sends all commands in one request, which stays open.
func newLines(c *connection) adapter {
	var answers *bufio.Reader
	later, commands := io.Pipe()
	context.AfterFunc(c.ctx, func() { _ = commands.Close() })
	return operations(func(op client.Operation) answer {
		line := jsonOf(op) + "\n"
		if answers == nil {
			body := io.MultiReader(strings.NewReader(line), later)
			response, refusal := c.open(c.ctx, restPort, "POST /kv", body, "Content-Type", "application/x-ndjson")
			if response == nil {
				return refusal
			}
			answers = bufio.NewReader(response.Body)
		} else if _, err := io.WriteString(commands, line); err != nil {
			return newAnswer("no answer", err)
		}
		text, _ := answers.ReadBytes('\n') // commandAnswer reports a line that is cut off
		return commandAnswer(text)
	})
}

// stream sends the frames of package wire, as a client in another language would.
type stream struct {
	*connection
	out    io.Writer
	frames *wire.Frames // nil until the stream is open
}

// declined is the answer by which a node asks for a read to be repeated as an HTTP request.
var declined = answer{code: "declined"}

func newStream(c *connection) adapter {
	s := &stream{connection: c}
	a := transactions(func(txn client.Txn) answer {
		command, err := (&kvjson.TxnReader{KeyBytes: math.MaxInt, ValueBytes: math.MaxInt}).Txn(&txn)
		c.must(err)
		return s.command(command)
	})
	a.remove = func(span client.KeySpan, _ bool) answer { // bypasses the guard of kvjson, which the node must apply
		return s.command(kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: flatSpan(span)}}}})
	}
	readRange := a.read
	a.read = func(span client.KeySpan) answer {
		if span != client.One(span.Key) {
			return readRange(span)
		}
		got := s.exchange(wire.AppendRead(nil, wire.Read{ID: uint64(c.next())}, span.Key))
		if got == declined {
			return newREST(c).read(span)
		}
		return got
	}
	return a
}

func (s *stream) command(txn kv.Txn) answer {
	return s.exchange(wire.AppendWrite(nil, uint64(s.next()), 0, "", kv.Encode(txn)))
}

// exchange sends a frame, and waits for its answer.
func (s *stream) exchange(frame []byte) answer {
	if s.frames == nil {
		response, refusal := s.open(s.ctx, restPort, "POST /send", nil,
			"Connection", "Upgrade", "Upgrade", wire.Protocol)
		if response == nil {
			return refusal
		}
		s.out, s.frames = response.Body.(io.Writer), wire.NewFrames(response.Body)
		go s.sendHeartbeats()
	}
	_, err := s.out.Write(frame)
	var kind wire.Kind
	var content []byte
	for err == nil && kind == 0 { // kind 0 is a heartbeat
		kind, content, err = s.frames.Next()
	}
	switch kind {
	case wire.KindApplied, wire.KindFound:
		return newAnswer(http.StatusOK, string(content))
	case wire.KindAnswer:
		return declined
	case wire.KindRefused:
		_, problem, _ := wire.DecodeRefused(content)
		return commandAnswer([]byte(`{"problem":` + string(problem) + `}`))
	}
	return newAnswer("no answer", []any{kind, string(content), err})
}

func (s *stream) sendHeartbeats() {
	for sleep.For(s.ctx, time.Second) {
		_, _ = s.out.Write(wire.AppendHeartbeat(nil)) // the next exchange reports a broken stream
	}
}
