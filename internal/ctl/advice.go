package ctl

import (
	"errors"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/kv"
)

// aboutUsers is the hint where that of the store does not fit the command, else "": the store gives one hint for each
// kind of refusal.
func (a *app) aboutUsers(cmd *cobra.Command, err error) string {
	p, ok := errors.AsType[*client.Problem](err)
	switch {
	case !ok || errors.As(err, new(*failure)):
	case p.Kind() == kv.FailUnauthenticated && a.as.basic != "":
		return "nothing was changed; check the name and the password; " +
			"who has the role root sets a new one with paxosctl user passwd NAME"
	case p.Kind() == kv.FailRootNeeded && cmd.Name() != "enable":
		return "nothing was changed; that is possible only after paxosctl auth disable"
	case p.Kind() == kv.FailDenied && cmd.Name() == "passwd":
		return "nothing was changed; setting a password needs the role root, also for your own"
	}
	return ""
}
