package serve

import (
	"errors"

	"paxos/internal/base/budget"
)

// These are the errors of package budget in the form that users see.
var (
	ErrBusy = NewError(Overloaded, budget.ErrBusy.Error(),
		"nothing was changed; try again in a second, or ask another node; paxosctl explain names the heaviest callers")
	ErrTenantBusy = NewError(Overloaded, "this user's lists and scans have used up its share of this node's processors",
		"nothing was changed; send fewer large reads at once, or give them a longer timeout")
	ErrConnections = NewError(Overloaded, "this node has no memory or files left for more connections",
		"nothing was changed; try again in a second, ask another node, or raise this node's memory or ulimit -n")
	ErrAnswerTooLarge = NewError(TooLarge, budget.ErrTooLarge.Error()+
		": read it in pages, with a limit or a longer prefix", "nothing was changed")
)

// LacksRoom reports whether err is an error of package budget.
func LacksRoom(err error) bool {
	return errors.Is(err, budget.ErrBusy) || errors.Is(err, budget.ErrTooLarge)
}

// IsAnswerTooLarge reports whether err says that an answer can never fit in the budget, here or at a node that this
// node has asked.
func IsAnswerTooLarge(err error) bool {
	e, ok := errors.AsType[*Error](FromBudget(err))
	return ok && e.Detail == ErrAnswerTooLarge.Detail
}

// FromBudget converts an error of package budget, and returns any other error unchanged.
func FromBudget(err error) error {
	switch {
	case errors.Is(err, budget.ErrTenantBusy):
		return ErrTenantBusy
	case errors.Is(err, budget.ErrBusy):
		return ErrBusy
	case errors.Is(err, budget.ErrTooLarge):
		return ErrAnswerTooLarge
	}
	return err
}
