package config

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"paxos/internal/base/human"
)

// Input is the text of one setting, as a flag or a variable gave it.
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

// Value returns the text without what surrounds it. Only a variable can have a comment.
func (in Input) Value() string {
	if strings.HasPrefix(in.Source, "--") {
		return Trim(in.Text)
	}
	return trimVariable(in.Text)
}

// path returns Value, with the home directory for a leading ~, which no shell expands in an env file.
func (in Input) path() string {
	value := in.Value()
	if home, err := os.UserHomeDir(); err == nil && strings.HasPrefix(value, "~/") {
		return filepath.Join(home, value[1:])
	}
	return value
}

// File returns the name of a file. The exact text wins if only that file exists.
func (in Input) File() string {
	if meant := in.path(); exists(meant) || !exists(in.Text) {
		return meant
	}
	return in.Text
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// Directory returns the name of a data directory, and a warning or "". Older releases took the text as it came, so a
// store may be in a directory whose name ends with a CR. Directory never returns an empty directory beside such a
// store, and does not choose between two stores.
func (in Input) Directory() (dir, warning string, err error) {
	meant := in.path()
	switch literal := in.Text != meant && hasData(in.Text); {
	case literal && hasData(meant):
		return "", "", fmt.Errorf("%s: both %q and %q have data, and neither was changed: give the directory that "+
			"you want a plain name, and set %s to exactly that name", in.Source, in.Text, meant, in.Source)
	case literal:
		return in.Text, fmt.Sprintf("%s: using %q, because the data is there and not in %q; rename the directory "+
			"while nothing runs in it", in.Source, in.Text, meant), nil
	case meant == "" || hasData(meant):
		return meant, "", nil
	case strings.HasPrefix(meant, "$"):
		return "", "", fmt.Errorf("%s: %q begins with a variable that nothing has expanded: write the path in full",
			in.Source, meant)
	case in.Value() != Trim(in.Text):
		return "", "", fmt.Errorf("%s: %q may end with a comment: put the comment on its own line, or use the flag "+
			"for a name with #", in.Source, in.Text)
	}
	if twin := misnamedTwin(meant); twin != "" {
		return "", "", fmt.Errorf("%s: %q has no data, but %q has; nothing was changed: to use that data, "+
			"run mv %s/* %s, after creating that directory if it is missing",
			in.Source, meant, twin, human.Quote(twin), human.Quote(meant+"/"))
	}
	return meant, "", nil
}

// hasData reports whether dir has more than a new volume or home directory has. A store in dir/CR, which is where
// "dir/" with a CR led, does not count as data of dir.
func hasData(dir string) bool {
	entries, _ := os.ReadDir(dir) // the node reports a directory that it cannot read
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		return e.Name() != "lost+found" && !strings.HasPrefix(e.Name(), ".") && Trim(e.Name()) != ""
	})
}

// misnamedTwin returns a directory with data whose name differs from dir only by what trimVariable removes, or "".
func misnamedTwin(dir string) string {
	twins := []string{`"` + dir + `"`, "'" + dir + "'", " " + dir, filepath.Join(dir, "\r")}
	parent, name := filepath.Split(filepath.Clean(dir))
	siblings, _ := os.ReadDir(filepath.Clean(parent))
	for _, e := range siblings {
		if trimVariable(e.Name()) == name {
			twins = append(twins, parent+e.Name())
		}
	}
	if i := slices.IndexFunc(twins, hasData); i >= 0 {
		return twins[i]
	}
	return ""
}
