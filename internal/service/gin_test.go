package service

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/gin-gonic/gin"

	"paxos/internal/node/httpio"
)

// Gin reads GIN_MODE before main begins, so this test starts its own binary again.
func TestGinUsesReleaseModeInAnyEnvironment(t *testing.T) {
	const child = "PAXOS_TEST_GIN_MODE"
	if os.Getenv(child) != "" {
		httpio.NewEngine().GET("/", func(*gin.Context) {})
		fmt.Println(gin.Mode(), os.Getenv("GIN_MODE"))
		return
	}
	for _, value := range []string{"", "debug", "production"} {
		cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), child+"=1", "GIN_MODE="+value)
		out, err := cmd.CombinedOutput()
		if want := "release " + value + "\nPASS\n"; err != nil || !strings.HasPrefix(string(out), want) {
			t.Errorf("GIN_MODE=%s: %v, output %q, want %q", value, err, out, want)
		}
	}
}
