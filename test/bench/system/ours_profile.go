package system

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
)

// Profile implements Profiler. The nodes need the flag --pprof.
func (o *Ours) Profile(ctx context.Context, dir string, seconds int) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	nodes := o.cluster.Nodes()
	errs := make([]error, len(nodes))
	var running sync.WaitGroup
	for i, n := range nodes {
		running.Go(func() {
			url, path := "http://"+n.Address+"/debug/pprof/", filepath.Join(dir, string(n.ID))
			if errs[i] = download(ctx, fmt.Sprint(url, "profile?seconds=", seconds), path+".pprof"); errs[i] == nil {
				errs[i] = download(ctx, url+"heap", path+".heap")
			}
		})
	}
	running.Wait()
	return errors.Join(errs...)
}

func download(ctx context.Context, url, path string) error {
	text, err := fetch(ctx, url)
	if err != nil {
		return err
	}
	return os.WriteFile(path, []byte(text), 0o644)
}
