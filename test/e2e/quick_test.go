//go:build !full

package e2e

import (
	"fmt"
	"os"
	"testing"
)

// TestMain refuses E2E=1 without the build tag, because go test would report success without having played a drill.
func TestMain(*testing.M) {
	if os.Getenv("E2E") == "1" {
		fmt.Fprintln(os.Stderr, "test/e2e belongs to the full tier: run make e2e, or add -tags full")
		os.Exit(2)
	}
}
