package keys

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
)

// watcher runs paxosctl watch. With --initial, the watch first delivers the keys that already exist. Changes.Present is
// non-empty in those batches.
type watcher struct {
	*cli.Env
	from       uint64
	initial    bool // --initial
	sawInitial bool // the initial keys were shown at least once
	listing    bool // the initial keys are incomplete
	singleKey  bool
	prefix     bool // --prefix, which is the default
	end        string
	prev       bool
	only       string
	limit      int

	streamState
}

// streamState tracks whether the watch has connected yet, and if not, why.
type streamState struct {
	mu      sync.Mutex
	opened  bool  // a stream was opened at least once
	lastErr error // why the last attempt to open or read a stream failed
}

// noteAfter is how long a watch waits silently for its stream.
const noteAfter = time.Second

// Watch returns the command "paxosctl watch".
func Watch(env *cli.Env) *cobra.Command {
	w := &watcher{Env: env}
	cmd := &cobra.Command{
		Use: "watch PREFIX [-- COMMAND...]", Short: "Shows changes of keys as they happen.",
		Long: `It shows every change below PREFIX exactly once, even if nodes fail. -o json prints one line for
each revision. Exit code 3: the history is compacted. Exit code 5: --timeout passed before a
node answered, or before all initial keys were shown.

--initial first shows the current keys, as type "present". In JSON the field "present" is "begin"
(discard what you have), "keys" or "end". If the watch falls behind a compaction, all keys are shown
again.

COMMAND runs once for each change, with the value on standard input, and with PAXOS_WATCH_REVISION,
PAXOS_WATCH_TYPE (put or delete), PAXOS_WATCH_KEY (empty if the key has a zero byte),
PAXOS_WATCH_KEY_BASE64, and PAXOS_WATCH_PRESENT=1 for initial keys. Its first failure ends the watch
with its exit code. With COMMAND, falling behind a compaction is always exit code 3.`,
		Example: "  paxosctl watch config/\n  paxosctl watch --key config/color -o value\n  paxosctl watch config/ --from 120 -o json\n" +
			"  paxosctl watch config/ --initial\n" +
			"  paxosctl watch config/ -- sh -c 'echo \"$PAXOS_WATCH_KEY is now $(cat)\"'",
		ValidArgsFunction: completeKeys(env, 1),
	}
	cmd.Flags().Uint64Var(&w.from, "from", 0, "start at this revision (default: now)")
	cmd.Flags().BoolVar(&w.initial, "initial", false, "show the current keys first")
	cmd.Flags().BoolVar(&w.singleKey, "key", false, "PREFIX is one whole key")
	cmd.Flags().BoolVar(&w.prefix, "prefix", false, "all keys that begin with PREFIX, which is the default")
	cmd.Flags().StringVar(&w.end, "end", "", "all keys from PREFIX up to (not including) this one")
	cmd.Flags().BoolVar(&w.prev, "prev", false, "with -o json: show each key as it was before too")
	cmd.Flags().StringVar(&w.only, "only", "", "show only put or delete")
	cmd.Flags().IntVar(&w.limit, "limit", 0, "stop after this many changes (default: never)")
	cli.Exclusive(cmd, "key", "end", "prefix")
	cli.Exclusive(cmd, "initial", "from")
	env.StoreFlags(cmd, "time limit (default: none)", "table", "json", "value")
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ownArgs, program, err := splitProgramArgs(cmd, args, "PREFIX")
		switch {
		case err != nil:
			return err
		case w.only != "" && w.only != "put" && w.only != "delete":
			return exit.Usagef("--only %q is neither put nor delete", w.only)
		case w.from == 0 && cmd.Flags().Changed("from"):
			return exit.Usagef("--from 0: the first revision is 1; omit --from to start now")
		case w.initial && w.only == "delete":
			return exit.Usagef("--initial shows keys that are there, and --only delete leaves them out")
		case w.limit < 0:
			return exit.Usagef("--limit %d is negative", w.limit)
		}
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			span := client.KeySpan{Key: ownArgs[0], Prefix: !w.singleKey && w.end == "", End: w.end}
			return w.follow(ctx, p, span, program)
		})
	}
	return cmd
}

func (w *watcher) options(ctx context.Context) []client.WatchOption {
	note := newOutageReporter(ctx, w.Env)
	opts := []client.WatchOption{client.WatchFrom(w.from), client.OnProgress(func(p client.Progress) {
		if w.markOpened() {
			w.Note("watching, from revision %d on", p.Revision+1)
		}
		note(nil)
	}), client.OnTrouble(func(err error) {
		if w.recordError(err) {
			note(err)
		}
	})}
	if w.initial {
		opts = append(opts, client.WatchInitial())
	}
	if w.prev {
		opts = append(opts, client.WatchPrev())
	}
	if w.only != "" {
		opts = append(opts, client.WatchOnly(w.only))
	}
	return opts
}

// markOpened records that a stream is open, and reports whether it is the first.
func (w *watcher) markOpened() (first bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	first, w.opened = !w.opened, true
	return first
}

// recordError records why there is no stream, and reports whether a stream was ever open. A timeout does not replace an
// earlier cause.
func (w *watcher) recordError(err error) (wasOpen bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.lastErr == nil || !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, context.Canceled) {
		w.lastErr = err
	}
	return w.opened
}

// newOutageReporter returns a function that takes the result of each attempt, and prints a note when an outage begins
// or ends.
func newOutageReporter(ctx context.Context, env *cli.Env) func(error) {
	failing := false
	return func(err error) {
		switch {
		case ctx.Err() != nil:
		case err != nil && !failing:
			env.Note("the store does not answer, so what is shown may be old: %s", cli.Sentence(err))
		case err == nil && failing:
			env.Note("the store answers again")
		}
		failing = err != nil
	}
}

