package netns

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// Cut cuts links: all at each host in the same moment, and the hosts one shortly
// after the other. Cut twice is cut.
func (w *World) Cut(links ...Link) error { return w.change(links, true) }

// Heal ends the cuts of links, all if none is named; what is whole stays whole.
func (w *World) Heal(links ...Link) error {
	if len(links) == 0 {
		w.mu.Lock()
		links = slices.Collect(maps.Keys(w.cut))
		w.mu.Unlock()
	}
	return w.change(links, false)
}

// change brings the rules of the hosts in line: each has all of its rules
// replaced at once, so that they are never partly old.
func (w *World) change(links []Link, cut bool) error {
	for _, l := range links {
		for _, host := range []string{l.From, l.To} {
			if !slices.Contains(w.hosts, host) {
				return w.stranger(host)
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
	// Side by side, so that the network breaks as nearly at once as it can.
	failed := make([]error, len(w.hosts))
	var group sync.WaitGroup
	for i, host := range w.hosts {
		if changed[host] {
			group.Go(func() { failed[i] = w.setRules(host) })
		}
	}
	group.Wait()
	return errors.Join(failed...)
}

// setRules tells a host whom it does not hear.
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
