#!/usr/bin/env bats
# A signal ends a script whatever the script is doing.

setup() {
  load helpers
}

# With a plain trap, bash 5.2.15 drops about one in ten of these signals.
@test "exit_on ends a script that is expanding a command substitution" {
  cat >"$BATS_TEST_TMPDIR/busy" <<'SCRIPT'
source "$SCRIPTS/lib/signals.sh"
exit_on TERM 143 'echo interrupted'
trap 'echo cleaned up' EXIT
(sleep 0.01; kill -TERM $$) &
while ((SECONDS < 20)); do nothing=$(<"/dev/${name-null}"); done
SCRIPT
  for _ in {1..60}; do
    run -143 bash "$BATS_TEST_TMPDIR/busy"
    [ "$output" = $'interrupted\ncleaned up' ]
  done
}
