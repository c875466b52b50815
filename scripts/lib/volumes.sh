# shellcheck shell=bash
# shellcheck disable=SC2153 # names in capitals are shared with the files that source this one
# minikube's provisioner keeps a volume in the directory NAMESPACE/CLAIM, so a new claim inherits what an earlier claim
# of that name left. It deletes only the volumes that it has created since its own last start. The scripts therefore
# delete the others.

_HOSTPATH=/tmp/hostpath-provisioner/$NAMESPACE
declare -gA _RETAINED=() # the volumes that outlived their claims on purpose, by claim

# volumes_sweep deals with each directory that has no claim. It erases the directory if Kubernetes wants its volume
# deleted, and leaves it if a volume keeps it. If no volume tells, the directory is moved aside: it may be an only copy.
volumes_sweep() {
  # The minikube command does not know this one, so its directories are out of reach.
  [[ $ENGINE != other || $CONTEXT != minikube ]] || complain volumes.failed "$_HOSTPATH" minikube
  [[ $ENGINE == minikube ]] || return 0
  _sweep || fail volumes.failed "$_HOSTPATH" "$CLUSTER"
}

_sweep() {
  local volumes claims names volume path policy space uid name aside
  local fields='{.metadata.name}|{.spec.hostPath.path}|{.spec.persistentVolumeReclaimPolicy}'
  local -a deleted=() erase=() unknown=()
  local -A fate=()
  fields+='|{.spec.claimRef.namespace}|{.spec.claimRef.uid}'
  # Claims are listed last, so that every volume and directory in use has its claim in the list.
  volumes=$(kube_wide get persistentvolumes -o "jsonpath={range .items[*]}$fields{\"\\n\"}{end}") || return 1
  names=$(_directories) || return 1
  claims=$(kube get persistentvolumeclaims -o 'jsonpath={range .items[*]}{.metadata.name} {.metadata.uid} {end}') || return 1
  while IFS='|' read -r volume path policy space uid; do
    [[ $path == "$_HOSTPATH"/[!/]* ]] || continue
    name=${path#"$_HOSTPATH"/} name=${name%%/*}
    if [[ $space != "$NAMESPACE" || -z $uid || " $claims " == *" $uid "* ]]; then
      fate[$name]=keep
    elif [[ $policy == Delete ]]; then
      deleted+=("$volume")
      fate[$name]=${fate[$name]:-erase}
    else
      fate[$name]=keep
      [[ " $claims " == *" $name "* ]] || _RETAINED[$name]=$volume
    fi
  done <<<"$volumes"
  while IFS= read -r name; do
    [[ $name =~ ^[a-z0-9][a-z0-9.-]*$ && " $claims " != *" $name "* ]] || continue
    case ${fate[$name]-} in
      erase) erase+=("$name") ;;
      '') unknown+=("$name") ;;
    esac
  done <<<"$names"
  if ((${#erase[@]} > 0)); then
    _in_minikube "cd $_HOSTPATH && sudo rm -rf ${erase[*]}" || return 1
    say volumes.erased "${erase[*]}"
  fi
  if ((${#unknown[@]} > 0)); then
    printf -v aside '%s.%(%Y%m%d-%H%M%S)T' "$_HOSTPATH" -1
    _in_minikube "cd $_HOSTPATH && sudo mkdir $aside && sudo mv ${unknown[*]} $aside" || return 1
    say volumes.moved "$aside" "${unknown[*]}"
  fi
  ((${#deleted[@]} == 0)) || kube_wide delete persistentvolumes "${deleted[@]}" --ignore-not-found --timeout=60s >/dev/null
}

# volumes_check, after volumes_sweep, refuses to deploy a claim that would share the directory of a retained volume.
volumes_check() {
  local name
  for name in "${!_RETAINED[@]}"; do
    if grep -qxF "  name: $name" "$WORK/rest.yaml" || { is_compact && [[ $name == data-* ]]; }; then
      fail volumes.retained "$name" "$CONTEXT" "${_RETAINED[$name]}" "$CONTEXT" "${_RETAINED[$name]}"
    fi
  done
}

# volumes_left sets LEFTOVERS to the names of the directories that minikube has for the namespace.
LEFTOVERS=''
volumes_left() {
  [[ $ENGINE == minikube ]] || return 0
  LEFTOVERS=$(_directories | harmless) || fail volumes.failed "$_HOSTPATH" "$CLUSTER"
  LEFTOVERS=${LEFTOVERS//$'\n'/ }
}

_directories() {
  _in_minikube "if test -d $_HOSTPATH; then ls -1 $_HOSTPATH; fi" | tr -d '\r'
}

# _in_minikube COMMAND runs a shell command on minikube's host. With the driver "none", that is this computer.
_in_minikube() {
  if profile_find "$CLUSTER" && [[ $DRIVER == none ]]; then
    bash -c "$1"
  else
    minikube ssh --profile "$CLUSTER" -- "$1" </dev/null
  fi
}
