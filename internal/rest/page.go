package rest

import (
	"bytes"
	"cmp"
	"context"
	_ "embed" // for the page
	"fmt"
	"html/template"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client"
	"paxos/gossip"
	"paxos/internal/certs"
	"paxos/internal/httpbase"
	"paxos/internal/rest/httpio"
	"paxos/paxos"
)

// The page at / is for people who open a node's address in a browser: how all
// nodes are, as this one sees them, and where to go on. Programs, and curl, get
// what they get for any path that is none.

//go:embed page.html
var pageText string

var pageTemplate = template.Must(template.New("page").Parse(pageText))

// healthBytes is the most that is read of another node's health.
const healthBytes = 1 << 20

// healthTimeout is how long another node's health is waited for.
const healthTimeout = 500 * time.Millisecond

// pageRules keep the page from loading, running or being shown inside of anything.
const pageRules = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; base-uri 'none'; form-action " +
	"'none'; frame-ancestors 'none'"

// pageData is what the page shows. All of it is escaped by its template.
type pageData struct {
	Node    paxos.NodeID
	Role    paxos.RoleName
	Version string
	Service string // whether writes and reads work
	Summary string
	Nodes   []pageNode
	Links   []pageLink
}

// pageNode is a line of the table.
type pageNode struct {
	ID      paxos.NodeID
	Role    paxos.RoleName
	Address string
	Link    string // "" if the reader can hardly reach it
	Leads   bool
	Class   string // ok, warn or bad
	Status  string
	Why     string
	Version string

	answering int // the acceptors that a leader hears
}

type pageLink struct{ Path, Name string }

// wantsPage reports whether a reader prefers HTML to JSON, as browsers say.
func wantsPage(r *http.Request) bool {
	accepted := r.Header.Get("Accept")
	html := httpio.Quality(accepted, "text/html")
	return (r.Method == http.MethodGet || r.Method == http.MethodHead) && html > 0 &&
		html >= httpio.Quality(accepted, "application/json")
}

func (s *Server) page(c *gin.Context) error {
	data := pageData{Node: s.Settings.ID, Role: s.Settings.Role, Version: s.parts.Version,
		Nodes: s.pageNodes(c.Request), Links: s.pageLinks()}
	well := 0
	for _, n := range data.Nodes {
		if n.Class == "ok" {
			well++
		}
	}
	data.Service = serviceSummary(data.Nodes, &s.Configuration().Set)
	data.Summary = fmt.Sprintf("%d of %d nodes are healthy.", well, len(data.Nodes))
	var b bytes.Buffer
	if err := pageTemplate.Execute(&b, data); err != nil {
		return err
	}
	c.Header("Vary", "Accept")
	c.Header("Cache-Control", "no-store")
	c.Header("Content-Security-Policy", pageRules)
	c.Header("X-Content-Type-Options", "nosniff")
	c.Header("Referrer-Policy", "no-referrer")
	httpio.WriteBody(c, http.StatusOK, "text/html; charset=utf-8", b.Bytes())
	return nil
}

func (s *Server) pageNodes(r *http.Request) []pageNode {
	members := s.parts.Gossip.Members()
	config := s.Configuration()
	for _, missing := range []struct {
		role paxos.RoleName
		ids  []paxos.NodeID
	}{{paxos.AcceptorRole, config.Acceptors()}, {paxos.LearnerRole, config.Learners}} {
		for _, id := range missing.ids {
			if !slices.ContainsFunc(members, func(m gossip.Member) bool { return m.ID == id }) {
				members = append(members, gossip.Member{ID: id, Role: missing.role})
			}
		}
	}
	order := []paxos.RoleName{paxos.ClientRole, paxos.ProposerRole, paxos.AcceptorRole, paxos.LearnerRole}
	slices.SortStableFunc(members, func(a, b gossip.Member) int {
		return cmp.Or(cmp.Compare(slices.Index(order, a.Role), slices.Index(order, b.Role)), cmp.Compare(a.ID, b.ID))
	})
	ctx, cancel := context.WithTimeout(r.Context(), healthTimeout)
	defer cancel()
	local, scheme := httpbase.OverLoopback(r), "http://"
	if httpio.IsSecure(r.Context()) {
		scheme = "https://"
	}
	list := make([]pageNode, len(members))
	var asked sync.WaitGroup
	for i, m := range members {
		list[i] = pageNode{ID: m.ID, Role: m.Role, Address: m.REST, Leads: m.Leads, Class: "bad",
			Status: string(m.State)}
		if host, _, err := net.SplitHostPort(m.REST); err == nil && local && net.ParseIP(host).IsLoopback() {
			list[i].Link = scheme + m.REST + "/" // behind other ways in, addresses are others
		}
		switch m.State {
		case "":
			list[i].Status, list[i].Why = "missing", "it is configured, but this node has not seen it"
		case gossip.Alive, gossip.Suspect:
			asked.Go(func() { s.askHealth(ctx, &list[i]) })
		}
	}
	asked.Wait()
	return list
}

func (s *Server) askHealth(ctx context.Context, n *pageNode) {
	var state leadership
	h := client.Health{}
	if n.Role == paxos.ProposerRole {
		h.State = &state
	}
	err := s.getFrom(ctx, certs.Node{Role: n.Role, ID: n.ID}, n.Address, "/health", &h)
	switch {
	case err != nil:
		n.Class, n.Status, n.Why = "warn", "no answer", "it "+client.NoAnswer(n.Address, healthTimeout, err).Why
	case h.Status == "ok":
		n.Class, n.Status = "ok", h.Status
	default:
		n.Class, n.Status, n.Why = "warn", h.Status, h.Why
	}
	n.Version = h.Version
	if n.Role == paxos.ProposerRole && err == nil {
		n.Leads, n.answering = state.Leading, state.Answering // newer than gossip
	}
}

// pageLinks are relative: the page may stand below a proxy's path.
func (s *Server) pageLinks() []pageLink {
	var list []pageLink
	switch s.Settings.Role {
	case paxos.ProposerRole:
		list = []pageLink{{"leader", "Who leads"}}
	case paxos.LearnerRole, paxos.ClientRole:
		list = []pageLink{{"kv/?prefix&limit=100", "Keys"}, {"read", "Values in log order"}, {"lease", "Leases"}}
	}
	return append(list, pageLink{"health", "Health"}, pageLink{"view-logs?format=text", "Events"},
		pageLink{"gossip/nodes", "Gossip"},
		pageLink{"metrics", "Metrics"}, pageLink{"openapi.yaml", "The API (OpenAPI)"})
}
