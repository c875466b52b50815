//go:build full

package rules

import (
	"context"

	"paxos/client"
	"paxos/test/support/testcluster"
)

func consulPath(span client.KeySpan) string {
	if span.Prefix {
		return "/v1/kv/" + span.Key + "?recurse"
	}
	return "/v1/kv/" + span.Key + "?"
}

func newConsul(c *connection) adapter {
	send := func(line, body string) answer { return c.request(testcluster.ConsulPort, line, body) }
	return adapter{
		read:   func(span client.KeySpan) answer { return send("GET "+consulPath(span), "") },
		write:  func(key, value string) answer { return send("PUT /v1/kv/"+key, value) },
		remove: func(span client.KeySpan, _ bool) answer { return send("DELETE "+consulPath(span), "") },
		peek: func(span client.KeySpan) []answer {
			return []answer{
				send("GET /v1/kv/"+span.Key+"?keys", ""),
				send("GET "+consulPath(span)+"&index=1&wait=1ms", ""),
			}
		},
		// A watch is a series of blocking queries.
		watch: func(ctx context.Context, span client.KeySpan, received func(string)) answer {
			for index := "0"; ; {
				response, refusal := c.open(ctx, testcluster.ConsulPort, "GET "+consulPath(span)+"&index="+index, nil)
				if response == nil {
					return refusal
				}
				index = response.Header.Get("X-Consul-Index")
				received(answerOf(response).text)
			}
		},
		lacksRanges: true,
	}
}

func newConsulTxn(c *connection) adapter {
	send := func(verb string, span client.KeySpan, value string) answer {
		if span.Prefix {
			verb += "-tree"
		}
		op := map[string]any{"Verb": verb, "Key": span.Key, "Value": []byte(value)}
		return c.request(testcluster.ConsulPort, "PUT /v1/txn", `[{"KV":`+jsonOf(op)+`}]`)
	}
	return adapter{
		read:        func(span client.KeySpan) answer { return send("get", span, "") },
		write:       func(key, value string) answer { return send("set", client.One(key), value) },
		remove:      func(span client.KeySpan, _ bool) answer { return send("delete", span, "") },
		lacksRanges: true,
	}
}
