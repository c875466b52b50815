package learners

import (
	"context"
	"io"
	"net/http"
	"testing"
	"time"

	"paxos/internal/store"
)

func TestLoginAbandonedAtTheSecondLearnerMayBeAGuess(t *testing.T) {
	c, near, far := newMachineClient(t)
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	lackUsers := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = io.WriteString(w, `{"type":"urn:paxos:behind","status":503}`)
	})
	check := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/auth/login" {
			giveUp()
			<-r.Context().Done()
		}
	})
	near.fault.Store(&lackUsers)
	far.fault.Store(&check)
	_, err := c.Login(ctx, store.Credentials{Name: "ann", Password: "guess"}, time.Minute)
	if ctx.Err() == nil || !store.MayBeAGuess(err, true) {
		t.Errorf("the login ended with %v, which does not count as a guess; its context: %v", err, ctx.Err())
	}
}
