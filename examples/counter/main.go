// Command counter is a replicated page counter: POST /count/PAGE counts a visit, and GET /count/PAGE reads the count.
package main

import (
	"context"
	"encoding/gob"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"time"

	"paxos/replica"
)

// counts is the state machine. A command is the name of a page.
type counts map[string]int

func (c counts) Apply(page []byte) []byte {
	c[string(page)]++
	return fmt.Append(nil, c[string(page)])
}

func (c counts) Snapshot(w io.Writer) error { return gob.NewEncoder(w).Encode(c) }

func (c counts) Restore(r io.Reader) error {
	clear(c)
	return gob.NewDecoder(r).Decode(&c)
}

func main() {
	var config replica.Config
	flag.StringVar(&config.Name, "name", "m1", "this replica's name")
	flag.StringVar(&config.Members, "members", "m1=127.0.0.1", "all replicas, as NAME=HOST,…")
	flag.StringVar(&config.Dir, "dir", "counter-data", "the data directory")
	listen := flag.String("listen", "127.0.0.1:8080", "the address of the HTTP API")
	create := flag.Bool("init", false, "create the cluster: only once, at one replica")
	flag.StringVar(&config.Address, "address", "", "this replica's HOST, if it joins later")
	flag.Parse()
	config.Flags = flag.Args() // further settings, after --

	pages := counts{}
	r, err := replica.Open(config, pages)
	if err == nil && *create {
		err = r.Init(context.Background())
	}
	if err != nil {
		log.Fatal(err)
	}
	handle("POST /count/{page}", func(ctx context.Context, req *http.Request) ([]byte, error) {
		return r.ProposeOnce(ctx, req.Header.Get("Idempotency-Key"), []byte(req.PathValue("page")))
	})
	handle("GET /count/{page}", func(ctx context.Context, req *http.Request) (count []byte, err error) {
		err = r.Read(ctx, func() { count = fmt.Append(nil, pages[req.PathValue("page")]) })
		return count, err
	})
	log.Fatal((&http.Server{Addr: *listen, ReadHeaderTimeout: time.Minute}).ListenAndServe())
}

// handle serves pattern with call, which gets five seconds. If a proposal fails, the text of the error tells the caller
// whether the command was not applied, or its outcome is unknown.
func handle(pattern string, call func(context.Context, *http.Request) ([]byte, error)) {
	http.HandleFunc(pattern, func(w http.ResponseWriter, req *http.Request) {
		ctx, cancel := context.WithTimeout(req.Context(), 5*time.Second)
		defer cancel()
		if count, err := call(ctx, req); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		} else {
			_, _ = fmt.Fprintf(w, "%s\n", count)
		}
	})
}
