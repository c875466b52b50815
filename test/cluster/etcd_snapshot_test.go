//go:build full

package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"paxos/internal/base/exit"
	"paxos/internal/ctl"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// saveEtcdSnapshot does what etcdctl snapshot save does, as root unless the password is empty.
func saveEtcdSnapshot(t *testing.T, h *testcluster.Host, password string) (file string, _ error) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	conn := h.Etcd()
	if password != "" {
		login, err := pb.NewAuthClient(conn).Authenticate(ctx,
			&pb.AuthenticateRequest{Name: "root", Password: password})
		if err != nil {
			return "", err
		}
		ctx = metadata.AppendToOutgoingContext(ctx, "token", login.Token)
	}
	var content []byte
	stream, err := pb.NewMaintenanceClient(conn).Snapshot(ctx, &pb.SnapshotRequest{})
	for err == nil {
		var part *pb.SnapshotResponse
		part, err = stream.Recv()
		content = append(content, part.GetBlob()...)
	}
	if !errors.Is(err, io.EOF) {
		return "", err
	}
	file = filepath.Join(t.TempDir(), "etcd.db")
	return file, os.WriteFile(file, content, 0o600)
}

// restoreOntoNewMachine returns the only machine of a restored cluster, and its revision.
func restoreOntoNewMachine(t *testing.T, c *testcluster.Cluster, args ...string) (*testcluster.Host, paxos.Number) {
	t.Helper()
	next := c.NewCluster(testcluster.Options{Machines: 1, Stopped: true, TLS: c.Authority != nil})
	next.Start()
	var result struct{ Revision paxos.Number }
	next.Await("the restore", func() error {
		r := next.Paxosctl(append([]string{"restore", "-o", "json"}, args...)...)
		if r.Code != exit.OK {
			return errors.New(r.String())
		}
		return json.Unmarshal([]byte(r.Out), &result)
	})
	next.AwaitReady()
	return next.Hosts[0], result.Revision
}

// fillThroughAllAPIs stores data that etcd's format cannot hold, and enables users.
func fillThroughAllAPIs(t *testing.T, h *testcluster.Host) {
	testutil.Must(t, h.Put("k", "v").Err(), h.Consul("PUT /v1/kv/flagged?flags=42", "v").Err(),
		h.Consul("PUT /v1/agent/service/register", `{"Name":"web","Port":80}`).Err(),
		h.Do(paxos.ClientRole, "POST /lock/l", `{"ttl":"1h"}`).Err(),
		h.Do(paxos.ClientRole, "PUT /kv/once", "v", "Idempotency-Key: once").Err())
	auth := pb.NewAuthClient(h.Etcd())
	_, added := auth.UserAdd(t.Context(), &pb.AuthUserAddRequest{Name: "root", Password: "secret"})
	_, granted := auth.UserGrantRole(t.Context(), &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"})
	_, enabled := auth.AuthEnable(t.Context(), &pb.AuthEnableRequest{})
	testutil.Must(t, added, granted, enabled)
}

func TestEtcdSnapshotRestoresTheWholeState(t *testing.T) {
	for name, o := range map[string]struct {
		testcluster.Options
		alone, restarted bool
	}{
		"ten nodes":            {},
		"ten nodes, no quorum": {Options: testcluster.Options{TLS: true}, alone: true},
		"a lone machine":       {Options: testcluster.Options{Machines: 3}, alone: true},
		"a restarted machine":  {Options: testcluster.Options{Machines: 3}, alone: true, restarted: true},
	} {
		t.Run(name, func(t *testing.T) {
			password := filepath.Join(t.TempDir(), "password")
			testutil.Must(t, os.WriteFile(password, []byte("secret"), 0o600))
			o.Flags = []string{"--catalog-user=root", "--catalog-password-file=" + password}
			testcluster.Run(t, o.Options, func(t *testing.T, c *testcluster.Cluster) {
				h := c.With(paxos.ClientRole)[0]
				fillThroughAllAPIs(t, h)
				c.Sleep(time.Second) // until all learners have applied it
				if o.alone {
					for _, other := range c.Except(h, c.With(paxos.LearnerRole)[0]) {
						other.PowerOff()
					}
				}
				if o.restarted {
					h.Stop()
					h.Start()
					c.Sleep(5 * time.Second)
				}
				file, err := saveEtcdSnapshot(t, h, "secret")
				testutil.Must(t, err)
				if _, err := saveEtcdSnapshot(t, h, ""); err == nil && !o.TLS {
					t.Error("a snapshot without a login succeeded")
				}
				var out strings.Builder
				code := ctl.Run(t.Context(), []string{"paxosctl", "backup", "verify", file},
					ctl.Streams{In: strings.NewReader(""), Out: &out, Err: &out})
				if code != exit.OK || strings.Contains(out.String(), "without a quorum") != o.alone {
					t.Errorf("verify exits with %d: %s", code, &out)
				}
				restored, _ := restoreOntoNewMachine(t, c, file)
				const root = "Authorization: Basic cm9vdDpzZWNyZXQ="
				testutil.Must(t, errors.Join(
					restored.Do(paxos.ClientRole, "GET /kv/k", "", "Authorization: Bearer x").Want(401, ""),
					restored.Do(paxos.ClientRole, "GET /kv/k", "", root).Want(200, "v"),
					restored.Do(paxos.ClientRole, "GET /lock/l", "", root).Want(200, `"held":true`),
					restored.Do(paxos.ClientRole, "GET /outcome/once", "", root).Want(200, "applied"),
					restored.Consul("GET /v1/kv/flagged", "", root).Want(200, `"Flags":42`),
					restored.Consul("GET /v1/catalog/services", "", root).Want(200, "web")))
			})
		})
	}
}

// The snapshot must fail, because an empty file would replace the last good snapshot of a backup job.
func TestEtcdSnapshotIsRefusedByASurvivorWithoutAState(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 3}, func(t *testing.T, c *testcluster.Cluster) {
		h := c.Hosts[0]
		testutil.Must(t, h.Put("k", "v").Err())
		for _, each := range c.Hosts {
			each.Kill()
		}
		h.Start()
		c.Sleep(5 * time.Second)
		if _, err := saveEtcdSnapshot(t, h, ""); err == nil || !strings.Contains(err.Error(), "paxosctl recover") {
			t.Errorf("the snapshot ends with %v", err)
		}
	})
}

