# shellcheck shell=bash
# Traps that end a script.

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
