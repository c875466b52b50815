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
# remote cluster. This file runs under bash 3.2.

ENGINE=''          # kind, minikube or other
CLUSTER=paxos      # the name of the kind cluster or minikube profile
TARGET_OPTION=''   # what a printed command needs to choose the same cluster
KIND_NODES=()      # the containers that kind_nodes found
_PROFILES=''       # a line for each minikube profile: name|driver|second node|addresses|is active
_ACTIVE_PROFILE=''
unset _KIND _MINIKUBE _CLUSTER _CONTEXT # the options that were given

# target_option OPTION VALUE notes an option that names a cluster, and ignores the others.
target_option() {
  case $1 in
    --kind) _KIND=yes ;;
    --minikube) _MINIKUBE=yes ;;
    --cluster) _CLUSTER=$2 ;;
    --context) _CONTEXT=$2 ;;
  esac
}

# target_check exits if the options that name a cluster are malformed.
target_check() {
  if [[ -n ${_CLUSTER+given} && ! $_CLUSTER =~ ^[a-z0-9][a-z0-9.-]{0,49}$ ]]; then
    # minikube allows capitals.
    printable "${_CLUSTER::200}"
    [[ -n ${_MINIKUBE-} && $REPLY =~ ^[A-Za-z0-9][A-Za-z0-9.-]+$ ]] || usage kube.badcluster "$REPLY"
  fi
  [[ -z ${_CONTEXT+given} ]] || _check_context --context "$_CONTEXT"
  [[ -z ${PAXOS_CONTEXT-} ]] || _check_context PAXOS_CONTEXT "$PAXOS_CONTEXT"
  [[ -z ${_KIND-} || -z ${_MINIKUBE-} ]] || usage kube.both --kind --minikube
}

_check_context() {
  if [[ -z $2 || $2 == -* || $2 == *[[:cntrl:]]* || ${#2} -gt 253 ]]; then
    printable "${2::200}"
    usage kube.badcontext "$1" "$REPLY"
  fi
}

# target_choose sets ENGINE, CLUSTER, CONTEXT and TARGET_OPTION. It complains, and returns 2, if the choice is unclear.
target_choose() {
  local context=${_CONTEXT-}
  local named=$context${_CLUSTER-}${_KIND-}${_MINIKUBE-}
  target_check
  kube_named "$named" || return 2
  [[ -n $named ]] || context=${PAXOS_CONTEXT-}
  ENGINE=kind CLUSTER=${_CLUSTER:-paxos}
  CONTEXT=kind-$CLUSTER
  if [[ -n $context ]]; then
    _use_context "$context"
  elif [[ -n ${_MINIKUBE-} ]]; then
    _list_profiles
    _use_profile "$CLUSTER"
    [[ -n ${_CLUSTER-} ]] || _choose_profile || return
  elif [[ -z $named ]] && ! _has_default_kind; then
    _choose_profile || return
  fi
  if [[ -z $context${_CLUSTER-}${_KIND-} ]] && is_remote "$CONTEXT"; then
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
    ! profile_find "$1" || is_remote "$1" || _use_profile "$1"
  fi
  [[ -z ${_KIND-} || $ENGINE == kind ]] || usage kube.both --context --kind
  [[ -z ${_MINIKUBE-} || $ENGINE == minikube ]] || usage kube.both --context --minikube
  [[ ${_CLUSTER-$CLUSTER} == "$CLUSTER" ]] || usage kube.both --context --cluster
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
  for name in $(printf '%s' "$_PROFILES" | cut -d '|' -f 1); do is_remote "$name" || profiles+=("$name"); done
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
  local paths
  [[ -z $_ACTIVE_PROFILE ]] || return 0
  _ACTIVE_PROFILE=minikube
  paths=$(minikube profile list --output json 2>/dev/null </dev/null | tail -n 1 | json_paths) || return 0
  # A broken profile counts only if it is ours or named, so that cleanup can delete it.
  _PROFILES=$(awk -F '\t' -v named="${_MINIKUBE:+$CLUSTER}" '
    { at[$1] = $2 }
    $1 ~ /^\.valid\.[0-9]+\.Name$/ || $1 ~ /^\.invalid\.[0-9]+\.Name$/ && $2 == named { list[++n] = $1 }
    END {
      for (i = 1; i <= n; i++) {
        p = list[i]; sub(/Name$/, "", p); c = p "Config."
        print at[p "Name"] "|" at[c "Driver"] "|" at[c "Nodes.1.Name"] "|" at[c "Nodes.0.IP"] " " \
          at[c "KubernetesConfig.APIServerHAVIP"] "|" at[p "Active"]
      }
    }' <<<"$paths")
  _ACTIVE_PROFILE=$(awk -F '|' '$5 == "true" { name = $1 } END { print name ? name : "minikube" }' <<<"$_PROFILES")
}

# profile_find NAME sets DRIVER, and WORKER to the second node if there is one. It fails if minikube has listed no
# such profile.
profile_find() {
  local name
  while IFS='|' read -r name DRIVER WORKER _PROFILE_IPS _; do
    [[ -z $name || $name != "$1" ]] || return 0
  done <<<"$_PROFILES"
  return 1
}

# is_remote CONTEXT succeeds if the context leads to another computer. Its name proves nothing.
is_remote() {
  local host
  ! profile_find "$1" || [[ $DRIVER != ssh ]] || return 0
  host=$(kubectl config view --minify --context "$1" -o 'jsonpath={.clusters[0].cluster.server}' 2>/dev/null) || return 1
  host=${host#*://} host=${host%%/*} host=${host%:*}
  [[ ! $host =~ ^(127(\.[0-9]+){3}|0\.0\.0\.0|localhost|\[::1\]|kubernetes\.docker\.internal)$ ]] || return 1
  _list_profiles
  ! profile_find "$1" || [[ $DRIVER == ssh || " $_PROFILE_IPS " != *" $host "* ]]
}

# target_is_local succeeds if the chosen cluster is a kind or minikube on this computer.
target_is_local() {
  [[ $ENGINE != other || $CONTEXT == kind-* || $CONTEXT == minikube ]] && ! is_remote "$CONTEXT"
}

# kind_nodes NAME [OPTION…] sets KIND_NODES to the containers of a kind cluster. It fails if Docker does not answer.
# kind itself is not asked, because it might have to be compiled first.
kind_nodes() {
  local names name
  KIND_NODES=()
  names=$(docker ps --all --filter "label=io.x-k8s.kind.cluster=$1" "${@:2}" --format '{{.Names}}' 2>/dev/null) || return 1
  for name in $names; do KIND_NODES+=("$name"); done
}

# kind_has NAME [OPTION…] succeeds if there is such a kind cluster.
kind_has() {
  kind_nodes "$@" && ((${#KIND_NODES[@]} > 0))
}

# target_exists succeeds if kind or minikube has the chosen cluster, running or not.
target_exists() {
  case $ENGINE in
    kind) kind_has "$CLUSTER" ;;
    minikube) profile_find "$CLUSTER" ;;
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
    printable "$CONTEXT"
    complain kube.nocontext "$REPLY"
    return 2
  elif [[ $ENGINE == minikube ]]; then
    complain target.nocontext "$CONTEXT" "minikube update-context -p $CLUSTER"
  else
    complain target.nocontext "$CONTEXT" "$(command -v kind >/dev/null || printf 'go tool ')kind export kubeconfig --name $CLUSTER"
  fi
  return 1
}
