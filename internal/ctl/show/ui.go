package show

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/silence"
	"paxos/internal/base/sleep"
	"paxos/internal/ctl/cli"
)

// UI returns the command that opens the web page.
func UI(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "ui", Short: "Opens the cluster's web page in a browser.", Args: cli.ExactArgs(),
		Long: `It prints the page's address. With Kubernetes or TLS, which a browser cannot reach by itself, it
forwards the page at a secret address on 127.0.0.1 until Ctrl-C, and moves to another client service
when its own stops answering. The page then has the rights of your certificate, if you have one.`,
		Example: "  paxosctl ui\n  paxosctl ui --kube\n  paxosctl ui --no-browser",
	}
	noBrowser := cmd.Flags().Bool("no-browser", false, "only print the address")
	alwaysForward := cmd.Flags().Bool("forward", false, "forward the page even if a browser can reach the cluster")
	env.RemoteFlags(cmd)
	cmd.RunE = env.RunWithCluster(func(ctx context.Context, p *cli.Cluster, _ []string) error {
		service, err := findService(ctx, p, p.Endpoints)
		if err != nil {
			return err
		}
		open := func(address, target string) error {
			if !*noBrowser && openBrowser(target) != nil {
				env.Note("no browser could be started; open this address yourself")
			}
			return env.Print(map[string]string{"url": address}, func(row func(...any)) { row(address) })
		}
		if !p.IsProxied() && !p.Secure && !*alwaysForward {
			address := service.JoinPath("ui/").String()
			return open(address, address)
		}
		transport, err := p.Transport()
		if err != nil {
			return err
		}
		var current atomic.Pointer[url.URL]
		current.Store(service)
		followCtx, stop := context.WithCancel(cmd.Context())
		var follower sync.WaitGroup
		follower.Go(func() { followServices(followCtx, env, p, &current) })
		defer func() { stop(); follower.Wait() }()
		// Open the browser on a private file that redirects to the secret address, because ps shows command lines to
		// all users.
		dir, err := os.MkdirTemp("", "paxos-ui-")
		if err != nil {
			return err
		}
		defer func() { _ = os.RemoveAll(dir) }()
		return forward(cmd.Context(), current.Load, transport, func(address string) error {
			defer env.Note("forwarding to %s until Ctrl-C", p.Location())
			file := filepath.Join(dir, "open.html")
			page := `<!doctype html><meta http-equiv="refresh" content="0; url=` + address + `">`
			return errors.Join(os.WriteFile(file, []byte(page), 0o600), open(address, file))
		})
	})
	return cmd
}

// followServices replaces the current client service when it stops answering, until ctx ends. It keeps a service that
// answers, because that service holds the state of any running demonstration (scene).
func followServices(ctx context.Context, env *cli.Env, p *cli.Cluster, current *atomic.Pointer[url.URL]) {
	for sleep.For(ctx, time.Second) {
		old := current.Load()
		service, err := findService(ctx, p, append([]string{old.String()}, p.Endpoints...))
		if err == nil && *service != *old {
			current.Store(service)
			env.Note("%s does not answer: forwarding to %s now", old.Host, service.Host)
		}
	}
}

// findService returns the URL of the first client service that answers.
func findService(ctx context.Context, p *cli.Cluster, addresses []string) (service *url.URL, failure error) {
	for _, address := range addresses {
		callCtx, cancel := context.WithTimeout(ctx, p.AnswerTimeout())
		h, err := p.Nodes.Health(callCtx, address)
		cancel()
		switch {
		case err != nil:
			failure = silence.Pick(err, failure)
		case h.Custom:
			return nil, exit.Usagef("%s replicates a program's own state machine, and has no web page", h.Node)
		case strings.Contains(address, "://"):
			return url.Parse(address)
		case p.Secure:
			return url.Parse("https://" + address)
		default:
			return url.Parse("http://" + address)
		}
	}
	return nil, failure
}

// forward serves a client service below a random path on loopback until ctx ends. The path keeps other users of this
// machine, and other sites, from using the transport's credentials.
func forward(ctx context.Context, service func() *url.URL, transport http.RoundTripper,
	ready func(string) error) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	prefix := "/" + strings.ToLower(rand.Text())
	proxy := &httputil.ReverseProxy{Transport: transport, FlushInterval: -1,
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(service())
			r.Out.Header.Del("Origin") // checked below; it names this proxy, not the node
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, err.Error(), http.StatusBadGateway)
		}}
	server := &http.Server{ReadHeaderTimeout: 10 * time.Second,
		Handler: http.NewCrossOriginProtection().Handler(http.StripPrefix(prefix, proxy))}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	if err := ready(fmt.Sprintf("http://%s%s/ui/", listener.Addr(), prefix)); err != nil {
		return errors.Join(err, listener.Close())
	}
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func openBrowser(address string) error {
	opener := "xdg-open"
	if runtime.GOOS == "darwin" {
		opener = "open"
	}
	cmd := exec.Command(opener, address) // #nosec G204 -- our URL or file, and no shell reads it
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() { _ = cmd.Wait() }()
	return nil
}
