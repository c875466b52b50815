# shellcheck shell=bash disable=SC2154,SC2046,SC2086 # steps.sh sets the variables; package lists are split into words
# The parts of the gate, which runs each suite once, in its long form. CONTRIBUTING.md says when to run which.
# In each lane, the parts that fail most often come first.

# The gate takes some parts of CI as they are, and has the long forms of the others.
# shellcheck source=/dev/null
source .ci/ci.sh
# shellcheck disable=SC2034 # .ci/run uses them
parts=() lane=()

seed() { od -A n -N 6 -t u8 /dev/urandom | tr -d ' '; }

# need_commit fails in a tree with changes: the part would test the last commit, and count for the tree.
need_commit() {
  [[ $list || ! $(git status --porcelain) ]] || { echo 'this part tests the last commit: commit first' && return 1; }
}

need_buckets() { need_forge weed:seaweedfs=4.18; }

need_helm() { need_forge helm:kubernetes-helm=4.2.0; }

# The first lane computes.

part format

part style
part_style() {
  reads .
  tests -tags $full ./test/style
  tests $(packages "$readers" | grep -v style) # the part docs has the other tests of test/docs
}

part tests
part_tests() {
  reads_pages
  builds ./cmd/...
  long_tests $(packages -v -e "$real" -e "$apart" -e "$readers" -e '\./test/(cluster|rules)')
}

part clusters
part_clusters() {
  reads docs/guides/course.md
  long_tests ./test/cluster ./test/rules
}

part lint

part scripts
part_scripts() {
  need bats shellcheck curl
  reads scripts k8s .ci test/e2e/testdata .gitattributes .dockerignore Dockerfile
  builds ./cmd/node ./cmd/paxosctl
  long_tests ./test/scripts
}

part searches
part_searches() {
  builds ./test/cmd/{sim,crash,model}
  step go run ./test/cmd/sim -seed "$((PAXOS_SEED % 1000000000 + 1))" -seeds 5000
  step go run ./test/cmd/crash
  step go run ./test/cmd/model -short -least 5000000
  step go run ./test/cmd/model -members -short
}

# Left out are packages in which one goroutine does all the work, and tests whose point is a size. Of the whole clusters
# it takes those of CI, and a tenth of the others, which the seed draws.
part race
part_race() {
  local single='\./(paxos|acceptor|proposer|learner|internal/(kv|audit|sim)|test/(model.*|cmd/sim|crash|mutants))' drawn=''
  local large='CrashDuringRecovery|Survives?Simulation|LargeValuesComeInPages|FitIntoEveryMessage|OverTheLimit|'
  large+='TheLargestValueIsLearned|TenThousand|ALearnerLimitsWrongPasswords|NeverRead|ReleaseMemoryWhenRead'
  prepare_race
  tests -race -cpu 1 -tags $full -skip "$large" $(packages -v -e "$single" -e "$apart" \
    -e '\./test/(cluster|rules)' -e "$real" -e "$readers")
  tests -race -tags $release -run 'LittleActivity|MemoReturns|TableGivesEqual|EveryCrashStateIsRecovered|ViewIsReadable|'\
'RestoreFromOneView|IdempotencyKeysAreIsolated|EveryTime|AreCompleteAndDeterministic|IsCompleteAndReproducible' ./internal/sim ./test/model ./test/crash ./internal/kv
  tests -C test/bench -race -cpu 1 ./load
  [[ $noting ]] || drawn=$(grep -h -o -P '^func \KTest\w+' $(test_files -tags $full ./test/cluster) |
    awk -v first=$((PAXOS_SEED % 10)) 'NR % 10 == first { printf "|^%s$", $0 }')
  tests -race -cpu 1 -tags $full -run "$race_clusters$drawn" ./test/cluster
}

part page
part_page() {
  check_page
  long_tests ./test/browser
}

part etcd
part manifests
part openapi

