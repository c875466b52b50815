#!/usr/bin/env bash
# Runs every fuzz target in turn, and counts the executions. Only the coverage of this module guides the search;
# go test -fuzz also follows the libraries, and is slower.
set -euo pipefail
cd "$(dirname "$0")/.."
usage="usage: scripts/fuzz.sh [TIME]

Runs each fuzz target for TIME, for example 30s or 2m, or 1000x for a count
(default: 10s), and prints the number of executions.

Exit code 0: no target failed; 1: a target failed (the others still run);
2: wrong usage."
time=${1-10s}
if [[ $time == --help || $time == -h ]]; then
  echo "$usage"
  exit 0
elif (($# > 1)) || ! [[ $time =~ ^[0-9]+(s|m|h|x)$ ]]; then
  echo "$usage" >&2
  exit 2
fi
module=$(go list -m)
log=$(mktemp)
trap 'rm -f "$log"' EXIT

# targets prints the package and the name of each target.
targets() {
  grep -rl --include='*_test.go' '^func Fuzz' . | sort | while read -r file; do
    sed -n 's/^func \(Fuzz[A-Za-z0-9_]*\)(.*/\1/p' "$file" | sed "s|^|$(dirname "$file") |"
  done
}

# fuzz runs a target as go test -fuzz does, but counts coverage only in this module. With counters in all libraries, most
# of an execution's time goes into comparing them. Without a limit, minimizing takes up to a minute for each new input.
fuzz() {
  go test "$1" -v -vet=off -timeout 0 -run '^$' -gcflags="$module/...=-d=libfuzzer" -args -test.fuzz "^$2\$" \
    -test.fuzztime "$time" -test.fuzzminimizetime 10x -test.fuzzcachedir "$(go env GOCACHE)/fuzz/$module/$1"
}

# over tells whether a target only ran out of its time in the middle of an
# input, which go test takes for a failure (golang.org/issue/75804).
over() {
  grep -q 'context deadline exceeded' "$log" && ! grep -qE 'Failing input written|panic:|fuzzing process' "$log"
}

begun=$SECONDS total=0 passed=0 failed=()
while read -r package target <&3; do
  echo "== $package $target"
  if ! fuzz "$package" "$target" 2>&1 | tee "$log" && ! over; then
    echo "$target failed: its executions are not counted" >&2
    failed+=("$target")
    continue
  fi
  # go says after every few seconds how many there were so far, once it has gone
  # through what it knows already; on a busy machine there may be no time left.
  executions=$(sed -n -e 's/.*, execs: \([0-9]*\) .*/\1/p' -e 's/.*gathering baseline coverage: .*/0/p' "$log" | tail -n 1)
  if [[ -z $executions ]]; then
    echo "$target: go test did not report the number of executions" >&2
    failed+=("$target")
    continue
  fi
  total=$((total + executions))
  passed=$((passed + 1))
done 3< <(targets)
((passed + ${#failed[@]} > 0)) || { echo "there is no fuzz target" >&2; exit 1; }
echo "$total executions of $passed targets in $((SECONDS - begun)) s"
if ((${#failed[@]} > 0)); then
  echo "${#failed[@]} more failed: ${failed[*]}" >&2
  exit 1
fi
