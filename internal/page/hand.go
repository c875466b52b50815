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
	"paxos/internal/node/httpbase"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/store/storeio"
)

// handRequest is a request that the scene "you" may send to a node.
type handRequest struct{ method, path string }

// handRequests has a short hold, which the page renews. So the cluster recovers soon if the browser dies.
var handRequests = map[string]handRequest{
	"hold":    {http.MethodPost, "/hold?for=90s"},
	"release": {http.MethodDelete, "/hold"},
	"prepare": {http.MethodPost, "/prepare"},
	"accept":  {http.MethodPost, "/accept"},
}

// handAnswer has a node's answer, and the command line that sends the same request.
type handAnswer struct {
	Command string          `json:"command"`
	Status  int             `json:"status"`
	Answer  json.RawMessage `json:"answer"`
}

// PostHand passes a move of the scene "you" on to a node, because a browser can often reach only the client services.
func (s *Server) PostHand(c *gin.Context) error {
	move, known := handRequests[c.Param("message")]
	if !known {
		return httpio.BadRequest(fmt.Errorf("%.40q is not hold, release, prepare or accept", c.Param("message")), "")
	}
	target, err := s.target(c.Param("id"))
	if err != nil {
		return err
	}
	if err := s.checkMove(c.Request.Context(), move); err != nil {
		return err
	}
	body, err := httpio.ReadBody(c, httpbase.FewBytes)
	if err != nil {
		return err
	}
	sender, err := s.senderFor(c, target)
	if err != nil {
		return err
	}
	answer, err := sender.send(c.Request.Context(), move, body)
	if err != nil {
		return httpbase.NewProblem(string(serve.NoAnswer), http.StatusBadGateway,
			fmt.Sprintf("%s does not answer: %v", target.ID, err), "paxosctl explain says what helps")
	}
	return storeio.Reply(c, http.StatusOK, answer)
}

// checkMove refuses a move that would disturb a scene, and a hold that would stall a change of members.
func (s *Server) checkMove(ctx context.Context, move handRequest) error {
	if s.awaitCleanup(ctx); s.playing.Load() != nil {
		return scenePlaying()
	}
	if move == handRequests["hold"] && !s.Configuration().Complete() {
		return httpbase.NewProblem("change-under-way", http.StatusConflict, "the members are changing",
			"try again when paxosctl member list shows that the change is complete")
	}
	return nil
}

// handSender is the way to one node.
type handSender struct {
	http *http.Client
	base string // of its URLs
	curl string // the beginning of a command line
}

// senderFor returns the way to a node. With TLS only an operator may send a proposer's messages, and only a local
// cluster has an operator's certificate at hand.
func (s *Server) senderFor(c *gin.Context, t diagnose.Target) (handSender, error) {
	if !s.Settings.TLS.On() {
		return handSender{s.source.HTTP, "http://" + t.Address, "curl -s"}, nil
	}
	faults, err := s.faultsFor(c)
	if err != nil {
		return handSender{}, err
	}
	cluster, err := faults.Cluster()
	if err != nil {
		return handSender{}, err
	}
	files, _ := cluster.TLS()
	operator, err := cluster.NewHTTPClient()
	return handSender{operator, "https://" + t.Address, fmt.Sprintf("curl -s --cacert %s --cert %s --key %s",
		human.Quote(files.Authorities), human.Quote(files.Certificate), human.Quote(files.Key))}, err
}

func (h handSender) send(ctx context.Context, move handRequest, body []byte) (a handAnswer, err error) {
	ctx, cancel := context.WithTimeout(ctx, 3*diagnose.AnswerTimeout) // an acceptor may wait twice for the others
	defer cancel()
	a.Command = fmt.Sprintf("%s -X %s %s", h.curl, move.method,
		human.Quote(strings.TrimPrefix(h.base, "http://")+move.path))
	if len(body) > 0 {
		a.Command += " -d " + human.Quote(string(body))
	}
	request, err := http.NewRequestWithContext(ctx, move.method, h.base+move.path, bytes.NewReader(body))
	if err != nil {
		return a, err
	}
	response, err := h.http.Do(request) // #nosec G704 -- the address is that of a node of this cluster
	if err != nil {
		return a, err
	}
	defer func() { _ = response.Body.Close() }()
	a.Status = response.StatusCode
	return a, json.NewDecoder(io.LimitReader(response.Body, httpio.MessageBytes)).Decode(&a.Answer)
}
