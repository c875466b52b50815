package config

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"paxos/internal/base/human"
)

// Input is the raw text of one setting, from a flag or an environment variable.
type Input struct {
	Source string // the flag with its dashes, or the variable
	Text   string
}

// InputOf returns the flag's text if the flag was given, and else that of its variable.
func InputOf(flag, text string, given bool) Input {
	if given {
		return Input{"--" + flag, text}
	}
	return Input{EnvName(flag), os.Getenv(EnvName(flag))}
}

// Value returns the text without surrounding blanks and quotes. For a variable, it also removes a trailing comment.
func (in Input) Value() string {
	if strings.HasPrefix(in.Source, "--") {
		return Trim(in.Text)
	}
	return trimVariable(in.Text)
}

// path returns Value with a leading ~ replaced by the home directory, because no shell expands it in an env file.
func (in Input) path() string {
	value := in.Value()
	if home, err := os.UserHomeDir(); err == nil && strings.HasPrefix(value, "~/") {
		return filepath.Join(home, value[1:])
	}
	return value
}

// File returns the cleaned text as a file name. It returns the raw text if only a file with that exact name exists.
func (in Input) File() string {
	if cleaned := in.path(); exists(cleaned) || !exists(in.Text) {
		return cleaned
	}
	return in.Text
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// Directory returns the name of a data directory, which is always the cleaned text. Older releases used the raw text,
// so data may be in a directory whose name has quotes or ends with a carriage return. Directory refuses to pass over
// such data. It also refuses a directory without data whose name looks mistyped.
func (in Input) Directory() (string, error) {
	cleaned := in.path()
	switch literal := in.Text != cleaned && hasData(in.Text); {
	case literal && hasData(cleaned):
		return "", fmt.Errorf("%s: both %q and %q have data, and neither was changed: give the directory that "+
			"you want a plain name, and set %s to exactly that name", in.Source, in.Text, cleaned, in.Source)
	case literal:
		return "", in.misnamedError(in.Text)
	case cleaned == "" || hasData(cleaned):
		return cleaned, nil
	case strings.HasPrefix(cleaned, "$"):
		return "", fmt.Errorf("%s: %q begins with a variable that nothing has expanded: write the path in full",
			in.Source, cleaned)
	case in.Value() != Trim(in.Text):
		return "", fmt.Errorf("%s: %q may end with a comment: put the comment on its own line, or use the flag "+
			"for a name with #", in.Source, in.Text)
	}
	if misnamed := findMisnamedDir(cleaned); misnamed != "" {
		return "", in.misnamedError(misnamed)
	}
	return cleaned, nil
}

// misnamedError says how to move the data from the directory misnamed to the one that the setting names.
func (in Input) misnamedError(misnamed string) error {
	dir := human.Quote(in.path())
	return fmt.Errorf("%s: %q has no data, but %q has; nothing was changed: while nothing runs there, "+
		"run mkdir -p %s && mv %s/* %[4]s", in.Source, in.path(), misnamed, dir, human.Quote(misnamed))
}

// hasData reports whether dir holds more than a new volume or home directory does. It ignores a subdirectory whose name
// is only a carriage return, which older releases created for the raw text "dir/\r".
func hasData(dir string) bool {
	entries, _ := os.ReadDir(dir) // the node reports a directory that it cannot read
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		return e.Name() != "lost+found" && !strings.HasPrefix(e.Name(), ".") && Trim(e.Name()) != ""
	})
}

// findMisnamedDir returns a directory with data whose name differs from dir only in blanks, quotes or a trailing
// comment, or "".
func findMisnamedDir(dir string) string {
	candidates := []string{`"` + dir + `"`, "'" + dir + "'", " " + dir, filepath.Join(dir, "\r")}
	parent, name := filepath.Split(filepath.Clean(dir))
	siblings, _ := os.ReadDir(filepath.Clean(parent))
	for _, e := range siblings {
		if trimVariable(e.Name()) == name {
			candidates = append(candidates, parent+e.Name())
		}
	}
	if i := slices.IndexFunc(candidates, hasData); i >= 0 {
		return candidates[i]
	}
	return ""
}
