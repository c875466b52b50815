#!/usr/bin/env bash
# The interactive menu of the cluster's users, and the same as a command:
#
#   paxos-client.sh                 the menu
#   paxos-client.sh send VALUE      one choice (--help lists them)
#
# paxosctl gives the answers. The script runs under bash 3.2, as on macOS. What users type is data from end to end: a
# value reaches paxosctl by standard input, and a key after "--".
set -euo pipefail

NAME=${0##*/}
LIB=$(CDPATH='' cd -- "${BASH_SOURCE[0]%/*}" 2>/dev/null && pwd)/lib
# shellcheck source=lib/text.sh
source "$LIB/text.sh"
# shellcheck source=lib/paths.sh
source "$LIB/paths.sh"
# shellcheck source=lib/signals.sh
source "$LIB/signals.sh"
# shellcheck source=lib/kube.sh
source "$LIB/kube.sh"
# shellcheck source=lib/target.sh
source "$LIB/target.sh"
# shellcheck source=lib/paxosctl.sh
source "$LIB/paxosctl.sh"
# shellcheck source=lib/choices.sh
source "$LIB/choices.sh"
# shellcheck source=lib/menu.sh
source "$LIB/menu.sh"

CLIENT='' PROPOSER='' KEY='' TIMEOUT='' SLOT='' FROM='' LIMIT='' STDIN='' LANGUAGE='' HELP=''
CONSISTENCY=linearizable MAX_AGE='' SESSION_TOKEN=''
VALUE=''  # of the next write
MENU=''   # not empty in the menu: there is somebody to ask
WORDS=()  # the arguments that are not options
WORK=''

parse() {
  local option
  while (($# > 0)); do
    option=$1
    shift
    case $option in
      --)
        WORDS+=("$@")
        return
        ;;
      -h | --help) HELP=yes ;;
      --stdin) STDIN=yes ;;
      --kube | --kind | --minikube) kube_option "$option" yes ;;
      --client=* | --proposer=* | --key=* | --timeout=* | --slot=* | --from=* | --limit=* | --lang=* | \
        --consistency=* | --max-age=* | --session-token=* | --cluster=* | --context=*)
        assign "${option%%=*}" "${option#*=}"
        ;;
      --client | --proposer | --key | --timeout | --slot | --from | --limit | --lang | \
        --consistency | --max-age | --session-token | --cluster | --context)
        (($# > 0)) || { text an.argument; usage usage.argument "$option" "$REPLY"; }
        assign "$option" "$1"
        shift
        ;;
      -?*)
        shown "$option"
        usage usage.option "$REPLY"
        ;;
      *) WORDS+=("$option") ;;
    esac
  done
}

# assign OPTION VALUE notes an option. paxosctl checks the values that are only passed on.
assign() {
  local seconds='^[0-9]{1,4}(\.[0-9]{1,3})?$'
  shown "$2"
  case $1 in
    --client) CLIENT=$2 ;;
    --proposer) PROPOSER=$2 ;;
    --lang) LANGUAGE=$2 ;;
    --key) KEY=$2 ;;
    --slot) SLOT=$2 ;;
    --from) FROM=$2 ;;
    --limit) LIMIT=$2 ;;
    --consistency) CONSISTENCY=$2 ;;
    --max-age) MAX_AGE=$2 ;;
    --session-token) SESSION_TOKEN=$2 ;;
    --timeout)
      [[ $2 =~ $seconds ]] || usage usage.seconds "$1" "$REPLY"
      TIMEOUT=${2}s
      ;;
    *) kube_option "$1" "$2" ;;
  esac
}

# take_value [AT] sets VALUE to the word after the choice (and after AT - 1
# others). With --stdin there must be no such word.
take_value() {
  local at=${1:-1}
  if [[ -n $STDIN ]]; then
    ((${#WORDS[@]} <= at)) || usage usage.both
    ((${#WORDS[@]} == at)) || { text a.key; usage usage.argument "${WORDS[0]}" "$REPLY"; }
  elif ((at == 1)); then
    take value
    VALUE=${WORDS[1]}
  else
    ((${#WORDS[@]} > at)) || { text a.pair; usage usage.argument "${WORDS[0]}" "$REPLY"; }
    ((${#WORDS[@]} == at + 1)) || { shown "${WORDS[at + 1]}"; usage usage.extra "$REPLY"; }
    VALUE=${WORDS[at]}
  fi
}

# take WHAT insists on exactly one word after the choice.
take() {
  ((${#WORDS[@]} > 1)) || { text "a.$1"; usage usage.argument "${WORDS[0]}" "$REPLY"; }
  if ((${#WORDS[@]} > 2)); then
    shown "${WORDS[2]}"
    usage usage.extra "$REPLY"
  fi
}

alone() {
  ((${#WORDS[@]} == 1)) && return
  shown "${WORDS[1]}"
  usage usage.extra "$REPLY"
}

# choose sets ACTION to the function of the choice in WORDS, and its argument.
choose() {
  case ${WORDS[0]} in
    1 | clients) alone; ACTION=(list_nodes client) ;;
    2 | send) take_value; ACTION=(send_value) ;;
    3 | read) alone; ACTION=(show_values) ;;
    4 | responses) alone; ACTION=(show_responses) ;;
    5 | status) alone; ACTION=(show_status) ;;
    6 | leader) alone; ACTION=(show_leader) ;;
    7 | propose) take_value; ACTION=(propose_value "$PROPOSER") ;;
    8 | system) alone; ACTION=(show_system) ;;
    9 | put) take_value 2; ACTION=(put_key "${WORDS[1]}") ;;
    10 | get) take key; ACTION=(get_key "${WORDS[1]}") ;;
    11 | delete) take key; ACTION=(delete_key "${WORDS[1]}") ;;
    12 | list) ((${#WORDS[@]} == 1)) || take key; ACTION=(list_keys "${WORDS[1]-}") ;;
    13 | members) alone; ACTION=(show_members) ;;
    outcome | burn) take key; ACTION=("${WORDS[0]}_of" "${WORDS[1]}") ;;
    *)
      shown "${WORDS[0]}"
      usage usage.verb "$REPLY"
      ;;
  esac
}

main() {
  local -a ACTION=(menu)
  text_settle "$@"
  parse "$@"
  if [[ -n $LANGUAGE ]] && ! text_language "$LANGUAGE"; then
    shown "$LANGUAGE"
    usage language.none "$REPLY"
  fi
  if [[ -n $HELP ]]; then
    say client.help "$NAME"
    say target.help
    exit 0
  fi
  if ((${#WORDS[@]} > 0)); then choose; else MENU=yes STDIN=''; fi
  exit_on INT 130 'printf "\n"'
  exit_on TERM 143
  WORK=$(mktemp -d)
  trap 'rm -rf -- "$WORK"' EXIT
  cluster_find || exit
  colours_if 1
  "${ACTION[@]}" || exit
}

main "$@"
