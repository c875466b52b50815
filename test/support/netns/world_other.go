//go:build !linux

package netns

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os/exec"
)

var errLinux = errors.New("network namespaces are Linux's: on this system no world can be made")

// World is a network of Linux namespaces. On this system it is a stub.
type World struct{}

// Possible returns an error, because worlds need Linux.
func Possible() error { return errLinux }

// New returns an error: the names are invalid, or worlds need Linux.
func New(prefix string, hosts ...string) (*World, error) {
	return nil, errors.Join(checkNames(prefix, hosts), errLinux)
}

// NewFree returns an error, as New does.
func NewFree(base string, hosts ...string) (*World, error) { return New(base+"0", hosts...) }

// Address is a stub that returns the zero address.
func (w *World) Address(string) netip.Addr { return netip.Addr{} }

// Command is a stub whose command fails to start.
func (w *World) Command(ctx context.Context, _, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Err = errLinux
	return cmd
}

// Dial is a stub that returns an error.
func (w *World) Dial(context.Context, string, string) (net.Conn, error) { return nil, errLinux }

// Cut is a stub that returns an error.
func (w *World) Cut(...Link) error { return errLinux }

// Heal is a stub that returns an error.
func (w *World) Heal(...Link) error { return errLinux }

// Close is a stub that returns an error.
func (w *World) Close() error { return errLinux }
