# shellcheck shell=bash disable=SC2154,SC2046,SC2086 # steps.sh sets the variables; lists of packages are split into words
# The parts of CI, in their order. A budget is about what its part takes today: see "Costs" in docs/design/testing.md.

# CI plays what the author of the sources played.
seed() { echo $((16#$(hash_of '*.go'))); }

# test_files prints the test files that go list selects with these arguments.
test_files() {
  go list -f '{{range .TestGoFiles}}{{$.Dir}}/{{println .}}{{end}}{{range .XTestGoFiles}}{{$.Dir}}/{{println .}}{{end}}' \
    "$@" | sort -u
}

# full_tests FLAGS PACKAGE... runs the tests that the tag full adds to these packages.
full_tests() {
  local files names dirs
  files=$(comm -13 <(test_files "${@:2}") <(test_files -tags $full "${@:2}"))
  names=$(grep -h -o -P '^func \K(Test|Fuzz)\w*' $files | paste -s -d '|')
  dirs=$(dirname $files | sort -u)
  compile -tags $full $dirs
  tests -tags $full $1 -run "^($names)\$" $dirs
}

last_release=$(grep -o -P '\{Commit: "\K\w+' test/release/releases.go | tail -n 1)

# lint_new FOLDER MODULE TAGS [PACKAGE] lints a folder whose code has changed since the last release. The gate lints all.
lint_new() {
  if ! git diff --quiet -I '^\s*//' "$last_release" -- "$1/*.go" || [[ $(git ls-files -o --exclude-standard "$1") ]]; then
    lint "${@:2}"
  fi
}

part format 0
part_format() {
  local files
  files=$(building gofmt -l . | sed '/node_modules/d')
  [[ ! $files ]] || { echo "not formatted: $files" && return 1; }
  # A line of Go that is new since the last release has at most 120 columns, unless it has a raw string. A tab is 4.
  git diff -U0 "$last_release" -- '*.go' | sed -n 's/\t/    /g; /`/d; /^[-+]/p' >"$tmp/changed"
  ! sed -n 's/^+//p' "$tmp/changed" | LC_ALL=C.UTF-8 grep -E '.{121}' |
    grep -v -x -F -f <(sed -n 's/^-//p' "$tmp/changed") --label 'over 120 columns' -H
}

part lint 0
part_lint() { lint . $release; }

# Many tests wait, so three packages at once keep two processors busy.
part quick 2000
part_quick() {
  compile ./...
  tests -p 3 $(grep -m 1 -x 'go test \./\.\.\.' README.md | cut -d ' ' -f 3-) # the README's command
}

part full 5700
part_full() {
  building step go tool -n nm >/dev/null
  full_tests '-p 3' $(packages -v -e "$real" -e "$apart")
}

part searches 1800
part_searches() {
  building step go build -o "$tmp/" ./cmd/sim
  step "$tmp/sim" -seeds 1200 # every mutant that the simulator finds, it finds within these
}

# The packages with most goroutines, and whole clusters that cover all front ends and replica.
part race 1700
part_race() {
  local concurrent clusters='FrontEndsShare|ClientResumes|CounterUnderKills'
  concurrent=$(packages '\./(client|gossip|internal/(base/(budget|network)|node(/transport)?|http/(http1|calls)|'\
'store(/flat|/learners|/logins|/catalog)?|security/(tlsnet|auditlog)|frontend/rest/(reads|writes)))')
  prepare_race
  compile -race $concurrent
  compile -race -tags $full ./test/cluster
  tests -race -cpu 1 -tags $full -run "$clusters" ./test/cluster &
  local in_clusters=$! status=0
  tests -race -cpu 1 -skip 'Walk|TakenForAClone|ACrashAtAny' $concurrent || status=1
  wait "$in_clusters" && return "$status"
}

# At most two clusters run at once, and nothing else.
part processes 2300
part_processes() {
  need_hosts
  mkdir "$tmp/last"
  git archive "$last_release" | tar -x -C "$tmp/last"
  building step go build -C "$tmp/last" -o /dev/null ./cmd/paxosctl
  building step go build -o /dev/null ./cmd/paxosctl
  full_tests '-p 2 -parallel 1' $(packages "$real")
}

# The side parts. The gate repeats them after a change of any source.

part page 550 internal/page test/browser
part_page() {
  need_browser
  step npm run --prefix internal/page/ui --silent check
  building step go build -o /dev/null ./cmd/paxosctl
  full_tests '' ./test/browser
}

part scripts 4000 scripts k8s test/scripts test/e2e/testdata .gitattributes .ci/{run,timed,report.jq}
part_scripts() {
  need bats shellcheck curl
  full_tests '' ./test/scripts
}

part etcd 550 test/etcd kv internal/{rsm,base/trees,disk/packs,disk/snapshot} go.mod
part_etcd() {
  lint_new test/etcd test/etcd $full
  compile -C test/etcd ./...
  tests -C test/etcd ./...
}

part manifests 600 test/manifests k8s packaging/chart internal/{node/config,store/storeconfig} \
  docs/reference/settings.md Dockerfile go.mod
part_manifests() {
  need_forge helm:kubernetes-helm=4.2.0
  lint_new test/manifests test/manifests $full
  compile -C test/manifests ./...
  building step go build -o /dev/null ./cmd/paxosctl
  tests -C test/manifests ./...
}

part packaging 300 packaging scripts/release.sh Dockerfile go.mod
part_packaging() {
  need shellcheck
  lint_new packaging packaging $full
  compile -C packaging .
  step shellcheck packaging/linux/*.sh
  tests -C packaging .
}

part bench 450 bench docs/design/performance.md docs/figures/bench go.mod
part_bench() {
  local own='./load ./peers/members ./report ./run ./system ./wire' # the others need the peers' libraries
  lint_new bench bench $full
  compile -C bench $own
  tests -C bench $own
}

part sqlite 150 examples/sqlite replica internal/rsm go.mod
part_sqlite() {
  lint_new examples/sqlite examples/sqlite $release
  compile -C examples/sqlite ./...
  tests -C examples/sqlite ./...
}

# Only the gate runs these tests.
part lint-gate 0 test/foreign test/e2e go.mod
part_lint_gate() {
  lint_new test/foreign test/foreign $full
  lint_new test/e2e . $e2e ./test/e2e
}
