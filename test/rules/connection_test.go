//go:build full

package rules

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"paxos/client"
	"paxos/internal/base/network"
	"paxos/paxos"
	"paxos/test/support/testcluster"
)

// A credential is a user's password, token or certificate. The zero value is no credential.
type credential struct {
	user, password, token string
	certificate           []tls.Certificate // none or one
}

func (c credential) authorization() string {
	switch {
	case c.token != "":
		return client.Bearer(c.token)
	case c.password != "":
		return client.Basic(c.user, c.password)
	}
	return ""
}

// A connection is what an adapter needs to reach a node with a credential. It lasts until the end of its trial.
type connection struct {
	*site
	credential
	ctx     context.Context
	home    string // the prefix of the user's keys
	node    *testcluster.Host
	network *network.Network
	http    *http.Client
}

// connect returns a connection from a new host, so that the limit on a host's wrong passwords does not add up.
func (t *trial) connect(c credential) *connection {
	n := t.next()
	process := t.Net.Start(netip.AddrFrom4([4]byte{127, 63, byte(n >> 8), byte(n)}))
	context.AfterFunc(t.ctx, process.Kill)
	conn := &connection{site: t.site, credential: c, ctx: t.ctx, home: t.home}
	conn.node, conn.network = t.With(paxos.ClientRole)[1], network.New(process)
	conn.http = &http.Client{Transport: &http.Transport{DialContext: conn.dial, TLSClientConfig: conn.tls()}}
	return conn
}

func (c *connection) dial(ctx context.Context, _, address string) (net.Conn, error) {
	return c.network.Dial(ctx, address, time.Second)
}

func (c *connection) tls() *tls.Config { return c.Authority.Client(c.certificate...) }

// open sends a request, such as "GET /kv/a", with pairs of header names and values. It returns the response if that is
// a success, and otherwise nil and the answer.
func (c *connection) open(ctx context.Context, port int, line string, body io.Reader,
	header ...string) (*http.Response, answer) {
	method, path, _ := strings.Cut(line, " ")
	request, err := http.NewRequestWithContext(ctx, method, c.node.URL(port)+path, body)
	c.must(err)
	if authorization := c.authorization(); authorization != "" {
		request.Header.Set("Authorization", authorization)
	}
	for i := 0; i < len(header); i += 2 {
		request.Header.Set(header[i], header[i+1])
	}
	response, err := c.http.Do(request)
	if err != nil {
		return nil, newAnswer("no answer", err)
	} else if response.StatusCode > http.StatusOK {
		return nil, answerOf(response)
	}
	return response, answer{}
}

func answerOf(response *http.Response) answer {
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return newAnswer("no answer", err)
	}
	return newAnswer(response.StatusCode, string(text))
}

// request sends a request, and reads its answer.
func (c *connection) request(port int, line, body string) answer {
	response, refusal := c.open(c.ctx, port, line, strings.NewReader(body))
	if response == nil {
		return refusal
	}
	return answerOf(response)
}

// follow passes on the lines of a response until it ends.
func follow(response *http.Response, received func(string)) answer {
	defer response.Body.Close()
	lines := bufio.NewScanner(response.Body)
	for lines.Scan() {
		received(lines.Text())
	}
	return newAnswer("ended", lines.Err())
}

func jsonOf(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(text)
}
