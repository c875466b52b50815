#!/usr/bin/env bats
# .ci/run, in a small repository with parts of its own.

setup() {
  load helpers
  export XDG_CACHE_HOME=$BATS_TEST_TMPDIR/cache CALLS=$BATS_TEST_TMPDIR/calls
  mkdir -p "$BATS_TEST_TMPDIR"/{bin,repository/side}
  cd "$BATS_TEST_TMPDIR/repository" || return
  git init -q
  cp -r "$SCRIPTS/../.ci" .
  echo 1 >side/input
  # The unit of work, and a go whose tests report the events in $EVENTS.
  cat >../bin/gofmt <<'STUB'
#!/bin/sh
awk 'BEGIN { for (i = 0; i < 500000; i++) s += i }'
STUB
  cat >../bin/go <<'STUB'
#!/bin/sh
case $1 in
  test) printf '%s\n' "$EVENTS" ;;
  list) exec "$REAL_GO" "$@" ;;
esac
STUB
  chmod +x ../bin/*
  REAL_GO=$(command -v go) GOCACHE=$(go env GOCACHE)
  export REAL_GO GOCACHE
  PATH=$BATS_TEST_TMPDIR/bin:$PATH
  cat >.ci/ci.sh <<'PARTS'
seed() { echo 7; }
called() { echo "$1" >>"$CALLS"; }
work() { [[ $list ]] || for _ in $(seq 20); do gofmt; done; }
part good 0
part_good() { step called good; }
part bad 0
part_bad() { false; step called bad; }
part side 0 side
part_side() { echo side >>"$CALLS"; [[ ! ${FAIL-} ]]; }
part dear 2
part_dear() { work; }
part over 11
part_over() { work; }
part cold 10
part_cold() { building work; building work; }
part go-tests 0
part_go_tests() { tests ./...; }
PARTS
  cp .ci/ci.sh .ci/release.sh
}

@test "an unknown name lists the parts, and runs none" {
  local name
  for name in nonsense '' 'good bad'; do
    run .ci/run good "$name"
    [[ $status == 2 && $output == *"no part '$name'"*'parts: good bad'* && ! -e $CALLS ]] || return 1
  done
}

@test "a part ends at its first failure, and the other parts still run" {
  PAXOS_SEED='' run .ci/run release bad good
  [[ $status == 1 && $output == *'PAXOS_SEED=7 .ci/run release bad' && $(<"$CALLS") == good ]]
}

@test "a part with inputs runs again after a failure, a change, or --again, and in the gate" {
  FAIL=1 run .ci/run side
  .ci/run side
  run .ci/run side
  [[ $status == 0 && $output == *'side is skipped'* && $(wc -l <"$CALLS") == 2 ]]
  echo 2 >side/input
  .ci/run side
  .ci/run --again side
  .ci/run release side
  FAIL=1 run .ci/run --again side
  .ci/run side
  [[ $(wc -l <"$CALLS") == 7 ]]
}

@test "an overrun of a budget is printed, and fails at three times; building does not count" {
  run .ci/run dear over cold
  [[ $status == 1 && $output == *'.ci/run dear' ]]
  grep -E '^dear .* FAILED, at [0-9.]+ times its budget$' <<<"$output"
  grep -E '^over .* passed, at [12]\.[0-9]+ times its budget$' <<<"$output"
  grep -E '^cold .* passed$' <<<"$output"
}

# ran_after FILE changes a file, runs the gate, and prints the parts that ran.
ran_after() {
  echo >>"$1"
  .ci/run release | sed -n 's/^== \([ab]\)$/\1/p' | paste -s -d ' '
}

@test "a change runs only the parts that test, link, build or read the file" {
  local name
  mkdir -p a/testdata b both tool
  printf 'module m\ngo 1.26\n' >go.mod
  for name in a b; do
    printf 'package %s\nimport _ "m/both"\n' $name >$name/$name.go
    echo "package $name" >$name/${name}_test.go
  done
  printf '//go:build full\n\npackage b\n' >b/full_test.go
  printf 'package both\nimport _ "embed"\n//go:embed text\nvar text string\n' >both/both.go
  echo 'package both' >both/both_test.go
  echo 'package main' >tool/main.go
  touch both/text a/testdata/case b/beside.txt run.md other.md
  cat >.ci/release.sh <<'PARTS'
seed() { echo $RANDOM; }
part a
part_a() { builds ./tool; tests -run ./b ./a; }
part b
part_b() { reads run.md; tests -tags full ./b; }
PARTS
  export EVENTS='{"Action":"pass","Package":"p","Test":"TestA"}'
  [[ $(ran_after other.md) == 'a b' ]]
  for name in other.md both/both_test.go; do [[ $(ran_after $name) == '' ]] || return 1; done
  for name in a/a_test.go a/testdata/case tool/main.go; do [[ $(ran_after $name) == a ]] || return 1; done
  for name in b/full_test.go b/beside.txt run.md; do [[ $(ran_after $name) == b ]] || return 1; done
  for name in both/both.go both/text go.mod; do [[ $(ran_after $name) == 'a b' ]] || return 1; done
  run .ci/run release --inputs b
  [[ $output == *$'b b/full_test.go\nb both/both.go'* && $output != *a_test.go* ]]
}

@test "the lanes run side by side, and a further part only if it is named" {
  mkfifo ../meeting
  cat >.ci/release.sh <<'PARTS'
seed() { echo 7; }
part left
part_left() { step timeout 60 cat ../meeting; }
beside right
part_right() { step timeout 60 sh -c 'echo met >../meeting'; step test -z "${FAIL-}"; }
further long
part_long() { step touch "$CALLS"; }
PARTS
  run .ci/run release
  [[ $status == 0 && $output == *met* && ${lines[-1]} == *'did not run'*': long' && ! -e $CALLS ]]
  FAIL=1 run .ci/run release
  [[ $status == 1 && $output == *'.ci/run release right' ]]
  run .ci/run release long
  [[ $status == 0 && $output != *'did not run'* && -e $CALLS ]]
}

@test "tests fail if one is skipped or none runs, and show only the output of those that did not pass" {
  local passed='{"Action":"output","Package":"p","Test":"TestA","Output":"quiet\n"}
{"Action":"pass","Package":"p","Test":"TestA"}'
  EVENTS=$passed run .ci/run --again go-tests
  [[ $status == 0 && $output == *'1 passed, 0 failed'* && $output != *quiet* ]]
  EVENTS=$passed'{"Action":"output","Package":"p","Test":"TestB","Output":"no root\n"}
{"Action":"skip","Package":"p","Test":"TestB"}' run .ci/run --again go-tests
  [[ $status == 1 && $output == *'no root'*'SKIP: p TestB'* ]]
  EVENTS='{"Action":"pass","Package":"p"}' run .ci/run --again go-tests
  [[ $status == 1 ]]
}
