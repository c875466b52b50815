package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/paxos"
)

// ReservedPrefixes begin the keys that only the store writes.
var ReservedPrefixes = []string{"elections/", "locks/", "values/"}

// StoreFlags adds the flags of the store's commands. timeoutUsage is the help text of --timeout.
func (env *Env) StoreFlags(cmd *cobra.Command, timeoutUsage string, formats ...string) {
	env.RemoteFlags(cmd, formats...)
	cmd.Flags().Lookup("timeout").Usage = timeoutUsage
	if timeoutUsage == RetryUsage {
		annotate(cmd, "tries", "until --timeout")
	}
	cmd.Flags().SetNormalizeFunc(normalizeFlag)
}

// RetryUsage is the help text of --timeout for commands that retry until it ends.
const RetryUsage = "how long to keep trying, such as 500ms or 1m (default 10s)"

// ConsistencyFlags holds the flags that select a read's consistency.
type ConsistencyFlags struct {
	name   string
	maxAge time.Duration
	token  string
}

func (f *ConsistencyFlags) AddFlags(env *Env, cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.name, "consistency", "linearizable", "linearizable, session, bounded or stale")
	cmd.Flags().DurationVar(&f.maxAge, "max-age", 0, "with bounded: maximum age, such as 500ms")
	cmd.Flags().StringVar(&f.token, "session-token", "", "with session: session_token of an earlier JSON answer")
	env.CompleteFlag(cmd, "consistency", OneOf("linearizable", "session", "bounded", "stale"))
}

// Option returns the consistency that the flags name.
func (f *ConsistencyFlags) Option() (zero client.Consistency, _ error) {
	if f.token != "" {
		if f.name != "session" {
			return zero, exit.Usagef("--session-token requires --consistency session")
		}
		return client.SessionAfter(f.token), nil
	}
	if f.name == "session" {
		return zero, exit.Usagef("--consistency session needs --session-token")
	}
	l, err := client.ParseConsistency(cmp.Or(etcdLevels[f.name], f.name), f.maxAge)
	if err != nil {
		return zero, exit.Usagef("--consistency, --max-age: %w", err)
	}
	return l, nil
}

// WarnIfNotCaughtUp prints a note if an answer comes from a learner that has not caught up since its start.
func (pr *Printer) WarnIfNotCaughtUp(f client.Freshness) {
	if f.NotCaughtUp {
		pr.Note("%s has not caught up since its start, so any number of writes may be missing", f.Learner)
	}
}

// WriteError adds a hint to the error of a write: how to resolve an unknown outcome, or the key's current value if a
// condition has failed.
func (env *Env) WriteError(err error) error {
	name := client.KeyOf(err)
	if name != "" {
		name = KeyArgs(name)
	}
	return withCurrentValue(env.WithOutcomeHint(err, name))
}

const maxShownRunes = 100

// ShortValue returns a value, shortened for a table.
func ShortValue(k client.KV) string {
	text, runes := k.Text(), 0
	for i := range text {
		if runes++; runes > maxShownRunes {
			if text = text[:i]; !utf8.ValidString(text) {
				text = string([]rune(text)) // U+FFFD for each invalid byte is shorter than its escape
			}
			return human.Cell(text) + "…"
		}
	}
	return human.Cell(text)
}

// CommandName identifies a write: by its idempotency key, or by a session and a sequence number.
type CommandName struct {
	key      string
	session  paxos.SessionID
	sequence paxos.Sequence
}

// ParseCommand parses SESSION/SEQUENCE. Any other text is an idempotency key, and so is every text if isKey is set.
func ParseCommand(text string, isKey bool) CommandName {
	session, sequence, ok := strings.Cut(text, "/")
	ok = ok && !isKey
	var c CommandName
	n, err := paxos.ParseUint(sequence)
	if ok && err == nil && c.session.UnmarshalText([]byte(session)) == nil {
		c.sequence = paxos.Sequence(n)
		return c
	}
	return CommandName{key: text}
}