// A restored cluster starts at a revision above those of the old cluster. Revisions are "short" up to 14 digits, and
// "long" above that; --long-revisions asks for long ones.
func TestRestoreKeepsRevisionsShortUnlessTheyWereLong(t *testing.T) {
	const short = 1e14
	testcluster.Run(t, testcluster.Options{Machines: 1, TLS: true}, func(t *testing.T, c *testcluster.Cluster) {
		testutil.Must(t, c.Hosts[0].Put("k", "v").Err())
		file, err := saveEtcdSnapshot(t, c.Hosts[0], "")
		testutil.Must(t, err)
		h, first := restoreOntoNewMachine(t, c, file)
		if first >= short {
			t.Fatalf("revision %d has more than 14 digits", first)
		}
		if r := h.Paxosctl("restore", file, "--long-revisions"); r.Code != exit.Conflict {
			t.Errorf("long revisions for an existing cluster: %v", r)
		}
		long, second := restoreOntoNewMachine(t, c, file, "--long-revisions")
		if r := long.Paxosctl("restore", file); r.Code != exit.OK {
			t.Errorf("the repeated restore: %v", r)
		}
		file, err = saveEtcdSnapshot(t, long, "")
		testutil.Must(t, err)
		long, third := restoreOntoNewMachine(t, c, file)
		if second < short || third <= second {
			t.Errorf("revisions after two restores = %d and %d, want long and increasing", second, third)
		}
		if r := long.Paxosctl("restore", file, "-o", "json"); !strings.Contains(r.Out, "more than 14 digits") {
			t.Errorf("no warning of long revisions: %v", r)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		watch, err := pb.NewWatchClient(h.Etcd()).Watch(ctx)
		testutil.Must(t, err)
		testutil.Must(t, watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
			CreateRequest: &pb.WatchCreateRequest{Key: []byte("k"), StartRevision: 1_790_000_000_000_000}}}))
		var response *pb.WatchResponse
		for !response.GetCanceled() {
			response, err = watch.Recv()
			testutil.Must(t, err)
		}
		if response.CompactRevision != int64(first) {
			t.Errorf("a watcher from a lost cluster with long revisions gets %v", response)
		}
	})
}
