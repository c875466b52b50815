# shellcheck shell=bash
# shellcheck disable=SC2034,SC2153 # names in capitals are shared with the files that source this one
# Certificates as Secrets, and the steps by which a running cluster moves to TLS or from it.
# Keys are in WORK, which is private, and reach kubectl by standard input.

STEPS=()  # the values of TLS that all nodes get, one after the other
WANTED='' # the last of them
STEP=''   # the one that render writes into the settings; "" leaves the overlay's
STAYS_OPEN='' # "yes" if render keeps PAXOS_INSECURE on, although the overlay turns it off
PAXOSCTL=''
_SECRETS='' # the names of those that are there, with blanks around each

# tls_check sets WANTED to what the rendered overlay or --tls says, "" if neither does.
tls_check() {
  WANTED=${OPT[--tls]-}
  if [[ -n ${OPT[--tls]+given} && $WANTED != nodes && $WANTED != off ]]; then
    shown "$WANTED"
    usage tls.bad "$REPLY"
  fi
  [[ -z ${OPT[--renew]-} ]] || ! _managed || usage tls.managed
  setting_of "$WORK/rest.yaml" PAXOS_TLS_CERT
  if [[ -n $REPLY ]]; then
    setting_of "$WORK/rest.yaml" PAXOS_TLS_REQUIRE
    REPLY=${REPLY:-all}
  elif ! grep -q '^  PAXOS_TLS_CERT:' "$WORK/rest.yaml"; then
    REPLY=off # these manifests do not support TLS
  fi
  [[ -z $REPLY || -z $WANTED || $REPLY == "$WANTED" ]] || usage tls.overlay "$WANTED" "$REPLY"
  WANTED=${REPLY:-$WANTED}
}

# _managed succeeds if cert-manager makes the certificates.
_managed() {
  grep -q '^  secretName: paxos-tls-operator$' "$WORK/rest.yaml"
}

# tls_plan settles WANTED and STEPS. A node without a certificate and one that requires
# it cannot speak with each other; both can with one that requires none.
tls_plan() {
  local claims
  tls_find || return 1
  _SECRETS=" $(kube get secrets -o 'jsonpath={.items[*].metadata.name}') " || return 1
  # An overlay that is silent cannot keep all, which needs the probes of components/tls-only.
  [[ $TLS != all || $WANTED == all || -n ${OPT[--tls]-} ]] || usage tls.lowered
  if [[ -z $WANTED ]]; then
    WANTED=$TLS
    if [[ -z $TLS ]]; then
      # After a cleanup that kept the data, the Secrets tell what the cluster had.
      claims=$(kube get persistentvolumeclaims -l role -o name) || return 1
      if [[ -z $claims || $_SECRETS == *' paxos-tls-operator '* ]]; then WANTED=nodes; else WANTED=off; fi
    fi
    [[ $WANTED == nodes ]] || say "tls.stays.$WANTED"
  fi
  [[ -z ${OPT[--renew]-} || $WANTED != off ]] || usage tls.nothing
  if [[ $WANTED == off ]] && tls_required; then
    grep -q '^  PAXOS_TLS_CERT:' "$WORK/rest.yaml" || usage tls.older
    ! _users_enabled || usage tls.users
  fi
  case $TLS/$WANTED in
    all/off) STEPS=(nodes none off) ;;
    off/all | none/all) usage tls.sudden ;;
    off/nodes | none/nodes | none/off | nodes/off) STEPS=(none "$WANTED") ;;
    *) STEPS=("$WANTED") ;;
  esac
  # Data that a cleanup has kept remembers that it required TLS.
  [[ -n $TLS || ${OPT[--tls]-} != off || $_SECRETS != *' paxos-tls-operator '* ]] || STEPS=(nodes none off)
}

