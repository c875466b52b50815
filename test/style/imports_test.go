package style

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// tiers orders the packages: a package imports only packages of lower tiers (as in Go's own go/build/deps_test.go). An
// unlisted package fails the test, so that its tier is a deliberate choice.
var tiers = [][]string{
	{"internal/base/codec", "internal/base/newfile", "internal/base/plaintext", "internal/base/random",
		"internal/base/sleep", "internal/base/timing", "internal/base/trees", "internal/base/leaseid",
		"internal/base/dense",
		"internal/base/silence"},
	{"internal/base/budget"},
	{"paxos", "internal/base/network", "internal/base/pace"},
	{"internal/rsm", "internal/base/human", "acceptor/internal/trial", "learner/internal/snapshots"},
	{"proposer", "acceptor", "learner", "internal/kv", "internal/session", "internal/wire"},
	{"client/api", "internal/rsm/custom"},
	{"internal/wire/calls", "internal/security/certs", "internal/security/tokens", "internal/security/auditlog",
		"internal/security/access", "internal/kvjson", "internal/wire/httpcall"},
	{"internal/security/tlsnet", "internal/wire/nodeclient"},
	{"gossip", "client", "internal/disk/wal", "internal/base/failpoint", "internal/base/logging",
		"internal/base/metrics", "internal/base/quantile", "internal/base/raced",
		"internal/base/tuning", "internal/base/jsonlines", "internal/base/ginmode"},
	// These build on wal.FS: the storage of snapshots, and a disk for tests.
	{"internal/disk/snapshot", "internal/disk/wal/memfs", "internal/disk/scratch"},
	{"internal/disk/packs", "internal/disk/etcddb"},
	{"internal/disk/salvage"},
	// The checker of the nodes' records and messages shares only the types of package paxos with the code that it
	// checks.
	{"internal/audit"},
	{"test/support/tool"},
	{"internal/base/exit"},
	{"internal/cluster/membership"},
	// Below the front ends, which may show a diagnosis too.
	{"internal/cluster/diagnose"},
	{"internal/page/observe", "internal/page/ui"},
	// The node's runtime knows nothing of keys.
	{"internal/node", "internal/node/config", "internal/node/transport", "internal/disk/backups"},
	{"internal/node/serve", "internal/disk/archive"},
	{"internal/node/httpio"},
	{"internal/node/routes"},
	{"internal/node/assembly"},
	{"replica"},
	// The store and its front ends.
	{"internal/store/storeconfig", "internal/store/slowlog"},
	{"internal/store", "internal/ctl/keyfile", "internal/cluster/local"},
	{"internal/page/scene"},
	{"internal/store/storetest", "internal/store/catalog", "internal/store/storeio"},
	{"internal/store/learners"},
	{"internal/frontend/rest/streams", "internal/frontend/edge", "internal/frontend/dns"},
	{"internal/frontend/etcd", "internal/frontend/consul", "internal/frontend/edge/edgetest"},
	{"internal/page"},
	{"internal/sim/topology", "test/model/members"},
	{"internal/frontend/rest", "internal/sim", "test/model"},
	{"replica/replicatest"},
	{"examples/counter", "examples/vehicles", "examples/banks", "examples/jobs", "examples/sqlite/database"},
	{"examples/sqlite"},
	// Above rest and below the programs: the code that the four programs and paxosctl share, so that a local cluster
	// runs the same code as the programs.
	{"internal/service", "internal/cluster/kube"},
	{"internal/ctl/cli", "internal/ctl/guard", "internal/ctl/minheap"},
	{"internal/ctl/keys", "internal/ctl/inspect", "internal/ctl/member", "internal/ctl/local",
		"internal/ctl/auth", "internal/ctl/bench", "internal/ctl/show", "internal/ctl/undo"},
	{"internal/ctl/backup"},
	{"internal/ctl/transfer"},
	{"internal/ctl"},
	{"cmd/proposer", "cmd/acceptor", "cmd/learner", "cmd/client", "cmd/node", "cmd/paxosctl"},
	{"test/support/testutil"},
	{"test/support/memnet", "test/support/ports", "test/support/authority", "test/support/users",
		"test/support/mockbucket", "test/support/outsider"},
	{"test/support/seaweed", "test/style", "test/support/history", "test/support/late", "test/support/markdown",
		"test/release", "test/transcripts", "test/support/netns", "test/crash", "test/mutants", "test/chaos/lossfs"},
	{"test/support/greedy"},
	{"test/support/harness", "test/support/testcluster"},
	{"test/chaos", "test/cluster", "test/rules"},
	{"test/integration", "test/scripts", "test/docs", "test/e2e", "test/kubernetes",
		"test/browser", "test/replica"},
	// Test tools that are run by hand: each is a main package for one of the packages above.
	{"test/cmd/sim", "test/cmd/model", "test/cmd/crash", "test/cmd/chaos", "test/cmd/mutants", "test/cmd/bench"},
	// The bench is a separate module, which no other package may import.
	{"test/bench/wire"},
	{"test/bench/system"},
	{"test/bench/load", "test/bench/report", "test/bench/peers/members"},
	{"test/bench/peers/etcd", "test/bench/counter"},
	{"test/bench/counter/replicas"},
	{"test/bench/peers", "test/bench/sweep"},
	{"test/bench/run"},
	{"test/bench"},
	{"test/etcd"},                           // its own module: nothing may import it, and it may use etcd
	{"test/foreign/memory", "test/foreign"}, // its own module, for third-party tests
	{"test/manifests"},                      // its own module, for manifests and alert rules
	{"test/openapi"},                        // its own module, for a generator of clients
	{"packaging"},                           // its own module, for the release tools
}