func (w *watcher) noteWaiting(p *cli.Cluster) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.opened:
	case w.lastErr == nil:
		w.Note("waiting for %s to answer", strings.Join(p.Endpoints, ", "))
	default:
		w.Note("waiting for %s to answer: %s", strings.Join(p.Endpoints, ", "), cli.Sentence(w.lastErr))
	}
}

// checkStreamOpened returns an error if no stream was ever opened.
func (w *watcher) checkStreamOpened(p *cli.Cluster) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.opened {
		return nil
	}
	sentence, hint := "no stream was opened by "+strings.Join(p.Endpoints, ", "), cli.NoAnswerHint
	if w.lastErr != nil {
		sentence, hint = cli.Describe(w.lastErr)
	}
	return (&exit.Error{Code: exit.Unavailable, Hint: hint,
		Err: fmt.Errorf("nothing was watched: %s", sentence)}).Because(w.lastErr)
}

// checkListed returns an error if the watch has ended amid its initial keys.
func (w *watcher) checkListed() error {
	if !w.listing {
		return nil
	}
	return exit.Errorf(exit.Unavailable, "repeat it with a longer --timeout",
		"the watch has ended before all current keys were shown")
}

// follow watches span until ctx ends or --limit is reached. It prints each change, or runs program for it.
func (w *watcher) follow(ctx context.Context, p *cli.Cluster, span client.KeySpan, program []string) error {
	defer time.AfterFunc(noteAfter, func() { w.noteWaiting(p) }).Stop()
	seen := 0
	w.listing = w.initial
	for changes, err := range p.Watch(ctx, span, w.options(ctx)...) {
		switch {
		case ctx.Err() != nil:
			return cmp.Or(w.checkStreamOpened(p), w.checkListed()) // Ctrl-C and --timeout are the normal ways to stop
		case errors.Is(err, client.ErrCompacted):
			return w.errCompacted(err)
		case err != nil:
			return err
		}
		w.markOpened()
		if err := w.noteInitialKeys(changes, len(program) > 0); err != nil {
			return err
		}
		if w.IsJSON() && len(program) == 0 {
			if err := cli.WriteJSON(w.Out, changes, ""); err != nil {
				return err
			}
		}
		for _, e := range changes.Events {
			if err := w.handleEvent(ctx, changes, e, program); err != nil {
				return err
			}
		}
		if changes.Present == "" {
			seen += len(changes.Events)
		}
		// Check --limit only after a whole revision.
		if w.limit > 0 && seen >= w.limit {
			return nil
		}
	}
	return nil
}

func (w *watcher) errCompacted(err error) error {
	hint := "read the keys with paxosctl get -o json, then watch --from that revision + 1"
	if w.initial {
		hint = "watch fewer keys, or keep more history: --history-revisions and --history-bytes of the learners"
	}
	return (&exit.Error{Code: exit.NotFound, Hint: hint, Err: errors.New(cli.Sentence(err))}).Because(err)
}

// noteInitialKeys prints a note where the initial keys end, or begin again after a compaction. With a program,
// beginning again is an error, because the program would miss deletions.
func (w *watcher) noteInitialKeys(c client.Changes, hasProgram bool) error {
	switch {
	case c.Present == client.PresentEnd:
		w.Note("end of the keys at revision %d; watching, from revision %d on", c.Revision, c.Revision+1)
	case c.Present != client.PresentBegin:
	case w.sawInitial && hasProgram:
		return exit.Errorf(exit.NotFound, "start again, and discard the keys that the command received",
			"the history was compacted before the next change was delivered")
	case w.sawInitial:
		w.Note("the history was compacted before the next change was shown: all keys are shown again")
	}
	w.sawInitial = w.sawInitial || c.Present != ""
	w.listing = c.Present != "" && c.Present != client.PresentEnd
	return nil
}

// keyEnvironment returns the variables for a key. A variable cannot hold a zero byte.
func keyEnvironment(key string) []string {
	binary := "PAXOS_WATCH_KEY_BASE64=" + base64.StdEncoding.EncodeToString([]byte(key))
	if strings.Contains(key, "\x00") {
		key = ""
	}
	return []string{"PAXOS_WATCH_KEY=" + key, binary}
}

func (w *watcher) handleEvent(ctx context.Context, changes client.Changes, e client.KeyEvent, program []string) error {
	var err error
	revision, kind, width := changes.Revision, e.Type, len("delete")
	if w.initial {
		width = len("present")
	}
	if changes.Present != "" {
		revision, kind = e.Mod, "present"
	}
	switch {
	case len(program) > 0:
		environment := append(keyEnvironment(e.Key), "PAXOS_WATCH_TYPE="+e.Type,
			"PAXOS_WATCH_REVISION="+strconv.FormatUint(uint64(revision), 10))
		if changes.Present != "" {
			environment = append(environment, "PAXOS_WATCH_PRESENT=1")
		}
		return runProgram(ctx, w.Env, program, strings.NewReader(e.Text()), environment...)
	case w.IsJSON():
	case w.Format == "value":
		_, err = fmt.Fprintln(w.Out, w.Escape(e.Text()))
	case e.Type == "put":
		_, err = fmt.Fprintf(w.Out, "%-8d  %-*s  %s  %s\n", revision, width, kind, human.Cell(e.Key),
			cli.ShortValue(e.KV))
	default:
		_, err = fmt.Fprintf(w.Out, "%-8d  %-*s  %s\n", revision, width, kind, human.Cell(e.Key))
	}
	return err
}
