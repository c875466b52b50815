// Package markdown parses a page for the tests of the documentation: its prose, its fenced blocks, and its command
// lines with their example answers.
//
// It supports only the Markdown that this project's pages use. It runs nothing: test/docs runs the pages' commands on
// ten processes, and test/e2e those for Kubernetes.
package markdown

import (
	"regexp"
	"strings"
)

// Prose returns a page's lines, with the lines of fenced blocks made empty.
func Prose(lines []string) []string {
	list := make([]string, len(lines))
	fenced := false
	for i, line := range lines {
		if strings.HasPrefix(line, "```") {
			fenced = !fenced
			continue
		}
		if !fenced {
			list[i] = line
		}
	}
	return list
}

// Block is a fenced block of command lines, and the example answers to the last one.
type Block struct {
	Line     int // the line number of its first command, from 1
	Commands []string
	Examples []Example
	Output   string // from a text fence right below the block
}

// Example is an example response: an HTTP status and a body. JSON is set if the body's fence is marked json.
type Example struct {
	Status string
	JSON   bool
	Text   string
}

var statusLine = regexp.MustCompile("^`([1-5][0-9][0-9])`$")

// Blocks returns the ```sh blocks of a page. Examples may follow a block: each is a line with only a status, and then a
// fence with the answer.
func Blocks(lines []string) []Block {
	var list []Block
	for i := 0; i < len(lines); i++ {
		if lines[i] != "```sh" {
			if strings.HasPrefix(lines[i], "```") {
				_, i = Fence(lines, i)
			}
			continue
		}
		b := Block{Line: i + 2}
		var body []string
		body, i = Fence(lines, i)
		b.Commands = commands(body)
		if i+1 < len(lines) && lines[i+1] == "```text" {
			body, i = Fence(lines, i+1)
			b.Output = strings.Join(body, "\n")
		}
		for i+2 < len(lines) {
			status := statusLine.FindStringSubmatch(lines[i+1])
			if status == nil {
				break
			}
			kind := lines[i+2]
			body, i = Fence(lines, i+2)
			b.Examples = append(b.Examples, Example{status[1], kind == "```json", strings.Join(body, "\n")})
		}
		list = append(list, b)
	}
	return list
}

// Fence returns the body of the fenced block that begins at line i, and the index of its closing line.
func Fence(lines []string, i int) (body []string, end int) {
	for i++; i < len(lines) && lines[i] != "```"; i++ {
		body = append(body, lines[i])
	}
	return body, i
}

// commands joins lines that end in a backslash, and leaves out comments.
func commands(lines []string) []string {
	var list []string
	continued := ""
	for _, line := range lines {
		if rest, more := strings.CutSuffix(line, "\\"); more {
			continued += rest
			continue
		}
		line, continued = strings.TrimSpace(continued+line), ""
		if line != "" && !strings.HasPrefix(line, "#") {
			list = append(list, line)
		}
	}
	return list
}

// CommandsUnder returns the commands between a heading of a page and the next heading. If the page has that heading
// several times, name the heading of its task before it.
func CommandsUnder(page string, headings ...string) (commands []string) {
	section := page
	for _, heading := range headings {
		_, section, _ = strings.Cut(section, "# "+heading+"\n")
	}
	section, _, _ = strings.Cut(section, "\n##")
	for _, b := range Blocks(strings.Split(section, "\n")) {
		commands = append(commands, b.Commands...)
	}
	return commands
}