// purePackages lists the protocol's deterministic packages: same input, same output.
var purePackages = []string{"internal/base/codec", "paxos", "internal/rsm", "proposer", "acceptor", "learner",
	"internal/kv",
	"internal/session", "internal/base/trees", "internal/base/leaseid", "acceptor/internal/trial",
	"learner/internal/snapshots", "internal/base/dense"}

// pureImports are the only standard packages that they may import. hash/maphash has a random seed, so that nobody can
// choose colliding keys: use it only to speed up lookups, never for output. hash/crc32 detects accidental changes,
// where nobody gains from a collision.
var pureImports = []string{"bytes", "cmp", "crypto/sha256", "encoding", "encoding/binary", "encoding/hex",
	"encoding/json", "errors", "fmt",
	"hash/crc32", "hash/maphash", "io", "iter", "maps", "math", "math/bits", "reflect", "slices", "sort", "strconv",
	"strings", "unicode/utf8"}

// pureShared are this module's packages that every pure package may import.
var pureShared = []string{"paxos/internal/base/codec", "paxos/paxos", "paxos/internal/rsm"}

// pureLibraries maps further imports to the pure packages that may use them. States are kept in copy-on-write trees, so
// that freezing a state takes no time. kv needs xxhash to hash values, sync/atomic because a value moves to disk while
// views read it, and unsafe because a value in memory shares one allocation with its key. paxos uses xxhash for
// digests.
var pureLibraries = map[string][]string{"github.com/tidwall/btree": {"internal/kv", "internal/base/trees"},
	"paxos/internal/base/trees":     {"internal/kv", "internal/rsm"},
	"paxos/internal/base/leaseid":   {"internal/kv"},
	"paxos/internal/base/dense":     {"acceptor"},
	"paxos/acceptor/internal/trial": {"acceptor"}, "paxos/learner/internal/snapshots": {"learner"},
	"github.com/cespare/xxhash/v2": {"internal/kv", "paxos"}, "sync/atomic": {"internal/kv"}, "unsafe": {"internal/kv"}}

