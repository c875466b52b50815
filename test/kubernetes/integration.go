package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
)

const (
	kubernetesModule  = "k8s.io/kubernetes"
	kubernetesVersion = "v1.34.4"
	stagingVersion    = "v0.34.4" // of the modules that Kubernetes keeps below staging/
)

// packages are the packages of Kubernetes' test/integration that are run.
var packages = []string{"apiserver", "apimachinery", "garbagecollector", "namespace"}

// certificateDirs are the directories, below TEST_SRCDIR/TEST_WORKSPACE, in which test servers that are built with
// -trimpath store their generated certificates.
var certificateDirs = []string{
	kubernetesModule + "@" + kubernetesVersion + "/cmd/kube-apiserver/app/testing/testdata",
	"k8s.io/apiextensions-apiserver@v0.0.0/pkg/cmd/server/testing/testdata",
}

const reasonOwnEtcd = "it starts an etcd of its own"

// excludedTests gives the reason for each test that is not run.
var excludedTests = map[string]string{
	"apiserver/TestHealthHandler":                 reasonOwnEtcd,
	"apiserver/TestWatchCacheUpdatedByEtcd":       reasonOwnEtcd,
	"apimachinery/TestReflectorWatchListFallback": reasonOwnEtcd,

	"garbagecollector/TestCascadingDeleteOnCRDConversionFailure": "it calls a webhook at a host outside the test",
}

// suite runs Kubernetes' integration tests on two stores: ours and a real etcd. Each test uses its own key prefix.
type suite struct {
	dir        string
	ours, etcd string // URLs
	source     string // Kubernetes in the module cache
}

// verdicts maps a test and its subtests to PASS, FAIL or SKIP.
type verdicts map[string]string

// tally counts tests by how their verdicts compare.
type tally struct {
	passed, subtests int
	// notPassed failed or were skipped alike on both stores. repeated were run a second time.
	notPassed, differ []string
	repeated          []string
}

func (s suite) run(ctx context.Context, only string) error {
	pattern, err := regexp.Compile(only)
	if err != nil {
		return fmt.Errorf("--run: %w; %w", err, errUsage)
	}
	log.Printf("building the tests of Kubernetes %s: %s", kubernetesVersion, strings.Join(packages, ", "))
	if err := s.build(ctx); err != nil {
		return err
	}
	var t tally
	for _, pkg := range packages {
		names, err := output(s.command(ctx, pkg, s.etcd, "-test.list=^Test"))
		if err != nil {
			return err
		}
		for name := range strings.FieldsSeq(string(names)) {
			if !pattern.MatchString(name) {
				continue
			}
			if reason, isExcluded := excludedTests[pkg+"/"+name]; isExcluded {
				log.Printf("%s/%s is left out: %s", pkg, name, reason)
			} else if err := s.compare(ctx, pkg, name, &t); err != nil {
				return err
			}
		}
	}
	return t.report()
}

// build compiles the tests in a new module. Kubernetes' go.mod replaces its staging modules with directories that the
// module proxy omits, so the new module replaces them with their releases. It also requires them, as a tidy module
// would. Their versions are part of the keys of Go's build cache, so other builds of Kubernetes are reused.
func (s *suite) build(ctx context.Context) error {
	dir := filepath.Join(s.dir, "tests")
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	goTool := func(args ...string) ([]byte, error) {
		cmd := exec.CommandContext(ctx, "go", args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=-mod=mod", "GOWORK=off")
		return output(cmd)
	}
	answer, err := goTool("mod", "download", "-json", kubernetesModule+"@"+kubernetesVersion)
	if err != nil {
		return fmt.Errorf("%w%s", err, answer)
	}
	var module struct{ Dir, GoMod string }
	if err := json.Unmarshal(answer, &module); err != nil {
		return err
	}
	s.source = module.Dir
	kubernetesGoMod, err := os.ReadFile(module.GoMod)
	if err != nil {
		return err
	}
	text := fmt.Sprintf("module tests\n\ngo 1.24.0\n\nrequire %s %s\n", kubernetesModule, kubernetesVersion)
	for _, match := range regexp.MustCompile(`(\S+) => \./staging/`).FindAllSubmatch(kubernetesGoMod, -1) {
		if !strings.Contains(string(match[1]), "/sample-") { // no test needs the samples
			text += fmt.Sprintf("require %s v0.0.0\nreplace %[1]s => %[1]s %s\n", match[1], stagingVersion)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "go.mod"), []byte(text), 0o600); err != nil {
		return err
	}
	args := []string{"test", "-c", "-trimpath", "-vet=off", "-ldflags=-s -w", "-o", dir + "/"}
	for _, pkg := range packages {
		args = append(args, kubernetesModule+"/test/integration/"+pkg)
	}
	if _, err := goTool(args...); err != nil {
		return err
	}
	for _, path := range certificateDirs {
		if err := errors.Join(os.MkdirAll(filepath.Join(dir, workspace(s.ours), path), 0o700),
			os.MkdirAll(filepath.Join(dir, workspace(s.etcd), path), 0o700)); err != nil {
			return err
		}
	}
	return nil
}

// workspace returns the TEST_WORKSPACE for a store: the store's port. So two test servers never write the same
// certificate at once.
func workspace(url string) string { return url[strings.LastIndex(url, ":")+1:] }

func (s suite) command(ctx context.Context, pkg, url string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(s.dir, "tests", pkg+".test"), args...)
	cmd.Dir = filepath.Join(s.source, "test", "integration", pkg)
	cmd.Env = append(os.Environ(), "KUBE_INTEGRATION_ETCD_URL="+url, "TMPDIR="+filepath.Join(s.dir, "tests"),
		"TEST_SRCDIR="+filepath.Join(s.dir, "tests"), "TEST_WORKSPACE="+workspace(url))
	return cmd
}

