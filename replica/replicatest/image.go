package replicatest

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"reflect"
	"runtime"
	"sync"
	"testing/fstest"
	"time"
)

// An image holds the files that a process would leave if it were killed at one moment.
type image = fstest.MapFS

// captureImage reads dir until two reads in a row are equal, because the machine may be writing (the double collect of
// Afek et al., Atomic Snapshots of Shared Memory).
func captureImage(dir string) (image, error) {
	for last := image(nil); ; {
		next, err := readFiles(os.DirFS(dir))
		if errors.Is(err, fs.ErrNotExist) { // a file was renamed or removed meanwhile
			next = nil
		} else if err != nil || reflect.DeepEqual(last, next) {
			return next, err
		}
		last = next
	}
}

func readFiles(dir fs.FS) (image, error) {
	files := image{}
	return files, fs.WalkDir(dir, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case name == "." && errors.Is(err, fs.ErrNotExist):
			return nil
		case err != nil || name == ".":
		case entry.IsDir():
			files[name] = &fstest.MapFile{Mode: fs.ModeDir}
		case entry.Type().IsRegular():
			files[name] = &fstest.MapFile{}
			files[name].Data, err = fs.ReadFile(dir, name)
		}
		return err
	})
}

// recorder collects the distinct images of a directory as it changes.
type recorder struct {
	dir    string
	mu     sync.Mutex
	images []image
	err    error
}

func (r *recorder) record() {
	next, err := captureImage(r.dir)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.err = err
	} else if n := len(r.images); n == 0 || !reflect.DeepEqual(r.images[n-1], next) {
		r.images = append(r.images, next)
	}
}

// recordDuring records images on another goroutine while f runs. It must poll, because no hook shows what a machine
// does inside a call.
func (r *recorder) recordDuring(f func()) {
	const burst = 100 // images between sleeps, which let synctest's fake clock advance
	var sampler sync.WaitGroup
	done := make(chan struct{})
	defer sampler.Wait()
	defer close(done)
	sampler.Go(func() {
		for n := 1; ; n++ {
			r.record()
			runtime.Gosched()
			wait := time.Duration(0)
			if n%burst == 0 {
				wait = time.Millisecond
			}
			select {
			case <-done:
				return
			case <-time.After(wait):
			}
		}
	})
	f()
}

// takeImages returns the images recorded since its last call.
func (r *recorder) takeImages() (images []image) {
	must(r.err)
	images, r.images = r.images, nil
	return images
}

// recordingReader is an empty reader that records an image when it is read.
type recordingReader struct{ *recorder }

func (r recordingReader) Read([]byte) (int, error) {
	r.record()
	return 0, io.EOF
}
