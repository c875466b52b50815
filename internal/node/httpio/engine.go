package httpio

import (
	"net/http"
	"sync"

	"github.com/gin-gonic/gin"
)

var modeMutex sync.Mutex

// WithReleaseMode calls build, which makes an engine and its routes. In its default mode gin prints them to standard
// output, where the audit log may go. The mode is global, and may be that of a host program, so WithReleaseMode
// restores it.
func WithReleaseMode(build func()) {
	modeMutex.Lock()
	defer modeMutex.Unlock()
	if gin.IsDebugging() {
		gin.SetMode(gin.ReleaseMode)
		defer gin.SetMode(gin.DebugMode)
	}
	build()
}

// NewEngine returns a gin engine without routes or middleware.
//
// The engine matches a path as it was sent, and never cleans or redirects it: a key may contain slashes and dots.
// Path parameters stay escaped, because gin would decode a plus sign as a space.
//
// Gin reuses a Context and its Writer for another request when the handlers have returned. Do not keep either, and
// pass c.Request.Context(), not c, as a context.Context.
func NewEngine() *gin.Engine {
	engine := gin.New()
	engine.UseEscapedPath = true
	engine.UnescapePathValues = false
	engine.RedirectTrailingSlash = false
	engine.HandleMethodNotAllowed = true
	_ = engine.SetTrustedProxies(nil) // fails only for an invalid address
	return engine
}

// WriteBody answers with a body. Unlike c.Data, it replaces a Content-Type that is set already, and it leaves the
// choice between Content-Length and chunks to its caller or to net/http.
func WriteBody(c *gin.Context, status int, contentType string, body []byte) {
	c.Header("Content-Type", contentType)
	c.Status(status)
	_, _ = c.Writer.Write(body) // an error means that the client is gone
}

// Controller returns a controller for the deadlines of a request's connection. It refers to the writer of net/http,
// not to that of gin, so a late call from another goroutine cannot reach the connection of another request.
func Controller(c *gin.Context) *http.ResponseController {
	return http.NewResponseController(innermostWriter(c))
}

// innermostWriter returns net/http's own writer.
func innermostWriter(c *gin.Context) http.ResponseWriter {
	var w http.ResponseWriter = c.Writer
	for {
		wrapper, ok := w.(interface{ Unwrap() http.ResponseWriter })
		if !ok {
			return w
		}
		w = wrapper.Unwrap()
	}
}