// libraryImporters maps the import path prefix of a restricted library to the only packages that may import it.
var libraryImporters = map[string][]string{
	"github.com/hashicorp/memberlist": {"gossip"},
	"github.com/hashicorp/consul/":    {"internal/frontend/consul", "test/foreign"},
	"github.com/HdrHistogram/":        {"internal/base/quantile"},
	"github.com/hashicorp/go-bexpr":   {"internal/frontend/consul"},
	"github.com/miekg/dns": {"internal/frontend/dns", "test/bench/sweep", "test/foreign", "test/support/testcluster",
		"test/cluster", "test/support/greedy",
		"test/support/outsider"},
	"github.com/gin-gonic/": {"internal/node/routes", "internal/node/httpio", "internal/frontend/rest",
		"internal/store/storeio", "internal/frontend/rest/streams", "internal/page", "internal/service",
		"replica/replicatest"},
	"github.com/sirupsen/logrus": {"internal/store/slowlog",
		"internal/base/logging", "internal/node/transport", "internal/node/routes",
		"internal/node/assembly", "internal/node/httpio", "internal/frontend/rest", "internal/service", "replica"},
	"github.com/prometheus/":         {"internal/base/metrics", "test/manifests"},
	"github.com/spf13/cobra":         append([]string{"internal/service", "cmd/paxosctl", "packaging"}, commandLine...),
	"github.com/cheggaaa/":           {"internal/ctl/cli"},
	"github.com/go-json-experiment/": {"client", "internal/ctl/cli", "internal/frontend/consul"},
	"github.com/tidwall/btree":       {"internal/kv", "internal/base/trees"},
	"github.com/hanwen/go-fuse/":     {"test/chaos/lossfs"},
	"filippo.io/age": {"internal/disk/backups", "internal/disk/archive", "internal/ctl/backup",
		"test/cluster"},
	"github.com/ncruces/":   {"examples/sqlite", "examples/sqlite/database"},
	"github.com/klauspost/": {"internal/disk/archive"},
	"github.com/aws/":       {"internal/disk/backups"},
	"github.com/minio/":     {"internal/disk/backups", "test/support/seaweed"},
	"go.etcd.io/": {"test/foreign", "internal/frontend/etcd", "test/etcd", "test/bench/peers/etcd",
		"test/bench/sweep", "test/integration", "test/rules",
		"internal/disk/etcddb", "test/cluster", "test/support/greedy",
		"test/support/outsider", "examples/jobs", "test/replica",
		"test/bench/counter/replicas", "replica/replicatest"},
	"sigs.k8s.io/kind/": {"test/e2e", "test/manifests"},
	"k8s.io/": {"test/foreign", "internal/cluster/kube", "test/e2e", "test/manifests",
		"test/kubernetes"},
	// With newfile, a node could write files outside its journal.
	"paxos/internal/base/newfile": append([]string{"internal/security/certs"}, commandLine...),
}

// commandLine lists the packages of paxosctl that may use cobra and open files.
var commandLine = []string{"internal/ctl", "internal/ctl/cli", "internal/ctl/keys", "internal/ctl/inspect",
	"internal/ctl/undo",
	"internal/ctl/backup", "internal/ctl/transfer", "internal/ctl/member", "internal/ctl/local", "internal/ctl/auth",
	"internal/ctl/bench", "internal/ctl/show"}

func tier(pkg string) int {
	return slices.IndexFunc(tiers, func(t []string) bool { return slices.Contains(t, pkg) })
}

func TestImportsPointOneWay(t *testing.T) {
	for _, s := range sources(t) {
		own := tier(s.pkg)
		if own < 0 {
			t.Errorf("%s: package %q is missing from tiers", s.path, s.pkg)
			continue
		}
		for _, path := range imports(s) {
			other, ours := strings.CutPrefix(path, "paxos/")
			if !ours || s.test {
				continue
			}
			if tier(other) < 0 || tier(other) >= own {
				t.Errorf("%s imports %s, which is not below it", s.path, path)
			}
		}
	}
}

