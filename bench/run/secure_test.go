package run

import (
	"context"
	"net/http"
	"os"
	"testing"
	"time"

	"paxos/bench/system"
)

func TestOursWithUsersServesItsUserAndRefusesWrongPasswords(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	dir, err := scratch(".")
	must(err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	k := &kit{root: "../..", bin: t.TempDir(), say: t.Logf, built: map[string]bool{}}
	sys, err := k.make(ctx, wrongPasswords)
	must(err)
	t.Cleanup(func() { must(sys.Stop()) })
	must(sys.Start(ctx, dir))
	for _, protocol := range []string{"http", "stream"} {
		way, err := sys.Way(protocol)
		must(err)
		must(system.FirstWrite(ctx, way))
		must(way.Close())
	}
	conn := sys.(*system.Ours).Anonymous(0)
	answer, err := conn.Do(ctx, "PUT", "/kv/key?timeout=9s", "", nil)
	if answer.Status != http.StatusUnauthorized || conn.TLS == nil {
		t.Errorf("without a login: status %d, %v", answer.Status, err)
	}
	logins := &wrongLogins{began: time.Now()}
	go logins.send(ctx, conn)
	for ; logins.checked.Load() == 0; time.Sleep(10 * time.Millisecond) {
		must(ctx.Err())
	}
}
