package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

// Join contacts every address of the given hosts (host:port or DNS names) once, and waits up to 2 s
// for each. It returns how many answered. If none did, the error lists each failure. Seeds are
// joined automatically and need no call of Join.
func (g *Gossip) Join(hosts []string) (int, error) {
	if len(hosts) == 0 {
		return 0, errors.New("gossip: no address to join")
	}
	n, err := g.join(hosts, func(string) bool { return false })
	if n > 0 {
		return n, nil
	}
	return 0, fmt.Errorf("gossip: could not join any node: %w", err)
}

// rejoin joins the seeds periodically. A single join at the start would miss seeds that start
// later, and would not heal a partition.
func (g *Gossip) rejoin() {
	warned := false
	for {
		// Skip the addresses of alive processes: gossip already reaches them.
		_, err := g.join(g.options.Seeds, g.table.aliveAt)
		alone := g.table.alone()
		switch {
		case g.ctx.Err() != nil:
			return
		case err != nil && alone && !warned:
			g.log.warnf("gossip: no seed answers yet, retrying: %v", err)
			warned = true
		case err != nil:
			g.log.debugf("gossip: rejoin: %v", err)
		}
		if !alone {
			warned = false
		}
		wait := g.options.RejoinInterval
		if alone {
			wait = min(wait, retryAlone)
		}
		if !g.sleep(wait) {
			return
		}
	}
}

// join contacts every address of the hosts unless skip reports true for it. The error lists all
// failures, even if other addresses answered.
func (g *Gossip) join(hosts []string, skip func(address string) bool) (int, error) {
	addresses, failed := g.resolve(hosts)
	n := 0
	for _, address := range addresses {
		if skip(address) {
			continue
		}
		if err := g.joinOne(address); err != nil {
			failed = append(failed, err)
			continue
		}
		n++
	}
	return n, joinErrors(failed)
}

func (g *Gossip) joinOne(address string) error {
	if g.ctx.Err() != nil {
		return errors.New("gossip has stopped")
	}
	g.joinMu.Lock()
	defer g.joinMu.Unlock()
	_, err := g.list.Join([]string{address})
	if err == nil {
		return nil
	}
	// memberlist wraps the error in a list, which prints as several lines.
	if inner := errors.Unwrap(err); inner != nil {
		err = inner
	}
	if text := err.Error(); strings.HasSuffix(text, ": EOF") || strings.HasSuffix(text, "reset by peer") {
		return fmt.Errorf("%s hung up: it belongs to another cluster, or is not a gossip port", address)
	}
	return err
}

// resolve returns the sorted, distinct addresses of the hosts, and an error for each host that failed.
func (g *Gossip) resolve(hosts []string) (addresses []string, failed []error) {
	for _, host := range hosts {
		name, port, err := g.split(host)
		if err != nil {
			failed = append(failed, err)
			continue
		}
		ctx, cancel := context.WithTimeout(g.ctx, lookupTimeout)
		ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", name)
		cancel()
		if err != nil {
			failed = append(failed, fmt.Errorf("%q: %w", host, err))
			continue
		}
		for _, ip := range ips {
			addresses = append(addresses, net.JoinHostPort(ip.Unmap().String(), port))
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses), failed
}

func (g *Gossip) split(host string) (name, port string, err error) {
	name, port, err = net.SplitHostPort(host)
	if err != nil {
		// A name or an IP without a port; an IPv6 address may be in brackets.
		name, port = strings.Trim(host, "[]"), strconv.Itoa(g.port)
		if strings.Contains(name, ":") && net.ParseIP(name) == nil {
			return "", "", fmt.Errorf("%q is not host:port", host)
		}
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return "", "", fmt.Errorf("%q: the port must be from 1 to 65535", host)
	}
	if name == "" {
		return "", "", fmt.Errorf("%q: the host is missing", host)
	}
	return name, port, nil
}

// joinErrors is like errors.Join, but the result prints as one line.
func joinErrors(failed []error) error {
	if len(failed) == 0 {
		return nil
	}
	texts := make([]string, len(failed))
	for i, err := range failed {
		texts[i] = err.Error()
	}
	return errors.New(strings.Join(texts, "; "))
}
