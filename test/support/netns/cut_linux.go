package netns

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// Cut makes links drop all packets. A link is one direction between two hosts of the test network. All links into one
// host are cut at the same moment, and the hosts follow in quick succession. Cutting a link twice has no further
// effect.
func (w *World) Cut(links ...Link) error { return w.setCut(links, true) }

// Heal restores the given links, or all if none is given. It ignores links that are not cut.
func (w *World) Heal(links ...Link) error {
	if len(links) == 0 {
		w.mu.Lock()
		links = slices.Collect(maps.Keys(w.cut))
		w.mu.Unlock()
	}
	return w.setCut(links, false)
}

// setCut updates the hosts' firewall rules. It replaces each host's rules atomically.
func (w *World) setCut(links []Link, cut bool) error {
	for _, l := range links {
		for _, host := range []string{l.From, l.To} {
			if !slices.Contains(w.hosts, host) {
				return w.unknownHostError(host)
			}
		}
		if l.From == l.To {
			return errors.New("a host cannot be cut off from itself: " + l.From)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	changed := map[string]bool{}
	for _, l := range links {
		if w.cut[l] == cut {
			continue
		}
		if changed[l.To] = true; cut {
			w.cut[l] = true
		} else {
			delete(w.cut, l)
		}
	}
	// Update the hosts in parallel, so that the cuts are nearly simultaneous.
	errs := make([]error, len(w.hosts))
	var group sync.WaitGroup
	for i, host := range w.hosts {
		if changed[host] {
			group.Go(func() { errs[i] = w.setRules(host) })
		}
	}
	group.Wait()
	return errors.Join(errs...)
}

// setRules installs a host's firewall rules, which drop the packets that arrive over cut links.
func (w *World) setRules(host string) error {
	var rules strings.Builder
	rules.WriteString("*filter\n:INPUT ACCEPT\n:FORWARD ACCEPT\n:OUTPUT ACCEPT\n")
	for _, from := range w.hosts {
		if w.cut[Link{From: from, To: host}] {
			fmt.Fprintf(&rules, "-A INPUT -s %s -j DROP\n", w.Address(from))
		}
	}
	rules.WriteString("COMMIT\n")
	return ip(rules.String(), "netns", "exec", w.namespace(host), "iptables-restore", "-w")
}
