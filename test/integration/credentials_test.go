//go:build release

package integration

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"paxos/client"
	"paxos/gossip"
	"paxos/internal/base/silence"
	"paxos/internal/base/sleep"
	"paxos/internal/security/certs"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// credential is what a program shows. Its files always name the authorities.
type credential struct {
	files         client.TLSFiles
	authorization string
}

// leaseHolder is a program that holds a lease and a lock on it, and writes one new key after another under that lock.
type leaseHolder struct {
	name string
	credential
	lease             client.LeaseID
	token             uint64 // of the lock
	written, renewals atomic.Int64
	stop              func() // ends the writes and closes the client, but leaves the lease and the lock
}

// start makes a new client. The first call grants the lease and takes the lock, and later calls take them over.
func (h *leaseHolder) start(in *installation) {
	t, store := in.t, in.client(h.credential)
	if h.lease == 0 {
		granted, err := store.Grant(harness.Context(t), testutil.Patience)
		testutil.Must(t, err)
		h.lease = granted.ID
	}
	lock, err := store.Lock(harness.Context(t), h.name, client.OnLease(h.lease),
		client.OnRenewal(func(time.Time, time.Duration) { h.renewals.Add(1) }))
	testutil.Must(t, err)
	if h.token != 0 && h.token != lock.Token() {
		t.Errorf("%s has lost its lock: the token was %d, and is %d", h.name, h.token, lock.Token())
	}
	h.token = lock.Token()
	ctx, cancel := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	writing.Go(func() {
		for sleep.For(ctx, 50*time.Millisecond) {
			attempt, done := context.WithTimeout(context.Background(), testutil.Patience)
			_, err := store.Put(attempt, fmt.Sprint("app/", h.name, "/", h.written.Load()), "v", lock.Fence(),
				client.WithLease(h.lease))
			done()
			if err = errors.Join(err, context.Cause(lock.Context())); err != nil {
				t.Errorf("%s: %v", h.name, err)
				return
			}
			h.written.Add(1)
		}
	})
	h.stop = func() { cancel(); writing.Wait(); store.Close() }
	t.Cleanup(h.stop)
}

// rotation is an installation with its programs.
type rotation struct {
	*installation
	withPassword, withCertificate, all []*leaseHolder
}

func startRotation(t *testing.T) *rotation {
	r := &rotation{installation: install(t)}
	r.write("old.password", "old secret")
	r.write("new.password", "new secret")
	const rights = " --prefix app/ --prefix locks/"
	for _, user := range []string{"shared", "visitor"} {
		r.ctl("user add " + user + " --new-password-file old.password" + rights)
	}
	for i := range 5 {
		p, c := &leaseHolder{name: fmt.Sprint("p", i)}, &leaseHolder{name: fmt.Sprint("c", i)}
		r.ctl("user add " + c.name + " --no-password" + rights)
		r.certs("user " + c.name)
		p.credential = r.login(client.Basic("shared", "old secret"))
		c.credential = r.certificate("programs", c.name)
		r.withPassword, r.withCertificate = append(r.withPassword, p), append(r.withCertificate, c)
		r.all = append(r.all, p, c)
	}
	r.deliver("programs")
	for _, h := range r.all {
		h.start(r.installation)
	}
	return r
}

func (r *rotation) login(authorization string) credential {
	return credential{client.TLSFiles{Authorities: r.path("programs/ca.crt")}, authorization}
}

func (r *rotation) certificate(dir, user string) credential {
	c, base := r.login(""), r.path(dir+"/user."+user)
	c.files.Certificate, c.files.Key = base+".crt", base+".key"
	return c
}

// deliver copies the authorities and the users' files into a directory, one by one, as scp does.
func (r *rotation) deliver(dir string) {
	files, err := filepath.Glob(r.path("certs/user.*"))
	testutil.Must(r.t, err, os.MkdirAll(r.path(dir), 0o700))
	for _, file := range append(files, r.path("certs/ca.crt")) {
		r.write(dir+"/"+filepath.Base(file), r.read("certs/"+filepath.Base(file)))
	}
}

// await waits until a counter of each program has grown by n.
func (r *rotation) await(what string, n int64, counter func(*leaseHolder) *atomic.Int64) {
	for _, h := range r.all {
		want := counter(h).Load() + n
		testutil.Until(r.t, h.name+" "+what, func() bool { return counter(h).Load() >= want || r.t.Failed() })
	}
}

func (r *rotation) awaitWrites() {
	r.await("writes", 2, func(h *leaseHolder) *atomic.Int64 { return &h.written })
}

func (r *rotation) replacePassword() {
	r.ctl("user passwd shared --new-password-file new.password --keep-old 24h")
	for _, h := range r.withPassword {
		r.awaitWrites()
		h.stop()
		h.authorization = client.Basic("shared", "new secret")
		h.start(r.installation)
	}
	r.ctl("user passwd shared --new-password-file new.password")
	r.awaitWrites()
}

// replaceGossipKey calls whileOldIsValid before the last step.
func (r *rotation) replaceGossipKey(whileOldIsValid func()) {
	old, next := r.read("certs/gossip.key"), gossip.NewKey()
	for step, keys := range []string{old + next, next + old, next} {
		if keys == next {
			whileOldIsValid()
		}
		r.write("certs/gossip.key", keys)
		r.distribute()
		for _, m := range r.machines {
			testutil.Until(r.t, m.name+" logs the keys", func() bool {
				return strings.Count(r.read(m.name+".log"), "gossip: the keys are") == step+2
			})
		}
		r.awaitWrites()
	}
}

