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
[ "$1" != test ] || printf '%s\n' "$EVENTS"
STUB
  chmod +x ../bin/*
  PATH=$BATS_TEST_TMPDIR/bin:$PATH
  cat >.ci/ci.sh <<'PARTS'
seed() { echo 7; }
work() { for _ in $(seq 20); do gofmt; done; }
part good 0
part_good() { echo good >>"$CALLS"; }
part bad 0
part_bad() { false; echo bad >>"$CALLS"; }
part side 0 side
part_side() { echo side >>"$CALLS"; [[ ! ${FAIL-} ]]; }
part dear 2
part_dear() { work; }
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

@test "a part fails far over its budget, but building does not count" {
  run .ci/run dear cold
  [[ $status == 1 && $output == *'FAILED: over 1.5 times its budget'* && $output == *'.ci/run dear' ]]
}

@test "tests fail if one is skipped or none runs, and show only the output of those that did not pass" {
  local passed='{"Action":"output","Package":"p","Test":"TestA","Output":"quiet\n"}
{"Action":"pass","Package":"p","Test":"TestA"}'
  EVENTS=$passed run .ci/run go-tests
  [[ $status == 0 && $output == *'1 passed, 0 failed'* && $output != *quiet* ]]
  EVENTS=$passed'{"Action":"output","Package":"p","Test":"TestB","Output":"no root\n"}
{"Action":"skip","Package":"p","Test":"TestB"}' run .ci/run go-tests
  [[ $status == 1 && $output == *'no root'*'SKIP: p TestB'* ]]
  EVENTS='{"Action":"pass","Package":"p"}' run .ci/run go-tests
  [[ $status == 1 ]]
}
