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
}

@test "each package's benchmark is read" {
  run "$SCRIPTS/allocations.sh"
  [[ $status == 0 ]] || { echo "$output"; return 1; }
  [[ $(grep -c '^     7 allocations      320 bytes  ' <<<"$output") == 6 ]]
}

@test "a benchmark that fails or says nothing is an error" {
  FAILS=1 run "$SCRIPTS/allocations.sh"
  [[ $status == 1 && $output == *'--- FAIL: ./internal/frontend/rest'* ]]
  echo PASS >"$SAYS"
  run "$SCRIPTS/allocations.sh"
  [[ $status == 1 && $output == *'BenchmarkPutAndGetOverHTTP/put of ./internal/frontend/rest did not report'* ]]
}

@test "wrong usage is 2, and help is 0" {
  run "$SCRIPTS/allocations.sh" x
  [[ $status == 2 ]]
  run "$SCRIPTS/allocations.sh" --help
  [[ $status == 0 && $output == usage:* ]]
}
