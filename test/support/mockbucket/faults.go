package mockbucket

import (
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync"
	"time"

	"paxos/internal/base/sleep"
)

// SlowCompletion is how long Unreliable takes to complete a multipart upload. Amazon documents several minutes as
// normal.
const SlowCompletion = 130 * time.Second

// Disconnect is a Fault that cuts every connection.
func Disconnect(http.ResponseWriter, *http.Request, func(http.ResponseWriter)) {
	panic(http.ErrAbortHandler)
}

// Throttling is a Fault that refuses every request with S3's temporary error SlowDown.
func Throttling(w http.ResponseWriter, _ *http.Request, _ func(http.ResponseWriter)) {
	Refuse(w, http.StatusServiceUnavailable, "SlowDown")
}

// CutAnswer is a Fault that carries a request out, and cuts the connection in the middle of the answer.
func CutAnswer(w http.ResponseWriter, _ *http.Request, serve func(http.ResponseWriter)) {
	answer := httptest.NewRecorder()
	if serve(answer); answer.Header().Get("Content-Length") != "" {
		for name, values := range answer.Header() {
			w.Header()[name] = values
		}
		w.WriteHeader(answer.Code)
		_, _ = w.Write(answer.Body.Bytes()[:answer.Body.Len()/2])
		w.(http.Flusher).Flush()
	}
	panic(http.ErrAbortHandler)
}

// Unreliable returns a Fault that fails about a third of the requests with one of the three faults above, and completes
// uploads slowly.
func Unreliable(seed uint64) Fault {
	var mu sync.Mutex
	rng := rand.New(rand.NewPCG(seed, 3))
	return func(w http.ResponseWriter, r *http.Request, serve func(http.ResponseWriter)) {
		mu.Lock()
		choice := rng.IntN(9)
		if mu.Unlock(); IsCompletion(r) {
			sleep.For(r.Context(), SlowCompletion)
		}
		if faults := []Fault{Disconnect, Throttling, CutAnswer}; choice < len(faults) {
			faults[choice](w, r, serve)
			return
		}
		serve(w)
	}
}
