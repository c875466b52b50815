# shellcheck shell=bash disable=SC2154,SC2046,SC2086 # steps.sh sets the variables; package lists are split into words
# The parts of CI, in their order. A budget is about what its part takes today: see "Costs" in docs/design/testing.md.

# CI plays what the author of the sources played.
seed() { echo $((16#$(files_of '*.go' | hash_files))); }

last_release=$(grep -o -P '\{Commit: "\K\w+' test/release/releases.go | tail -n 1)

# lint_new FOLDER MODULE TAGS [PACKAGE] lints a folder whose code has changed since the last release.
lint_new() {
  if ! git diff --quiet -I '^\s*//' "$last_release" -- "$1/*.go" ||
    [[ $(git ls-files -o --exclude-standard "$1") ]]; then
    lint "${@:2}"
  fi
}

part format
part_format() {
  local files
  [[ ! $list ]] || return 0
  files=$(building gofmt -l . | sed '/node_modules/d')
  [[ ! $files ]] || { echo "not formatted: $files" && return 1; }
  # A line of Go that is new since the last release has at most 120 columns, unless it has a raw string. A tab is 4.
  git diff -U0 "$last_release" -- '*.go' | sed -n 's/\t/    /g; /`/d; /^[-+]/p' >"$tmp/changed"
  ! sed -n 's/^+//p' "$tmp/changed" | LC_ALL=C.UTF-8 grep -E '.{121}' |
    grep -v -x -F -f <(sed -n 's/^-//p' "$tmp/changed") --label 'over 120 columns' -H
}

part lint
part_lint() { lint . $release; }

# Many tests wait, so three packages at once keep two processors busy.
part quick 2000
part_quick() {
  reads .
  compile ./...
  tests -p 3 $(grep -m 1 -x 'go test \./\.\.\.' README.md | cut -d ' ' -f 3-) # the README's command
}

# Tests in simulated time cost a fifth less on one processor, where no goroutine wakes another thread.
simulated='\./(test/(cluster|rules)|replica.*)'
# These take two seconds or more each, so only the gate runs them.
dear='ReadsWithTheLeaderCutOff|LostValuesOfOneSlot|MachinesAreAddedReplaced|HintsOnMembers|RandomManualMessages|'\
'LostValueIsHandedOverFromADirectory|HistorySearchWithAKnownCopy|CheckRemovesOnlyWhat|RandomKillsAndRestarts|'\
'^TestDisasters$|UndoCountsALostValue|IdleLearnersSaveOneInterim|ServeUnderEveryLinkCut|CounterUnderKillsCuts|'\
'FollowerThatIsAlwaysThrottled|IfTheNextHasNoChecksum'
part full 5700
part_full() {
  reads_pages
  reads docs/guides/course.md
  builds ./cmd/...
  building step go tool -n nm >/dev/null
  compile -tags $full $(packages "$simulated")
  export GOGC=300
  added_tests $full "-p 2 -cpu 1 -skip $dear" $(packages "$simulated") &
  local in_simulated=$! status=0
  added_tests $full '-p 2' $(packages -v -e "$real" -e "$apart" -e "$simulated") || status=1
  wait "$in_simulated" && return "$status"
}

part searches 1800
part_searches() {
  builds ./test/cmd/sim
  building step go build -o "$tmp/" ./test/cmd/sim
  step "$tmp/sim" -seeds 1200 # these find nearly all mutants that the simulator finds
}

# The packages with most goroutines, and whole clusters that cover all front ends and replica.
race_clusters='FrontEndsShare|ClientResumes|CounterUnderKills'
race_rest='NDJSON|Stream|Window|Loop|Load|RefusedOneByOne' # the handlers that start goroutines
part race 1700
part_race() {
  local concurrent
  concurrent=$(packages '\./(client|gossip|internal/(base/(budget|network)|node(/transport)?|wire/calls|'\
'store(/learners|/catalog)?|security/(tlsnet|auditlog)))')
  prepare_race
  compile -race $concurrent ./internal/frontend/rest
  compile -race -tags $full ./test/cluster
  tests -race -cpu 1 -tags $full -run "$race_clusters" ./test/cluster &
  local in_clusters=$! status=0
  tests -race -cpu 1 -skip 'Walk|TakenForAClone|ACrashAtAny|CrashDuring(Save|Transfer)' $concurrent || status=1
  tests -race -cpu 1 -run "$race_rest" ./internal/frontend/rest || status=1
  wait "$in_clusters" && return "$status"
}

# At most two clusters run at once, and nothing else.
part processes 2300
part_processes() {
  need_hosts
  reads_pages
  reads '*.md' scripts examples
  builds ./cmd/...
  mkdir -p "$tmp/last"
  [[ $list ]] || git archive "$last_release" | tar -x -C "$tmp/last"
  building step go build -C "$tmp/last" -o /dev/null ./cmd/paxosctl
  building step go build -o /dev/null ./cmd/paxosctl
  added_tests $full '-p 2 -parallel 1' $(packages "$real")
}

# The side parts. CI has no time to run them after each change of the product, so paths replace their inputs. The gate
# runs them with all their inputs.

part page 550 internal/page test/browser
part_page() {
  check_page
  building step go build -o /dev/null ./cmd/paxosctl
  added_tests $full '' ./test/browser
}

part scripts 4000 scripts k8s internal/ctl test/scripts test/e2e/testdata .gitattributes .ci/{run,timed,report.jq}
part_scripts() {
  need bats shellcheck curl
  added_tests $full '' ./test/scripts
}

part etcd 550 test/etcd internal/{kv,rsm,base/trees,disk/packs,disk/snapshot} go.mod
part_etcd() {
  lint_new test/etcd test/etcd $full
  compile -C test/etcd ./...
  tests -C test/etcd ./...
}

part manifests 600 test/manifests k8s packaging/chart internal/{node/config,store/storeconfig} \
  packaging/linux/scrape.yaml docs/reference/settings.md Dockerfile go.mod
part_manifests() {
  reads k8s packaging/{chart,linux/scrape.yaml} docs/reference/settings.md Dockerfile 'compose*.yaml'
  builds ./cmd/paxosctl
  need_forge helm:kubernetes-helm=4.2.0
  lint_new test/manifests test/manifests $full
  compile -C test/manifests ./...
  building step go build -o /dev/null ./cmd/paxosctl
  tests -C test/manifests ./...
}

part openapi 200 test/openapi internal/frontend/rest client/api go.mod
part_openapi() {
  builds ./cmd/paxosctl
  lint_new test/openapi test/openapi $full
  compile -C test/openapi ./...
  building step go build -C test/openapi -o /dev/null github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen
  building step go build -o /dev/null ./cmd/paxosctl
  tests -C test/openapi ./...
}

part packaging 300 packaging k8s/components/monitoring scripts/release.sh Dockerfile go.mod
part_packaging() {
  need shellcheck
  lint_new packaging packaging $full
  compile -C packaging .
  step shellcheck packaging/linux/*.sh
  tests -C packaging .
}

part bench 450 test/bench test/support/tool docs/design/performance.md docs/figures/bench go.mod
part_bench() {
  local own='./load ./peers/members ./report ./run ./system ./wire' # the others need the peers' libraries
  lint_new test/bench test/bench $full
  compile -C test/bench $own
  tests -C test/bench $own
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
