#!/usr/bin/env bats
# The counting of allocations, with a go that says what benchmarks say.

setup() {
  load helpers
  REAL_GO=$(command -v go)
  export REAL_GO SAYS=$BATS_TEST_TMPDIR/says
  mkdir "$BATS_TEST_TMPDIR/bin"
  cat >"$BATS_TEST_TMPDIR/bin/go" <<'GO'
#!/bin/sh
[ "$1" = test ] || exec "$REAL_GO" "$@"
[ -z "$FAILS" ] || { echo "--- FAIL: $2"; exit 1; }
cat "$SAYS"
GO
  chmod +x "$BATS_TEST_TMPDIR/bin/go"
  PATH=$BATS_TEST_TMPDIR/bin:$PATH
  {
    echo 'BenchmarkASlotOfOthers-2 20000 1 ns/op 1 B/op 1 allocs/op'
    for name in PutAndGetOverHTTP/put Command/users=512 ASlot ApplyOfAPut/keys=200000; do
      echo "Benchmark$name-2 20000 51.5 ns/op 1.00 x/op 320 B/op 7 allocs/op"
    done
  } >"$SAYS"
  file=$BATS_TEST_TMPDIR/allocations.json
}

@test "each room's benchmark is read, and the last run alone is kept" {
  run "$SCRIPTS/allocations.sh"
  [[ $status == 0 && ! -e $file ]] || { echo "$output"; return 1; }
  [[ $(grep -c '^     7 allocations      320 bytes  ' <<<"$output") == 6 ]]
  for _ in 1 2; do
    run "$SCRIPTS/allocations.sh" -last "$file"
    [[ $status == 0 ]]
  done
  [[ $(jq -r '.legs | length' "$file") == 1 ]]
  [[ $(jq -r '.legs[0].sums["a proposer: a slot of 64 commands: bytes"], .legs[0].command' "$file" | tr '\n' ' ') == '320 scripts/allocations.sh ' ]]
}

@test "a benchmark that fails or says nothing is an error, and nothing is kept" {
  FAILS=1 run "$SCRIPTS/allocations.sh" -last "$file"
  [[ $status == 1 && $output == *'--- FAIL: ./internal/frontend/rest'* && ! -e $file ]]
  echo PASS >"$SAYS"
  run "$SCRIPTS/allocations.sh" -last "$file"
  [[ $status == 1 && $output == *'BenchmarkPutAndGetOverHTTP/put of ./internal/frontend/rest did not report'* && ! -e $file ]]
}

@test "wrong usage is 2, and help is 0" {
  for args in -last '-last a b' x; do
    # shellcheck disable=SC2086 # words
    run "$SCRIPTS/allocations.sh" $args
    [[ $status == 2 ]]
  done
  run "$SCRIPTS/allocations.sh" --help
  [[ $status == 0 && $output == usage:* ]]
}
