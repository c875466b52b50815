package rest

import (
	_ "embed" // for the description
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/internal/node/httpio"
)

// description says what every endpoint of every role takes and answers, for
// programs that make clients and pages of it. A test holds it to the routes.
//
//go:embed openapi.yaml
var description []byte

func getOpenAPI(c *gin.Context) error {
	httpio.WriteBody(c, http.StatusOK, "application/yaml", description)
	return nil
}