# tls_lower lowers the cluster's requirement to STEP, if --tls may have asked for less than before. It asks
# until nothing is left to lower, because an old pod that is still ending raises the requirement again.
tls_lower() {
  [[ -n ${OPT[--tls]-} && $STEP != off && $_SECRETS == *' paxos-tls-operator '* ]] || return 0
  [[ $WANTED == off || ${#STEPS[@]} == 1 ]] || return 0
  local TLS=nodes # for operator_ask: the cluster still wants the certificate
  local name=${AWAITED[0]} deadline=$((SECONDS + PATIENCE))
  ! is_compact || name=${NAMES[0]}-1-client
  until operator_ask POST "$name" /lower-tls 6 && [[ $ANSWER == *'"lowered":false'* ]]; do
    ((SECONDS < deadline)) || { complain tls.notlowered "${SAID:-$ANSWER}"; return 1; }
    pause 1
  done
}

# _users_ask QUERY sets REPLY to "true" or "false": whether the store needs users. It fails without an answer.
_users_ask() {
  local name
  for name in "${NAMES[@]}"; do
    ! is_compact || name+=-1-client
    if [[ $name == client* || $name == *-client ]] && operator_ask GET "$name" "/auth$1" 6; then
      if [[ $ANSWER == *'"enabled":true'* ]]; then REPLY=true; else REPLY=false; fi
      return 0
    fi
  done
  return 1
}

# _users_enabled succeeds if the store needs users. Without an answer it goes by the overlay.
_users_enabled() {
  if _users_ask '?consistency=stale'; then [[ $REPLY == true ]]; else [[ $USERS == required ]]; fi
}

# open_plan sets STAYS_OPEN if the overlay closes a running cluster that lacks TLS or users so far. Without
# PAXOS_INSECURE its nodes would not start, or serve only operators. A cluster that gives no answer keeps its setting.
open_plan() {
  setting_of "$WORK/rest.yaml" PAXOS_INSECURE
  [[ $REPLY == false && -n $TLS && $TLS != certificates ]] || return 0
  if tls_required && [[ $WANTED != off ]]; then
    # Not a stale read: a learner that has just started may not have applied the users yet.
    if _users_ask ''; then [[ $REPLY == false ]] || return 0; else [[ $INSECURE == true ]] || return 0; fi
  fi
  STAYS_OPEN=yes
  # PAXOS_INSECURE turns on the check of the header Host, which the callers have not had to pass.
  [[ $INSECURE == true ]] || HOSTS='*'
}

# open_render writes what open_plan has decided into the rendered settings.
open_render() {
  [[ -n $STAYS_OPEN ]] || return 0
  sed -e 's|^\(  PAXOS_INSECURE:\) .*|\1 "true"|' -e "s|^\(  PAXOS_HOSTS:\) .*|\1 \"$HOSTS\"|" \
    "$WORK/all.yaml" >"$WORK/step.yaml" || return 1
  mv -- "$WORK/step.yaml" "$WORK/all.yaml"
}

# tls_render writes STEP into the rendered settings.
tls_render() {
  [[ -n $STEP && $STEP != off ]] || return 0
  sed -e 's|^\(  PAXOS_TLS_CERT:\) ""$|\1 /etc/paxos/tls/tls.crt|' \
    -e 's|^\(  PAXOS_TLS_KEY:\) ""$|\1 /etc/paxos/tls/tls.key|' \
    -e 's|^\(  PAXOS_TLS_CA:\) ""$|\1 /etc/paxos/tls/ca.crt|' \
    -e "s|^\(  PAXOS_TLS_REQUIRE:\) .*|\1 $STEP|" "$WORK/all.yaml" >"$WORK/step.yaml" || return 1
  mv -- "$WORK/step.yaml" "$WORK/all.yaml"
}

# _owners sets owners to those who have a Secret paxos-tls-NAME: the pods that mount one, and the operator.
_owners() {
  mapfile -t owners < <(sed -n 's/^    *secretName: paxos-tls-\([a-z0-9-]*\)$/\1/p' "$WORK/all.yaml" | sort -u)
  owners+=(operator)
}

# certificates_make makes those that are missing, or with --renew all.
certificates_make() {
  local name
  local -a owners missing=()
  if [[ $WANTED == off ]] || _managed; then return 0; fi
  _owners
  for name in "${owners[@]}"; do
    [[ -z ${OPT[--renew]-} && $_SECRETS == *" paxos-tls-$name "* ]] || missing+=("$name")
  done
  ((${#missing[@]} > 0)) || return 0
  _paxosctl_find && _authority || return 1
  for name in "${missing[@]}"; do
    _issue "$name" || { complain tls.failed "paxos-tls-$name"; return 1; }
  done
  CHANGED=$((CHANGED + ${#missing[@]}))
  say tls.made "${#missing[@]}"
}

# certificates_drop deletes them, but for the authority, when a cluster has left TLS.
certificates_drop() {
  local -a owners
  [[ ${OPT[--tls]-} == off && $_SECRETS == *' paxos-tls-'* ]] || return 0
  _owners
  kube delete secret "${owners[@]/#/paxos-tls-}" --ignore-not-found >/dev/null
}

# _paxosctl_find sets PAXOSCTL. An image that was built here saves a second compilation.
_paxosctl_find() {
  PAXOSCTL=paxosctl
  [[ $(paxosctl certs init --help 2>/dev/null) != *ca.key* ]] || return 0
  PAXOSCTL=$WORK/paxosctl
  [[ $ENGINE == other || -n ${OPT[--image]-} ]] || ! paxosctl_from_image "$IMAGE" "$PAXOSCTL" || return 0
  paxosctl_from_source "$PAXOSCTL" || { complain tls.notool; return 1; }
}

_certs() {
  "$PAXOSCTL" certs "$@" --dir "$WORK/certs" >"$WORK/why" 2>&1 || { harmless <"$WORK/why" >&2; return 1; }
}

# _authority puts the cluster's authority into WORK/certs. It makes one only where no
# certificate is: those of another authority would shut their nodes out.
_authority() {
  mkdir -p "$WORK/certs"
  if [[ $_SECRETS == *' paxos-authority '* || $_SECRETS == *' paxos-tls-'* ]]; then
    secret_read paxos-authority "$WORK/certs" ca.crt ca.key || { complain tls.noauthority; return 1; }
    return 0
  fi
  setting_of "$WORK/rest.yaml" PAXOS_CLUSTER_NAME
  if ! _certs init --cluster "${REPLY:-paxos}" ||
    ! _secret paxos-authority Opaque ca.crt=ca.crt ca.key=ca.key | kube create -f - >/dev/null; then
    complain tls.failed paxos-authority
    return 1
  fi
  CHANGED=$((CHANGED + 1))
  say tls.authority
}

# _issue NAME makes a key and a certificate, and stores them.
_issue() {
  local file=$1 service hosts=''
  local -a services=("$1")
  case $1 in
    operator | backup)
      file=operator.$1
      _certs operator "$1" --days 3650 || return 1
      ;;
    *)
      # Of components too, so that adding one needs no new certificate.
      [[ $1 != client* && $1 != machines ]] || services+=(client etcd consul)
      for service in "${services[@]}"; do
        hosts+=,$service,$service.$NAMESPACE,$service.$NAMESPACE.svc,$service.$NAMESPACE.svc.cluster.local
      done
      if [[ $1 == machines ]]; then
        machines_issue "${hosts#,}" || return 1
      else
        _certs node "$1" --host "${hosts#,}" || return 1
      fi
      ;;
  esac
  # On the server's side: kubectl's own apply would copy the key into an annotation.
  _secret "paxos-tls-$1" kubernetes.io/tls ca.crt=ca.crt "tls.crt=$file.crt" "tls.key=$file.key" |
    kube apply --server-side --force-conflicts -f - >/dev/null
}

# _secret NAME TYPE KEY=FILE… prints a Secret with files of WORK/certs.
_secret() {
  local pair data='' labels='"app.kubernetes.io/name":"paxos","app.kubernetes.io/part-of":"paxos"'
  for pair in "${@:3}"; do
    data+=",\"${pair%=*}\":\"$(base64 -w 0 <"$WORK/certs/${pair#*=}")\"" || return 1
  done
  printf '{"apiVersion":"v1","kind":"Secret","metadata":{"name":"%s","labels":{%s}},"type":"%s","data":{%s}}' \
    "$1" "$labels" "$2" "${data#,}"
}
