package page

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/human"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/store/storeio"
	"paxos/internal/wire/httpcall"
)

// manualRequest is a request that the page sends to a node while its viewer acts as a proposer (the demonstration
// "you").
type manualRequest struct{ method, path string }

// manualRequests lists the allowed requests. The hold is short and the page renews it, so the cluster recovers soon if
// the browser dies.
var manualRequests = map[string]manualRequest{
	"hold":    {http.MethodPost, "/hold?for=90s"},
	"release": {http.MethodDelete, "/hold"},
	"prepare": {http.MethodPost, "/prepare"},
	"accept":  {http.MethodPost, "/accept"},
}

// manualAnswer has a node's answer, and the command line that sends the same request.
type manualAnswer struct {
	Command string          `json:"command"`
	Status  int             `json:"status"`
	Answer  json.RawMessage `json:"answer"`
}

// PostManual forwards a manualRequest to a node, because a browser can often reach only the client services.
func (s *Server) PostManual(c *gin.Context) error {
	manual, known := manualRequests[c.Param("message")]
	if !known {
		return httpio.BadRequest(fmt.Errorf("%.40q is not hold, release, prepare or accept", c.Param("message")), "")
	}
	target, err := s.target(c.Param("id"))
	if err != nil {
		return err
	}
	if err := s.checkManualRequest(c.Request.Context(), manual); err != nil {
		return err
	}
	body, err := httpio.ReadBody(c, httpio.SmallRequestBytes)
	if err != nil {
		return err
	}
	sender, err := s.senderFor(c, target)
	if err != nil {
		return err
	}
	answer, err := sender.send(c.Request.Context(), manual, body)
	if err != nil {
		return httpio.NewProblem(string(serve.NoAnswer), http.StatusBadGateway,
			fmt.Sprintf("%s does not answer: %v", target.ID, err), "paxosctl explain says what helps")
	}
	return storeio.Reply(c, http.StatusOK, answer)
}

// checkManualRequest refuses a request while a scripted demonstration plays, and a hold that would stall a change of
// members.
func (s *Server) checkManualRequest(ctx context.Context, manual manualRequest) error {
	if s.awaitCleanup(ctx); s.playing.Load() != nil {
		return newScenePlayingError()
	}
	if manual == manualRequests["hold"] && !s.Configuration().Complete() {
		return httpio.NewProblem("change-under-way", http.StatusConflict, "the members are changing",
			"try again when paxosctl member list shows that the change is complete")
	}
	return nil
}

// manualSender sends manual requests to one node.
type manualSender struct {
	http *http.Client
	base string // the scheme and address of the node's URLs
	curl string // the start of the equivalent curl command
}

// senderFor returns a sender for a node. With TLS, only an operator may send a proposer's messages, and this server has
// an operator's certificate only in a local cluster.
func (s *Server) senderFor(c *gin.Context, t diagnose.Target) (manualSender, error) {
	if !s.Settings.TLS.On() {
		return manualSender{s.source.Nodes.HTTP, "http://" + t.Address, "curl -s"}, nil
	}
	faults, err := s.faultsFor(c)
	if err != nil {
		return manualSender{}, err
	}
	cluster, err := faults.Cluster()
	if err != nil {
		return manualSender{}, err
	}
	files, _ := cluster.TLS()
	operator, err := cluster.NodeClient()
	if err != nil {
		return manualSender{}, err
	}
	return manualSender{operator.HTTP, "https://" + t.Address, fmt.Sprintf("curl -s --cacert %s --cert %s --key %s",
		human.Quote(files.Authorities), human.Quote(files.Certificate), human.Quote(files.Key))}, nil
}

func (h manualSender) send(ctx context.Context, manual manualRequest, body []byte) (a manualAnswer, err error) {
	ctx, cancel := context.WithTimeout(ctx, 3*diagnose.AnswerTimeout) // an acceptor may wait twice for the others
	defer cancel()
	a.Command = fmt.Sprintf("%s -X %s %s", h.curl, manual.method,
		human.Quote(strings.TrimPrefix(h.base, "http://")+manual.path))
	if len(body) > 0 {
		a.Command += " -d " + human.Quote(string(body))
	}
	req := httpcall.Request{Method: manual.method, Path: manual.path, Body: bytes.NewReader(body)}
	response, err := req.Send(ctx, h.http, h.base)
	if err != nil {
		return a, err
	}
	defer func() { _ = response.Body.Close() }()
	a.Status = response.StatusCode
	return a, json.NewDecoder(io.LimitReader(response.Body, httpio.MessageBytes)).Decode(&a.Answer)
}
