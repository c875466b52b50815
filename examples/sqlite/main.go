// Command sqlite is a replicated SQLite database. POST /execute and POST /query take SQL, as text or as
// {"sql": "…", "args": […]}. One replica at a time keeps the database's clock, which is the time that writes see.
package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"
	"unicode/utf8"

	"paxos/examples/sqlite/database"
	"paxos/replica"
)

func main() {
	config := replica.Config{KeyLife: 10 * time.Minute} // how long a caller may repeat an Idempotency-Key
	flag.StringVar(&config.Name, "name", "m1", "this replica's name")
	flag.StringVar(&config.Members, "members", "", "the first replicas, as NAME=HOST,…")
	flag.StringVar(&config.Dir, "dir", "sqlite-data", "the data directory")
	flag.StringVar(&config.Address, "address", "", "this replica's HOST, if it joins later")
	flag.StringVar(&config.Join, "join", "", "the HOST of a running replica")
	flag.BoolVar(&config.Reader, "reader", false, "do not vote")
	listen := flag.String("listen", "127.0.0.1:8080", "the address of the HTTP API")
	maxBatch := flag.Int("batch", 256, "the most commands in a transaction")
	create := flag.Bool("init", false, "create the cluster: only once, at one replica")
	from := flag.String("init-from", "", "create the cluster from this database file, which no program has open")
	flag.Parse()
	config.Flags = flag.Args() // further settings, after --
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()

	db, err := database.Open(config.Dir, *maxBatch)
	if err != nil {
		log.Fatalf("open the database in %s: %v", config.Dir, err)
	}
	r, err := replica.OpenDisk(config, db)
	if err == nil && *from != "" {
		err = initFrom(ctx, r, *from)
	} else if err == nil && *create {
		err = r.Init(ctx)
	}
	if err != nil {
		log.Fatal(err)
	}
	s := service{r, db}
	server := &http.Server{Addr: *listen, Handler: s.routes(), ReadHeaderTimeout: 10 * time.Second}
	go func() {
		if err := server.ListenAndServe(); err != http.ErrServerClosed {
			log.Fatal(err)
		}
	}()
	log.Print(r.LeadTask(ctx, "clock", s.keepClock)) // until a signal or a failure
	if err := errors.Join(server.Close(), r.Close(), db.Close()); err != nil {
		log.Fatal(err)
	}
}

// initFrom creates the cluster from an existing database file, after checking that the file is complete and safe.
func initFrom(ctx context.Context, r *replica.Replica, path string) error {
	for _, journal := range []string{path + "-wal", path + "-journal"} {
		if info, err := os.Stat(journal); err == nil && info.Size() > 0 {
			return fmt.Errorf("%s has a part of the data: make a copy with sqlite3's .backup, and name that", journal)
		}
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	if start, _ := io.ReadAll(io.LimitReader(file, 16)); string(start) != "SQLite format 3\x00" {
		return fmt.Errorf("%s is not a database file of SQLite", path)
	}
	if err := database.CheckFile(path); err != nil {
		return fmt.Errorf("check %s: %w", path, err)
	}
	return r.InitFrom(ctx, file)
}

type service struct {
	replica *replica.Replica
	db      *database.DB
}

func (s service) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /execute", withSQL(s.execute))
	mux.HandleFunc("POST /query", withSQL(s.query))
	mux.HandleFunc("GET /status", func(w http.ResponseWriter, req *http.Request) {
		status, err := s.replica.Status(req.Context())
		respond(w, http.StatusOK, status, err)
	})
	return mux
}

// keepClock runs while this replica leads. A paused leader cannot set the clock back once a successor has begun.
func (s service) keepClock(ctx context.Context) {
	log.Printf("this replica keeps the clock, in term %d", replica.Term(ctx))
	for ctx.Err() == nil {
		if _, err := s.replica.Propose(ctx, database.SetClock(time.Now())); err != nil && ctx.Err() == nil {
			log.Print(err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(10 * time.Second):
		}
	}
}

// execute runs statements as one transaction. With an Idempotency-Key, a repeated request takes effect once.
func (s service) execute(req *http.Request, statement database.Statement) (result database.Result, _ error) {
	key := req.Header.Get("Idempotency-Key")
	if !utf8.ValidString(key) {
		return database.Result{Error: "write the Idempotency-Key in UTF-8"}, nil
	}
	command, err := statement.Command()
	if err != nil {
		return result, err
	}
	answer, err := s.replica.ProposeOnce(req.Context(), key, command)
	if errors.Is(err, replica.ErrKeyReused) || errors.Is(err, replica.ErrTooLarge) {
		return database.Result{Error: err.Error()}, nil
	}
	return result, cmp.Or(err, decode(answer, &result))
}

// query is linearizable. With ?stale it needs no quorum, and waits for no write.
func (s service) query(req *http.Request, statement database.Statement) (result database.Result, err error) {
	read := s.replica.Read
	if req.URL.Query().Has("stale") {
		read = s.replica.ReadStale
	}
	readErr := read(req.Context(), func() { result, err = s.db.Query(req.Context(), statement) })
	return result, errors.Join(readErr, err)
}

// withSQL returns a handler that parses a statement from the request, and passes it to run. It answers 400 if the
// statement fails. It answers 503 if replication fails, with a text that says "not applied" or "unknown".
func withSQL(run func(*http.Request, database.Statement) (database.Result, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, req.Body, 512<<10))
		body = bytes.TrimSpace(bytes.TrimPrefix(body, []byte("\ufeff")))
		statement := database.Statement{SQL: string(body)}
		if err == nil && bytes.HasPrefix(body, []byte("{")) {
			statement.SQL = ""
			err = decode(body, &statement)
		}
		if err != nil || statement.SQL == "" || !utf8.Valid(body) {
			const hint = `; send SQL or {"sql": "…", "args": […]}, of at most 512 KiB`
			err = cmp.Or(err, errors.New("the statement is empty or not UTF-8"))
			respond(w, http.StatusBadRequest, database.Result{Error: err.Error() + hint}, nil)
			return
		}
		if result, err := run(req, statement); result.Error != "" {
			respond(w, http.StatusBadRequest, result, err)
		} else {
			respond(w, http.StatusOK, result, err)
		}
	}
}

// decode parses JSON strictly, and keeps all digits of numbers.
func decode(data []byte, into any) error {
	in := json.NewDecoder(bytes.NewReader(data))
	in.UseNumber()
	in.DisallowUnknownFields()
	return in.Decode(into)
}

func respond(w http.ResponseWriter, status int, body any, err error) {
	if err != nil {
		status, body = http.StatusServiceUnavailable, database.Result{Error: err.Error()}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the caller has gone
}
