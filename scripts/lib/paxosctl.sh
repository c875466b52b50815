# shellcheck shell=bash
# shellcheck disable=SC2034,SC2153 # names in capitals are shared with the files that source this one
# How the menu, the monitor and the drills find their cluster, and a paxosctl to ask it. It runs under bash 3.2.

KUBE=''      # not empty if the cluster is on Kubernetes, in CONTEXT
_PLACE=''    # the flag that names the cluster to paxosctl; "" leaves the choice to paxosctl and its variables
_PROGRAM=''  # paxosctl, unless it runs in _CONTAINER
_CONTAINER=''

# ctl COMMAND [ARGUMENT…] runs a command of paxosctl on the cluster.
ctl() {
  (ctl_exec "$@")
}

# ctl_exec is ctl in place of the calling shell.
ctl_exec() {
  local command=$1
  shift
  set -- "$command" ${_PLACE:+"$_PLACE"} "$@"
  [[ -n $_CONTAINER ]] || exec "$_PROGRAM" "$@"
  # paxosctl escapes a value only if it sees a terminal.
  [[ $command != get || ! -t 1 ]] || exec docker exec --tty "$_CONTAINER" paxosctl "$@"
  exec docker exec --interactive "$_CONTAINER" paxosctl "$@"
}

# kube_option OPTION VALUE takes one of the options that ask for Kubernetes.
kube_option() {
  target_option "$1" "$2"
  KUBE=yes
}

# cluster_find chooses the cluster, in the order that the menu's help gives, and then its paxosctl. WORK must be a
# private directory. It complains, and returns 2 if the choice is unclear, or 1 if something is missing.
cluster_find() {
  local data=${PAXOS_DATA:-paxos-data}
  if [[ -n $KUBE ]]; then
    _kube_find || return
  elif [[ -n ${PAXOS_CLIENT_ADDRESSES-} ]]; then
    complain target.addresses
    return 2
  elif [[ -n ${PAXOS_ENDPOINTS-}${PAXOS_DATA-} ]]; then
    : # paxosctl reads them
  elif [[ -n ${PAXOS_CONTEXT-} ]]; then
    _kube_find || return
  else
    no_unused '([A-Z]+_)?(ENDP|ADDRESSES)|DATA|CONTE?X|NAMESPACE|KUBE|(URL|ADDR|HOST|SERVER)S?$' || return 2
    _local_runs "$data" || _kube_guess || return
  fi
  _paxosctl_choose "$data" || { complain paxosctl.missing; return 1; }
}

# _local_runs DIRECTORY succeeds if a process of the local cluster in it runs.
_local_runs() {
  local file pid birth
  local -a stat
  for file in "$1"/run/*.pid; do
    if [[ ! -r $file ]] || ! read -r pid birth <"$file" || ! kill -0 "$pid" 2>/dev/null; then continue; fi
    # After a reboot another process may have that id. Its start time tells.
    read -r -a stat 2>/dev/null <"/proc/$pid/stat" || return 0
    [[ $birth != "${stat[21]}"@* ]] || return 0
  done
  return 1
}

# _kube_find takes the Kubernetes cluster of target.sh, which must answer and have nodes.
_kube_find() {
  target_choose && target_answers || return
  _kube_has_nodes || { complain kube.nonodes "$NAMESPACE" "$CONTEXT" "$TARGET_OPTION"; return 1; }
  _kube_use
}

_kube_use() {
  unset PAXOS_NAMESPACE # target_choose has checked it, and paxosctl does not know it
  KUBE=yes _PLACE=--context=$CONTEXT
  complain kube.used "$CONTEXT" "$NAMESPACE"
}

# _kube_has_nodes fails only if the API server says that there are none. paxosctl explains all other trouble.
_kube_has_nodes() {
  local names
  names=$(kube get services -l role -o name --request-timeout=5s 2>/dev/null) || return 0
  [[ -n $names ]]
}

# _kube_guess takes the user's Kubernetes cluster, unless there is none, or it is of no use while a node listens at
# the usual port of this computer.
_kube_guess() {
  command -v kubectl >/dev/null || return 0
  if target_choose 2>/dev/null; then
    kube_knows || target_exists || return 0
    if kube_answers && _kube_has_nodes; then
      _kube_use
      return
    fi
  fi
  ! (: </dev/tcp/127.0.0.1/6001) 2>/dev/null || return 0
  _kube_find || { complain local.none; return 5; }
}

# _paxosctl_choose DIRECTORY takes the first paxosctl that has the commands which the scripts need: the one that the
# nodes run, the one in the PATH, the one in Compose's container, or one that it builds from this checkout.
_paxosctl_choose() {
  local image
  if [[ -z $_PLACE${PAXOS_ENDPOINTS-} ]]; then
    for _PROGRAM in "$1"/bin/paxosctl-*; do
      [[ ! -O $_PROGRAM ]] || ! _paxosctl_fits || return 0
    done
  elif [[ -n $KUBE && $ENGINE != other ]]; then
    _PROGRAM=$WORK/paxosctl
    image=$(kube get deployments,statefulsets -l role --request-timeout=5s \
      -o 'jsonpath={.items[0].spec.template.spec.containers[0].image}' 2>/dev/null) || image=''
    ! { paxosctl_from_image "$image" "$_PROGRAM" && _paxosctl_fits; } || return 0
  fi
  _PROGRAM=paxosctl
  ! _paxosctl_fits || return 0
  if [[ -z $_PLACE${PAXOS_ENDPOINTS-}${PAXOS_DATA-} ]]; then
    _CONTAINER=$(docker ps --quiet --filter label=com.docker.compose.project=paxos-nodes 2>/dev/null) || true
    [[ -z $_CONTAINER ]] || ! _paxosctl_fits || return 0
    _CONTAINER=''
  fi
  _PROGRAM=$WORK/paxosctl
  paxosctl_from_source "$_PROGRAM"
}

# _paxosctl_fits asks for the newest command that the scripts need.
_paxosctl_fits() {
  _PLACE='' ctl help responses >/dev/null 2>&1 </dev/null
}

# paxosctl_from_image IMAGE FILE copies paxosctl out of an image. It fails unless Docker has the image already, and
# this computer can run its programs.
paxosctl_from_image() {
  local container
  container=$(docker create --pull never -- "$1" 2>/dev/null) || return 1
  docker cp "$container:/usr/local/bin/paxosctl" "$2" >/dev/null 2>&1 || true
  docker rm "$container" >/dev/null || true
  "$2" --version >/dev/null 2>&1
}

# paxosctl_from_source FILE builds paxosctl from this checkout. Unlike go build, go run keeps the linked program in
# Go's cache, so only the first call is slow.
paxosctl_from_source() {
  command -v go >/dev/null || return 1
  [[ $1 == /* ]] || set -- "$PWD/$1"
  complain compile.paxosctl
  go run -C "$LIB/../.." -exec 'cp -f' ./cmd/paxosctl "$1" </dev/null
}

# random_key sets REPLY to 32 hexadecimal digits.
random_key() {
  REPLY=$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n') && [[ ${#REPLY} == 32 ]]
}
