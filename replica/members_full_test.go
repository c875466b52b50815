//go:build full

package replica_test

import (
	"testing"
	"time"

	"paxos/test/support/testutil"
)

func TestAddReplaceAndRemoveMember(t *testing.T) {
	t.Parallel()
	o := withReplicas(3)
	o.TLS = true
	runCluster(t, o, newCounter, func(t *testing.T, c cluster[*counter]) {
		r, ctx := c.replica(0), timeoutCtx(t, 50*time.Second) // less than --heal-after
		propose(t, r, "a")
		c.AddHost("m4", "").Start()
		testutil.Must(t, r.AddMember(ctx, "m4"), r.AddMember(ctx, "m4"))
		wantMembers(t, r, "m1 m2 m3 m4")

		c.Hosts[1].Kill()
		c.AddHost("m5", "").Start()
		testutil.Must(t, r.ReplaceMember(ctx, "m2", "m5"))
		wantMembers(t, r, "m1 m3 m4 m5")

		c.Hosts[2].Kill()
		c.Hosts[2].Wipe()
		c.Hosts[2].Start()
		testutil.Must(t, r.ReplaceMember(ctx, "m3", "m3"), r.ReadStale(ctx, func() {}), r.RemoveMember(ctx, "m1"))
		wantMembers(t, r, "m3 m4 m5")
		wantErrorText(t, r.ReadStale(timeoutCtx(t, time.Second), func() { t.Error("f was called") }), "not a member")
		wantErrorText(t, r.Read(timeoutCtx(t, time.Second), func() { t.Error("f was called") }), "not a member")
		wantErrorText(t, r.Check(ctx), "not a member")
		wantErrorText(t, r.RemoveMember(ctx, "m3"), "make the call at a member")

		wantCount(t, c, 4, "a", 1)
		c.Hosts[0].Kill()
		c.Hosts[3].Kill()
		propose(t, c.replica(2), "a")
		wantCount(t, c, 4, "a", 2)
	})
}

func TestMembersRefuseUnsafeChanges(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3), newCounter, func(t *testing.T, c cluster[*counter]) {
		r, ctx := c.replica(0), timeoutCtx(t, time.Minute)
		wantErrorText(t, r.AddMember(ctx, ""), "change members")
		wantErrorText(t, r.AddMember(ctx, "m9"), "m9 is not a member, and no node of that name runs")
		wantErrorText(t, r.RemoveMember(ctx, "m2-acceptor"), "give its Config.Name")
		wantErrorText(t, r.ReplaceMember(ctx, "m2", "m3"), "is a member already")
		c.Hosts[2].SetDiskSize(1)
		c.Sleep(2 * time.Second)
		wantErrorText(t, r.RemoveMember(ctx, "m2"), "writes would stop")
		c.Hosts[2].Kill()
		wantErrorText(t, r.RemoveMember(ctx, "m2"), "too few nodes answer")
		wantMembers(t, r, "m1 m2 m3")
	})
}
