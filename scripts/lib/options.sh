# shellcheck shell=bash
# shellcheck disable=SC2034,SC2153 # names in capitals are shared with the files that source this one
# How the scripts for Kubernetes begin: options are read and checked before
# anything else happens. What users type is data from end to end.

EXIT_ERROR=1 EXIT_USAGE=2
readonly EXIT_ERROR EXIT_USAGE

NAME=${0##*/}
declare -gA OPT=() # the options that were given; "yes" for those without a value

fail() {
  complain "$@"
  exit "$EXIT_ERROR"
}

# begin SCRIPT FLAGS VALUES ARGUMENT… reads the options into OPT: FLAGS are
# those without a value, VALUES those with one, both separated by blanks.
# SCRIPT.help is what --help prints.
begin() {
  local script=$1 flags=$2 values=$3 option
  shift 3
  text_settle "$@"
  _options " --help $flags " " --lang $values " "$@"
  if [[ -n ${OPT[--lang]+given} ]] && ! text_language "${OPT[--lang]:-?}"; then
    shown "${OPT[--lang]}"
    usage language.none "$REPLY"
  fi
  if [[ -n ${OPT[--help]-} ]]; then
    say "$script.help" "$NAME"
    [[ $script == setup ]] || say target.help
    exit 0
  fi
  _options_check
  for option in "${!OPT[@]}"; do target_option "$option" "${OPT[$option]}"; done
  _name_paxosctl
  exit_on INT 130
  exit_on TERM 143
}

_options() {
  local flags=$1 values=$2 option
  shift 2
  OPT=()
  while (($# > 0)); do
    option=$1
    shift
    [[ $option != -h ]] || option=--help
    # A blank would join two options of the lists.
    if [[ $option != --[a-z]* || ${option%%=*} == *[!a-z-]* ]]; then
      shown "$option"
      usage kube.option "$REPLY"
    elif [[ $flags == *" $option "* ]]; then
      OPT[$option]=yes
    elif [[ $values != *" ${option%%=*} "* ]]; then
      shown "$option"
      usage kube.option "$REPLY"
    elif [[ $option == *=* ]]; then
      OPT[${option%%=*}]=${option#*=}
    else
      (($# > 0)) || usage kube.argument "$option"
      OPT[$option]=$1
      shift
    fi
  done
}

# _options_check judges the values of the options that several scripts have.
_options_check() {
  local seconds='^[1-9][0-9]{0,4}$' image='^[A-Za-z0-9][A-Za-z0-9._:/@-]{0,254}$'
  if [[ -n ${OPT[--timeout]+given} && ! ${OPT[--timeout]} =~ $seconds ]]; then
    shown "${OPT[--timeout]}"
    usage kube.badseconds "$REPLY"
  fi
  if [[ -n ${OPT[--image]+given} && ! ${OPT[--image]} =~ $image ]]; then
    shown "${OPT[--image]}"
    usage kube.badimage --image "$REPLY"
  fi
  if [[ -n ${KIND_NODE_IMAGE-} && ! $KIND_NODE_IMAGE =~ $image ]]; then
    shown "$KIND_NODE_IMAGE"
    usage kube.badimage KIND_NODE_IMAGE "$REPLY"
  fi
  if [[ -n ${PAXOS_BUILD_NETWORK-} && ! $PAXOS_BUILD_NETWORK =~ ^[A-Za-z0-9][A-Za-z0-9_.:-]{0,127}$ ]]; then
    shown "$PAXOS_BUILD_NETWORK"
    usage kube.badnetwork "$REPLY"
  fi
}

# _name_paxosctl makes the printed commands work where paxosctl is not installed.
_name_paxosctl() {
  local name variable
  ! command -v paxosctl >/dev/null || return 0
  for name in run.tls run.page.kube deploy.mute members.next tls.users; do
    variable=TEXT_${name//./_}
    sentence "$name" "${!variable/paxosctl /go run ./cmd/paxosctl }"
  done
}
