package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"paxos/client"
	"paxos/internal/ctl/exit"
	"paxos/internal/plaintext"
)

// Printer writes results to standard output and notes to standard error.
type Printer struct {
	Streams
	Format string // the value of -o

	rewrite     func(string) string // adapts the command lines in a note; may be nil
	stopWarning func()              // cancels the warning of WarnIfSlow; may be nil
	effect      *effect             // nil until the command has changed something
}

// Print writes a result to stdout: as JSON, or as the rows that table gives.
func (pr *Printer) Print(v any, table func(row func(cells ...any))) error {
	if pr.Format == "json" {
		return pr.PrintJSON(v, "  ")
	}
	w := tabwriter.NewWriter(pr.Out, 0, 0, 2, ' ', 0)
	table(func(cells ...any) {
		texts := make([]string, len(cells))
		for i, c := range cells {
			texts[i] = fmt.Sprint(c)
		}
		fmt.Fprintln(w, strings.TrimRight(strings.Join(texts, "\t"), "\t"))
	})
	return w.Flush()
}

func (pr *Printer) PrintJSON(v any, indent string) error { return writeJSON(pr.Out, v, indent) }

// writeJSON writes one JSON text, with keys as REST shows them; nothing is escaped for the sake of HTML.
func writeJSON(to io.Writer, v any, indent string) error {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", indent)
	if lease, is := v.(client.Lease); is {
		v = lease.Shown()
	}
	if err := enc.Encode(v); err != nil {
		return err
	}
	_, err := to.Write(client.ShownJSON(b.Bytes()))
	return err
}

// Note writes a line for the person at the terminal to stderr.
func (pr *Printer) Note(format string, args ...any) {
	pr.Answered()
	pr.Tell(format, args...)
}

func (pr *Printer) Tell(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if pr.rewrite != nil {
		text = pr.rewrite(text)
	}
	fmt.Fprintln(pr.Err, text)
}

// Escape returns a user's value for standard output: as it is for a pipe or a file, and without escape codes for a
// terminal.
func (pr *Printer) Escape(value string) string {
	if IsTerminal(pr.Out) {
		return plaintext.Terminal(value)
	}
	return value
}

// effect is what a command has changed, for whoever cannot be told otherwise.
type effect struct {
	sentence string
	err      error // of the first write to standard output that failed since then
}

// effectWriter is standard output after something has changed.
type effectWriter struct {
	io.Writer
	effect *effect
}

// Write implements io.Writer.
func (r effectWriter) Write(b []byte) (int, error) {
	n, err := r.Writer.Write(b)
	if err != nil && r.effect.err == nil {
		r.effect.err = err
	}
	return n, err
}

// Changed notes what has taken effect. If its answer cannot be written, a full disk
// or a closed pipe being the reason, the failure says so: whoever takes it for one
// of the change would make the change twice.
func (pr *Printer) Changed(format string, args ...any) {
	if pr.effect == nil {
		pr.effect = &effect{}
		pr.Out = effectWriter{pr.Out, pr.effect}
		if _, process := pr.Streams.Err.(*os.File); process {
			// Otherwise a closed pipe ends the process before it can say anything.
			signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
		}
	}
	pr.effect.sentence = fmt.Sprintf(format, args...)
}

// CheckOutput is the error of a command whose change took effect and whose answer was
// not written; any other error stays.
func (pr *Printer) CheckOutput(err error) error {
	if pr.effect == nil || pr.effect.err == nil {
		return err
	}
	told := fmt.Errorf("it was done: %s; only the answer could not be written: %w", pr.effect.sentence, pr.effect.err)
	return (&exit.Error{Code: exit.Failure, Hint: "do not repeat it for that reason", Err: told}).Because(err)
}

// IsTerminal reports whether a stream is one where a person looks, or types.
func IsTerminal(stream any) bool {
	switch s := stream.(type) {
	case notifyingWriter:
		return IsTerminal(s.Writer)
	case effectWriter:
		return IsTerminal(s.Writer)
	}
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// OutputFlag adds -o; a command that says nothing gives tables or JSON.
func (pr *Printer) OutputFlag(cmd *cobra.Command, formats ...string) {
	if len(formats) == 0 {
		formats = []string{"table", "json"}
	}
	last := len(formats) - 1
	about := strings.Join(formats[:last], ", ") + " or " + formats[last]
	cmd.Flags().StringVarP(&pr.Format, "output", "o", "", about)
	// All commands share the value: the default is each command's own.
	cmd.Flags().Lookup("output").DefValue = formats[0]
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp))
	annotate(cmd, "formats", strings.Join(formats, ","))
}

// checkFormat settles what -o says.
func (pr *Printer) checkFormat(cmd *cobra.Command) error {
	flag := cmd.Flags().Lookup("output")
	if flag == nil {
		return nil
	}
	formats := strings.Split(cmd.Annotations["formats"], ",")
	if !flag.Changed {
		pr.Format = flag.DefValue
	}
	switch {
	case slices.Contains(formats, pr.Format):
		return nil
	case len(formats) == 2:
		return exit.Usagef("-o %q is neither %s nor %s", pr.Format, formats[0], formats[1])
	}
	return exit.Usagef("-o %q is none of %s", pr.Format, strings.Join(formats, ", "))
}

// SlowAfter is after how long who waits is told for what. Answers take milliseconds,
// and an election less than a second.
const SlowAfter = 2 * time.Second

// WarnIfSlow tells the person at the terminal that there is no answer yet,
// unless over is called before, or something was answered.
func (pr *Printer) WarnIfSlow() (over func()) {
	if pr.Format == "json" || pr.Format == "ndjson" {
		return func() {} // there, one line on stderr is a failure
	}
	answered, told := make(chan struct{}), make(chan struct{})
	pr.stopWarning = sync.OnceFunc(func() { close(answered); <-told })
	pr.Out = notifyingWriter{pr.Out, pr.stopWarning}
	go func() {
		defer close(told)
		select {
		case <-answered:
		case <-time.After(SlowAfter):
			pr.Tell("no answer yet; trying until --timeout. What is missing: paxosctl explain")
		}
	}()
	return pr.stopWarning
}

// Answered is called when something was heard of the cluster, and more is asked.
func (pr *Printer) Answered() {
	if pr.stopWarning != nil {
		pr.stopWarning()
	}
}

// notifyingWriter is the output of a command that waits: with its first word it was heard.
type notifyingWriter struct {
	io.Writer
	heard func()
}

func (t notifyingWriter) Write(b []byte) (int, error) {
	t.heard()
	return t.Writer.Write(b)
}
