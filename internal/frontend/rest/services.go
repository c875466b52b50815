package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/catalog"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// serviceHandlers has the routes of service discovery, which paxosctl and the web page use. It registers only instances
// that live as long as a lease. Probes and TTLs are registered through Consul's API.
type serviceHandlers struct {
	*storeio.Endpoint
	catalog *catalog.Registry
}

const registerHint = `for example {"name":"web","port":8080,"lease":"0000000000000001"}; POST /lease grants a lease`

// postService answers POST /services: it registers an instance on the caller's node until a lease ends.
func (s *serviceHandlers) postService(c *gin.Context) error {
	var request api.Registration
	if err := httpio.ReadJSON(c, catalog.MaxDefinitionBytes, &request, registerHint); err != nil {
		return err
	}
	if err := httpio.RefuseHeaders(c, storeio.ConditionHeaders...); err != nil {
		return httpio.BadRequest(err, registerHint)
	}
	if request.Lease == 0 {
		return httpio.BadRequest(errors.New(`field "lease" is missing`), registerHint)
	}
	timeout, err := s.ParseTimeout(c)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.Request.Context(), s.Timeout(timeout))
	defer cancel()
	caller := catalog.Caller{Caller: storeio.CallerOf(c), Node: s.catalog.NodeOf(c.Request.RemoteAddr)}
	d := catalog.Definition{Name: request.Name, ID: request.ID, Address: request.Address, Port: request.Port,
		Tags: request.Tags,
		Meta: request.Meta}
	registration := catalog.Registration{Definition: d, Lease: request.Lease}
	if h := request.Health; h != nil {
		registration.Health = &catalog.Result{Reported: catalog.Status(h.Status), Output: h.Output}
	}
	i, err := s.catalog.Register(ctx, caller, registration)
	if err != nil {
		return err
	}
	return storeio.Reply(c, http.StatusOK, instanceJSON(i))
}

// getServices answers GET /services: it lists the instances of one service or of all. With the parameter after, it
// first waits for a change after that revision, for at most half of the timeout.
func (s *serviceHandlers) getServices(c *gin.Context) error {
	read, err := s.ParseRead(c)
	if err != nil {
		return err
	}
	after, err := strconv.ParseUint(c.DefaultQuery("after", "0"), 10, 63)
	if err != nil {
		return httpio.BadRequest(fmt.Errorf("parameter after: %.40q is not a revision", c.Query("after")), "")
	}
	ctx, span := c.Request.Context(), catalog.Span(c.Query("name"))
	if after != 0 {
		read.Timeout = s.Timeout(read.Timeout) / 2
		if err := s.awaitChange(ctx, read, kv.Revision(after), span); store.IsCutOff(err) {
			return err // the read that follows finds any other error
		}
	}
	found, err := s.catalog.Store.Query(ctx, read, store.RangeQuery(&kv.Range{Span: span}))
	if err != nil {
		return err
	}
	list := api.Services{Revision: paxos.Number(found.Revision), Instances: []api.Instance{}}
	for _, i := range catalog.NewTable(found.Responses[0].KVs).Sorted() {
		list.Instances = append(list.Instances, instanceJSON(i))
	}
	slices.SortStableFunc(list.Instances, func(a, b api.Instance) int { return strings.Compare(a.Name, b.Name) })
	if err := s.catalog.Problem(); err != nil {
		list.Warning = err.Error()
	}
	storeio.WriteSource(c.Writer.Header(), found.Source)
	return storeio.Reply(c, http.StatusOK, list)
}

// awaitChange returns when the span has changed after a revision, the read times out, the node stops, or the wait
// fails. A new output of a health check does not count as a change.
func (s *serviceHandlers) awaitChange(ctx context.Context, read store.Read, after kv.Revision, span kv.Span) error {
	ctx, cancel := context.WithTimeout(ctx, read.Timeout)
	defer cancel()
	defer context.AfterFunc(s.Life, cancel)()
	read.Caller.Unaudited = true // the middleware records the request
	set := s.catalog.Store.NewWatchSet()
	defer set.Close()
	_, err := set.AwaitMatch(ctx, read.Caller, store.Wait{Spans: []kv.Span{span}, From: after + 1,
		Matches: catalog.Interest{Aspects: catalog.OfHealth}.Matches})
	return err
}

func instanceJSON(i *catalog.Instance) api.Instance {
	out := api.Instance{
		Registration: api.Registration{Name: i.Name, ID: i.ID, Address: i.Host(), Port: i.Port, Tags: i.Tags,
			Meta: i.Meta, Lease: i.Lease},
		Node:        i.Node.Name,
		Status:      string(i.Status()),
		Maintenance: i.MaintenanceReason(),
	}
	for _, c := range append(i.OwnChecks(), i.Node.Checks...) {
		if c.Kind != catalog.MaintenanceKind {
			out.Checks = append(out.Checks, api.HealthCheck{ID: c.ID, Status: string(c.Status), Output: c.Output})
		}
	}
	return out
}
