package page

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"sync"

	"github.com/gin-gonic/gin"

	"paxos/internal/node/httpio"
	"paxos/internal/page/ui"
)

// contentPolicy allows only the page's own files, and no inline script or style.
const contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// contentTypes is used instead of package mime, whose answers depend on the machine.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".svg":  "image/svg+xml",
	".txt":  "text/plain; charset=utf-8",
}

type file struct {
	plain, compressed []byte
	tag               string
}

// files returns the page's files by path. It compresses them when the page is first opened.
var files = sync.OnceValue(func() map[string]file {
	all := map[string]file{}
	_ = fs.WalkDir(ui.Files, "static", func(name string, _ fs.DirEntry, _ error) error {
		if plain, err := ui.Files.ReadFile(name); err == nil && contentTypes[path.Ext(name)] != "" {
			var b bytes.Buffer
			w := gzip.NewWriter(&b)
			_, _ = w.Write(plain) // a bytes.Buffer does not fail
			_ = w.Close()
			sum := sha256.Sum256(plain)
			all[strings.TrimPrefix(name, "static")] = file{plain, b.Bytes(), fmt.Sprintf(`W/"%x"`, sum[:8])}
		}
		return nil
	})
	return all
})

// GetFile serves one file of the page.
func GetFile(c *gin.Context) error {
	name := c.Param("file")
	if name == "" {
		name = "/index.html"
	}
	f, ok := files()[name]
	if !ok {
		return httpio.NewProblem("not-found", http.StatusNotFound, "the page has no such file", "open /ui/")
	}
	Protect(c, contentPolicy)
	c.Header("Cache-Control", "no-cache")
	c.Header("ETag", f.tag)
	c.Header("Vary", "Accept-Encoding")
	if c.GetHeader("If-None-Match") == f.tag {
		c.Status(http.StatusNotModified)
		return nil
	}
	body := f.plain
	// Do not compress HTML, because Kubernetes' API server rewrites the HTML that it proxies.
	if strings.Contains(c.GetHeader("Accept-Encoding"), "gzip") && path.Ext(name) != ".html" {
		body = f.compressed
		c.Header("Content-Encoding", "gzip")
	}
	httpio.WriteBody(c, http.StatusOK, contentTypes[path.Ext(name)], body)
	return nil
}

// Protect sets a Content-Security-Policy, and the headers that go with it.
func Protect(c *gin.Context, policy string) {
	c.Header("Content-Security-Policy", policy)
	c.Header("X-Content-Type-Options", "nosniff")
	c.Header("Referrer-Policy", "no-referrer")
}

// Redirect leads from / or /ui to the page. The location is relative, because a proxy may have removed a prefix.
func Redirect(c *gin.Context) error {
	c.Header("Location", "ui/")
	c.Status(http.StatusFound)
	return nil
}

// WithoutLoginDialog is middleware that keeps a browser from opening its own dialog when a request of the page gets
// 401. The page has a form for that.
func WithoutLoginDialog(c *gin.Context) {
	if c.Request.Header["X-Requested-With"] != nil {
		c.Writer = bearerChallenge{c.Writer}
	}
}

// bearerChallenge replaces the Basic challenge of a 401 answer with a Bearer challenge, for which browsers show no
// dialog.
type bearerChallenge struct{ gin.ResponseWriter }

func (w bearerChallenge) WriteHeader(status int) {
	if status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", `Bearer realm="paxos"`)
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w bearerChallenge) Unwrap() http.ResponseWriter { return w.ResponseWriter }
