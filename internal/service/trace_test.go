package service_test

import (
	"bufio"
	"bytes"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"paxos/test/support/testutil"
)

// A line of strace has the process, the time, and either a call or the rest of a call that another thread's call
// interrupted. A call's line appears where the call began, and its rest where it ended.
var (
	callLine = regexp.MustCompile(`^(\d+) +[\d.]+ (\w+)\((\d+)<([^>]*)>(.*)$`)
	restLine = regexp.MustCompile(`^(\d+) +[\d.]+ <\.\.\. (\w+) resumed>(.*)$`)
	okResult = regexp.MustCompile(`\) = \d+$`)
)

// parseTrace parses the output of strace into the journal's writes and syncs, and the answers on sockets. checkOrder
// then verifies that each answer follows the sync of what it reports.
func parseTrace(text []byte) ([]ioEvent, error) {
	var events []ioEvent
	open := map[string]int{} // the index of each unfinished event, by process and call
	lines := bufio.NewScanner(bytes.NewReader(text))
	lines.Buffer(nil, 16<<20)
	for at := 1; lines.Scan(); at++ {
		line := lines.Text()
		if m := restLine.FindStringSubmatch(line); m != nil {
			if i, ok := open[m[1]+m[2]]; ok && okResult.MatchString(m[3]) {
				events[i].ended = at
			}
			delete(open, m[1]+m[2])
			continue
		}
		m := callLine.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		d, err := parseCall(m[2], m[4], m[5])
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", at, err)
		}
		if d.kind == "" {
			continue
		}
		d.began, d.ended = at, never
		switch {
		case strings.HasSuffix(line, "<unfinished ...>"):
			open[m[1]+m[2]] = len(events)
		case okResult.MatchString(line):
			d.ended = at
		}
		events = append(events, d)
	}
	return events, lines.Err()
}

func parseCall(name, file, rest string) (d ioEvent, err error) {
	journal := strings.HasSuffix(file, ".wal")
	switch {
	case journal && (name == "fdatasync" || name == "fsync"):
		return ioEvent{kind: syncEvent, file: file}, nil
	case name == "fdatasync" || name == "fsync":
		return ioEvent{}, nil
	}
	data, err := parseCString(rest)
	if err != nil {
		return ioEvent{}, fmt.Errorf("%s: %w", name, err)
	}
	switch {
	case journal && name == "pwrite64":
		return ioEvent{kind: writeEvent, file: file, data: stripSectorTags(data)}, nil
	case strings.HasPrefix(file, "socket:"):
		return ioEvent{kind: answerEvent, marks: marksOfHTTP(data)}, nil
	}
	return ioEvent{}, nil
}

// parseCString decodes the C string literal in a call's arguments.
func parseCString(args string) ([]byte, error) {
	_, s, ok := strings.Cut(args, `"`)
	var b []byte
	for ok && s != "" {
		c := s[0]
		s = s[1:]
		switch c {
		case '"':
			if strings.HasPrefix(s, "...") {
				return nil, fmt.Errorf("the trace cuts what was written after %d bytes", len(b))
			}
			return b, nil
		case '\\':
			n := 1
			if i := strings.IndexByte("nrtvfae", s[0]); i >= 0 {
				b = append(b, "\n\r\t\v\f\a\x1b"[i])
			} else if s[0] >= '0' && s[0] <= '7' {
				for n < 3 && s[n] >= '0' && s[n] <= '7' {
					n++
				}
				v, _ := strconv.ParseUint(s[:n], 8, 8)
				b = append(b, byte(v))
			} else {
				b = append(b, s[0])
			}
			s = s[n:]
		default:
			b = append(b, c)
		}
	}
	return nil, fmt.Errorf("no whole string in %.80q", args)
}

// sendMarkedRequests sends some requests one at a time, and then more requests concurrently. Each has a unique string,
// its mark, that appears in the answer and in the journal.
func sendMarkedRequests(t *testing.T, address string, sequential, concurrent int) {
	t.Helper()
	ask := func(i int) error {
		code, b, err := postMarkedRequest(address, i)
		if err == nil && code != http.StatusOK && code != http.StatusConflict {
			err = fmt.Errorf("request %d:  %d: %s", i, code, b)
		}
		return err
	}
	for i := range sequential {
		testutil.Must(t, ask(i+1))
	}
	var group errgroup.Group
	group.SetLimit(8)
	for i := range concurrent {
		group.Go(func() error { return ask(sequential + i + 1) })
	}
	testutil.Must(t, group.Wait())
}

func TestTracesAreReadInTheOrderOfTheirCalls(t *testing.T) {
	const (
		write  = `7 1.1 pwrite64(5</d/0000000000000001.wal>, "tagtag\0008mark-00001\1\0", 24, 512) = 24`
		begin  = `7 1.2 fdatasync(5</d/0000000000000001.wal> <unfinished ...>`
		other  = `8 1.3 write(6<socket:[99]>, "HTTP/1.1 200 OK\r\n\r\n{}", 21) = 21`
		end    = `7 1.4 <... fdatasync resumed>) = 0`
		failed = `7 1.4 <... fdatasync resumed>) = -1 EIO (Input/output error)`
		answer = `8 1.5 write(6<socket:[99]>, "HTTP/1.1 200 OK\r\nA: b\r\n\r\n{\"message\":\"promise\",` +
			`\"ballot\":{\"number\":\"1\",\"proposer\":\"mark-00001\",\"start\":\"0000000000000001\"}}\n", 150 <unfinished ...>`
	)
	for name, c := range map[string]struct {
		lines []string
		good  bool
	}{
		"the correct order":          {[]string{write, begin, other, end, answer}, true},
		"the answer during the sync": {[]string{write, begin, answer, end, other}, false},
		"the sync failed":            {[]string{write, begin, other, failed, answer}, false},
		"the write after the sync":   {[]string{begin, end, write, answer}, false},
		"no sync":                    {[]string{write, answer}, false},
		"the sync of another file":   {[]string{write, strings.ReplaceAll(begin, ".wal", ".tmp"), end, answer}, false},
	} {
		events, err := parseTrace([]byte(strings.Join(c.lines, "\n") + "\n"))
		testutil.Must(t, err)
		checked, err := checkOrder(events)
		if checked != 1 || (err == nil) != c.good {
			t.Errorf("%s: checkOrder = %d, %v; want 1 and success = %v", name, checked, err, c.good)
		}
	}
}
