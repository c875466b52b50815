#!/usr/bin/env bash
# Shows the protocol events of all nodes, or of some roles, as they happen and
# each once (--help). paxosctl logs finds them. The script runs under bash 3.2, as on macOS.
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

# What tells the story of a value and of an election. The rest (surveys and
# questions, hand-overs of answers, refusals) is for --verbose.
KINDS=prepare,promise,accept,accepted,nack,learn,chosen,applied,elected,stepped-down,standing,handover,rejected

ROLES='' INTERVAL=1 FOLLOW=yes LAST=100 VERBOSE='' POD_LOGS='' LANGUAGE='' HELP=''
WORK=''
EVENTS=''   # the process of paxosctl logs
READERS=()  # the processes of kubectl logs
FOLLOWED=() # for each of them, its pod and that pod's restarts

parse() {
  local option seconds='^([0-9]{1,5}|[0-9]{0,5}\.[0-9]{1,3})$'
  while (($# > 0)); do
    option=$1
    shift
    case $option in
      --proposers | --acceptors | --learners | --clients)
        option=${option#--}
        ROLES+=${ROLES:+,}${option%s}
        continue
        ;;
      --no-follow) FOLLOW='' ;;
      --verbose) VERBOSE=yes ;;
      --kube | --kind | --minikube) kube_option "$option" yes ;;
      --kubectl-logs) KUBE=yes POD_LOGS=yes ;;
      -h | --help) HELP=yes ;;
      --interval=* | --last=* | --lang=* | --cluster=* | --context=*)
        set -- "${option%%=*}" "${option#*=}" "$@"
        continue
        ;;
      --interval | --last | --lang | --cluster | --context)
        (($# > 0)) || { text an.argument; usage usage.argument "$option" "$REPLY"; }
        shown "$1"
        case $option in
          --interval)
            [[ $1 =~ $seconds && $1 == *[1-9]* ]] || usage usage.seconds "$option" "$REPLY"
            INTERVAL=$1
            ;;
          --last)
            [[ $1 =~ ^[0-9]{1,4}$ ]] || usage usage.number "$option" "$REPLY"
            LAST=$((10#$1))
            ;;
          --lang) LANGUAGE=$1 ;;
          *) kube_option "$option" "$1" ;;
        esac
        shift
        ;;
      *)
        shown "$option"
        [[ $option == -* ]] || usage usage.stray "$REPLY"
        usage kube.option "$REPLY"
        ;;
    esac
  done
}

# pods_show [OPTION] starts kubectl logs for each running pod of the chosen roles that has none.
pods_show() {
  local pod restarts i pods past
  local template='{{range .items}}{{.metadata.name}} {{range .status.containerStatuses}}'
  template+='{{if .state.running}}{{.restartCount}}{{end}}{{end}}{{"\n"}}{{end}}'
  pods=$(kube --request-timeout=5s get pods -l "role in (${ROLES:-proposer,acceptor,learner,client},machine)" \
    -o go-template="$template" </dev/null) || return 0
  while read -r pod restarts; do
    [[ -n $restarts ]] || continue
    past=${1---tail=-1}
    for ((i = 0; i < ${#FOLLOWED[@]}; i++)); do
      [[ ${FOLLOWED[i]} == "$pod/$restarts" ]] || continue
      ! kill -0 "${READERS[i]}" 2>/dev/null || continue 2
      past=--since=5s # the connection has ended; a line may come twice
      break
    done
    if [[ -z $FOLLOW ]]; then
      kube logs --prefix --timestamps "$past" "$pod" </dev/null | lines_show || true
      continue
    fi
    kubectl --context "$CONTEXT" --namespace "$NAMESPACE" logs -f --prefix --timestamps "$past" "$pod" \
      </dev/null > >(lines_show) 2>/dev/null &
    FOLLOWED[i]=$pod/$restarts READERS[i]=$!
  done <<<"$pods"
}

# lines_show copies lines, without what a terminal would obey.
lines_show() {
  local line
  while IFS= read -r line || [[ -n $line ]]; do
    printable "${line::4000}"
    printf '%s\n' "$REPLY"
  done
}

main() {
  local -a flags=(--values)
  text_settle "$@"
  parse "$@"
  if [[ -n $LANGUAGE ]] && ! text_language "$LANGUAGE"; then
    shown "$LANGUAGE"
    usage language.none "$REPLY"
  fi
  if [[ -n $HELP ]]; then
    say monitor.help "$NAME" "$KINDS"
    say target.help
    exit 0
  fi
  exit_on INT 130
  exit_on TERM 143
  WORK=$(mktemp -d)
  trap 'jobs_kill; rm -rf -- "$WORK"' EXIT
  cluster_find || exit
  flags+=("--limit=$LAST" ${ROLES:+"--role=$ROLES"})
  # The events say which nodes are silent, so a failure of status ends nothing.
  if [[ -n $VERBOSE ]]; then ctl status </dev/null || true; else flags+=("--kind=$KINDS"); fi
  if [[ -z $FOLLOW ]]; then
    ctl logs "${flags[@]}" </dev/null || exit
    [[ -z $POD_LOGS ]] || pods_show "--tail=$LAST"
    return
  fi
  complain monitor.following
  # In the background, so that a signal's trap runs at once.
  ctl_exec logs --follow "${flags[@]}" </dev/null &
  EVENTS=$!
  [[ -z $POD_LOGS ]] || pods_show "--tail=$LAST"
  while [[ -n $POD_LOGS ]] && kill -0 "$EVENTS" 2>/dev/null; do
    pause "$INTERVAL"
    pods_show
  done
  wait "$EVENTS"
}

main "$@"
