package routes

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/node/httpio"
	"paxos/paxos"
)

// getSlots answers GET /slots. For a range of slots, it lists an acceptor's votes, or the slots that a learner knows to
// be chosen. It reveals no value.
func (s *Server) getSlots(c *gin.Context) error {
	from, err := httpio.Number(c, "from", 1)
	if err != nil {
		return err
	}
	limit, err := httpio.Limit(c, api.DefaultSlots, api.MaxSlots)
	if err != nil {
		return err
	}
	row := api.Row{Node: s.Settings.ID, Role: s.Settings.Role, Slots: []api.Cell{}}
	if err := s.InspectLoop(c, func() {
		describeSlot := s.acceptorSlot
		if l := s.Learner; l != nil {
			describeSlot, row.Floor, row.Applied = s.learnerSlot, l.Floor(), l.Applied()
		} else {
			status := s.role.Acceptor.Status()
			row.Floor, row.Highest = status.Floor, status.Highest
		}
		for i := range paxos.Slot(limit) {
			if cell, ok := describeSlot(paxos.Slot(from) + i); ok {
				row.Slots = append(row.Slots, cell)
			}
		}
	}); err != nil {
		return err
	}
	return httpio.Reply(c, http.StatusOK, row)
}

func (s *Server) acceptorSlot(slot paxos.Slot) (api.Cell, bool) {
	ballot := s.role.Acceptor.Vote(slot)
	return api.Cell{Slot: slot, Ballot: ballot.String()}, !ballot.IsZero()
}

func (s *Server) learnerSlot(slot paxos.Slot) (api.Cell, bool) {
	l := s.Learner
	entry, chosen := l.Peek(slot)
	noOp := slot < l.Applied() && len(entry.Value.Commands) == 0
	return api.Cell{Slot: slot, Ballot: entry.Ballot.String(), NoOp: noOp}, chosen
}
