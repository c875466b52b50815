//go:build full

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/mod/module"
	"golang.org/x/mod/zip"

	"paxos/test/support/markdown"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// documentedCommands returns the commands under a heading of the page on installing.
func documentedCommands(t *testing.T, heading string) string {
	t.Helper()
	page, err := os.ReadFile("../docs/operate/install.md")
	testutil.Must(t, err)
	commands := strings.Join(markdown.CommandsUnder(string(page), heading), "\n")
	return strings.ReplaceAll(commands, "amd64", runtime.GOARCH)
}

// useLocalCluster starts a cluster with the paxosctl in bin, outside any checkout and with no other program on the
// PATH. It sends and reads a value, loads the page, and returns the address of a client service.
func useLocalCluster(t *testing.T, bin string) (address string) {
	t.Helper()
	dir, offset := t.TempDir(), ports.Offset(t)
	address = fmt.Sprint("127.0.0.1:", 6001+offset)
	shell(t, dir, fmt.Sprint("paxosctl local up --detach --allow-unsafe-filesystem --port-offset ", offset), "PATH="+bin)
	t.Cleanup(func() { shell(t, dir, "paxosctl local down", "PATH="+bin) })
	wantContains(t, shell(t, dir, "paxosctl send teste123 >/dev/null; paxosctl read", "PATH="+bin), "teste123")
	wantContains(t, shell(t, dir, "curl -s -f "+address+"/ui/"), "<title>")
	return address
}

func TestRelease(t *testing.T) {
	dist, other := t.TempDir(), t.TempDir()
	shell(t, ".", script+` 1.0.0 --out "$OUT"`, "OUT="+dist)
	wantContains(t, shell(t, dist, "sha256sum -c SHA256SUMS"), "linux_amd64.tar.gz", "linux_arm64.tar.gz",
		"darwin_arm64.tar.gz", "arm64.deb", "arm64.rpm", "image_arm64.tar", "paxos-1.0.0.tgz", ".cdx.json", "LICENCES")
	t.Run("another clone builds the same bytes", func(t *testing.T) {
		shell(t, ".", `umask 077; git clone -q .. "$CLONE"; "$CLONE/scripts/release.sh" 1.0.0; diff -r "$OUT" "$CLONE/dist"`,
			"CLONE="+other, "OUT="+dist, "TZ=Asia/Tokyo")
	})
	t.Run("packages", func(t *testing.T) {
		t.Log(shell(t, dist, "lintian --fail-on error paxos_1.0.0_amd64.deb"))
		for _, list := range []string{"dpkg -c paxos_1.0.0_arm64.deb", "rpm -q -l -p paxos_1.0.0_arm64.rpm"} {
			wantContains(t, shell(t, dist, list), "/usr/bin/paxosctl", "/usr/bin/paxos-node", "/usr/bin/kubectl-paxos",
				"/etc/paxos/paxos.env", "/system/paxos.service", "/system/paxos-archive.service",
				"/man1/paxosctl-put.1.gz", "/completions/paxosctl", "/usr/share/paxos/monitoring/rules.yaml",
				"/usr/share/paxos/monitoring/dashboard.json", "/usr/share/paxos/monitoring/scrape.yaml")
		}
	})
	t.Run("archive", func(t *testing.T) {
		tool := strings.TrimSpace(shell(t, dist, documentedCommands(t, "From the archive")+"\ncommand -v paxosctl"))
		wantContains(t, shell(t, filepath.Dir(tool), "./paxos-node --version"), "version 1.0.0 ")
		useLocalCluster(t, filepath.Dir(tool))
	})
}

// sharedCache lets a build reuse the packages that the release has compiled.
var sharedCache = []string{"CGO_ENABLED=0", "GOFLAGS=-trimpath -tags=nomsgpack -modcacherw"}

func TestInstallFromAGitURL(t *testing.T) {
	repository, err := filepath.Abs("..")
	testutil.Must(t, err)
	bin := t.TempDir()
	shell(t, t.TempDir(), documentedCommands(t, "With Go")+"\nrm -r -f paxos",
		append(sharedCache, "URL=file://"+repository, "GOBIN="+bin)...)
	useLocalCluster(t, bin)
}

const importerSource = `package main

import (
	"context"
	"fmt"
	"os"

	"` + moduleName + `/client"
)

func main() {
	c, _ := client.New(os.Args[1:])
	fmt.Println(c.Send(context.Background(), "imported"))
}
`

// The test publishes a copy of the repository as version v1.0.0 of moduleName, in a directory that serves as a Go
// module proxy. From there it installs paxosctl, and builds a program that imports the client.
func TestInstallAndImportFromAModuleProxy(t *testing.T) {
	tree, proxy, dir := renamedTree(t), t.TempDir(), t.TempDir()
	versions := filepath.Join(proxy, moduleName, "@v")
	testutil.Must(t, os.MkdirAll(versions, 0o755),
		os.WriteFile(filepath.Join(dir, "main.go"), []byte(importerSource), 0o644))
	archive, err := os.Create(filepath.Join(versions, "v1.0.0.zip"))
	testutil.Must(t, err)
	testutil.Must(t, zip.CreateFromDir(archive, module.Version{Path: moduleName, Version: "v1.0.0"}, tree), archive.Close())
	shell(t, versions, `echo v1.0.0 >list; echo '{"Version":"v1.0.0"}' >v1.0.0.info; cp "$TREE/go.mod" v1.0.0.mod`,
		"TREE="+tree)

	// The real module cache serves as the second proxy. The build uses a temporary cache, so the real one never keeps
	// this version.
	libraries := strings.TrimSpace(shell(t, tree, "go mod download; go list -m all >/dev/null; go env GOMODCACHE"))
	env := append(sharedCache, "GOPROXY=file://"+proxy+",file://"+libraries+"/cache/download", "GOSUMDB=off",
		"GOMODCACHE="+t.TempDir(), "GOBIN="+dir, "MODULE="+moduleName)
	wantContains(t, shell(t, dir, "go install $MODULE/cmd/paxosctl@v1.0.0; ./paxosctl --version", env...),
		"version v1.0.0")
	address := useLocalCluster(t, dir)
	shell(t, dir, "go mod init user; go get $MODULE/client@v1.0.0; go run . "+address, env...)
	wantContains(t, shell(t, dir, "./paxosctl read --endpoints "+address), "imported")
}
