#!/usr/bin/env bats
# The fuzzing script, with a go that fuzzes nothing and says what go says.

setup() {
  load helpers
  REAL_GO=$(command -v go)
  export REAL_GO
  export SAYS=$BATS_TEST_TMPDIR/says STATE=$BATS_TEST_TMPDIR/state FAILS=
  mkdir "$BATS_TEST_TMPDIR/bin"
  cat >"$BATS_TEST_TMPDIR/bin/go" <<'GO'
#!/bin/sh
[ "$1" = test ] || exec "$REAL_GO" "$@"
echo "$(basename "$PWD") $*" >>"$STATE"
cat "$SAYS"
case $* in *"$FAILS"*) exit "$(cat "$SAYS.code")" ;; esac
GO
  chmod +x "$BATS_TEST_TMPDIR/bin/go"
  PATH=$BATS_TEST_TMPDIR/bin:$PATH
  printf '%s\n' 'fuzz: elapsed: 0s, gathering baseline coverage: 0/9 completed' \
    'fuzz: elapsed: 3s, execs: 100 (33/sec), new interesting: 1 (total: 10)' \
    'fuzz: elapsed: 5s, execs: 250 (50/sec), new interesting: 1 (total: 10)' PASS >"$SAYS"
  echo 0 >"$SAYS.code"
  n=$(grep -rh --include='*_test.go' '^func Fuzz' "$SCRIPTS/.." | wc -l)
}

@test "every target is run, and its last count is added" {
  run "$SCRIPTS/fuzz.sh" 5s
  [[ $status == 0 ]] || { echo "$output"; return 1; }
  [[ $(wc -l <"$STATE") == "$n" ]]
  [[ $output == *"$((250 * n)) executions of $n targets"* ]]
  grep -q -- '-test.fuzz ^FuzzSegments\$ -test.fuzztime 5s' "$STATE"
}

@test "without a time each target runs for 10 s" {
  run "$SCRIPTS/fuzz.sh"
  [[ $status == 0 && $output == *"executions of $n targets"* ]]
  grep -q -- '-test.fuzztime 10s' "$STATE"
}

@test "a target that fails is named, and the others are run" {
  FAILS=FuzzSegments
  echo 'Failing input written to testdata/fuzz/FuzzX/1, context deadline exceeded' >>"$SAYS"
  echo 1 >"$SAYS.code"
  run "$SCRIPTS/fuzz.sh" 5s
  [[ $status == 1 && $output == *'FuzzSegments failed: its executions are not counted'* ]]
  [[ $output == *"$((250 * (n - 1))) executions of $((n - 1)) targets"* && $output == *'1 more failed: FuzzSegments'* ]]
  [[ $(wc -l <"$STATE") == "$n" ]]
}

@test "a target whose time is over within an input has not failed" {
  echo '    context deadline exceeded' >>"$SAYS"
  echo 1 >"$SAYS.code"
  run "$SCRIPTS/fuzz.sh" 5s
  [[ $status == 0 && $output == *"$((250 * n)) executions"* ]]
}

@test "a target that had time for nothing new counts for nothing" {
  head -n 1 "$SAYS" >"$SAYS.0" && mv "$SAYS.0" "$SAYS"
  run "$SCRIPTS/fuzz.sh" 1s
  [[ $status == 0 && $output == *"0 executions of $n targets"* ]]
}

@test "a go that counts nothing is not believed" {
  echo PASS >"$SAYS"
  run "$SCRIPTS/fuzz.sh" 5s
  [[ $status == 1 && $output == *'did not report the number'* ]]
}

@test "wrong usage is exit code 2" {
  local args
  for args in 5 '5s 6s' '-x 5s'; do
    # shellcheck disable=SC2086 # words
    run "$SCRIPTS/fuzz.sh" $args
    [[ $status == 2 && ! -e $STATE ]] || { echo "$args: $output"; return 1; }
  done
  run "$SCRIPTS/fuzz.sh" -h
  [[ $status == 0 && $output == *usage:* ]]
}
