package cli

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/kv"
	"paxos/internal/store/storeconfig"
)

// Problem is a failure in JSON. Status is the HTTP status, if a service refused the request.
type Problem struct {
	client.Problem
	Title  string `json:"title,omitempty"`
	Status int    `json:"status,omitempty"`
	Exit   int    `json:"exit_code"`
}

var problemKinds = map[int]string{
	exit.Usage: "usage", exit.NotFound: "not-found", exit.Conflict: "conflict", exit.Unavailable: "unavailable",
	exit.Unknown: "unknown", exit.Denied: "not-allowed", exit.NoProgram: "no-program", exit.Interrupted: "interrupted",
}

// Report writes an error and its hint to standard error: two lines, or one line of JSON.
func (env *Env) Report(cmd *cobra.Command, args []string, err error) {
	env.DataGiven = env.DataGiven || cmd.Flags().Changed("data") // Begin has not run if the arguments are wrong
	sentence, hint := Describe(err)
	if hint == NoAnswerHint {
		hint = env.startHint(err, hint)
	}
	if env.failedAsBlank(cmd.Context(), err) {
		sentence, hint = sentence+"; "+BlankSentence, "nothing was changed; "+BlankHint
	}
	hint = env.AddClusterFlags(dropUnknownFlags(cmd, cmp.Or(env.authHint(cmd, err), hint)))
	if !env.wantsJSON(args) {
		fmt.Fprintf(env.Err, "%s\n", sentence)
		if hint != "" {
			fmt.Fprintf(env.Err, "%s\n", hint)
		}
		return
	}
	p := Problem{Exit: ExitCode(err)}
	if problem := (*client.Problem)(nil); errors.As(err, &problem) {
		p.Problem, p.Title, p.Status = *problem, problem.Title, problem.Status
	}
	if p.Type == "" {
		p.Type = "urn:paxosctl:error"
		if kind := problemKinds[p.Exit]; kind != "" {
			p.Type = "urn:paxosctl:" + kind
		}
	}
	p.Detail, p.Hint = sentence, hint
	_ = WriteJSON(env.Err, map[string]Problem{"error": p}, "")
}

// wantsJSON reports whether JSON was requested, even if the command line could not be parsed.
func (env *Env) wantsJSON(args []string) bool {
	if env.Started {
		return env.IsJSON()
	}
	if dash := slices.Index(args, "--"); dash >= 0 {
		args = args[:dash]
	}
	jsonFlag := regexp.MustCompile(`(^|\n)(-o[ =\n]?|--output[=\n])(nd)?json(\n|$)`)
	return jsonFlag.MatchString(strings.Join(args, "\n"))
}

var flagPattern = regexp.MustCompile(`--([a-z][a-z-]*)`)

// dropUnknownFlags removes the parts of a hint that name flags which cmd lacks.
func dropUnknownFlags(cmd *cobra.Command, hint string) string {
	if cmd == nil || strings.Contains(hint, "paxosctl ") || strings.Contains(hint, "kubectl ") {
		return hint // the flags belong to the command that the hint names
	}
	var parts []string
	for part := range strings.SplitSeq(hint, ", or ") {
		var kept []string
		for _, clause := range strings.Split(part, ", ") {
			if !slices.ContainsFunc(flagPattern.FindAllStringSubmatch(clause, -1),
				func(m []string) bool { return lacksFlag(cmd, m[1]) }) {
				kept = append(kept, clause)
			}
		}
		if len(kept) > 0 {
			parts = append(parts, strings.Join(kept, ", "))
		}
	}
	return strings.Join(parts, ", or ")
}

// lacksFlag reports whether neither cmd nor a node has the flag. A hint with a node's flag says how to start that node.
func lacksFlag(cmd *cobra.Command, flag string) bool {
	return flag != "help" && cmd.Flags().Lookup(flag) == nil && !storeconfig.IsFlag(flag)
}

// authHint returns a hint that fits the command better than the store's, or "".
func (env *Env) authHint(cmd *cobra.Command, err error) string {
	p, ok := errors.AsType[*client.Problem](err)
	switch {
	case !ok || errors.As(err, new(*exit.Error)):
	case p.Kind() == kv.FailUnauthenticated && env.Login.basic != "":
		return "nothing was changed; check the name and the password; " +
			"root can set a new one with paxosctl user passwd NAME"
	case p.Kind() == kv.FailRootNeeded && cmd.Name() != "enable":
		return "nothing was changed; that is possible only after paxosctl auth disable"
	case p.Kind() == kv.FailDenied && cmd.Name() == "passwd":
		return "nothing was changed; setting a password needs the role root; to set your own, give the current one " +
			"with --user NAME"
	}
	return ""
}
