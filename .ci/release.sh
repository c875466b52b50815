# shellcheck shell=bash disable=SC2154,SC2046,SC2086 # steps.sh sets the variables; lists of packages are split into words
# The parts of the gate. Together they run every test in its long form. CONTRIBUTING.md says when to run which.

seed() { od -A n -N 6 -t u8 /dev/urandom | tr -d ' '; }

# gate NAME [INPUT...] declares a part that counts until a file other than the docs changes, or one of the inputs.
gate() { if [[ $# -gt 1 ]]; then part "$1" 0 "${@:2}"; else part "$1" 0 . ':!*.md' ':!docs/'; fi; }

# need_commit fails in a tree with changes: the part would test the last commit, and count for the tree.
need_commit() {
  [[ $list || ! $(git status --porcelain) ]] || { echo 'this part tests the last commit: commit first' && return 1; }
}

need_buckets() { need_forge weed:seaweedfs=4.18; }

long_tests() { PAXOS_LONG=1 tests -tags $release "$@"; }

# figures FLAG NAME prints the arguments with which a tool records its counts for testing.md, if CI_FIGURES is set.
figures() { [[ ! ${CI_FIGURES-} ]] || echo "$1 docs/figures/$2.json"; }

gate tests
part_tests() { long_tests $(packages -v -e "$real" -e "$apart" -e '\./test/cluster'); }

gate clusters
part_clusters() { long_tests ./test/cluster; }

gate searches
part_searches() {
  step go run ./cmd/sim -seed "$((PAXOS_SEED % 1000000000 + 1))" -seeds 5000 $(figures -last simulation-short)
  step go run ./cmd/crash
  step go run ./cmd/model -short -least 5000000
  step go run ./cmd/model -members -short
}

gate mutants
part_mutants() {
  [[ ! $list ]] || { go run ./cmd/mutants -list && return; }
  go run ./cmd/mutants -seeds 1200 -for 20m $(figures -sums mutants)
}

gate fuzz
part_fuzz() { step scripts/fuzz.sh 30s $(figures -sums fuzzing); }

# Left out are packages in which one goroutine does all the work, and tests whose point is a size.
gate race
part_race() {
  local single='\./(paxos|acceptor|proposer|learner|kv|audit|model.*|sim|cmd/sim|test/(crash|mutants|style))'
  local large='CrashDuringRecovery|Survives?Simulation|LargeValuesComeInPages|LetInCanBeToldToEverybody|OverTheLimit|'
  large+='TheLargestValueIsLearned|TenThousand|WhoGetsWhat|ALearnerLimitsWrongPasswords|NeverRead|MakeRoomForMore'
  prepare_race
  tests -race -cpu 1 -tags $full -skip "$large" $(packages -v -e "$single" -e "$apart" -e '\./test/cluster' \
    -e "$real")
  tests -race -tags $release -run 'LittleHappens|AMemoGives|ATableGives|EveryCrashStateIsRecovered|AViewStaysWhatItIs|'\
'MachinesStartFromOneView|EachStateKnowsItsOwn|EveryTime' ./sim ./model ./test/crash ./kv
  tests -C bench -race -cpu 1 ./load
}

gate race-clusters
part_race_clusters() {
  prepare_race
  tests -race -cpu 1 -tags $full ./test/cluster
}

# These tests have parts of their own, because they take long and need the host to themselves.
measuring='^TestOverload$|WithALargeState|NoShapeOfData|DiskAndMemoryStayBounded'

gate race-processes
part_race_processes() {
  prepare_race
  need_hosts
  need_buckets
  tests -race -cpu 1 -tags $release -p 1 -skip "$measuring|TenThousandIdle|EveryCommandDoesWhatItSays" \
    $(packages "$real")
}

gate processes
part_processes() {
  need_hosts
  need_buckets
  long_tests -p 1 -skip "$measuring" $(packages "$real" | grep -v -E 'test/(release|chaos|docs|replica)$')
}

gate overload
part_overload() {
  need_hosts
  need_forge kube-apiserver:kubernetes-server=1.34.3
  long_tests -run '^TestOverload$' ./test/integration
}

gate memory
part_memory() { need_hosts; long_tests -run 'NoShapeOfData|DiskAndMemoryStayBounded' ./test/integration; }

gate volume
part_volume() { need_hosts; long_tests -run WithALargeState ./test/integration; }

gate replicas
part_replicas() { need_hosts; long_tests ./test/replica; }

gate releases
part_releases() { long_tests ./test/release; }

gate chaos
part_chaos() { need_hosts; long_tests ./test/chaos; }

gate secure
part_secure() {
  need_hosts
  PAXOS_SECURE=1 tests -tags $release -p 1 ./test/integration ./test/cluster
  step go run ./cmd/chaos -secure
}

gate docs .
part_docs() { need curl; long_tests ./test/docs; }

gate scripts
part_scripts() { need bats shellcheck curl; long_tests ./test/scripts; }

gate page
part_page() {
  need_browser
  step npm run --prefix internal/page/ui --silent check
  long_tests ./test/browser
}

# The other modules, which CI skips while their own inputs are unchanged.
gate modules .
part_modules() {
  need_forge helm:kubernetes-helm=4.2.0
  local module
  for module in test/etcd test/manifests test/foreign bench packaging examples/sqlite; do lint "$module" $full; done
  lint . $e2e ./test/e2e
  tests -C test/etcd ./...
  tests -C test/manifests ./...
  tests -C bench ./...
  tests -C examples/sqlite -tags $release ./...
}

gate foreign
part_foreign() {
  need_hosts
  need dig:bind9-dnsutils haproxy patroni /usr/lib/postgresql:postgresql
  need /usr/share/doc/python3-{consul:python3-consul,etcd:python3-etcd,etcd3:python3-etcd3}
  need_forge consul:consul=1.7.3 etcd:etcd=3.4.16 tofu:opentofu=1.11.5 prometheus:prometheus=2.34.0 \
    nomad:nomad=1.11.3 traefik:traefik=3.7.1 vault:vault=2.0.1
  tests -C test/foreign .
}

gate packaging .
part_packaging() {
  need_commit
  need lintian rpm
  need_forge helm:kubernetes-helm=4.2.0
  tests -C packaging -tags $full .
}

# A finding of gosec that stays has its reason beside it. Two rules are off:
# G115 objects to every conversion between integer types; decoders bound what they read, and are fuzzed.
# G304 objects to every file whose name is a variable; names come from the operator, never from a request.
gate gosec
part_gosec() {
  step go run github.com/securego/gosec/v2/cmd/gosec@v2.30.0 -quiet -exclude G115,G304 \
    $(go list -deps ./cmd/node ./cmd/paxosctl ./replica | sed -n "s#^$(go list -m)/#./#p")
}

# It has no inputs, so it always runs: the database changes by itself. CI_VULNDB is the URL of a copy of the database.
part govulncheck 0
part_govulncheck() {
  step go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ${CI_VULNDB:+-db "$CI_VULNDB"} ./cmd/node ./cmd/paxosctl
}

# The drills on kind need Docker and kubectl: see go doc ./test/e2e.
drills() {
  need_commit
  need_buckets
  need_browser
  need_forge helm:kubernetes-helm=4.2.0
  tests -tags $e2e "$@" ./test/e2e
}
installs='TestOnKubernetes/^(users|last_release|to_TLS|machines|chart|template|packages|from_etcd|handbook|overlays)$'

gate drills .
part_drills() { drills -run TestOnKubernetes -skip "$installs"; }

gate installs .
part_installs() { drills -run "$installs"; }

gate first-hour .
part_first_hour() {
  docker compose version >/dev/null 2>&1 || need_forge docker-compose:docker-compose=5.5.1
  drills -run 'TestFirstHour|TestCompose'
}

gate busy
part_busy() {
  local loops=() _
  for _ in 1 2; do
    timeout 2h sh -c 'while :; do :; done' &
    loops+=($!)
  done
  # shellcheck disable=SC2064 # the ids are known now
  trap "kill ${loops[*]}" EXIT
  step env -u PAXOS_SEED .ci/run --again
}