// compare runs a test on both stores at the same time, and once more if the verdicts differ.
func (s suite) compare(ctx context.Context, pkg, name string, t *tally) error {
	test := pkg + "/" + name
	var ours, etcd verdicts
	for attempt := 1; attempt <= 2; attempt++ {
		var group sync.WaitGroup
		var errOurs, errEtcd error
		group.Go(func() { ours, errOurs = s.runTest(ctx, pkg, name, s.ours, fmt.Sprint("ours", attempt)) })
		group.Go(func() { etcd, errEtcd = s.runTest(ctx, pkg, name, s.etcd, fmt.Sprint("etcd", attempt)) })
		group.Wait()
		if err := errors.Join(ctx.Err(), errOurs, errEtcd); err != nil {
			return err
		}
		log.Printf("ours %s, etcd %s: %s", ours[name], etcd[name], test)
		if verdictsAgree(name, ours, etcd) {
			break
		}
		if attempt == 1 {
			t.repeated = append(t.repeated, test)
		}
	}
	t.add(test, name, ours, etcd)
	return nil
}

// runTest runs one test in its own process, so that a panic affects no other test, and saves its output.
func (s suite) runTest(ctx context.Context, pkg, name, url, label string) (verdicts, error) {
	out, err := s.command(ctx, pkg, url, "-test.v", "-test.timeout=10m", "-test.run=^"+name+"$").CombinedOutput()
	file := filepath.Join(s.dir, "logs", pkg+"."+name+"."+label+".log")
	if err := os.WriteFile(file, out, 0o600); err != nil {
		return nil, err
	}
	// If nothing listens at the URL, the tests start their own etcd, and would pass without testing the store.
	if !strings.Contains(string(out), "etcd already running at "+url) {
		return nil, errors.Join(fmt.Errorf("%s did not reach %s, see %s", name, url, file), err)
	}
	v := parseVerdicts(string(out))
	if err != nil || v[name] == "" {
		v[name] = "FAIL"
	}
	return v, nil
}

var verdictLine = regexp.MustCompile(`(?m)^ *--- (PASS|FAIL|SKIP): (\S+) \(`)

func parseVerdicts(out string) verdicts {
	v := verdicts{}
	for _, match := range verdictLine.FindAllStringSubmatch(out, -1) {
		v[match[2]] = match[1]
	}
	return v
}

// verdictsAgree reports whether a test has the same verdict on both stores. If it fails on both, the same subtests must
// fail. If it passes, subtests are not compared, because some of their names contain a revision or an address.
func verdictsAgree(name string, ours, etcd verdicts) bool {
	return ours[name] == "PASS" && etcd[name] == "PASS" || maps.Equal(ours, etcd)
}

func (t *tally) add(test, name string, ours, etcd verdicts) {
	switch {
	case !verdictsAgree(name, ours, etcd):
		t.differ = append(t.differ, test)
	case ours[name] == "PASS":
		t.passed++
		t.subtests += len(ours) - 1
	default:
		t.notPassed = append(t.notPassed, test)
	}
}

// report prints the counts, and returns an error if the stores differ or too few tests passed.
func (t *tally) report() error {
	fmt.Printf("pass on both: %d tests with %d subtests\n", t.passed, t.subtests)
	fmt.Printf("fail or skip alike on both: %d %v\n", len(t.notPassed), t.notPassed)
	fmt.Printf("run twice: %d %v\n", len(t.repeated), t.repeated)
	switch {
	case len(t.differ) > 0:
		return fmt.Errorf("the verdicts of %d tests differ: %v", len(t.differ), t.differ)
	case t.passed <= len(t.notPassed):
		return errors.New("at most half of the tests pass on etcd, so the comparison shows nothing")
	}
	return nil
}
