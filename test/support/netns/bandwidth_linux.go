package netns

import (
	"fmt"
	"path/filepath"
	"slices"
)

// LimitSending limits what each host of the test network sends to the given bits per second, with a queue of 50 ms.
func (w *World) LimitSending(bits int) error {
	for _, host := range w.hosts {
		if err := w.limit(host, "eth0", bits); err != nil {
			return err
		}
	}
	return nil
}

// LimitReceiving limits in the same way what one host receives from all others, and from Dial.
func (w *World) LimitReceiving(host string, bits int) error {
	return w.limit(bridgeName, fmt.Sprint("v", slices.Index(w.hosts, host)+1), bits)
}

func (w *World) limit(host, device string, bits int) error {
	_, err := run("", "tc", "-n", w.namespace(host), "qdisc", "replace", "dev", device, "root",
		"tbf", "rate", fmt.Sprint(bits, "bit"), "burst", "128kb", "latency", "50ms")
	return err
}

// Path returns the file of a host's namespace, for nsenter. Unlike Command, nsenter leaves the cgroups in /sys visible.
func (w *World) Path(host string) string { return filepath.Join(namespaceDir, w.namespace(host)) }
