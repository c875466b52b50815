// Command bench measures our cluster side by side with other systems, such as etcd. To build and run it, use "go run
// ./test/cmd/bench" at the top of the repository. See -h.
package main

import (
	"context"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"paxos/test/bench/run"
)

// init keeps other goroutines off the main thread. The kernel reports that thread's network namespace and scheduling
// policy as the process's, and benchmarks on simulated machines change both on other threads.
func init() { runtime.LockOSThread() }

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := run.Command(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}
