package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"time"

	"paxos/client"
)

// exampleClient returns a Client of a fake service in this process. A real program passes the addresses
// of its cluster's client services to client.New.
func exampleClient() (c *client.Client, ctx context.Context, done func()) {
	service := httptest.NewServer(newFakeService())
	c, err := client.New([]string{service.URL})
	if err != nil {
		panic(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	return c, ctx, func() { cancel(); c.Close(); service.CloseClientConnections(); service.Close() }
}

// Put retries until the context ends, and takes effect at most once. Its error says whether the
// write may have been applied.
func ExampleClient_Put() {
	c, ctx, done := exampleClient()
	defer done()

	w, err := c.Put(ctx, "fruit/apple", "two")
	switch {
	case errors.Is(err, client.ErrUnavailable):
		fmt.Println("not applied")
		return
	case errors.Is(err, client.ErrUnknown):
		fmt.Println("possibly applied: call Outcome or Burn with", client.KeyOf(err))
		return
	case err != nil:
		fmt.Println(err)
		return
	}
	fmt.Println("applied, version", w.Key.Version)

	if _, err := c.Create(ctx, "fruit/apple", "three"); errors.Is(err, client.ErrConflict) {
		fmt.Println("the key already exists")
	}
	// Output:
	// applied, version 1
	// the key already exists
}

// A read is linearizable unless an option allows older data.
func ExampleClient_Get() {
	c, ctx, done := exampleClient()
	defer done()
	if _, err := c.Put(ctx, "fruit/apple", "two"); err != nil {
		fmt.Println(err)
		return
	}
	levels := []client.Consistency{client.Linearizable, client.Session, client.Bounded(time.Second), client.Stale}
	for _, level := range levels {
		got, err := c.Get(ctx, "fruit/apple", level)
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Println(level, got.Text())
	}
	if _, err := c.Get(ctx, "fruit/kiwi"); errors.Is(err, client.ErrNotFound) {
		fmt.Println("there is no kiwi")
	}
	// Output:
	// linearizable two
	// session two
	// bounded 1s two
	// stale two
	// there is no kiwi
}

func ExampleClient_GetPrefix() {
	c, ctx, done := exampleClient()
	defer done()
	for _, name := range []string{"pear", "apple", "fig"} {
		if _, err := c.Put(ctx, "fruit/"+name, "1"); err != nil {
			fmt.Println(err)
			return
		}
	}
	for kv, err := range c.GetPrefix(ctx, "fruit/", client.PageSize(2)) {
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Println(kv.Key)
	}
	// Output:
	// fruit/apple
	// fruit/fig
	// fruit/pear
}

func ExampleClient_Increment() {
	c, ctx, done := exampleClient()
	defer done()
	for range 2 {
		w, err := c.Increment(ctx, "visits", 5)
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Println(w.Key.Text())
	}
	// Output:
	// 5
	// 10
}

// This transaction ships an order only if it is paid, and otherwise reads its state. The second
// call finds that the order is no longer in the state "paid".
func ExampleClient_Txn() {
	c, ctx, done := exampleClient()
	defer done()
	if _, err := c.Put(ctx, "orders/17", "paid"); err != nil {
		fmt.Println(err)
		return
	}
	ship := client.Txn{
		If: []client.Condition{client.ValueIs("orders/17", "paid")},
		Then: []client.Operation{
			client.ThenPut("orders/17", "shipped"),
			client.ThenPut("parcels/17", "two apples"),
		},
		Else: []client.Operation{client.ThenGet(client.One("orders/17"))},
	}
	for range 2 {
		w, err := c.Txn(ctx, ship)
		if err != nil {
			fmt.Println(err)
			return
		}
		if w.Succeeded {
			fmt.Println("shipped at revision", w.Revision)
			continue
		}
		for _, order := range w.Responses[0].Keys {
			fmt.Println("nothing changed: the order is", order.Text())
		}
	}
	// Output:
	// shipped at revision 3
	// nothing changed: the order is shipped
}

// A watch yields every change once, in order. WatchFrom lets it start in the past.
func ExampleClient_Watch() {
	c, ctx, done := exampleClient()
	defer done()
	w, err := c.Put(ctx, "fruit/apple", "two")
	if err != nil {
		fmt.Println(err)
		return
	}
	if _, err := c.Delete(ctx, "fruit/apple"); err != nil {
		fmt.Println(err)
		return
	}
	for changes, err := range c.Watch(ctx, client.Prefix("fruit/"), client.WatchFrom(w.Revision)) {
		if err != nil {
			fmt.Println(err)
			return
		}
		for _, e := range changes.Events {
			fmt.Println(changes.Revision, e.Type, e.Key)
		}
		if changes.Revision > w.Revision {
			break
		}
	}
	// Output:
	// 2 put fruit/apple
	// 3 delete fruit/apple
}

// This watch keeps a local copy of all keys with a prefix.
func ExampleWatchInitial() {
	c, ctx, done := exampleClient()
	defer done()
	for _, key := range []string{"fruit/apple", "fruit/pear"} {
		if _, err := c.Put(ctx, key, "two"); err != nil {
			fmt.Println(err)
			return
		}
	}
	mirror := map[string]string{}
	for changes, err := range c.Watch(ctx, client.Prefix("fruit/"), client.WatchInitial()) {
		if err != nil {
			fmt.Println(err)
			return
		}
		if changes.Present == client.PresentBegin {
			clear(mirror) // the keys are sent again after a compaction
		}
		for _, e := range changes.Events {
			if e.Type == "delete" {
				delete(mirror, e.Key)
			} else {
				mirror[e.Key] = e.Text()
			}
		}
		if changes.Present == client.PresentEnd {
			fmt.Println(changes.Revision, mirror)
			if _, err := c.Delete(ctx, "fruit/apple"); err != nil {
				fmt.Println(err)
				return
			}
		}
		if changes.Present == "" {
			fmt.Println(changes.Revision, mirror)
			break
		}
	}
	// Output:
	// 3 map[fruit/apple:two fruit/pear:two]
	// 4 map[fruit/pear:two]
}

// A fenced write takes effect only while the lock is held, however late it arrives.
func ExampleClient_Lock() {
	c, ctx, done := exampleClient()
	defer done()
	lock, err := c.Lock(ctx, "reports", client.TTL(10*time.Second), client.Owner("worker 1"))
	if err != nil {
		fmt.Println(err)
		return
	}
	// Run longer work under lock.Context(), which ends if the lock is lost.
	_, err = c.Put(ctx, "reports/today", "done", lock.Fence())
	fmt.Println("written:", err == nil)

	if err := lock.Unlock(ctx); err != nil {
		fmt.Println(err)
		return
	}
	_, err = c.Put(ctx, "reports/today", "done twice", lock.Fence())
	fmt.Println("refused:", errors.Is(err, client.ErrConflict))
	// Output:
	// written: true
	// refused: true
}

func ExampleElection_Campaign() {
	c, ctx, done := exampleClient()
	defer done()
	election := c.Election("scheduler")
	leadership, err := election.Campaign(ctx, "10.0.0.7:80")
	if err != nil {
		fmt.Println(err)
		return
	}
	leader, err := election.Leader(ctx)
	fmt.Println(leader.Value, err)
	fmt.Println(leadership.Resign(ctx))
	_, err = election.Leader(ctx)
	fmt.Println(errors.Is(err, client.ErrNotFound))
	// Output:
	// 10.0.0.7:80 <nil>
	// <nil>
	// true
}
