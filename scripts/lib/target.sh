# shellcheck shell=bash
# shellcheck disable=SC2034,SC2153 # names in capitals are shared with the files that source this one
# The one rule by which all scripts choose a Kubernetes cluster:
#
#   1. the cluster that an option names, else the one in PAXOS_CONTEXT;
#   2. the kind cluster "paxos", if it exists;
#   3. the user's minikube;
#   4. the kind cluster "paxos", which the deploy script then creates.
#
# A stopped cluster counts, so that stopping one does not send the scripts to another. Only step 1 can choose a
# remote cluster.

declare -gA OPT=() # the options that were given; "yes" for those without a value
ENGINE=''          # kind, minikube or other
CLUSTER=paxos      # the name of the kind cluster or minikube profile
TARGET_OPTION=''   # what a printed command needs to choose the same cluster
KIND_NODES=()      # the containers that kind_nodes found
declare -gA DRIVER=() HAS_WORKERS=() _PROFILE_IPS=() # by minikube profile
_ACTIVE_PROFILE=''

# target_check exits if the options that name a cluster are malformed.
target_check() {
  if [[ -n ${OPT[--cluster]+given} && ! ${OPT[--cluster]} =~ ^[a-z0-9][a-z0-9.-]{0,49}$ ]]; then
    # minikube allows capitals.
    json_show "${OPT[--cluster]::200}"
    [[ -n ${OPT[--minikube]-} && $REPLY =~ ^[A-Za-z0-9][A-Za-z0-9.-]+$ ]] || usage kube.badcluster "$REPLY"
  fi
  [[ -z ${OPT[--context]+given} ]] || _check_context --context "${OPT[--context]}"
  [[ -z ${PAXOS_CONTEXT-} ]] || _check_context PAXOS_CONTEXT "$PAXOS_CONTEXT"
  [[ -z ${OPT[--kind]-} || -z ${OPT[--minikube]-} ]] || usage kube.both --kind --minikube
}

