package page

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"unicode/utf8"

	"github.com/gin-gonic/gin"

	"paxos/acceptor"
	"paxos/client"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/cluster/local"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/page/observe"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// A label is a short description of the value in a vote. Acceptors make the labels, because only they have the values
// that are not chosen. A client service passes on the labels that its caller may read.

const (
	maxLabels  = 16 // slots in one request
	labelBytes = 64 // the maximum length of a value in a label
	// labelsTimeout leaves time for the learners after a silent acceptor.
	labelsTimeout = 2 * diagnose.AnswerTimeout
)

// GetLabels returns the handler of an acceptor's GET /labels.
func GetLabels(e *httpio.Endpoint, a *acceptor.Acceptor) httpio.Handler {
	return func(c *gin.Context) error {
		from, limit, err := slotRange(c, 1, maxLabels)
		if err != nil {
			return err
		}
		var votes []paxos.Entry
		if err := e.InspectLoop(c, func() {
			for i := range paxos.Slot(limit) {
				if vote, ok := a.Peek(from + i); ok {
					votes = append(votes, vote)
				}
			}
		}); err != nil {
			return err
		}
		answer := observe.Labels{Labels: []observe.Label{}}
		for _, vote := range votes {
			answer.Labels = append(answer.Labels, labelOf(vote))
		}
		return httpio.Reply(c, http.StatusOK, answer)
	}
}

// labelOf describes the first user command in a vote, and counts the commands after it. kv.GistOf summarises a command.
func labelOf(vote paxos.Entry) observe.Label {
	l := observe.Label{Slot: vote.Slot, Ballot: vote.Ballot.String(), Verb: "no-op"}
	for i, command := range vote.Value.Commands {
		g := kv.GistOf(command.Body)
		if g.Verb == "delete" && g.Span.End == "" && local.IsProbeKey(g.Span.Key) {
			g.Verb = "other"
		}
		if l.Verb = g.Verb; g.Verb == "other" { // such as the opening of a session
			continue
		}
		l.More = paxos.Counting(kv.CountCommands).Of(vote.Value.Commands[i:]...) - 1
		l.Key, l.End, l.Value, l.Cut = []byte(g.Span.Key), []byte(g.Span.End), clip(g.Value), len(g.Value) > labelBytes
		break
	}
	return l
}

// clip returns at most labelBytes of a value. It does not split a character.
func clip(value string) []byte {
	end := min(len(value), labelBytes)
	for end < len(value) && end > labelBytes-utf8.UTFMax && !utf8.RuneStart(value[end]) {
		end--
	}
	return []byte(value[:end])
}

// GetValues returns all acceptors' labels for a range of slots. It hides those whose keys the caller may not read.
func (s *Server) GetValues(c *gin.Context) error {
	from, limit, err := slotRange(c, 1, maxLabels)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.Request.Context(), labelsTimeout)
	defer cancel()
	labels := s.source.Labels(ctx, from, limit)
	newest := paxos.Slot(1)
	for _, l := range labels {
		newest = max(newest, l.Slot)
	}
	permissions, err := s.permissionsAfter(ctx, newest-1, storeio.CallerOf(c))
	if err != nil {
		return httpio.NewProblem("no-learner", http.StatusServiceUnavailable,
			fmt.Sprintf("no learner confirms your rights as of slot %d", newest-1), "paxosctl explain says what helps")
	}
	for i, l := range labels {
		if len(l.Key) > 0 && !kv.Readable(permissions, kv.Span{Key: string(l.Key), End: string(l.End)}) {
			labels[i] = observe.Label{Slot: l.Slot, Ballot: l.Ballot, Verb: "hidden"}
		}
	}
	return storeio.Reply(c, http.StatusOK, observe.Labels{Labels: labels})
}

// permissionsAfter returns a caller's permissions at a learner that has applied a slot. A stale read could show a new
// value under rights that were revoked before it was written. A linearizable read would wait for the vote's own slot.
func (s *Server) permissionsAfter(ctx context.Context, slot paxos.Slot, caller store.Caller) ([]kv.Permission, error) {
	authorization := ""
	if caller.Token != "" {
		authorization = "Bearer " + caller.Token
	}
	c, err := s.clientFor(s.Settings.Advertise, authorization)
	if err != nil {
		return nil, err
	}
	fresh := client.SessionAfter(storeio.SessionToken(slot))
	auth, err := c.Auth(ctx, fresh)
	if err != nil {
		return nil, err
	}
	if !auth.Enabled || slices.Contains(auth.Roles, kv.Root) {
		return []kv.Permission{{Span: kv.Prefix(""), Access: kv.MayRead}}, nil
	}
	var list []kv.Permission
	for _, name := range auth.Roles {
		role, _ := c.Role(ctx, name, fresh) // after an error, the role permits nothing
		for _, permission := range role.Permissions {
			if p, err := storeio.ReadPermission(permission); err == nil {
				list = append(list, p)
			}
		}
	}
	return list, nil
}
