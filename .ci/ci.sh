# shellcheck shell=bash disable=SC2154,SC2046,SC2086 # steps.sh sets the variables; lists of packages are split into words
# The parts of CI, in their order. A budget is about what its part takes today: see "Costs" in docs/design/testing.md.

# CI plays what the author of the sources played.
seed() { echo $((16#$(hash_of '*.go'))); }

# full_tests FLAGS PACKAGE... runs the tests that the tag full adds to these packages.
full_tests() {
  local files
  files=$(go list -tags full -f '{{range .TestGoFiles}}{{$.Dir}}/{{.}} {{end}}
{{range .XTestGoFiles}}{{$.Dir}}/{{.}} {{end}}' "${@:2}" | xargs grep -l '^//go:build full')
  set -- "$1" $(xargs -n 1 dirname <<<"$files" | sort -u)
  compile -tags full "${@:2}"
  tests -tags full $1 -run "^($(xargs grep -h -o -P '^func \K(Test|Fuzz)\w*' <<<"$files" | paste -s -d '|'))\$" "${@:2}"
}

part format 10
part_format() {
  local files
  files=$(gofmt -l . | sed '/node_modules/d')
  [[ ! $files ]] || { echo "not formatted: $files" && return 1; }
}

part lint 0
part_lint() { lint . full,release; }

part quick 300
part_quick() {
  compile ./...
  tests $(grep -m 1 -x 'go test \./\.\.\.' README.md | cut -d ' ' -f 3-) # the README's command
}

part full 500
part_full() { full_tests '' $(packages -v -e "$real" -e "$apart"); }

part searches 300
part_searches() {
  building step go build -o "$tmp/" ./cmd/sim ./cmd/crash
  step "$tmp/sim" -seeds 1200 # every mutant that the simulator finds, it finds within these
  step "$tmp/crash" -states 20000
}

# The packages with goroutines, and whole clusters that cover all front ends and replica.
part race 500
part_race() {
  local concurrent clusters='FrontEndsShare|RandomKills|ClientResumes|CounterUnderKills|SlowResolverStops'
  concurrent=$(packages '\./(client|gossip|internal/(base/(budget|calls|network)|node(/transport)?|http/http1|'\
'store(/flat|/learners|/logins|/catalog)?|disk/packs|security/(tlsnet|auditlog)|frontend/rest/(reads|writes)))')
  prepare_race
  compile -race $concurrent
  tests -race -cpu 1 $concurrent
  compile -race -tags full ./test/cluster
  tests -race -cpu 1 -tags full -run "$clusters" ./test/cluster
}

# At most two clusters run at once, and nothing else.
part processes 500
part_processes() {
  need_hosts
  mkdir "$tmp/last"
  git archive "$(grep -o -P '\{Commit: "\K\w+' test/release/releases.go | tail -n 1)" | tar -x -C "$tmp/last"
  building step go build -C "$tmp/last" -o /dev/null ./cmd/paxosctl
  building step go build -o /dev/null ./cmd/paxosctl
  full_tests '-p 1 -parallel 2' $(packages "$real")
}

# The side parts. The gate repeats them after a change of any source.

part page 300 internal/page test/browser
part_page() {
  need_browser
  step npm run --prefix internal/page/ui --silent check
  building step go build -o /dev/null ./cmd/paxosctl
  full_tests '' ./test/browser
}

part scripts 500 scripts k8s test/scripts
part_scripts() {
  need bats shellcheck curl
  full_tests '' ./test/scripts
}

part etcd 300 test/etcd kv internal/rsm go.mod
part_etcd() {
  lint test/etcd ''
  tests -C test/etcd ./...
}

part manifests 300 test/manifests k8s packaging/chart internal/node/config internal/store/storeconfig go.mod
part_manifests() {
  need_forge helm:kubernetes-helm=4.2.0
  lint test/manifests ''
  tests -C test/manifests ./...
}

part packaging 300 packaging go.mod
part_packaging() {
  need shellcheck
  lint packaging full
  step shellcheck packaging/linux/*.sh
  tests -C packaging .
}

part bench 300 bench go.mod
part_bench() {
  lint bench ''
  tests -C bench ./load ./peers/members ./report ./run ./system ./wire
}

# Only the gate runs these tests.
part lint-gate 0 test/foreign test/e2e go.mod
part_lint_gate() {
  lint test/foreign ''
  lint . e2e ./test/e2e
}
