#!/usr/bin/env bash
# Counts what a command allocates in each package, using the benchmarks.
set -euo pipefail
cd "$(dirname "$0")/.."
usage="usage: scripts/allocations.sh

Runs the benchmarks of the hot path and prints how often each allocates, and how
many bytes.

Exit code 0: done; 1: a benchmark failed or reported nothing; 2: wrong usage."
case ${1-} in
  --help | -h)
    echo "$usage"
    exit 0
    ;;
  *) (($# == 0)) || { echo "$usage" >&2; exit 2; } ;;
esac

# What is counted: the package, its benchmark, and what one of its laps is.
paths=(
  "./internal/frontend/rest BenchmarkPutAndGetOverHTTP/put all nodes of a small cluster: a put over REST"
  "./internal/session BenchmarkCommand/users=512 a client service's session: a command of 512 that wait"
  "./proposer BenchmarkASlot a proposer: a slot of 64 commands"
  "./acceptor BenchmarkASlot an acceptor: a slot of 64 commands"
  "./learner BenchmarkASlot a learner: a slot of 64 commands, without applying them"
  "./internal/kv BenchmarkApplyOfAPut/keys=200000 the store: a put among 200,000 keys"
)

for path in "${paths[@]}"; do
  read -r package benchmark what <<<"$path"
  # Each part of the name between slashes is a pattern of its own.
  said=$(go test "$package" -run '^$' -bench "^${benchmark//\//\$/^}\$" -benchmem -benchtime 20000x) || { echo "$said" >&2; exit 1; }
  # As many laps as there is time for would give other figures on each machine.
  read -r bytes allocations < <(awk -v name="$benchmark" '{ sub(/-[0-9]+$/, "", $1) } $1 == name { for (i = 2; i <= NF; i++) { if ($i == "B/op") b = $(i - 1); if ($i == "allocs/op") a = $(i - 1) } print b, a }' <<<"$said") ||
    { echo "$benchmark of $package did not report its allocations:"; echo "$said"; exit 1; } >&2
  printf '%6s allocations %8s bytes  %s\n' "$allocations" "$bytes" "$what"
done
