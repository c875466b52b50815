package cli

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/disk/snapshot"
)

// Interruptible returns a reader whose Read ends with ctx. It reads ahead, so r must not be used afterwards.
func Interruptible(ctx context.Context, r io.Reader) io.Reader {
	out, in := io.Pipe()
	go func() {
		_, err := io.Copy(in, r)
		_ = in.CloseWithError(err)
	}()
	context.AfterFunc(ctx, func() { _ = out.CloseWithError(context.Cause(ctx)) })
	return out
}

// BackupHeader returns a backup's header, which is zero for an empty file.
func BackupHeader(path string) (snapshot.Header, error) {
	file, err := os.Open(path)
	if err != nil {
		return snapshot.Header{}, err
	}
	defer func() { _ = file.Close() }()
	if info, err := file.Stat(); err == nil && info.Size() == 0 {
		return snapshot.Header{}, nil
	}
	return snapshot.ReadHeader(file, path)
}

// OpenFile opens a file that the user has named. A missing file or a directory yields an error with a fitting exit
// code.
func OpenFile(name string) (*os.File, fs.FileInfo, error) {
	file, err := os.Open(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil, exit.Errorf(exit.NotFound, "", "there is no file %s", human.Cell(name))
	case err != nil:
		return nil, nil, exit.Usagef("%w", err)
	}
	info, err := file.Stat()
	if err == nil && info.IsDir() {
		err = exit.Errorf(exit.Usage, "name a file in it", "%s is a directory", human.Cell(name))
	}
	if err != nil {
		_ = file.Close()
		return nil, nil, err
	}
	return file, info, nil
}
