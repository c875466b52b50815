package system

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/ports"
)

// Ours is the System of this project: a cluster of ten processes, as "paxosctl local up" starts them, with the default
// configuration.
type Ours struct {
	// Program is the path of the program "node".
	Program string
	// Args are extra flags for all nodes. They are for profiling, not for tuning.
	Args []string

	cluster *local.Cluster
	release func() error // frees the ports
}

// Name implements System.
func (o *Ours) Name() string { return "paxos" }

const (
	startTimeout = 60 * time.Second
	stopTimeout  = 20 * time.Second
)

// Start implements System.
func (o *Ours) Start(ctx context.Context, dir string) error {
	if o.Program == "" {
		return errors.New("the path of our program is not known")
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	offset, release, err := ports.Reserve()
	if err != nil {
		return err
	}
	o.release = release
	// The nodes are attached, so they exit with the bench even if it is killed.
	o.cluster, err = local.New(local.Options{Dir: dir, Program: []string{o.Program}, Attached: true,
		PortOffset: offset, Args: o.Args})
	if err != nil {
		return err
	}
	if err := o.cluster.Start(); err != nil {
		return err
	}
	if err := o.cluster.WaitAnswering(ctx, nil); err != nil {
		return err
	}
	if _, err := o.cluster.Initialise(ctx, nil); err != nil {
		return err
	}
	if _, err := o.cluster.WaitReady(ctx, nil); err != nil {
		return err
	}
	o.cluster.WaitVersion(ctx) // as paxosctl does
	connector, err := o.Connect("http")
	if err != nil {
		return err
	}
	defer func() { _ = connector.Close() }()
	return firstWrite(ctx, connector)
}

// firstWrite writes until a write succeeds.
func firstWrite(ctx context.Context, connector Connector) error {
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	user, err := connector.User(0)
	if err != nil {
		return err
	}
	for {
		if err = user.Put(ctx, "bench/first", []byte("first")); err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("no write succeeds: %w", err)
		case <-ticker.C:
		}
	}
}

// Processes implements System.
func (o *Ours) Processes() (pids []int) {
	if o.cluster == nil {
		return nil
	}
	for _, n := range o.cluster.Nodes() {
		if pid := o.cluster.State(n.ID).PID; pid > 0 {
			pids = append(pids, pid)
		}
	}
	return pids
}

// Stop implements System.
func (o *Ours) Stop() error {
	if o.cluster == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	err := errors.Join(o.cluster.Stop(ctx), o.release())
	o.cluster, o.release = nil, nil
	return err
}

// LoseLeader implements System.
func (o *Ours) LoseLeader(ctx context.Context, silently bool) (int, error) {
	id, err := o.cluster.WaitLeader(ctx)
	if err != nil {
		return 0, err
	}
	pid := o.cluster.State(id).PID
	if silently {
		return pid, o.cluster.Pause(id)
	}
	return pid, o.cluster.Kill(id)
}

// Connect implements System. Its only protocol is "http": the client services, over REST.
func (o *Ours) Connect(protocol string) (Connector, error) {
	if protocol != "http" {
		return nil, fmt.Errorf("paxos over %q: %w", protocol, ErrUnsupported)
	}
	connector := &HTTPConnector{NewUser: NewRESTUser}
	for _, n := range o.cluster.NodesWithRole(paxos.ClientRole) {
		connector.Addresses = append(connector.Addresses, n.Address)
	}
	return connector, nil
}

// Metric returns the sum of all samples of a metric in a Prometheus text page, whatever their labels.
func Metric(page, name string) (sum float64, err error) {
	found := false
	for line := range strings.Lines(page) {
		rest, ok := strings.CutPrefix(line, name)
		if !ok || rest == "" || rest[0] != ' ' && rest[0] != '{' {
			continue
		}
		fields := strings.Fields(rest[strings.LastIndexByte(rest, '}')+1:])
		var n float64
		if len(fields) == 0 {
			return 0, fmt.Errorf("%q has no number", line)
		}
		if _, err := fmt.Sscan(fields[0], &n); err != nil {
			return 0, fmt.Errorf("%q: %w", line, err)
		}
		sum, found = sum+n, true
	}
	if !found {
		return 0, fmt.Errorf("there is no metric %s", name)
	}
	return sum, nil
}

var httpClient = &http.Client{Transport: &http.Transport{DisableKeepAlives: true, Proxy: nil}}

// fetch gets a page, which must have status 200.
func fetch(ctx context.Context, url string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	response, err := httpClient.Do(request)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(response.Body, 64<<20))
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s answers %s", url, response.Status)
	}
	return string(text), err
}
