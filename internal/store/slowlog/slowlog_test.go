package slowlog

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"

	"paxos/internal/base/sleep"
	"paxos/internal/base/timing"
	"paxos/internal/security/auditlog"
)

func TestLinesAreBoundedAndNoCallerHidesAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logger, lines := test.NewNullLogger()
		l := New("client1", time.Second, logrus.NewEntry(logger))
		record := func(caller string) {
			l.Record(caller, timing.Summary{Took: time.Second}, func() (string, auditlog.Entry) {
				return "rest", auditlog.Entry{Caller: caller}
			})
		}
		for range 1000 {
			record("bob")
		}
		record("ann")
		if list := l.Latest(); len(list) != 2 || list[1].Caller != "ann" || list[1].Omitted != 999 {
			t.Errorf("the log has %+v", list)
		}
		const seconds = 40
		for i := range 100 * seconds {
			record(fmt.Sprint("user", i))
			sleep.For(t.Context(), 10*time.Millisecond)
		}
		if n := len(lines.Entries); n > perSecond*(seconds+1) || len(l.Latest()) != Kept || l.Count() != 5001 {
			t.Errorf("%d requests gave %d lines, and %d are kept", l.Count(), n, len(l.Latest()))
		}
	})
}
