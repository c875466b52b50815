package rest

import (
	"bytes"
	_ "embed" // for the template
	"html/template"
	"net"
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/internal/node/httpio"
	"paxos/internal/page"
	"paxos/paxos"
)

//go:embed index.html
var indexText string

var indexTemplate = template.Must(template.New("index").Parse(indexText))

// indexPolicy keeps the index from loading or running anything, and from being framed.
const indexPolicy = "default-src 'none'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// wantsPage reports whether a reader prefers HTML to JSON, as browsers do.
func wantsPage(r *http.Request) bool {
	accepted := r.Header.Get("Accept")
	html := httpio.Quality(accepted, "text/html")
	return (r.Method == http.MethodGet || r.Method == http.MethodHead) && html > 0 &&
		html >= httpio.Quality(accepted, "application/json")
}

// index answers a browser that asks for /. A client service redirects to its web page. Other nodes list their own
// routes, and link to the web page if the browser runs on the same machine.
func (s *Server) index(c *gin.Context) error {
	c.Header("Vary", "Accept")
	c.Header("Cache-Control", "no-store")
	if s.Settings.Role == paxos.ClientRole {
		return page.Redirect(c)
	}
	data := struct {
		Node  paxos.NodeID
		Role  paxos.RoleName
		Pages []string
	}{Node: s.Settings.ID, Role: s.Settings.Role}
	scheme := "http://"
	if httpio.IsSecure(c.Request.Context()) {
		scheme = "https://"
	}
	for _, address := range s.clientServices() {
		host, _, _ := net.SplitHostPort(address)
		if httpio.OverLoopback(c.Request) && net.ParseIP(host).IsLoopback() {
			data.Pages = append(data.Pages, scheme+address+"/ui/")
		}
	}
	var b bytes.Buffer
	if err := indexTemplate.Execute(&b, data); err != nil {
		return err
	}
	page.Protect(c, indexPolicy)
	httpio.WriteBody(c, http.StatusOK, "text/html; charset=utf-8", b.Bytes())
	return nil
}
