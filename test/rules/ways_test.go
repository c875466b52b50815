//go:build full

package rules

import (
	"context"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"paxos/client"
	"paxos/internal/base/exit"
)

// A way is one form in which a program reads or writes keys.
type way struct {
	name    string
	api     api
	connect func(*connection) adapter
}

var ways = []way{
	{"REST", restAPI, newREST},
	{"REST at a learner", restAPI, newLearner},
	{"REST in a list", restAPI, newList},
	{"REST line by line", restAPI, newLines},
	{"REST in a transaction", restAPI, newTxn},
	{"REST in a nested transaction", restAPI, newNestedTxn},
	{"REST on a stream", restAPI, newStream},
	{"Go", goAPI, newGoClient},
	{"Go in a transaction", goAPI, newGoTxn},
	{"paxosctl", paxosctlAPI, newArguments},
	{"paxosctl txn FILE", paxosctlAPI, newTxnFile},
	{"paxosctl import and export", paxosctlAPI, newTransfer},
	{"etcd", etcdAPI, newEtcd},
	{"etcd in a transaction", etcdAPI, newEtcdTxn},
	{"etcd's gateway", etcdAPI, newGateway},
	{"Consul", consulAPI, newConsul},
	{"Consul in a transaction", consulAPI, newConsulTxn},
}

// An adapter makes the requests of one way. It keeps its connection or stream open between them. A function is nil if
// the way has no such request.
type adapter struct {
	read   func(client.KeySpan) answer
	write  func(key, value string) answer
	remove func(span client.KeySpan, all bool) answer
	// peek makes the requests that tell about keys without showing their values, such as counts and conditions.
	peek func(client.KeySpan) []answer
	// watch passes on what it receives, until it is refused, its stream ends, or ctx ends.
	watch func(ctx context.Context, span client.KeySpan, received func(string)) answer
	// lacksRanges is set if the way takes keys and prefixes, but no range with an end.
	lacksRanges bool
}

// An answer is what a way returns: a code of its API, and all text that came with it.
type answer struct{ code, text string }

func newAnswer(code, text any) answer { return answer{fmt.Sprint(code), fmt.Sprint(text)} }

// A verdict is the meaning of an answer, in words that all APIs share.
type verdict string

const (
	ok        verdict = "ok"
	noLogin   verdict = "no valid credential"
	denied    verdict = "denied"
	invalid   verdict = "invalid"
	tooLarge  verdict = "too large"
	overQuota verdict = "over the quota"
)

// An api lists the codes by which an API may state each verdict.
type api map[verdict][]any

var (
	restAPI   = api{ok: {200}, noLogin: {401}, denied: {403}, invalid: {400}, tooLarge: {413}, overQuota: {507}}
	consulAPI = api{ok: {200}, noLogin: {403}, denied: {403}, invalid: {400}, tooLarge: {413}, overQuota: {500}}
	goAPI     = api{
		ok:        {nil},
		noLogin:   {client.ErrDenied},
		denied:    {client.ErrDenied},
		invalid:   {client.ErrBadRequest},
		tooLarge:  {client.ErrBadRequest},
		overQuota: {client.ErrUnavailable},
	}
	paxosctlAPI = api{
		ok:        {exit.OK},
		noLogin:   {exit.Denied},
		denied:    {exit.Denied},
		invalid:   {exit.Usage},
		tooLarge:  {exit.Usage},
		overQuota: {exit.Unavailable},
	}
	etcdAPI = api{
		ok:        {nil},
		noLogin:   {rpctypes.ErrUserEmpty, rpctypes.ErrAuthFailed, rpctypes.ErrInvalidAuthToken},
		denied:    {rpctypes.ErrPermissionDenied},
		tooLarge:  {rpctypes.ErrRequestTooLarge},
		overQuota: {rpctypes.ErrNoSpace},
	}
)

func (a api) means(got answer, v verdict) bool {
	for _, code := range a[v] {
		if got.code == fmt.Sprint(code) {
			return true
		}
	}
	return false
}