_check_context() {
  if [[ -z $2 || $2 == -* || $2 == *[[:cntrl:]]* || ${#2} -gt 253 ]]; then
    json_show "${2::200}"
    usage kube.badcontext "$1" "$REPLY"
  fi
}

# target_choose sets ENGINE, CLUSTER, CONTEXT and TARGET_OPTION. It complains, and returns 2, if the choice is unclear.
target_choose() {
  local context=${OPT[--context]-}
  local named=$context${OPT[--cluster]-}${OPT[--kind]-}${OPT[--minikube]-}
  target_check
  kube_named "$named" || return 2
  [[ -n $named ]] || context=${PAXOS_CONTEXT-}
  ENGINE=kind CLUSTER=${OPT[--cluster]:-paxos}
  CONTEXT=kind-$CLUSTER
  if [[ -n $context ]]; then
    _use_context "$context"
  elif [[ -n ${OPT[--minikube]-} ]]; then
    _list_profiles
    _use_profile "$CLUSTER"
    [[ -n ${OPT[--cluster]-} ]] || _choose_profile || return
  elif [[ -z $named ]] && ! _has_default_kind; then
    _choose_profile || return
  fi
  if [[ -z $context${OPT[--cluster]-}${OPT[--kind]-} ]] && is_remote "$CONTEXT"; then
    complain target.remote "$CONTEXT" "$CONTEXT"
    return 2
  fi
  [[ -z $named$context ]] || printf -v TARGET_OPTION ' --context %q' "$CONTEXT"
}

# target_say prints the choice.
target_say() {
  if [[ $ENGINE == other ]]; then say target.context "$CONTEXT"; else say target.cluster "$ENGINE" "$CLUSTER"; fi
}

_use_context() {
  ENGINE=other CONTEXT=$1 CLUSTER=${1#kind-}
  if [[ $1 == kind-* ]] && kind_has "$CLUSTER"; then
    ENGINE=kind
  else
    _list_profiles
    [[ -z ${DRIVER[$1]-} ]] || is_remote "$1" || _use_profile "$1"
  fi
  [[ -z ${OPT[--kind]-} || $ENGINE == kind ]] || usage kube.both --context --kind
  [[ -z ${OPT[--minikube]-} || $ENGINE == minikube ]] || usage kube.both --context --minikube
  [[ ${OPT[--cluster]-$CLUSTER} == "$CLUSTER" ]] || usage kube.both --context --cluster
}

_use_profile() {
  ENGINE=minikube CLUSTER=$1 CONTEXT=$1
}

# _has_default_kind asks Docker, because a context may outlive its cluster. While Docker is down, the context decides.
_has_default_kind() {
  if kind_nodes "$CLUSTER"; then ((${#KIND_NODES[@]} > 0)); else kube_knows; fi && ! is_remote "$CONTEXT"
}

# _choose_profile chooses a local profile, if there is one: "paxos", which --minikube creates; else the profile that
# kubectl uses; else the one that minikube uses; else the only one.
_choose_profile() {
  local name current
  local -a profiles=()
  _list_profiles
  for name in "${!DRIVER[@]}"; do is_remote "$name" || profiles+=("$name"); done
  if ((${#profiles[@]} == 0)); then
    # A minikube may run although its command is missing here, as when Windows runs it for WSL.
    if CONTEXT=minikube kube_knows && ! is_remote minikube && CONTEXT=minikube kube_answers; then
      _use_profile minikube
    fi
    return 0
  fi
  current=$(kubectl config current-context 2>/dev/null) || current=''
  for name in paxos "$current" "$_ACTIVE_PROFILE" "${profiles[*]}"; do
    [[ $name != *' '* && " ${profiles[*]} " == *" $name "* ]] || continue
    _use_profile "$name"
    return
  done
  complain target.several "${profiles[*]}"
  return 2
}

# _list_profiles asks minikube, once. The kubeconfig cannot tell: "minikube stop" removes the context from it.
_list_profiles() {
  local list i at name
  [[ -z $_ACTIVE_PROFILE ]] || return 0
  _ACTIVE_PROFILE=minikube
  list=$(minikube profile list --output json 2>/dev/null </dev/null) && json_parse "${list##*$'\n'}" || return 0
  for list in valid invalid; do
    for ((i = 0; ; i++)); do
      at=.$list.$i
      name=${JSON[$at.Name]-}
      [[ -n $name ]] || break
      # A broken profile counts only if it is ours or named, so that cleanup can delete it.
      [[ $list == valid || (-n ${OPT[--minikube]-} && $name == "$CLUSTER") ]] || continue
      DRIVER[$name]=${JSON[$at.Config.Driver]:-unknown}
      HAS_WORKERS[$name]=${JSON[$at.Config.Nodes.1.Name]-}
      _PROFILE_IPS[$name]="${JSON[$at.Config.Nodes.0.IP]-} ${JSON[$at.Config.KubernetesConfig.APIServerHAVIP]-}"
      [[ ${JSON[$at.Active]-} != true ]] || _ACTIVE_PROFILE=$name
    done
  done
}

# is_remote CONTEXT succeeds if the context leads to another computer. Its name proves nothing.
is_remote() {
  local host
  [[ ${DRIVER[$1]-} != ssh ]] || return 0
  host=$(kubectl config view --minify --context "$1" -o 'jsonpath={.clusters[0].cluster.server}' 2>/dev/null) || return 1
  host=${host#*://} host=${host%%/*} host=${host%:*}
  [[ ! $host =~ ^(127(\.[0-9]+){3}|0\.0\.0\.0|localhost|\[::1\]|kubernetes\.docker\.internal)$ ]] || return 1
  _list_profiles
  [[ ${DRIVER[$1]-} == ssh || " ${_PROFILE_IPS[$1]-} " != *" $host "* ]]
}

# target_is_local succeeds if the chosen cluster is a kind or minikube on this computer.
target_is_local() {
  [[ $ENGINE != other || $CONTEXT == kind-* || $CONTEXT == minikube ]] && ! is_remote "$CONTEXT"
}

# kind_nodes NAME [OPTION…] sets KIND_NODES to the containers of a kind cluster. It fails if Docker does not answer.
# kind itself is not asked, because it might have to be compiled first.
kind_nodes() {
  local names
  KIND_NODES=()
  names=$(docker ps --all --filter "label=io.x-k8s.kind.cluster=$1" "${@:2}" --format '{{.Names}}' 2>/dev/null) || return 1
  [[ -z $names ]] || mapfile -t KIND_NODES <<<"$names"
}

# kind_has NAME [OPTION…] succeeds if there is such a kind cluster.
kind_has() {
  kind_nodes "$@" && ((${#KIND_NODES[@]} > 0))
}

# target_exists succeeds if kind or minikube has the chosen cluster, running or not.
target_exists() {
  case $ENGINE in
    kind) kind_has "$CLUSTER" ;;
    minikube) [[ -n ${DRIVER[$CLUSTER]-} ]] ;;
    *) return 1 ;;
  esac
}

# target_is_stopped succeeds if the chosen cluster is stopped, and sets REPLY to a sentence with the way to start it.
target_is_stopped() {
  local start
  target_exists || return 1
  if [[ $ENGINE == kind ]]; then
    kind_has "$CLUSTER" --filter status=exited || return 1
    start="docker start ${KIND_NODES[*]}"
  else
    case $(minikube status --profile "$CLUSTER" 2>/dev/null </dev/null) in
      *'apiserver: Paused'*) start="minikube unpause -p $CLUSTER" ;;
      *'host: Stopped'* | *'apiserver: Stopped'*) start="minikube start -p $CLUSTER" ;;
      *) return 1 ;;
    esac
  fi
  text target.stopped "$ENGINE" "$CLUSTER" "$start"
}

# target_answers succeeds if the chosen cluster answers. Otherwise it complains, with what to do, and returns 1, or 2
# if there is no such cluster.
target_answers() {
  command -v kubectl >/dev/null || { complain kube.nokubectl; return 1; }
  kube_config || return 1
  if kube_knows && kube_answers; then return 0; fi
  if target_is_stopped; then
    printf '%s\n' "$REPLY" >&2
  elif kube_knows; then
    complain kube.silent "$CONTEXT"
  elif ! target_exists; then
    json_show "$CONTEXT"
    complain kube.nocontext "$REPLY"
    return 2
  elif [[ $ENGINE == minikube ]]; then
    complain target.nocontext "$CONTEXT" "minikube update-context -p $CLUSTER"
  else
    complain target.nocontext "$CONTEXT" "$(command -v kind >/dev/null || printf 'go tool ')kind export kubeconfig --name $CLUSTER"
  fi
  return 1
}
