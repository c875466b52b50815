package auditlog

import (
	"io"
	"os"
)

// Open opens a file for appending, or standard output if the path is "-". When the file is moved or deleted, as
// logrotate does, the next write creates a new file.
func Open(path string) (io.WriteCloser, error) {
	if path == "-" {
		return standardOutput{os.Stdout}, nil
	}
	f := &reopeningFile{path: path}
	return f, f.open()
}

type standardOutput struct{ io.Writer }

// Close implements io.Closer.
func (standardOutput) Close() error { return nil }

// reopeningFile is a file that is opened again if its path no longer leads to it.
type reopeningFile struct {
	*os.File
	path string
	info os.FileInfo
}

func (f *reopeningFile) open() error {
	next, err := os.OpenFile(f.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	if f.File != nil {
		_ = f.File.Close() // each write has reported its own error
	}
	f.File = next
	f.info, err = next.Stat()
	return err
}

// Write implements io.Writer.
func (f *reopeningFile) Write(b []byte) (int, error) {
	if now, err := os.Stat(f.path); err != nil || !os.SameFile(now, f.info) {
		if err := f.open(); err != nil {
			return 0, err
		}
	}
	return f.File.Write(b)
}