// Outcome asks the cluster whether the write was applied.
func (c CommandName) Outcome(ctx context.Context, p *Cluster) (client.Outcome, error) {
	if c.key != "" {
		return p.Outcome(ctx, c.key)
	}
	return p.OutcomeOf(ctx, c.session, c.sequence)
}

// Burn cancels the write, unless it has been applied.
func (c CommandName) Burn(ctx context.Context, p *Cluster) (client.Outcome, error) {
	if c.key != "" {
		return p.Burn(ctx, c.key)
	}
	return p.BurnOf(ctx, c.session, c.sequence)
}

// KeyArgs returns an idempotency key as shell arguments for paxosctl outcome and paxosctl burn.
func KeyArgs(key string) string {
	words := human.Quote(key)
	if strings.HasPrefix(key, "-") {
		words = "-- " + words
	}
	if ParseCommand(key, false).key == "" {
		words = "--key " + words
	}
	return words
}

// WithOutcomeHint adds a hint on how to resolve an unknown outcome. name identifies the command, and may be "".
func (env *Env) WithOutcomeHint(err error, name string) error {
	if !errors.Is(err, client.ErrUnknown) {
		return err
	}
	if p, ok := errors.AsType[*client.Problem](err); ok && name == "" && p.Session != nil && p.Sequence != nil {
		name = fmt.Sprintf("%v/%d", *p.Session, *p.Sequence)
	}
	sentence := Sentence(err)
	if name == "" {
		return (&exit.Error{Code: exit.Unknown, Hint: "look for the value with paxosctl read; next time use --key, " +
			"which makes a send safe to repeat", Err: errors.New(sentence)}).Because(err)
	}
	hint := fmt.Sprintf("paxosctl outcome %s shows the outcome; paxosctl burn %s cancels the command if it is not "+
		"yet applied", name, name)
	return (&exit.Error{Code: exit.Unknown, Hint: hint, Err: errors.New(sentence)}).Because(err)
}

// SpanFlags holds the flags that extend the argument KEY to a range of keys.
type SpanFlags struct {
	prefix  bool
	End     string
	fromKey bool
}

// unboundedEnd, as the end of a range, means that the range is unbounded.
const unboundedEnd = "\x00"

func (s *SpanFlags) AddFlags(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&s.prefix, "prefix", false, "all keys that begin with KEY")
	cmd.Flags().StringVar(&s.End, "end", "", "all keys from KEY up to (not including) this one")
	cmd.Flags().BoolVar(&s.fromKey, "from-key", false, "all keys from KEY on")
	Exclusive(cmd, "prefix", "end", "from-key")
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 2 && cmd.ArgsLenAtDash() < 0 {
			return exit.Errorf(exit.Usage, fmt.Sprintf("to select the keys from %s up to %s, run: %s --end %s %s",
				human.Quote(args[0]), human.Quote(args[1]),
				cmd.CommandPath(), human.Quote(args[1]), human.Quote(args[0])),
				"%s: %q is not expected", cmd.CommandPath(), args[1])
		}
		return ExactArgs("KEY")(cmd, args)
	}
}

// IsRange reports whether the flags select a range instead of one key.
func (s *SpanFlags) IsRange() bool { return s.prefix || s.End != "" || s.fromKey }

// Span returns the keys that the flags select for the argument key.
func (s *SpanFlags) Span(key string) client.KeySpan {
	if s.fromKey {
		return client.KeySpan{Key: key, End: unboundedEnd}
	}
	return client.KeySpan{Key: key, Prefix: s.prefix, End: s.End}
}

// withCurrentValue adds the key's current value to a failed condition.
func withCurrentValue(err error) error {
	var p *client.Problem
	if !errors.As(err, &p) || !errors.Is(err, client.ErrConflict) || p.Current == nil && p.Kind() != "condition-failed" {
		return err
	}
	hint := "nothing was changed; the key does not exist, or the lock in --fence is not held with that token"
	if p.Current != nil {
		hint = fmt.Sprintf("nothing was changed; it is %s, at revision %d", ShortValue(*p.Current), p.Current.Mod)
	}
	return (&exit.Error{Code: exit.Conflict, Hint: hint, Err: errors.New(Sentence(err))}).Because(err)
}
