package foreign

import (
	"cmp"
	"flag"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"
)

var onlyTests = flag.String("only", "", "of the foreign suites, run only the tests that this expression matches")

var (
	etcdTests = module{path: "go.etcd.io/etcd/tests/v3", name: "etcd", removed: []string{
		"framework/integration/config.go", "framework/integration/integration.go",
		"integration/clientv3/cluster_test.go", "integration/clientv3/maintenance_test.go",
		"integration/clientv3/metrics_test.go", "integration/clientv3/ordering_kv_test.go",
		"integration/clientv3/ordering_util_test.go", "integration/clientv3/watch/v3_watch_restore_test.go",
	}}
	apiserver = module{path: "k8s.io/apiserver", name: "apiserver"}
	consulAPI = module{
		path:        "github.com/hashicorp/consul/api",
		name:        "consul",
		dropReplace: "github.com/hashicorp/consul/sdk", // its serf needs an older memberlist than ours
		removed: []string{"config_entry*_test.go", "connect_intention_test.go", "operator_*_test.go",
			"peering_test*"},
		// These pairs of old and new strings make Consul's tests start our store instead of Consul's test server. The
		// first pair changes nothing: it keeps the second from matching the start of TestServerConfig.
		edits: []string{"*testutil.TestServerConfig", "*testutil.TestServerConfig", "*testutil.TestServer",
			"*storeServer", "testutil.NewTestServerConfigT(", "startStore("},
	}
)

// suite is a group of third-party packages whose test results are counted together.
type suite struct {
	name     string
	module   module
	packages []string
	// parallelism is how many processes run at a time. Most of etcd's tests only wait.
	parallelism int
	// sharedProcess runs all tests of a package in one process, because some depend on earlier tests. Otherwise each
	// test has its own process.
	sharedProcess bool
	// With -short, only the tests of shortPackages that match short are run.
	shortPackages []string
	short         string
	// wanted matches the tests that belong to the suite; "" stands for all.
	wanted string
	// minPassPercent is the share of the tests that must pass, not counting tests that skip themselves.
	minPassPercent int
}

const clientTests = "integration/clientv3"

var suites = []suite{{
	name:   "clientv3",
	module: etcdTests,
	packages: []string{clientTests, clientTests + "/watch", clientTests + "/lease", clientTests + "/concurrency",
		clientTests + "/naming", clientTests + "/experimental/recipes"},
	parallelism:    8,
	shortPackages:  []string{clientTests, clientTests + "/watch", clientTests + "/concurrency"},
	minPassPercent: 95,
}, {
	name:          "common",
	module:        etcdTests,
	packages:      []string{"common"},
	parallelism:   3,
	shortPackages: []string{"common"},
	short:         "^Test(Lease|Role|User|Txn|Compact|Endpoint|AuthEnable|AuthDisable|AuthTxn|AuthWatch)",
}, {
	name:           "apiserver",
	module:         apiserver,
	packages:       []string{"pkg/storage/etcd3", "pkg/storage/cacher"},
	parallelism:    2,
	sharedProcess:  true,
	minPassPercent: 100,
}, {
	name:        "consul",
	module:      consulAPI,
	packages:    []string{"."},
	parallelism: 4,
	wanted: "^Test(API_(Client(Acq|CAS|Del|Keys|List|Put|Watch)|KV|Session|Lock|Semaphore|Catalog|Health|Agent|" +
		"(Node|Service)Maintenance)|Agent)",
}}

// job is one run of a third-party test binary.
type job struct {
	program, dir string
	flags, tests []string
	isolated     bool // it runs in a network namespace of its own

	output string
	err    error
}

// TestSuites runs the test suites of etcd, Kubernetes' API server and Consul's client against our front ends.
func TestSuites(t *testing.T) {
	for _, s := range suites {
		if !testing.Short() {
			s.short = ""
		} else if s.packages = s.shortPackages; len(s.packages) == 0 {
			continue
		}
		t.Run(s.name, s.run)
	}
}

func (s suite) run(t *testing.T) {
	excluded := s.excludedTests(t)
	jobs := s.jobs(t, excluded)
	var running errgroup.Group
	running.SetLimit(s.parallelism)
	for _, j := range jobs {
		running.Go(func() error {
			j.run(t)
			return nil
		})
	}
	_ = running.Wait() // each job keeps its error
	verdicts := map[string][]string{}
	for _, j := range jobs {
		for _, test := range j.tests {
			verdict := j.verdictWithRetry(t, test)
			verdicts[verdict] = append(verdicts[verdict], test)
		}
		if j.err != nil && !strings.Contains(j.output, "--- FAIL") && j.verdict(j.tests[0]) != "FAIL" {
			t.Errorf("%s ends with %v:\n%s", j.tests[0], j.err, lastLines(j.output))
		}
	}
	passed, failed, skipped := len(verdicts["PASS"]), len(verdicts["FAIL"]), len(verdicts["SKIP"])
	if testing.Short() || *onlyTests != "" {
		excluded = nil
	}
	t.Logf("%s: %d of %d passed, %d failed, %d left out, %d skip themselves %v", s.name, passed,
		passed+failed+skipped+len(excluded), failed, len(excluded), skipped, verdicts["SKIP"])
	if passed == 0 || 100*passed < s.minPassPercent*(passed+failed+len(excluded)) {
		t.Errorf("too few tests passed: want %d %%, and at least one", s.minPassPercent)
	}
}

