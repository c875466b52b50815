//go:build full

package rules

import (
	"context"
	"errors"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"paxos/client"
	"paxos/internal/ctl"
	"paxos/internal/ctl/cli"
	"paxos/test/support/authority"
)

func (c *connection) goClient() *client.Client {
	program, err := client.New([]string{c.node.URL(restPort)}, client.WithHTTPClient(c.http),
		client.WithAuthorization(c.authorization()))
	c.must(err)
	context.AfterFunc(c.ctx, program.Close)
	return program
}

func goAnswer(result any, err error) answer {
	for _, class := range []error{client.ErrDenied, client.ErrBadRequest, client.ErrUnavailable} {
		if errors.Is(err, class) {
			return newAnswer(class, err)
		}
	}
	return newAnswer(err, jsonOf(result))
}

func collect(keys iter.Seq2[client.KV, error]) (list []client.KV, _ error) {
	for key, err := range keys {
		if err != nil {
			return nil, err
		}
		list = append(list, key)
	}
	return list, nil
}

// newGoClient makes its first calls as HTTP requests, and the later ones on its streams.
func newGoClient(c *connection) adapter {
	program := c.goClient()
	return adapter{
		read: func(span client.KeySpan) answer {
			if span == client.One(span.Key) {
				return goAnswer(program.Get(c.ctx, span.Key))
			}
			return goAnswer(collect(program.Range(c.ctx, span)))
		},
		write: func(key, value string) answer { return goAnswer(program.Put(c.ctx, key, value)) },
		remove: func(span client.KeySpan, all bool) answer {
			if all {
				return goAnswer(program.DeleteRange(c.ctx, span, client.WithAll()))
			}
			return goAnswer(program.DeleteRange(c.ctx, span))
		},
		watch: func(ctx context.Context, span client.KeySpan, received func(string)) (last answer) {
			for changes, err := range program.Watch(ctx, span) {
				last = goAnswer(changes, err)
				received(last.text)
			}
			return last
		},
	}
}

func newGoTxn(c *connection) adapter {
	program := c.goClient()
	return transactions(func(txn client.Txn) answer { return goAnswer(program.Txn(c.ctx, txn)) })
}

// configVariables name the directory below which paxosctl looks for saved tokens.
var configVariables = []string{"XDG_CONFIG_HOME", "HOME"}

// paxosctl runs the commands of one user.
type paxosctl struct {
	*connection
	dir   string
	flags []string
}

func newPaxosctl(c *connection) *paxosctl {
	p := &paxosctl{connection: c, dir: c.t.TempDir()}
	if len(c.certificate) > 0 {
		c.Authority.Write(c.t, p.dir, c.certificate[0])
		p.flags = authority.Flags(p.dir)
	} else {
		c.Authority.Write(c.t, p.dir, c.Authority.User(c.t, "unused"))
		p.flags = []string{"--tls-ca", filepath.Join(p.dir, "ca.pem")}
	}
	p.flags = append(p.flags, "--endpoints", c.node.Address(restPort))
	if c.password != "" {
		p.flags = append(p.flags, "--user", c.user, "--password-file", p.file("password", c.password))
	}
	return p
}

func (p *paxosctl) file(name, content string) string {
	path := filepath.Join(p.dir, name)
	p.must(os.WriteFile(path, []byte(content), 0o600))
	return path
}

// receiver is an io.Writer that calls a function.
type receiver func(string)

func (r receiver) Write(b []byte) (int, error) {
	r(string(b))
	return len(b), nil
}

// follow runs a command, and passes on its output.
func (p *paxosctl) follow(ctx context.Context, received func(string), args ...string) answer {
	for _, name := range configVariables {
		p.must(os.Setenv(name, p.dir)) // TestRules restores them
	}
	if p.token != "" {
		p.must(cli.Tokens{p.node.Address(restPort): {Login: client.Login{Token: p.token}}}.Save())
	}
	var errs strings.Builder
	code := ctl.Run(ctx, slices.Concat([]string{"paxosctl"}, args, p.flags),
		ctl.Streams{In: strings.NewReader(""), Out: receiver(received), Err: &errs, Network: p.network})
	return newAnswer(code, errs.String())
}

func (p *paxosctl) run(args ...string) answer {
	var out string
	got := p.follow(p.ctx, func(text string) { out += text }, args...)
	return answer{got.code, out + got.text}
}

// spanArguments returns a command with the arguments that name a span.
func spanArguments(command string, span client.KeySpan) []string {
	if span.Prefix {
		return []string{command, span.Key, "--prefix"}
	} else if span.End != "" {
		return []string{command, span.Key, "--end", span.End}
	}
	return []string{command, span.Key}
}

func newArguments(c *connection) adapter {
	p := newPaxosctl(c)
	return adapter{
		read:  func(span client.KeySpan) answer { return p.run(spanArguments("get", span)...) },
		write: func(key, value string) answer { return p.run("put", key, value) },
		remove: func(span client.KeySpan, all bool) answer {
			if all {
				return p.run(append(spanArguments("del", span), "--all")...)
			}
			return p.run(spanArguments("del", span)...)
		},
		watch: func(ctx context.Context, span client.KeySpan, received func(string)) answer {
			return p.follow(ctx, received, spanArguments("watch", span)...)
		},
	}
}

func newTxnFile(c *connection) adapter {
	p := newPaxosctl(c)
	return transactions(func(txn client.Txn) answer { return p.run("txn", p.file("txn.json", jsonOf(txn))) })
}

func newTransfer(c *connection) adapter {
	p := newPaxosctl(c)
	return adapter{
		read: func(span client.KeySpan) answer { return p.run("export", "--prefix", span.Key) },
		write: func(key, value string) answer {
			return p.run("import", "--overwrite",
				p.file("keys.jsonl", jsonOf(map[string]string{"key": key, "value": value})))
		},
		lacksRanges: true,
	}
}
