package routes

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/node"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

// The default and the maximum number of entries that GET /chosen returns.
const (
	defaultEntries = 100
	maxEntries     = 10000
)

const (
	// latestTimeout is how long GET /chosen waits for a quorum. It is short, because the last entries matter most when
	// there is no quorum.
	latestTimeout = 300 * time.Millisecond
	// stallTimeout is how long a backup's reader may stall. It is longer than paxosctl retries a request to a bucket.
	stallTimeout = 15 * time.Minute
)

// getChosen answers GET /chosen: entries of the log, for people and archives. Learners ask over their streams. With the
// header Prefer: latest, which an archive's follower sends, the learner first tries to catch up, and adds the log's
// history and the headers of describeForArchive.
func (s *Server) getChosen(c *gin.Context) error {
	from, err := httpio.Number(c, "from", 1)
	if err != nil {
		return err
	}
	limit, err := httpio.Limit(c, defaultEntries, maxEntries)
	if err != nil {
		return err
	}
	forArchive := httpio.Prefers(c, api.PreferLatest)
	isLatest := forArchive && s.AwaitRead(c.Request.Context(), latestTimeout) == nil
	archiveHeader := http.Header{}
	var got paxos.Envelope
	var floor paxos.Slot
	var check func(*gin.Context) error
	if err := s.inspectWhileBusy(c.Request.Context(), func() {
		l := s.Learner
		floor, check = l.Floor(), s.port.Frontend.ExportCheck()
		entries := l.Chosen(max(paxos.Slot(from), floor), httpio.MessageBytes/2) // from 0 starts at the floor
		page := paxos.Chosen{First: paxos.Slot(from), Watermark: l.Applied(), Floor: floor,
			Entries: entries[:min(len(entries), limit)]}
		if forArchive {
			history := &paxos.History{Next: l.Applied(), Eras: s.role.Machine.Eras()}
			page.History = history.For(min(page.First, l.Applied()))
			s.describeForArchive(archiveHeader, isLatest)
		}
		got = l.Header().Envelope("", page)
	}); err != nil {
		return err
	}
	if err := check(c); err != nil {
		return err
	}
	if paxos.Slot(from) < floor && from != 0 {
		return httpio.NewProblem("truncated", http.StatusGone,
			fmt.Sprintf("%s keeps the log from slot %d on", s.Settings.ID, floor),
			"/snapshot has the effects of earlier slots")
	}
	maps.Copy(c.Writer.Header(), archiveHeader)
	if c.Request.Header.Get("Accept") == httpio.BinaryForm {
		httpio.WriteBody(c, http.StatusOK, httpio.BinaryForm, paxos.AppendEnvelope(nil, got))
		return nil
	}
	text, err := paxos.EncodeJSON(got)
	if err != nil {
		return err
	}
	httpio.WriteBody(c, http.StatusOK, "application/json", append(text, '\n'))
	return nil
}

// getSnapshot answers GET /snapshot with the whole state, in the state machine's binary form. The digest comes last,
// because the state is written as it is encoded. With ?latest the learner first catches up, as for a linearizable read.
func (s *Server) getSnapshot(c *gin.Context) error {
	latest, err := httpio.Flag(c, "latest")
	if err != nil {
		return err
	}
	if latest {
		if err := s.AwaitRead(c.Request.Context(), s.Timeout(0)); err != nil {
			return err
		}
	}
	return s.writeState(c, paxos.State.WriteTo, func() func(*gin.Context) error {
		if why := s.Behind(); s.Learner.Lost() != 0 { // an empty state must not be mistaken for a backup
			return func(*gin.Context) error { return serve.BehindError(why) }
		}
		if s.replica != nil && s.replica.Index() == 0 && !s.Learner.Status().CaughtUp {
			return func(*gin.Context) error {
				return serve.NewError(serve.Behind, "this replica began without a state, and has not caught up",
					"keep all directories: the commands are in their journals, and need a quorum")
			}
		}
		return s.port.Frontend.ExportCheck()
	})
}

// getLeftState answers GET /recover. It is like getSnapshot, for a learner that has left its cluster, or whose
// recovered cluster has not begun yet. Nobody can log in to such a learner. Each lost value is replaced by a hole (its
// size and hash), because the caller may find that value elsewhere.
func (s *Server) getLeftState(c *gin.Context) error {
	return s.writeState(c, writeWithHoles, func() func(*gin.Context) error {
		status := s.Learner.Status()
		return func(*gin.Context) error {
			if status.Left || !status.CaughtUp && status.Configuration.BeginsRecoveredAt(status.Applied) {
				return nil
			}
			return httpio.NewProblem("not-left", http.StatusConflict, "this learner has not left its cluster",
				"paxosctl recover shows what a recovery would do; paxosctl backup saves the state")
		}
	})
}