part sqlite
part_sqlite() {
  lint_new examples/sqlite examples/sqlite $release
  tests -C examples/sqlite -tags $release ./...
}

part bench
part_bench() {
  reads docs/design/performance.md docs/figures/bench
  builds ./cmd/paxosctl
  lint_new test/bench test/bench $full
  tests -C test/bench ./...
}

part lint-gate

part packaging
part_packaging() {
  need_commit
  need lintian rpm shellcheck
  need_helm
  reads_release
  lint_new packaging packaging $full
  step shellcheck packaging/linux/*.sh
  tests -C packaging -tags $full .
}

# reads_release names the files from which scripts/release.sh makes a release.
reads_release() {
  reads scripts/release.sh packaging k8s Dockerfile CHANGELOG.md docs/operate/install.md ':!*_test.go'
  builds ./cmd/node ./cmd/paxosctl
}

# A finding of gosec that stays has its reason beside it. Two rules are off:
# G115 objects to every conversion between integer types; decoders bound what they read, and are fuzzed.
# G304 objects to every file whose name is a variable; names come from the operator, never from a request.
part gosec
part_gosec() {
  builds ./cmd/node ./cmd/paxosctl ./replica
  step go run github.com/securego/gosec/v2/cmd/gosec@v2.30.0 -quiet -exclude G115,G304 \
    $(go list -deps ./cmd/node ./cmd/paxosctl ./replica | sed -n "s#^$(go list -m)/#./#p")
}

# It has no inputs, so it always runs: the database changes by itself. CI_VULNDB is the URL of a copy of the database.
# CI_RELEASE_GO is the toolchain that builds the release, whose standard library is judged.
part govulncheck
part_govulncheck() {
  [[ ! ${CI_RELEASE_GO-} ]] || export GOTOOLCHAIN=$CI_RELEASE_GO
  step go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ${CI_VULNDB:+-db "$CI_VULNDB"} ./cmd/node ./cmd/paxosctl
}

# The second lane starts real processes, and mostly waits for them.

# These tests are in further parts, because they take long and need the host to themselves.
measuring='^TestOverload$|TenantIsNotHurt|ADeletedNamespace|WithALargeState|ForEveryDataShape|DiskAndMemoryStayBounded'

beside releases
part_releases() {
  reads examples ':!*_test.go'
  builds ./cmd/paxosctl ./replica/...
  long_tests ./test/release
}

beside processes
part_processes() {
  need_hosts
  need_buckets
  reads docs/reference/cli.md docs/guides/course.md packaging/linux
  builds ./cmd/acceptor
  long_tests -p 1 -skip "$measuring" $(packages "$real" | grep -v -E 'test/(release|chaos|docs|replica)$')
}

beside docs
part_docs() {
  need curl
  reads '*.md' scripts examples ':!*_test.go'
  builds ./cmd/paxosctl ./examples/...
  PAXOS_LONG=1 added_tests $release '' ./test/docs
}

beside chaos
part_chaos() {
  need_hosts
  builds ./cmd/paxosctl
  long_tests ./test/chaos
}

# The tests on Kubernetes need Docker and kubectl: see go doc ./test/e2e.
on_kind() {
  need_commit
  need_helm
  reads scripts k8s packaging/chart Dockerfile .dockerignore .gitattributes README.md ':!scripts/test'
  builds ./cmd/node ./cmd/paxosctl
  tests -tags $e2e "$@" ./test/e2e
}

beside kind
part_kind() { on_kind -run TestReadmeOnKind; }

# The long form of the test with a large state is in the part volume.
beside replicas
part_replicas() {
  need_hosts
  reads examples ':!*_test.go'
  builds ./cmd/paxosctl ./examples/...
  long_tests -skip "$measuring" ./test/replica
  tests -tags $release -run "$measuring" ./test/replica
}

beside foreign
part_foreign() {
  need_hosts
  need dig:bind9-dnsutils haproxy patroni /usr/lib/postgresql:postgresql
  need /usr/share/doc/python3-{consul:python3-consul,etcd:python3-etcd,etcd3:python3-etcd3}
  need_forge consul:consul=1.7.3 etcd:etcd=3.4.16 tofu:opentofu=1.11.5 prometheus:prometheus=2.34.0 \
    nomad:nomad=1.11.3 traefik:traefik=3.7.1 vault:vault=2.0.1
  builds ./cmd/paxosctl
  builds -C test/foreign ./...
  tests -C test/foreign .
}

# The further parts run when their own subject has changed.

further mutants
part_mutants() {
  reads '*.go' '*/testdata/*' test/mutants go.mod go.sum # a mutant may name a test of any package
  [[ ! $list ]] || { [[ $noting ]] || go run ./test/cmd/mutants -list; return; }
  go run ./test/cmd/mutants -seeds 2400 -for 20m
}

further fuzz
part_fuzz() {
  reads scripts/fuzz.sh
  [[ ! $noting ]] || note_tests $(git grep -l '^func Fuzz' -- '*_test.go' | sed 's#^#./#; s#/[^/]*$##' | sort -u)
  step scripts/fuzz.sh 30s
}

further disasters
part_disasters() {
  need_hosts
  need_forge kube-apiserver:kubernetes-server=1.34.3
  long_tests ./test/cluster -run '^TestDisasters$' -scenarios 500
  long_tests ./test/cluster -cpu 1 -run '^TestArchiveSearch$' -scenarios 500
  long_tests -run ADeletedNamespace ./test/integration
}

further race-clusters
part_race_clusters() {
  prepare_race
  reads docs/guides/course.md
  tests -race -cpu 1 -tags $full ./test/cluster ./test/rules
}

further race-processes
part_race_processes() {
  prepare_race
  need_hosts
  need_buckets
  reads '*.md' scripts examples packaging/linux
  builds ./cmd/...
  tests -race -cpu 1 -tags $release -p 1 -skip "$measuring|TenThousandIdle|EveryCommandDoesWhatItSays" \
    $(packages "$real")
}

further overload
part_overload() {
  need_hosts
  need_forge kube-apiserver:kubernetes-server=1.34.3
  long_tests ./test/cluster -run '^TestOverloadSearch$' -scenarios 100
  long_tests -run '^Test(Overload|TenantIsNotHurtByAnother)$' ./test/integration
}

further memory
part_memory() {
  need_hosts
  long_tests -run 'ForEveryDataShape|DiskAndMemoryStayBounded' ./test/integration
}

further volume
part_volume() {
  need_hosts
  reads examples ':!*_test.go'
  builds ./examples/...
  long_tests -p 1 -run WithALargeState ./test/integration ./test/replica
}

# drills runs the tests on Kubernetes that follow the manuals.
drills() {
  need_buckets
  need_browser
  reads docs/{guides,operate,reference} 'compose*.yaml'
  reads_release
  on_kind "$@"
}
installs='TestOnKubernetes/^(users|last_release|to_TLS|machines|.*chart|template|packages|from_etcd|handbook|overlays)$'

further drills
part_drills() { drills -run TestOnKubernetes -skip "$installs"; }

further installs
part_installs() { drills -run "$installs"; }

further first-hour
part_first_hour() {
  docker compose version >/dev/null 2>&1 || need_forge docker-compose:docker-compose=5.5.1
  drills -run 'TestFirstHour|TestCompose'
}

further busy
part_busy() {
  local loops=() _
  [[ ! $list ]] || { echo '.ci/run --again' && return; }
  for _ in 1 2; do
    timeout 2h sh -c 'while :; do :; done' &
    loops+=($!)
  done
  # shellcheck disable=SC2064 # the ids are known now
  trap "kill ${loops[*]}" EXIT
  env -u PAXOS_SEED .ci/run --again
}
