#!/usr/bin/env bats
# monitor.sh: what it shows and what it leaves out.

setup() {
  load helpers
}

@test "bad usage is exit code 2" {
  run -2 "$MONITOR" nonsense
  [[ $output == 'unexpected argument "nonsense" (see --help)' ]]
  run -2 "$MONITOR" --bogus
  [[ $output == 'unknown option "--bogus" (see --help)' ]]
  run -2 "$MONITOR" --interval 0
  run -2 "$MONITOR" --interval
  run -0 "$MONITOR" --help
}

@test "a value's way through the roles" {
  need_nodes
  "$CLIENT" send "watched $RANDOM"
  run -0 "$MONITOR" --no-follow --last 20
  [[ $output == *' accepted '* && $output == *' chosen '* && $output == *' applied '* && $output != *$'\e'* ]]
}

@test "a role alone" {
  need_nodes
  run -0 "$MONITOR" --no-follow --learners
  [[ $output == *learner1* && $output != *acceptor1\ * ]]
}

@test "more with --verbose" {
  need_nodes
  "$CLIENT" send noisy
  run -0 "$MONITOR" --no-follow --clients
  [[ $output != *' propose '* && $output != *' notify '* && $output != *STATE* ]] || { printf '%s\n' "$output"; return 1; }
  run -0 "$MONITOR" --no-follow --clients --verbose
  [[ $output == *STATE*' notify '* ]]
}

@test "an interrupt ends it" {
  need_nodes
  # In a group of its own: a shell's background job ignores interrupts.
  set -m
  # Without descriptor 3, for which bats would wait forever if this test failed.
  "$MONITOR" --interval 5 --learners --last 1 >/dev/null 2>"$BATS_TEST_TMPDIR/said" 3>&- &
  local pid=$! status=0
  # It says so when it begins to follow: from then on its
  # own trap, and no default of the shell, decides how an interrupt ends it.
  for _ in {1..1200}; do
    [[ ! -s $BATS_TEST_TMPDIR/said ]] || break
    sleep 0.1
  done
  [[ -s $BATS_TEST_TMPDIR/said ]] || { kill -KILL "$pid"; return 1; }
  kill -INT "$pid"
  wait "$pid" || status=$?
  ((status == 130)) || { echo "exit code $status"; return 1; }
}
