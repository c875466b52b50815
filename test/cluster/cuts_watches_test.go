//go:build full

package cluster

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"paxos/paxos"
	"paxos/test/support/testcluster"
)

const watchedPrefix, watchedEnd = "w/", "w0"

// keyWatch is one watch of watchedPrefix.
type keyWatch struct {
	name string

	mu   sync.Mutex
	text strings.Builder // everything received, with keys in quotes
	err  error           // the error with which the API ended the watch
}

func (w *keyWatch) receive(text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.text.WriteString(text)
}

// missing returns the keys that the watch has not reported, or nil if it has ended with an error.
func (w *keyWatch) missing(keys []string) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		return w.err != nil || strings.Contains(w.text.String(), `"`+key+`"`)
	})
}

// openWatches opens a watch of each API at each client service, and checks that all of them work.
func (s *cutTest) openWatches() {
	apis := map[string]func(*testcluster.Host, *keyWatch) error{
		"REST": s.watchREST, "etcd": s.watchEtcd, "Consul": s.watchConsul,
	}
	for _, h := range s.With(paxos.ClientRole) {
		for api, watch := range apis {
			w := &keyWatch{name: fmt.Sprintf("the watch of %s at %s", api, h)}
			s.watches = append(s.watches, w)
			go func() {
				err := watch(h, w)
				w.mu.Lock()
				defer w.mu.Unlock()
				w.err = err
			}()
		}
	}
	s.Sleep(200 * time.Millisecond)
	s.putWatched(s.With(paxos.ClientRole)[0], watchedPrefix+"first")
	s.Sleep(200 * time.Millisecond)
	for _, w := range s.watches {
		w.mu.Lock()
		if w.err != nil || !strings.Contains(w.text.String(), watchedPrefix+"first") {
			s.t.Errorf("before the cut, %s has %q and the error %v", w.name, &w.text, w.err)
		}
		w.mu.Unlock()
	}
}

// watchREST watches over REST. It returns nil if the stream ends without an error event.
func (s *cutTest) watchREST(h *testcluster.Host, w *keyWatch) error {
	response, err := s.HTTP.Get(h.URL(testcluster.Port(paxos.ClientRole)) + "/watch?prefix=" + watchedPrefix)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	for lines := bufio.NewScanner(response.Body); lines.Scan(); w.receive(lines.Text()) {
		if lines.Text() == "event: unavailable" {
			return errors.New(lines.Text())
		}
	}
	return nil
}

func (s *cutTest) watchEtcd(h *testcluster.Host, w *keyWatch) error {
	stream, err := pb.NewWatchClient(h.Etcd()).Watch(s.t.Context())
	if err == nil {
		err = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
			CreateRequest: &pb.WatchCreateRequest{Key: []byte(watchedPrefix), RangeEnd: []byte(watchedEnd)}}})
	}
	for err == nil {
		var got *pb.WatchResponse
		got, err = stream.Recv()
		for _, event := range got.GetEvents() {
			w.receive(fmt.Sprintf("%q", event.Kv.Key))
		}
	}
	return err
}

func (s *cutTest) watchConsul(h *testcluster.Host, w *keyWatch) error {
	for index := ""; ; {
		r := h.Consul("GET /v1/kv/"+watchedPrefix+"?keys&wait=1m&index="+cmp.Or(index, "0"), "")
		if r.Err() != nil && r.Status != http.StatusNotFound {
			return r.Err()
		}
		w.receive(r.Body)
		index = r.Header.Get("X-Consul-Index")
	}
}
