package undo

import (
	"context"
	"errors"

	"paxos/client"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/kv"
)

// txn executes a transaction within --timeout.
func (u *undoRun) txn(ctx context.Context, txn client.Txn) (client.Written, error) {
	return cli.WithinTimeout(ctx, u.Env, func(ctx context.Context) (client.Written, error) {
		return u.cluster.Txn(ctx, txn)
	})
}

// read calls a read without arguments within --timeout.
func read[T any](ctx context.Context, env *cli.Env, call func(context.Context, ...client.ReadOption) (T, error)) (T,
	error) {
	return cli.WithinTimeout(ctx, env, func(ctx context.Context) (T, error) { return call(ctx) })
}

// spansOver returns the spans of a transaction that cover the keys from first to last. One span would end just after
// last, which may exceed the limit on a key's length.
func spansOver(first, last string) []client.KeySpan {
	if first == last {
		return []client.KeySpan{client.One(last)}
	}
	return []client.KeySpan{client.From(first, last), client.One(last)}
}

// inHalves calls send with a list that is not empty. If send returns an error for which splits is true, inHalves goes
// on with each half of the list, in order. It returns the first error that remains: for such a refusal, that of a
// single element.
func inHalves[T any](list []T, splits func(error) bool, send func([]T) error) error {
	if len(list) == 0 {
		return nil
	}
	half := len(list) / 2
	if err := send(list); half == 0 || !splits(err) {
		return err
	}
	if err := inHalves(list[:half], splits, send); err != nil {
		return err
	}
	return inHalves(list[half:], splits, send)
}

// isRefusedWhole reports whether a request for many keys was refused for a reason that may concern only some of them.
func isRefusedWhole(err error) bool { return isDenied(err) || errors.Is(err, client.ErrBadRequest) }

// isDenied reports whether a logged-in user lacks a right.
func isDenied(err error) bool { return cli.KindOf(err) == kv.FailDenied }

func isTooLarge(err error) bool { return cli.KindOf(err) == "too-large" }

func isLost(err error) bool { return cli.KindOf(err) == "value-lost" }

// displayKey returns the name under which the user stored a key, quoted for a message.
func displayKey(key string) string { return human.Cell(kv.FlatName(key)) }
