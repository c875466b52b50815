package cli

import (
	"bufio"
	"bytes"
	"cmp"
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

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	jsonv1 "github.com/go-json-experiment/json/v1"
	"github.com/spf13/cobra"
	"golang.org/x/term"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/plaintext"
)

// Printer writes results to standard output and notes to standard error.
type Printer struct {
	Streams
	Format    string // the value of -o
	Completes bool   // the output is for a shell that completes a command line

	rewrite     func(string) string // adapts the command lines in a note; may be nil
	stopWarning func()              // cancels the warning of WarnIfSlow; may be nil
	change      *changeRecord       // nil until the command has changed something
}

// IsJSON reports whether the output is for a program. Standard error then carries only failures and warnings. Most
// commands leave that test to the methods below.
func (pr *Printer) IsJSON() bool { return pr.Format == "json" || pr.Format == "ndjson" }

// Print writes a result as JSON, or as the rows of table.
func (pr *Printer) Print(v any, table func(row func(cells ...any))) error {
	return pr.PrintWith(v, func() error { return pr.PrintTable(table) })
}

// PrintWith writes a result as JSON, or calls text, which writes it for people.
func (pr *Printer) PrintWith(v any, text func() error) error {
	if pr.IsJSON() {
		return WriteJSON(pr.Out, v, "  ")
	}
	return text()
}

// PrintLine writes a result on one line: as JSON, or as the given text. It suits a stream of results.
func (pr *Printer) PrintLine(v any, format string, args ...any) error {
	if pr.IsJSON() {
		return WriteJSON(pr.Out, v, "")
	}
	_, err := fmt.Fprintf(pr.Out, format+"\n", args...)
	return err
}

// PrintTable writes the rows of table in columns.
func (pr *Printer) PrintTable(table func(row func(cells ...any))) error {
	out := bufio.NewWriter(pr.Out) // tabwriter writes each cell and each gap by itself
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	var line []byte
	table(func(cells ...any) {
		line = line[:0]
		for _, c := range cells {
			line = append(fmt.Append(line, c), '\t')
		}
		line = append(bytes.TrimRight(line, "\t"), '\n')
		_, _ = w.Write(line) // out keeps the error for Flush
	})
	return cmp.Or(w.Flush(), out.Flush())
}

// WriteJSON writes v with keys as REST shows them, and without HTML escapes.
func WriteJSON(to io.Writer, v any, indent string) error {
	options := []json.Options{jsonv1.DefaultOptionsV1(), jsontext.EscapeForHTML(false)}
	if indent != "" {
		options = append(options, jsontext.WithIndent(indent))
	}
	if lease, ok := v.(client.Lease); ok {
		v = lease.Shown()
	}
	var text bytes.Buffer // it doubles, so a long list is copied less often than in json.Marshal
	if err := json.MarshalWrite(&text, v, options...); err != nil {
		return err
	}
	text.WriteByte('\n')
	_, err := to.Write(client.ShownJSON(text.Bytes()))
	return err
}

// Note writes a line to standard error, and cancels WarnIfSlow.
func (pr *Printer) Note(format string, args ...any) {
	pr.CancelSlowWarning()
	pr.Warn(format, args...)
}

// Inform is Note for a remark that only people need. With JSON it writes nothing.
func (pr *Printer) Inform(format string, args ...any) {
	if !pr.IsJSON() {
		pr.Note(format, args...)
	}
}

// Warn writes a line to standard error. Unlike Note, it does not cancel WarnIfSlow.
func (pr *Printer) Warn(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if pr.rewrite != nil {
		text = pr.rewrite(text)
	}
	fmt.Fprintln(pr.Err, text)
}

// Escape makes control characters in a value visible, if standard output is a terminal.
func (pr *Printer) Escape(value string) string {
	if IsTerminal(pr.Out) {
		return plaintext.Terminal(value)
	}
	return value
}

