// Command jobs is a replicated job queue on bbolt: POST /jobs adds its body as a job, and GET /jobs/ID reads the job.
// One replica at a time does the work, which is to hash the body. A job may be attempted again, but is finished once.
package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"os/signal"
	"strconv"
	"syscall"
	"time"
	"unicode/utf8"

	"go.etcd.io/bbolt"

	"paxos/replica"
)

func main() {
	config := replica.Config{KeyLife: 10 * time.Minute} // how long a caller may repeat an Idempotency-Key
	flag.StringVar(&config.Name, "name", "m1", "this replica's name")
	flag.StringVar(&config.Members, "members", "m1=127.0.0.1", "all replicas, as NAME=HOST,…")
	flag.StringVar(&config.Dir, "dir", "jobs-data", "the data directory")
	flag.StringVar(&config.Address, "address", "", "this replica's HOST, if it joins later")
	flag.StringVar(&config.Join, "join", "", "the HOST of a running replica")
	listen := flag.String("listen", "127.0.0.1:8080", "the address of the HTTP API")
	create := flag.Bool("init", false, "create the cluster: only once, at one replica")
	flag.Parse()
	config.Flags = flag.Args() // further settings, after --
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()

	db, err := openStore(config.Dir)
	if err != nil {
		log.Fatalf("open the database in %s: %v", config.Dir, err)
	}
	r, err := replica.OpenDisk(config, db)
	if err == nil && *create {
		err = r.Init(ctx)
	}
	if err != nil {
		log.Fatal(err)
	}
	s := service{r, db}
	http.HandleFunc("POST /jobs", s.addJob)
	http.HandleFunc("GET /jobs/{id}", s.getJob)
	server := &http.Server{Addr: *listen, ReadTimeout: 10 * time.Second}
	go func() {
		if err := server.ListenAndServe(); err != http.ErrServerClosed {
			log.Fatal(err)
		}
	}()
	log.Print(r.Lead(ctx, func(ctx context.Context) { s.work(ctx, config.Name) })) // until a signal or a failure
	if err := errors.Join(r.Close(), server.Shutdown(context.Background()), db.Close()); err != nil {
		log.Fatal(err)
	}
}

type service struct {
	replica *replica.Replica
	db      *store
}

// work runs jobs while this replica leads. Commands proposed with ctx are not applied once a new leader has begun.
func (s service) work(ctx context.Context, worker string) {
	for ctx.Err() == nil {
		found, err := s.runJob(ctx, worker)
		if err != nil && ctx.Err() == nil {
			log.Print(err) // the job is due again after its timeout
		}
		if !found {
			select {
			case <-ctx.Done():
			case <-time.After(250 * time.Millisecond):
			}
		}
	}
}

func (s service) runJob(ctx context.Context, worker string) (found bool, err error) {
	var j job
	taken, err := s.replica.Propose(ctx, command{"take", job{Worker: worker}}.encode())
	if err != nil || json.Unmarshal(taken, &j) != nil {
		return false, err
	}
	payload, err := s.read(ctx, payloads, j.ID)
	if err == nil {
		j.Result = fmt.Sprintf("%x", sha256.Sum256(payload)) // your work goes here
		_, err = s.replica.Propose(ctx, command{"finish", j}.encode())
	}
	return true, err
}

func (s service) read(ctx context.Context, bucket []byte, id uint64) (value []byte, err error) {
	readErr := s.replica.Read(ctx, func() {
		err = s.db.View(func(tx *bbolt.Tx) error {
			value = bytes.Clone(tx.Bucket(bucket).Get(key(id)))
			return nil
		})
	})
	return value, errors.Join(readErr, err)
}

func (s service) addJob(w http.ResponseWriter, req *http.Request) {
	payload, err := io.ReadAll(http.MaxBytesReader(w, req.Body, 512<<10))
	if err != nil {
		http.Error(w, "read a body of at most 512 KiB: "+err.Error(), http.StatusBadRequest)
		return
	}
	idempotencyKey := req.Header.Get("Idempotency-Key")
	if !utf8.ValidString(idempotencyKey) {
		http.Error(w, "write the Idempotency-Key in UTF-8", http.StatusBadRequest)
		return
	}
	respond(w, req, func(ctx context.Context) ([]byte, error) {
		return s.replica.ProposeOnce(ctx, idempotencyKey, command{Op: "add"}.encode(payload...))
	})
}

func (s service) getJob(w http.ResponseWriter, req *http.Request) {
	id, _ := strconv.ParseUint(req.PathValue("id"), 10, 64) // no job has the id 0
	respond(w, req, func(ctx context.Context) ([]byte, error) { return s.read(ctx, jobs, id) })
}

// respond runs call for at most five seconds, and writes its result. The error of a failed proposal tells the caller
// whether it was "not applied" or its outcome is "unknown".
func respond(w http.ResponseWriter, req *http.Request, call func(context.Context) ([]byte, error)) {
	ctx, cancel := context.WithTimeout(req.Context(), 5*time.Second)
	defer cancel()
	switch result, err := call(ctx); {
	case errors.Is(err, replica.ErrKeyReused), errors.Is(err, replica.ErrTooLarge):
		http.Error(w, err.Error(), http.StatusBadRequest)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	case result == nil:
		http.Error(w, "no such job", http.StatusNotFound)
	default:
		_, _ = fmt.Fprintf(w, "%s\n", result)
	}
}
