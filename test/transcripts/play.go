package transcripts

import "strings"

// Failure is an error in a transcript, with the script's line at which it appeared.
type Failure struct {
	Line int
	Text string
}

// Play runs a transcript's script, and returns the transcript with the resulting conversation. Lines that begin with
// two spaces are conversation: Play ignores and regenerates them.
func Play(transcript string) (string, []Failure) {
	runner := NewRunner()
	var out strings.Builder
	var failures []Failure
	lines := strings.Split(strings.TrimRight(transcript, "\n"), "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, "  ") {
			continue
		}
		out.WriteString(line + "\n")
		command := strings.TrimSpace(line)
		if command == "" || strings.HasPrefix(command, "#") {
			continue
		}
		err := runner.Execute(command)
		for _, line := range runner.lines {
			out.WriteString(line + "\n")
		}
		runner.lines = nil
		if err != nil {
			failures = append(failures, Failure{i + 1, err.Error()})
		}
		for _, o := range runner.takeViolations() {
			failures = append(failures, Failure{i + 1, "broken invariant: " + o})
		}
	}
	return out.String(), failures
}