// changeRecord describes a change that the command has made to the cluster.
type changeRecord struct {
	sentence string
	err      error // the first error of standard output since the change
}

// changeOutputWriter records the first error of standard output after a change.
type changeOutputWriter struct {
	io.Writer
	change *changeRecord
}

func (r changeOutputWriter) Write(b []byte) (int, error) {
	n, err := r.Writer.Write(b)
	if err != nil && r.change.err == nil {
		r.change.err = err
	}
	return n, err
}

// RecordChange records that the command has changed the cluster. If the result then cannot be written, the error says
// that the change was made, so that the user does not repeat the command.
func (pr *Printer) RecordChange(format string, args ...any) {
	if pr.change == nil {
		pr.change = &changeRecord{}
		pr.Out = changeOutputWriter{pr.Out, pr.change}
		if _, isFile := pr.Streams.Err.(*os.File); isFile {
			// Otherwise a closed pipe ends the process before it can report the change.
			signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
		}
	}
	pr.change.sentence = fmt.Sprintf(format, args...)
}

// CheckOutput returns err, unless a change was made and its result could not be written.
func (pr *Printer) CheckOutput(err error) error {
	if pr.change == nil || pr.change.err == nil {
		return err
	}
	outputErr := fmt.Errorf("it was done: %s; only the answer could not be written: %w", pr.change.sentence,
		pr.change.err)
	return (&exit.Error{Code: exit.Failure, Hint: "do not repeat the command", Err: outputErr}).Because(err)
}

// IsTerminal reports whether a stream is a terminal.
func IsTerminal(stream any) bool {
	switch s := stream.(type) {
	case notifyingWriter:
		return IsTerminal(s.Writer)
	case changeOutputWriter:
		return IsTerminal(s.Writer)
	}
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// OutputFlag adds -o. The first format is the default; without formats they are table and json.
func (pr *Printer) OutputFlag(cmd *cobra.Command, formats ...string) {
	if len(formats) == 0 {
		formats = []string{"table", "json"}
	}
	last := len(formats) - 1
	usage := strings.Join(formats[:last], ", ") + " or " + formats[last]
	cmd.Flags().StringVarP(&pr.Format, "output", "o", "", usage)
	// All commands share pr.Format, so resolveFormat applies each command's own default.
	cmd.Flags().Lookup("output").DefValue = formats[0]
	pr.CompleteFlag(cmd, "output", OneOf(formats...))
	annotate(cmd, "formats", strings.Join(formats, ","))
}

func (pr *Printer) resolveFormat(cmd *cobra.Command) error {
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
	return exit.Usagef("-o %q is not one of %s", pr.Format, strings.Join(formats, ", "))
}

// SlowAfter is how long a user waits before getting a note. Answers take milliseconds, and an election under a second.
const SlowAfter = 2 * time.Second

// WarnIfSlow prints a note after SlowAfter, unless an answer arrives or stop is called first.
func (pr *Printer) WarnIfSlow() (stop func()) {
	if pr.IsJSON() {
		return func() {}
	}
	answered, finished := make(chan struct{}), make(chan struct{})
	pr.stopWarning = sync.OnceFunc(func() { close(answered); <-finished })
	pr.Out = notifyingWriter{pr.Out, pr.stopWarning}
	go func() {
		defer close(finished)
		select {
		case <-answered:
		case <-time.After(SlowAfter):
			pr.Warn("no answer yet; trying until --timeout. What is missing: paxosctl explain")
		}
	}()
	return pr.stopWarning
}

// CancelSlowWarning cancels WarnIfSlow.
func (pr *Printer) CancelSlowWarning() {
	if pr.stopWarning != nil {
		pr.stopWarning()
	}
}

// notifyingWriter calls onWrite before each write.
type notifyingWriter struct {
	io.Writer
	onWrite func()
}

func (t notifyingWriter) Write(b []byte) (int, error) {
	t.onWrite()
	return t.Writer.Write(b)
}
