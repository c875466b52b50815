// Command kubernetes generates the load and checks the results for scripts/kubernetes-on-paxos.sh. It starts no server:
// the script starts the cluster, etcd and Kubernetes' programs, and passes their addresses.
//
// The subcommand soak writes to a kube-apiserver while nodes are killed, and checks what watches and lists returned.
// The subcommand integration runs Kubernetes' own tests on the cluster and on etcd, and compares the verdicts.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"paxos/internal/base/sleep"
)

var errUsage = errors.New("this program is run by scripts/kubernetes-on-paxos.sh, see its --help")

func main() {
	log.SetOutput(os.Stdout)
	log.SetFlags(log.Ltime)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err == nil {
		return
	}
	fmt.Fprintln(os.Stderr, "FAIL:", err)
	if errors.Is(err, errUsage) {
		os.Exit(2)
	}
	os.Exit(1)
}

func run(ctx context.Context, args []string) error {
	if len(args) == 0 {
		return errUsage
	}
	flags := flag.NewFlagSet(args[0], flag.ExitOnError)
	dir := flags.String("dir", "", "the script's directory, with paxosctl, the cluster and the kubeconfigs")
	length := flags.Duration("time", 0, "soak: how long the load lasts")
	ours := flags.String("ours", "", "integration: the URL of a client service's etcd port")
	etcd := flags.String("etcd", "", "integration: the URL of etcd")
	only := flags.String("run", "", "integration: only tests whose names match this regular expression")
	switch err := flags.Parse(args[1:]); {
	case err != nil || *dir == "":
		return errUsage
	case args[0] == "soak" && *length > 0:
		return runSoak(ctx, *dir, *length)
	case args[0] == "integration" && *ours != "" && *etcd != "":
		return suite{dir: *dir, ours: *ours, etcd: *etcd}.run(ctx, *only)
	}
	return errUsage
}

// retryTimeout is how long a request may fail, or a watch lag, before the run fails.
const retryTimeout = 90 * time.Second

// retry calls try until it succeeds. After retryTimeout it returns the last error.
func retry(ctx context.Context, try func() error) error {
	for begin := time.Now(); ; {
		if err := try(); err == nil || time.Since(begin) > retryTimeout || !sleep.For(ctx, 250*time.Millisecond) {
			return err
		}
	}
}

// output runs a command and returns its standard output. An error holds its standard error.
func output(cmd *exec.Cmd) ([]byte, error) {
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%s: %w\n%s", cmd, err, exit.Stderr)
	}
	return out, err
}
