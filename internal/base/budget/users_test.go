package budget

import (
	"fmt"
	"testing"
	"testing/synctest"
)

// crowd opens connections at one port, and counts those that the budget closes.
type crowd struct {
	t      *testing.T
	port   *Port
	opened int
	cut    chan string // the users of the closed connections
}

// open opens a connection of a user, and reports whether it has room. It closes a connection that has none.
func (c *crowd) open(user string) bool {
	conn := &Connection{}
	c.opened++
	if err := c.port.Admit(c.t.Context(), conn, fmt.Sprint("host:", c.opened), func() { c.cut <- user }); err != nil {
		c.t.Fatal(err)
	}
	if conn.SetUser(user); conn.IsSurplus() {
		conn.Release()
	}
	synctest.Wait()
	return conn.User() == user
}

func (c *crowd) fill(user string) (n int) {
	for c.open(user) {
		n++
	}
	return n
}

func TestUsersShareTheConnections(t *testing.T) {
	for name, c := range map[string]struct {
		limits  Limits
		maxOpen int
	}{"memory": {Limits{Memory: 32 << 20}, 5000}, "files": {Limits{Files: 200}, 5000}, "port": {Limits{}, 40}} {
		synctest.Test(t, func(t *testing.T) {
			b := New(c.limits, true)
			callers := &crowd{t: t, port: b.NewPort(c.maxOpen), cut: make(chan string, 5000)}
			all := callers.fill("bob")
			if len(callers.cut) != 0 {
				t.Fatalf("%s: a connection of the only user is closed", name)
			}
			if share := callers.fill("ann"); share < all/2-2 || share > all/2 || len(callers.cut) != share {
				t.Errorf("%s: ann gets %d of %d connections, and %d are closed", name, share, all, len(callers.cut))
			}
			if callers.open("bob") || !callers.open("cid") {
				t.Errorf("%s: bob takes a connection back, or a third user gets none", name)
			}
		})
	}
}

func TestWatcherTakesRoomFromAHeavierUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(Limits{Memory: 32 << 20}, true)
		callers := &crowd{t: t, port: b.NewPort(5000), cut: make(chan string, 5000)}
		callers.open("ann")
		callers.fill("bob")
		for b.TryOpen(&Hold{Caller: "bob"}, CallBytes) {
		}
		if b.TryOpen(&Hold{Caller: "host:0"}, CallBytes) || len(callers.cut) > 0 {
			t.Fatal("there is still room, or a connection was closed for somebody who is not a lighter user")
		}
		if !b.TryOpen(&Hold{Caller: "ann"}, CallBytes) || <-callers.cut != "bob" {
			t.Error("ann gets no room from bob")
		}
	})
}

func TestEvictionClosesOnlyConnectionsThatHelp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, cut := New(Limits{}, true), make(chan string, 100)
		wide, narrow := &crowd{t: t, port: b.NewPort(100), cut: cut}, &crowd{t: t, port: b.NewPort(10), cut: cut}
		for range 20 {
			wide.open("ann")
		}
		for range 10 {
			narrow.open("")
		}
		if narrow.open("bob") || len(cut) > 0 {
			t.Errorf("%d connections are closed for a port at which no user has any", len(cut))
		}
	})
}

func TestEvictionDoesNotMoveOnToAThirdUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(Limits{Memory: 32 << 20}, true)
		callers := &crowd{t: t, port: b.NewPort(5000), cut: make(chan string, 5000)}
		callers.open("ann")
		callers.open("bob")
		b.TryOpen(&Hold{Caller: "bob"}, 2<<20) // his watchers
		for range 40 {
			callers.open("cid")
		}
		for range 2 {
			b.TryOpen(&Hold{Caller: "ann"}, 1<<20)
		}
		if synctest.Wait(); len(callers.cut) != 1 || <-callers.cut != "bob" {
			t.Error("a connection of cid is closed")
		}
	})
}