func writeWithHoles(state paxos.State, w io.Writer) (int64, error) {
	if state, ok := state.(interface {
		WriteWithHoles(io.Writer) (int64, error)
	}); ok {
		return state.WriteWithHoles(w)
	}
	return state.WriteTo(w)
}

// writeState answers with the state. It calls newCheck in the loop, at the moment when it freezes the state, so that
// the check refers to that state. It calls the function that newCheck returns outside the loop, and refuses the request
// if that fails.
func (s *Server) writeState(c *gin.Context, write func(paxos.State, io.Writer) (int64, error),
	newCheck func() func(*gin.Context) error) error {
	var check func(*gin.Context) error
	var view paxos.State
	var cluster paxos.ClusterID
	if err := s.inspectWhileBusy(c.Request.Context(), func() {
		view, cluster, check = s.role.Machine.Freeze(), s.Learner.Header().Cluster, newCheck()
	}); err != nil {
		return err
	}
	defer paxos.Release(view)
	if err := check(c); err != nil {
		return err
	}
	if cluster.IsZero() && s.role.LearnerDisk != nil {
		cluster = s.role.LearnerDisk.Cluster() // no quorum has confirmed the cluster since the learner started
	}
	if httpio.Prefers(c, api.PreferPatience) {
		httpio.SetPartTimeout(c, stallTimeout)
	}
	c.Header("Content-Type", "application/octet-stream")
	c.Header("Trailer", api.HeaderDigest+", "+api.HeaderFailure)
	c.Header(api.HeaderApplied, strconv.FormatUint(uint64(view.Applied()), 10))
	c.Header(api.HeaderCluster, cluster.String())
	c.Status(http.StatusOK)
	digest := sha256.New()
	out := bufio.NewWriterSize(c.Writer, httpio.PartBytes)
	_, err := write(view, io.MultiWriter(out, digest))
	if err != nil && s.replica != nil && !c.Writer.Written() {
		c.Header("Trailer", "")
		return httpio.NewProblem("unavailable", http.StatusServiceUnavailable,
			fmt.Sprintf("%s cannot write its state: %v", s.Settings.ID, err), "try again, or ask another replica")
	}
	if errors.Is(err, paxos.ErrMissingValue) && out.Flush() == nil {
		c.Writer.Flush()
		c.Header(api.HeaderFailure, err.Error()+"; paxosctl explain names the way out")
		return nil
	}
	if err != nil || out.Flush() != nil {
		c.Abort() // without a digest, the reader cannot mistake a part for the whole state
		return nil
	}
	c.Header(api.HeaderDigest, hex.EncodeToString(digest.Sum(nil)))
	return nil
}

// putArchive answers PUT /archive, with which an archive's follower reports how far it has stored the log. Only a
// caller who may export the state may report.
func (s *Server) putArchive(c *gin.Context) error {
	const hint = "paxosctl backup --follow sends this request"
	var report api.Archive
	if err := httpio.ReadJSON(c, httpio.SmallRequestBytes, &report, hint); err != nil {
		return err
	}
	if report.Place == "" || report.Age < 0 {
		return httpio.BadRequest(errors.New("a report needs a place, and an age from 0 on"), hint)
	}
	var check func(*gin.Context) error
	if err := s.inspectWhileBusy(c.Request.Context(), func() { check = s.port.Frontend.ExportCheck() }); err != nil {
		return err
	} else if err := check(c); err != nil {
		return err
	}
	var recorded bool
	record := func() { recorded = s.role.Archives.Record(report) }
	if err := s.inspectWhileBusy(c.Request.Context(), record); err != nil {
		return err
	} else if !recorded {
		return httpio.NewProblem("too-many-archives", http.StatusConflict,
			fmt.Sprintf("%s knows of %d other archives", s.Settings.ID, node.MaxArchives),
			"stop the follower of one of them")
	}
	return httpio.Reply(c, http.StatusOK, struct{}{})
}

// describeForArchive sets the headers that answer api.PreferLatest: whether a quorum has confirmed the end of the log,
// the log's time, and the store's revision. Call it in the loop.
func (s *Server) describeForArchive(h http.Header, isLatest bool) {
	h.Set(api.HeaderLatest, strconv.FormatBool(isLatest))
	h.Set(api.HeaderLogTime, strconv.FormatUint(uint64(s.Learner.LogTime()), 10))
	if m, ok := s.role.Machine.(interface{ LogRevision() uint64 }); ok {
		h.Set(api.HeaderLogRevision, strconv.FormatUint(m.LogRevision(), 10))
	}
}
