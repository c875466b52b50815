package service

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/sirupsen/logrus"

	"paxos/internal/base/sleep"
	"paxos/internal/node/routes"
)

// healthChecker has the health checks of a node or of a machine.
type healthChecker interface {
	CheckLive() error                         // fails if the process is stuck
	CheckReady(context.Context) error         // fails if it cannot serve yet
	CheckRoom(context.Context) error          // fails if an acceptor's disk is full
	Judge(context.Context) routes.WriteStatus // says whether the cluster can serve writes
}

const (
	reportWhileStarting = 200 * time.Millisecond
	reportWhileReady    = 500 * time.Millisecond // unless the watchdog needs more reports
	reportsPerWatchdog  = 4
)

// reportToSystemd reports a process's health until ctx ends (sd_notify(3)). Without systemd it returns at once.
// "systemctl restart" waits for READY=1, so restarting one machine after the other keeps a quorum. READY=1 cannot be
// taken back, so a later loss of the quorum shows only in STATUS.
func (e Environment) reportToSystemd(ctx context.Context, h healthChecker, log *logrus.Entry) {
	if e.Systemd == nil {
		return
	}
	watchdog, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		log.WithError(err).Warn("cannot read the interval of systemd's watchdog")
	}
	for pause, warned := reportWhileStarting, false; sleep.For(ctx, pause); {
		state, ready := systemdState(ctx, h)
		if ready {
			pause = min(cmp.Or(watchdog/reportsPerWatchdog, reportWhileReady), reportWhileReady)
		}
		if err := e.Systemd(state); err != nil && !warned {
			log.WithError(err).Warn("cannot report to systemd")
			warned = true
		}
	}
}

// systemdState returns the lines to send to systemd. A live process pings the watchdog even while it is not ready.
func systemdState(ctx context.Context, h healthChecker) (state string, ready bool) {
	status := func(err error) string { return "STATUS=" + strings.ReplaceAll(err.Error(), "\n", "; ") }
	if err := h.CheckLive(); err != nil {
		return status(err), false
	}
	if err := errors.Join(h.Judge(ctx).Err(), h.CheckReady(ctx)); err != nil {
		return daemon.SdNotifyWatchdog + "\n" + status(err), false
	}
	started := daemon.SdNotifyWatchdog + "\n" + daemon.SdNotifyReady + "\n"
	if err := h.CheckRoom(ctx); err != nil {
		return started + status(err), true
	}
	return started + "STATUS=ready", true
}
