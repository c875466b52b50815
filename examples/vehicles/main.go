// Command vehicles replicates a quadtree of vehicles in memory.
//
//	PUT  /vehicles/NAME?at=X,Y   the vehicle is free, at this place
//	GET  /nearest?at=X,Y         the name of the nearest free vehicle
//	POST /nearest?at=X,Y         the same, and the vehicle is taken
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"net/http"
	"time"

	"paxos/replica"
)

func main() {
	var config replica.Config
	flag.StringVar(&config.Name, "name", "m1", "this replica's name")
	flag.StringVar(&config.Members, "members", "m1=127.0.0.1", "all replicas, as NAME=HOST,…; then run paxosctl init")
	flag.StringVar(&config.Dir, "dir", "vehicles-data", "the data directory")
	listen := flag.String("listen", "127.0.0.1:8080", "the address of the HTTP API")
	flag.Parse()

	f := newFleet()
	r, err := replica.Open(config, f)
	if err != nil {
		log.Fatal(err)
	}
	server := &http.Server{Addr: *listen, Handler: newAPI(r, f), ReadHeaderTimeout: time.Minute}
	log.Fatal(server.ListenAndServe())
}

func newAPI(r *replica.Replica, f *fleet) http.Handler {
	serve := func(w http.ResponseWriter, req *http.Request) {
		c := command{Name: req.PathValue("name")}
		if _, err := fmt.Sscanf(req.FormValue("at"), "%d,%d\n", &c.At.X, &c.At.Y); err != nil || !c.At.isOnMap() {
			http.Error(w, fmt.Sprintf("at must be X,Y, each from 0 to %d", side-1), http.StatusBadRequest)
			return
		}
		ctx, cancel := context.WithTimeout(req.Context(), 5*time.Second)
		defer cancel()
		var name []byte
		var err error
		if req.Method == http.MethodGet || req.Method == http.MethodHead {
			err = r.Read(ctx, func() { name = []byte(f.index.nearest(c.At)) })
		} else {
			name, err = r.ProposeOnce(ctx, req.Header.Get("Idempotency-Key"), c.encode())
		}
		switch w.Header().Set("Content-Type", "text/plain; charset=utf-8"); {
		case err != nil:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		case len(name) > 0:
			_, _ = fmt.Fprintf(w, "%s\n", name)
		case c.Name == "":
			http.Error(w, "no vehicle is free", http.StatusNotFound)
		}
	}
	mux := http.NewServeMux()
	for _, pattern := range []string{"PUT /vehicles/{name}", "GET /nearest", "POST /nearest"} {
		mux.HandleFunc(pattern, serve)
	}
	return mux
}
