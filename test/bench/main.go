// Command bench measures our cluster and its peers side by side; "go run
// ./test/cmd/bench" in the module above builds and runs it. See -h.
package main

import (
	"context"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"paxos/test/bench/run"
)

// init keeps other goroutines off the first thread. The kernel reports that thread's network namespace and
// scheduling policy as the process's, and the rows of machines change both on threads of their own.
func init() { runtime.LockOSThread() }

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := run.Command(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}
