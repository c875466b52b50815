package page

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/cluster/local"
	"paxos/internal/node/httpio"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// The default and the limit of a fault's duration, in seconds.
const (
	defaultFaultSeconds = 30
	maxFaultSeconds     = 300
)

// faultsFor returns the fault injector for a request. It returns an error unless the cluster is local and the request
// came over loopback. httpio.Guard has already refused foreign origins.
func (s *Server) faultsFor(c *gin.Context) (*local.Faults, error) {
	r := c.Request
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	proxied := r.Header["X-Forwarded-For"] != nil || r.Header["Forwarded"] != nil
	if s.Faults == nil || !httpio.OverLoopback(r) || !net.ParseIP(host).IsLoopback() || proxied {
		return nil, httpio.NewProblem("not-local", http.StatusForbidden,
			"faults are possible only in a local cluster, and only from its own host",
			"paxosctl local up starts such a cluster")
	}
	return &local.Faults{Dir: s.Faults.Dir, Authorization: c.GetString(authorizationKey)}, nil
}

// PostFault kills, pauses or cuts off a node or a machine for a time.
func (s *Server) PostFault(c *gin.Context) error {
	faults, err := s.faultsFor(c)
	if err != nil {
		return err
	}
	const hint = `for example {"kind":"kill","node":"acceptor1","seconds":30}`
	var request struct {
		Kind    local.FaultKind `json:"kind"`
		Node    paxos.NodeID    `json:"node"`
		Seconds int             `json:"seconds"`
	}
	if err := httpio.ReadJSON(c, httpio.SmallRequestBytes, &request, hint); err != nil {
		return err
	}
	switch {
	case !slices.Contains([]local.FaultKind{local.Kill, local.Pause, local.Cut}, request.Kind):
		return httpio.BadRequest(fmt.Errorf("kind: %.40q is not kill, pause or cut", request.Kind), hint)
	case request.Seconds < 0 || request.Seconds > maxFaultSeconds:
		return httpio.BadRequest(fmt.Errorf("seconds: %d is not between 1 and %d", request.Seconds, maxFaultSeconds),
			hint)
	case local.ProcessOf(request.Node) == local.ProcessOf(s.Settings.ID) && request.Kind != local.Cut:
		return httpio.BadRequest(fmt.Errorf("%s serves this page, and must run to end the fault",
			local.ProcessOf(request.Node)),
			"open the page of another client service")
	}
	until := time.Now().Add(time.Duration(cmp.Or(request.Seconds, defaultFaultSeconds)) * time.Second)
	nodes := []paxos.NodeID{request.Node}
	if request.Node.Machine() == "" { // it may name a machine
		nodes = local.NodesOf(request.Node)
	}
	fault, err := faults.Inject(s.Life, local.Fault{Kind: request.Kind, Nodes: nodes, Until: until})
	if errors.As(err, new(*local.NotFoundError)) || errors.Is(err, local.ErrBadFault) {
		return httpio.BadRequest(err, hint)
	} else if err != nil {
		return err
	}
	return storeio.Reply(c, http.StatusOK, fault)
}

// DeleteFaults ends all faults.
func (s *Server) DeleteFaults(c *gin.Context) error {
	faults, err := s.faultsFor(c)
	if err != nil {
		return err
	}
	healed, err := faults.Heal(s.Life, func(local.Fault) bool { return true })
	if err != nil {
		return err
	}
	return storeio.Reply(c, http.StatusOK, map[string]any{"healed": len(healed)})
}
