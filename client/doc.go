// Package client is the Go client of the key-value store and of the replicated log beneath it. It
// also defines the JSON types of the REST API.
//
// Create one [Client] with the REST addresses of the cluster's client services, and share it:
//
//	c, err := client.New([]string{"127.0.0.1:6001", "127.0.0.1:6002"})
//	if err != nil {
//		return err
//	}
//	defer c.Close()
//	_, err = c.Put(ctx, "greeting", "hello")
//
// # The store
//
// Keys and values are strings of any bytes. Each write that changes keys gets a new revision.
//   - Read with [Client.Get] and [Client.Range]. Reads are linearizable unless you pass another
//     [Consistency].
//   - Write with [Client.Put], [Client.Delete] and [Client.Txn].
//   - Follow changes with [Client.Watch].
//   - Let keys expire with [Client.Grant] and [WithLease].
//   - Coordinate processes with [Client.Lock] and [Client.Election].
//
// [Client.Send] and [Client.Read] append values to the log and read them in order.
//
// Leases and idempotency keys expire in log time, the cluster's clock as the log records it.
//
// # Errors and retries
//
// The Client gives each write of the store a random idempotency key and retries it until the
// context ends, so the write takes effect at most once. If it still fails, test the error with
// [errors.Is]:
//   - [ErrUnavailable]: the write was not applied.
//   - [ErrUnknown]: the write may have been applied. Pass [KeyOf](err) to [Client.Outcome] or
//     [Client.Burn] to find out.
//
// The Client speaks HTTP, and from its second write or Get on sends those over a stream (package wire).
// It takes no part in Paxos: the client services do that for it (package session).
package client
