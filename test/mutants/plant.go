package mutants

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// source returns a file of the repository at root, with the mutant's edits.
func (m Mutant) source(root, path string) (string, error) {
	content, err := os.ReadFile(filepath.Join(root, path))
	text := string(content)
	for _, e := range m.edits {
		if err == nil && e.file == path {
			text, err = e.apply(text)
		}
	}
	if err != nil {
		return "", fmt.Errorf("%s does not apply: %w", m.Name, err)
	}
	return text, nil
}

// Plant writes the edited files into dir, and returns the file for go build -overlay that puts them in place.
func (m Mutant) Plant(root, dir string) (overlay string, err error) {
	replace := map[string]string{}
	for _, path := range m.Files {
		text, err := m.source(root, path)
		if err != nil {
			return "", err
		}
		copied := filepath.Join(dir, path)
		if err := os.MkdirAll(filepath.Dir(copied), 0o755); err != nil {
			return "", err
		}
		if err := os.WriteFile(copied, []byte(text), 0o644); err != nil {
			return "", err
		}
		replace[filepath.Join(root, path)] = copied
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay = filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, text, 0o644)
}

// Build builds a program of the repository at root into the file output. overlay is the file for -overlay, or "".
func Build(ctx context.Context, root, overlay, program, output string) error {
	args := []string{"build", "-o", output}
	if overlay != "" {
		args = append(args, "-overlay", overlay)
	}
	build := exec.CommandContext(ctx, "go", append(args, program)...)
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("%s does not build: %w\n%s", program, err, bytes.TrimSpace(out))
	}
	return nil
}

// Root finds the top of the repository from a directory within.
func Root(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			if _, err := os.Stat(filepath.Join(dir, "test", "mutants")); err == nil {
				return dir, nil
			}
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return "", fmt.Errorf("the directory is not inside this program's repository")
		}
		dir = parent
	}
}