// excludedTests returns the suite's tests that left-out.txt lists. They are not run, and count as not passed.
func (s suite) excludedTests(t *testing.T) (tests []string) {
	for line := range strings.Lines(string(readFile(t, "left-out.txt"))) {
		if words := strings.Fields(line); len(words) > 0 && words[0] == s.name {
			if len(words) < 3 {
				t.Fatalf("left-out.txt gives no reason: %s", line)
			}
			tests = append(tests, words[1])
		}
	}
	return tests
}

// jobs builds the suite's test binaries, and divides their tests into jobs.
func (s suite) jobs(t *testing.T, excluded []string) (jobs []*job) {
	dir, modFile := s.module.prepare(t)
	bin := cacheDir(t, "bin")
	build := []string{"test", "-c", "-vet=off", noDebugInfo, "-mod=mod", "-modfile", modFile, "-o", bin + "/"}
	if modFile == "" {
		build = []string{"test", "-C", dir, "-c", "-vet=off", noDebugInfo, "-mod=mod", "-o", bin + "/"}
	}
	for _, p := range s.packages {
		build = append(build, path.Join(s.module.path, p))
	}
	mustOutput(t, "go", build...)
	var flags []string
	if s.name == "common" {
		flags = []string{"-bin-dir", filepath.Dir(buildProgram(t, "etcdctl"))}
	}
	if s.name == "consul" {
		flags = []string{"-paxosctl", buildProgram(t, "paxosctl")}
	}
	wanted := regexp.MustCompile(cmp.Or(*onlyTests, s.short, s.wanted))
	for _, p := range s.packages {
		packageJob := job{program: filepath.Join(bin, path.Base(path.Join(s.module.path, p))+".test"),
			dir: filepath.Join(dir, p), flags: flags, isolated: s.name == "consul"}
		for _, test := range packageJob.list(t) {
			if wanted.MatchString(test) && !slices.Contains(excluded, test) {
				packageJob.tests = append(packageJob.tests, test)
			}
		}
		size := 1
		if s.sharedProcess {
			size = max(1, len(packageJob.tests))
		}
		for tests := range slices.Chunk(packageJob.tests, size) {
			part := packageJob
			part.tests = tests
			jobs = append(jobs, &part)
		}
	}
	return jobs
}

func (j *job) list(t *testing.T) []string {
	cmd := exec.CommandContext(t.Context(), j.program, "-test.list", "^(Test|Example)")
	cmd.Dir = j.dir
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s lists no tests: %v\n%s", j.program, err, out)
	}
	return strings.Fields(string(out))
}

func (j *job) run(t *testing.T) {
	timeout := "-test.timeout=2m"
	if len(j.tests) > 1 {
		timeout = "-test.timeout=20m"
	}
	line := append([]string{j.program, "-test.v", timeout, "-test.run", "^(" + strings.Join(j.tests, "|") + ")$"},
		j.flags...)
	if j.isolated {
		line = onLoopbackOnly(line...)
	}
	cmd := exec.CommandContext(t.Context(), line[0], line[1:]...)
	// The user's environment is not passed on, so etcdctl and the clients use only the test's addresses.
	cmd.Dir, cmd.Env = j.dir, []string{"TMPDIR=" + os.TempDir(), "PATH=" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	j.output, j.err = string(out), err
}

// verdict returns PASS, SKIP or FAIL.
func (j *job) verdict(test string) string {
	for _, verdict := range []string{"PASS", "SKIP"} {
		if strings.Contains(j.output, "--- "+verdict+": "+test+" (") {
			return verdict
		}
	}
	return "FAIL"
}

// verdictWithRetry returns the verdict on a test. Many tests allow the server only milliseconds, which parallel tests
// may use up. So a failed test is run again alone, and both results are reported.
func (j *job) verdictWithRetry(t *testing.T, test string) string {
	if verdict := j.verdict(test); verdict != "FAIL" {
		return verdict
	}
	retry := *j
	retry.tests = []string{test}
	retry.run(t)
	if retry.err != nil {
		t.Errorf("%s fails, also alone:\n%s", test, lastLines(retry.output))
		return "FAIL"
	}
	firstOutput, _, _ := strings.Cut(j.output, "--- FAIL: "+test+" (")
	t.Logf("%s passed only at the second try. The first one said:\n%s", test, lastLines(firstOutput))
	return retry.verdict(test)
}

var (
	progressLine   = regexp.MustCompile(`^\s*(=== |--- (PASS|SKIP))`)
	goroutineStack = regexp.MustCompile(`(?m)^\s*goroutine \d+ .*\n(.*\S.*\n.*\t.*\.(go|s):\d+.*\n)*`)
)

// lastLines shortens the output of a foreign test.
func lastLines(output string) string {
	output = goroutineStack.ReplaceAllString(output, "")
	lines := slices.DeleteFunc(strings.Split(output, "\n"), progressLine.MatchString)
	lines = lines[max(0, len(lines)-40):]
	for i, line := range lines {
		lines[i] = line[:min(len(line), 400)]
	}
	return strings.Join(lines, "\n")
}