func TestPurePackagesImportOnlyPurePackages(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || !slices.Contains(purePackages, s.pkg) {
			continue
		}
		for _, path := range imports(s) {
			if !slices.Contains(pureShared, path) && !slices.Contains(pureImports, path) &&
				!slices.Contains(pureLibraries[path], s.pkg) {
				t.Errorf("%s is in a pure package and imports %s", s.path, path)
			}
		}
	}
}

func TestPurePackagesHaveNoGoroutinesAndPrintNothing(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || !slices.Contains(purePackages, s.pkg) {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.GoStmt, *ast.SelectStmt, *ast.ChanType, *ast.SendStmt:
				t.Errorf("%s:%d: goroutines and channels are not allowed in a pure package", s.path, s.line(n))
			case *ast.SelectorExpr:
				if x, ok := n.X.(*ast.Ident); ok && x.Name == "fmt" && strings.Contains(n.Sel.Name, "rint") &&
					!strings.HasPrefix(n.Sel.Name, "Sprint") {
					t.Errorf("%s:%d: fmt.%s prints", s.path, s.line(n), n.Sel.Name)
				}
			}
			return true
		})
	}
}

func TestLibrariesAreImportedOnlyWhereAllowed(t *testing.T) {
	for _, s := range sources(t) {
		for _, path := range imports(s) {
			for library, allowed := range libraryImporters {
				if strings.HasPrefix(path, library) && !slices.Contains(allowed, s.pkg) {
					t.Errorf("%s imports %s, which only %q may import", s.path, path, allowed)
				}
			}
		}
	}
}

// fileFunctions are the functions of package os that access files directly.
var fileFunctions = []string{"Open", "OpenFile", "Create", "CreateTemp", "Mkdir", "MkdirAll", "Rename", "Remove",
	"RemoveAll", "WriteFile", "Truncate"}

func TestOnlyStoragePackagesOpenFiles(t *testing.T) {
	// internal/cluster/local, the tests and the bench handle a cluster's directories from outside.
	// internal/disk/snapshot needs no exception: it reaches its files only through a wal.FS, which internal/node passes
	// on. The traces of internal/audit are not a node's data.
	// Backups are not a node's data either, and may be on any file system. Nor are certificates:
	// paxosctl makes them, and nodes only read them. The audit log is never read.
	allowed := []string{"internal/audit", "internal/disk/wal", "internal/cluster/local", "internal/disk/backups",
		"internal/base/newfile",
		"internal/security/certs", "internal/security/auditlog", "packaging", "examples/banks", "examples/jobs",
		"examples/sqlite", "examples/sqlite/database",
		"replica/replicatest",                           // copies the files of a user's machine
		"internal/disk/salvage",                         // only reads, in paxosctl
		"internal/disk/scratch", "internal/disk/etcddb"} // temporary files
	allowed = append(allowed, commandLine...)
	for _, s := range sources(t) {
		if s.test || slices.Contains(allowed, s.pkg) || strings.HasPrefix(s.pkg, "test/") {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			sel, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			if x, ok := sel.X.(*ast.Ident); ok && x.Name == "os" && slices.Contains(fileFunctions, sel.Sel.Name) {
				t.Errorf("%s:%d: os.%s: this package may not access files", s.path, s.line(n), sel.Sel.Name)
			}
			return true
		})
	}
}

// A package with a wal.FS could write files that neither the journal nor the snapshots know.
func TestOnlyStoragePackagesUseWalFS(t *testing.T) {
	allowed := []string{"internal/disk/wal/memfs", "internal/disk/snapshot", "internal/node", "test/crash",
		"internal/disk/packs", "test/chaos/lossfs", "test/support/testcluster"}
	for _, s := range sources(t) {
		if s.test || slices.Contains(allowed, s.pkg) {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			if sel, ok := n.(*ast.SelectorExpr); ok && (sel.Sel.Name == "FS" || sel.Sel.Name == "File") {
				if x, ok := sel.X.(*ast.Ident); ok && x.Name == "wal" {
					t.Errorf("%s:%d: wal.%s: only %q handle files", s.path, s.line(n), sel.Sel.Name, allowed)
				}
			}
			return true
		})
	}
}
