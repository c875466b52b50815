//go:build full

package local

import (
	"io/fs"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/ctl/cli"
)

func TestUnwritableDirectoryGetsAHint(t *testing.T) {
	denied := &fs.PathError{Op: "mkdir", Path: "/data", Err: fs.ErrPermission}
	if _, hint := cli.Describe(withPermissionHint(denied)); !strings.Contains(hint, "--data") {
		t.Errorf("hint = %q, want one that names --data", hint)
	}
	port := exit.Errorf(exit.Failure, "another port", "%w", fs.ErrPermission)
	if _, hint := cli.Describe(withPermissionHint(port)); hint != "another port" {
		t.Errorf("hint = %q, want the error's own hint", hint)
	}
}

func TestListenerUsesSchemeOfItsNode(t *testing.T) {
	n := NodeRow{Address: "https://127.0.0.1:6001"}
	n.Listeners = []client.Listener{{API: "etcd", Address: "127.0.0.1:2379"}}
	if etcd, consul := n.Listener("etcd"), n.Listener("consul"); etcd != "https://127.0.0.1:2379" || consul != "-" {
		t.Errorf("etcd = %s and consul = %s, want an https address and -", etcd, consul)
	}
}
