# shellcheck shell=bash
# Traps that end a script. This file runs under bash 3.2.

# exit_on SIGNAL CODE [COMMANDS] makes the signal run the commands, and then exit
# with the code.
#
# Bash 5.2.15 may parse a trap as part of a $(…) that it was about to expand. It
# then reports a missing ")" and drops the signal. The second line of the trap
# supplies the ")"; in every other case the script has ended before that line.
exit_on() {
  # shellcheck disable=SC2064 # the arguments are the trap
  trap "${3:+$3; }exit $2"$'\n)' "$1"
}

# pause SECONDS waits. A signal's trap runs at once, which it would not during a sleep in the foreground.
pause() {
  sleep "$1" >/dev/null 2>&1 &
  wait "$!" || true
}

# jobs_kill ends the processes that this shell has started in the background.
jobs_kill() {
  local pid
  for pid in $(jobs -p); do kill "$pid" 2>/dev/null || true; done
}