func (r *rotation) replaceAuthority() {
	for _, step := range []string{"--authority", "", "--forget"} {
		r.certs("renew " + step)
		r.distribute()
		r.deliver("programs")
		r.awaitWrites()
	}
}

// errRefused is a status that refuses a credential.
var errRefused = errors.New("refused")

// readOnAllWays reads a key at a machine, and returns the result of each way in.
func (r *rotation) readOnAllWays(m *installedMachine, c credential) map[string]error {
	ctx := harness.Context(r.t)
	config, err := c.files.Config()
	testutil.Must(r.t, err)
	config = certs.AlwaysPresent(config)
	web := http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	send := func(method, target, body string) error {
		request, err := http.NewRequestWithContext(ctx, method, "https://"+target, strings.NewReader(body))
		testutil.Must(r.t, err)
		if c.authorization != "" {
			request.Header.Set("Authorization", c.authorization)
		}
		response, err := web.Do(request)
		if err != nil {
			return err
		}
		defer func() { _ = response.Body.Close() }()
		switch response.StatusCode {
		case http.StatusOK:
			return nil
		case http.StatusUnauthorized, http.StatusForbidden:
			return errRefused
		}
		return errors.New(response.Status)
	}
	const key, keyInBase64 = "app/c0/0", "YXBwL2MwLzA="
	store := r.client(c, m)
	defer store.Close()
	_, storeErr := store.Get(ctx, key)
	conn, err := grpc.NewClient(m.etcd, grpc.WithTransportCredentials(credentials.NewTLS(config)))
	testutil.Must(r.t, err)
	defer func() { _ = conn.Close() }()
	_, etcdErr := pb.NewKVClient(conn).Range(metadata.AppendToOutgoingContext(ctx, "authorization", c.authorization),
		&pb.RangeRequest{Key: []byte(key)})
	if etcdErr != nil { // gRPC has no code for a refused certificate
		etcdErr = fmt.Errorf("%w: %w", errRefused, etcdErr)
	}
	return map[string]error{
		"REST":           send(http.MethodGet, m.rest+"/kv/"+key, ""),
		"the Go client":  storeErr,
		"etcd's gRPC":    etcdErr,
		"etcd's gateway": send(http.MethodPost, m.etcd+"/v3/kv/range", `{"key":"`+keyInBase64+`"}`),
		"Consul's API":   send(http.MethodGet, m.consul+"/v1/kv/"+key, ""),
	}
}

// check fails the test unless all machines accept a credential on all ways in, or all refuse it.
func (r *rotation) check(what string, c credential, isValid bool) {
	r.t.Helper()
	for _, m := range r.machines {
		for way, err := range r.readOnAllWays(m, c) {
			isRefused := errors.Is(err, errRefused) || errors.Is(err, client.ErrDenied) ||
				way != "the Go client" && silence.CertRejected(err)
			if isValid && err != nil || !isValid && !isRefused {
				r.t.Errorf("%s, over %s at %s: %v; want it to be valid: %t", what, way, m.name, err, isValid)
			}
		}
	}
}

func (r *rotation) newToken() credential {
	store := r.client(r.login(client.Basic("visitor", "old secret")))
	defer store.Close()
	login, err := store.Login(harness.Context(r.t), time.Hour)
	testutil.Must(r.t, err)
	return r.login(client.Bearer(login.Token))
}

// The steps are those of docs/operate/security.md for the packages.
func TestCredentialsAreReplacedWithoutAnOutage(t *testing.T) {
	t.Parallel()
	r := startRotation(t)
	follower := r.startFollower()
	r.awaitWrites()
	r.deliver("stolen")
	oldPassword, oldToken, oldCertificate := r.withPassword[0].credential, r.newToken(), r.certificate("stolen", "c0")
	r.check("the old password", oldPassword, true)
	r.check("the old certificate", oldCertificate, true)

	r.replacePassword()
	r.replaceGossipKey(func() { r.check("the old token", oldToken, true) })
	r.replaceAuthority()

	r.await("renews its lease", 1, func(h *leaseHolder) *atomic.Int64 { return &h.renewals })
	r.check("the old password", oldPassword, false)
	r.check("the old token", oldToken, false)
	r.check("the old certificate", oldCertificate, false)
	r.check("the new password", r.withPassword[0].credential, true)
	r.check("a new token", r.newToken(), true)
	r.check("the new certificate", r.withCertificate[0].credential, true)
	if r.read("stolen/user.c0.key") == r.read("programs/user.c0.key") {
		t.Error("the stolen key is still in use")
	}
	r.awaitWrites()
	var writes int64
	for _, h := range r.all {
		h.stop()
		stored, err := r.client(h.credential).Count(harness.Context(t), client.Prefix("app/"+h.name+"/"))
		if writes += h.written.Load(); err != nil || int64(stored.Count) != h.written.Load() {
			t.Errorf("%s has written %d keys, and %d are there: %v", h.name, h.written.Load(), stored.Count, err)
		}
	}
	// The follower exits with 0 only if the cluster confirms that the archive has all writes.
	if testutil.Must(t, follower.End(syscall.SIGTERM)); follower.ExitCode() != 0 {
		t.Errorf("the follower exits with %d: %s", follower.ExitCode(), follower.LastLines())
	}
	t.Logf("%d programs made %d writes under their first lease and lock", len(r.all), writes)
}
