package transfer

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/newfile"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/keyfile"
)

// exportMode lets only the owner read an export, because values may be secrets.
const exportMode = 0o600

// createExport creates an export's file. Without overwrite, it replaces only an export or an empty file.
func createExport(path string, overwrite bool) (*newfile.File, error) {
	old, err := os.Stat(path)
	replaces := err == nil && old.Mode().IsRegular()
	if replaces && old.Size() > 0 && !overwrite && !isExport(path) {
		const hint = "nothing was written; name another file, or use --overwrite"
		if _, err := cli.BackupHeader(path); err == nil {
			return nil, exit.Errorf(exit.Conflict, hint, "%s is a backup", human.Cell(path))
		}
		return nil, exit.Errorf(exit.Conflict, hint, "%s already exists, and is not an export", human.Cell(path))
	}
	file, err := newfile.Create(path, exportMode)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("there is no directory %s", human.Cell(filepath.Dir(path)))
	}
	if err != nil {
		return nil, exit.Errorf(exit.Usage, "nothing was written", "%w", err)
	}
	if replaces { // Create has copied the mode of the old file
		if err := file.Chmod(exportMode); err != nil {
			return nil, file.Finish(err)
		}
	}
	return file, nil
}

func isExport(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	return keyfile.LooksLikeExport(file)
}

// hasKeys reports whether path is a regular file that may hold a key. In doubt it reports true.
func hasKeys(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return false
	}
	file, err := os.Open(path)
	if err != nil {
		return true
	}
	defer func() { _ = file.Close() }()
	keys, err := keyfile.NewReader(file, "")
	if err == nil {
		_, err = keys.Next()
	}
	return !errors.Is(err, io.EOF)
}
