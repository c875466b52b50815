package rest

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/internal/http/httpio"
	"paxos/internal/page/observe"
	"paxos/paxos"
)

// getSlots shows what an acceptor has accepted, or a learner knows to be chosen, in a range of slots. It reveals no
// value.
func (s *Server) getSlots(c *gin.Context) error {
	from, err := httpio.Number(c, "from", 1)
	if err != nil {
		return err
	}
	limit, err := httpio.Limit(c, observe.DefaultSlots, observe.MaxSlots)
	if err != nil {
		return err
	}
	row := observe.Row{Node: s.Settings.ID, Role: s.Settings.Role, Slots: []observe.Cell{}}
	if err := s.Look(c, func() {
		cellOf := s.acceptorCell
		if l := s.parts.Learner; l != nil {
			cellOf, row.Floor, row.Applied = s.learnerCell, l.Floor(), l.Applied()
		} else {
			status := s.parts.Acceptor.Status()
			row.Floor, row.Highest = status.Floor, status.Highest
		}
		for i := range paxos.Slot(limit) {
			if cell, ok := cellOf(paxos.Slot(from) + i); ok {
				row.Slots = append(row.Slots, cell)
			}
		}
	}); err != nil {
		return err
	}
	return httpio.Reply(c, http.StatusOK, row)
}

func (s *Server) acceptorCell(slot paxos.Slot) (observe.Cell, bool) {
	ballot := s.parts.Acceptor.Vote(slot)
	return observe.Cell{Slot: slot, Ballot: ballot.String()}, !ballot.IsZero()
}

func (s *Server) learnerCell(slot paxos.Slot) (observe.Cell, bool) {
	l := s.parts.Learner
	entry, chosen := l.Peek(slot)
	noOp := slot < l.Applied() && len(entry.Value.Commands) == 0
	return observe.Cell{Slot: slot, Ballot: entry.Ballot.String(), NoOp: noOp}, chosen
}
