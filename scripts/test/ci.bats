#!/usr/bin/env bats
# .ci/run, with a go that only notes its arguments, and fails if they match $FAILS.

setup() {
  load helpers
  export CALLS=$BATS_TEST_TMPDIR/calls XDG_CACHE_HOME=$BATS_TEST_TMPDIR/cache FAILS=nothing BUILD_ID=1
  mkdir "$BATS_TEST_TMPDIR/bin"
  cat >"$BATS_TEST_TMPDIR/bin/go" <<'GO'
#!/bin/sh
case $1 in
  env) echo "$XDG_CACHE_HOME" ;;
  list) echo "$BUILD_ID" ;;
  *) ! echo "$*" | tee -a "$CALLS" | grep -E -e "$FAILS" ;;
esac
GO
  chmod +x "$BATS_TEST_TMPDIR/bin/go"
  PATH=$BATS_TEST_TMPDIR/bin:$PATH
  ci=$SCRIPTS/../.ci/run
}

@test "an unknown name lists the parts, and runs none" {
  local name
  for name in nonsense '' 'sim crash'; do
    run "$ci" sim "$name"
    [[ $status == 2 && $output == *"no part '$name'"*'parts: format vet'* && ! -e $CALLS ]] || return 1
  done
}

@test "all failed parts are reported, and a failure stops no other check" {
  FAILS='cmd/sim|-least' run "$ci" sim model crash
  [[ $status == 1 && $output == *'crash passed'* && $output == *'.ci/run sim model' ]]
  [[ $(wc -l <"$CALLS") == 4 ]]
}

@test "a search runs again after a failure, a change of its sources, or go clean -testcache" {
  FAILS=sim run "$ci" sim
  "$ci" sim
  run "$ci" sim
  [[ $status == 0 && $output == *'(cached)'* && $(wc -l <"$CALLS") == 2 ]]
  BUILD_ID=2 "$ci" sim
  echo 1 >"$XDG_CACHE_HOME/testexpire.txt"
  "$ci" sim
  [[ $(wc -l <"$CALLS") == 4 ]]
}
