package ctl

import (
	"strings"
	"testing"

	"paxos/client"
)

func TestStatusShowsFrontEnds(t *testing.T) {
	got := runStatus(t, func(fc *fakeCluster) {
		fc.health["client1"].Listeners = []client.Listener{
			{API: "etcd", Address: "[::]:2379"},
			{API: "consul", Address: ":85", Error: "listen tcp :85: bind: permission denied"},
		}
	})
	want := "; etcd at [::]:2379; no consul API: listen tcp :85: bind: permission denied\n"
	if got.code != ExitOK || !strings.Contains(got.stdout, want) {
		t.Errorf("want %q: %v", want, got)
	}
}
