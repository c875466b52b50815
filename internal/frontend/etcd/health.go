package etcd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"paxos/internal/store"
)

// probeTimeout is how long the read of a health check may take.
const probeTimeout = 2 * time.Second

var errRaftNoLeader = errors.New("RAFT NO LEADER")

// healthCheck is one check of /livez or /readyz, under etcd's name.
type healthCheck struct {
	name string
	run  func(context.Context) error
}

func (s *Server) addHealthRoutes(mux *http.ServeMux) {
	read := func(fresh store.Freshness) func(context.Context) error {
		return func(ctx context.Context) error { return s.probe(ctx, fresh) }
	}
	pass := func(context.Context) error { return nil }
	serializable := healthCheck{"serializable_read", read(store.Serializable)}
	mux.HandleFunc("GET /health", s.getHealth)
	for root, checks := range map[string][]healthCheck{
		"/livez": {serializable},
		// A member keeps no data that could be corrupt, and is never a learner in etcd's sense.
		"/readyz": {{"data_corruption", pass}, serializable, {"linearizable_read", read(store.Latest)},
			{"non_learner", pass}},
	} {
		mux.Handle("GET "+root, runChecks(checks...))
		for _, check := range checks {
			mux.Handle("GET "+root+"/"+check.name, runChecks(check))
		}
	}
}

// probe tries a read, and returns its error in etcd's wording.
func (s *Server) probe(ctx context.Context, fresh store.Freshness) error {
	if fresh == store.Latest && s.Status().Leader == "" {
		return errRaftNoLeader
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if err := s.store.Probe(ctx, fresh); err != nil {
		return fmt.Errorf("RANGE ERROR:%w", err)
	}
	return nil
}

func (s *Server) getHealth(w http.ResponseWriter, r *http.Request) {
	query, reason, code := r.URL.Query(), "", http.StatusOK
	if err := s.probe(r.Context(), freshnessIf(query.Get("serializable") == "true", store.Serializable)); err != nil {
		reason = err.Error()
	} else if s.store.IsFull() && !slices.Contains(query["exclude"], "NOSPACE") {
		reason = "ALARM NOSPACE"
	}
	if reason != "" {
		code = http.StatusServiceUnavailable
	}
	writeJSON(w, code, map[string]string{"health": strconv.FormatBool(reason == ""), "reason": reason})
}

// runChecks returns a handler that runs the checks that the request does not exclude. It prints a line for each check
// if any check fails, or if the request has the parameter verbose.
func runChecks(checks ...healthCheck) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var lines strings.Builder
		query, failed := r.URL.Query(), false
		for _, check := range checks {
			if slices.Contains(query["exclude"], check.name) {
				continue
			}
			if err := check.run(r.Context()); err != nil {
				failed = true
				fmt.Fprintf(&lines, "[-]%s failed: %v\n", check.name, err)
			} else {
				fmt.Fprintf(&lines, "[+]%s ok\n", check.name)
			}
		}
		switch {
		case failed:
			http.Error(w, lines.String(), http.StatusServiceUnavailable)
		case query.Has("verbose"):
			http.Error(w, lines.String()+"ok", http.StatusOK)
		default:
			http.Error(w, "ok", http.StatusOK)
		}
	}
}
