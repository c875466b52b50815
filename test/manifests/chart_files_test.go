package manifests

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// chartCopies maps each file in the chart's folder "files" to its source. Neither Helm nor kustomize reads a file
// outside its own directory, and Git for Windows checks a symbolic link out as a text file. So the chart has copies.
var chartCopies = map[string]string{
	"config.yaml":    "k8s/base/config.yaml",
	"dashboard.json": "k8s/components/monitoring/dashboard.json",
	"rules.yaml":     "k8s/components/monitoring/rules.yaml",
}

func TestChartFilesEqualTheirSources(t *testing.T) {
	for name, source := range chartCopies {
		want, err := os.ReadFile(filepath.Join(repository, source))
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(repository, "packaging/chart/files", name)
		if *rewrite {
			if err := os.WriteFile(path, want, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is not a copy of %s (error: %v). Change the source, and run in test/manifests:\n"+
				"go test -run 'TestChartFiles|TestThePrometheusRule' -rewrite", path, source, err)
		}
	}
}

func TestChartHasNoSymbolicLinks(t *testing.T) {
	err := filepath.WalkDir(repository+"/packaging/chart", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type()&fs.ModeSymlink != 0 {
			t.Errorf("%s is a symbolic link, which some checkouts turn into a text file", path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
