package rest

import (
	_ "embed" // for the description
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/internal/node/httpio"
)

// openAPISpec describes the requests and responses of every endpoint of every role, for tools that generate clients and
// documentation. TestOpenAPIMatchesTheRoutes checks it against the routes.
//
//go:embed openapi.yaml
var openAPISpec []byte

func getOpenAPI(c *gin.Context) error {
	httpio.WriteBody(c, http.StatusOK, "application/yaml", openAPISpec)
	return nil
}
