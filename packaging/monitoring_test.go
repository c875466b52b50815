package main

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"paxos/test/support/testutil"
)

// The test runs only the step of the release that collects these files. TestRelease looks into real packages.
func TestPackagesShipTheFilesForMonitoring(t *testing.T) {
	shared := t.TempDir()
	shell(t, "..", `eval "$(sed -n '/^write_monitoring() {/,/^}/p' scripts/release.sh)"; write_monitoring`,
		"SHARED="+shared)
	contents, err := os.ReadFile("linux/nfpm.yaml")
	testutil.Must(t, err)
	for name, source := range map[string]string{
		"rules.yaml":     "../k8s/components/monitoring/rules.yaml",
		"dashboard.json": "../k8s/components/monitoring/dashboard.json",
		"scrape.yaml":    "linux/scrape.yaml",
	} {
		entry := regexp.MustCompile(`\{src: (\S+), dst: /usr/share/paxos/monitoring/` + name + `\}`)
		found := entry.FindSubmatch(contents)
		if found == nil {
			t.Errorf("the packages lack %s", name)
			continue
		}
		shell(t, ".", `cmp "$SOURCE" "$SHIPPED"`, "SOURCE="+source, "SHIPPED="+filepath.Join(shared, string(found[1])))
	}
}
