# shellcheck shell=bash
# shellcheck disable=SC2034,SC2153 # names in capitals are shared with the files that source this one
# What a deployed cluster asks of its callers, and the operator's certificate with which
# the scripts answer that. The API server's proxy cannot present a certificate, so who
# needs one takes a NodePort or a port-forward.

TLS=''          # who must use TLS: off, none, nodes or all; "" if the settings are not there
USERS=''        # "required" if the overlay wants users
INSECURE=''     # the cluster's PAXOS_INSECURE
HOSTS=''        # the cluster's PAXOS_HOSTS
AS_OPERATOR=()  # curl's options for the certificate, once it is fetched
_OPERATOR_DIR=''

# tls_find sets TLS, USERS, INSECURE and HOSTS from the cluster's settings. It fails without an answer.
tls_find() {
  local line name certificate
  local fields='{.metadata.name}|{.data.PAXOS_TLS_CERT}|{.data.PAXOS_TLS_REQUIRE}|{.data.PAXOS_INSECURE}'
  fields+='|{.data.PAXOS_HOSTS}|{.metadata.annotations.paxos/users}'
  line=$(kube get configmap paxos-config --ignore-not-found --request-timeout=10s -o "jsonpath=$fields") || return 1
  IFS='|' read -r name certificate TLS INSECURE HOSTS USERS <<<"$line"
  if [[ -n $certificate ]]; then TLS=${TLS:-all}; else TLS=${name:+off}; fi
}

# tls_required succeeds if all nodes have certificates, and ask each other for them.
tls_required() {
  [[ $TLS == nodes || $TLS == all ]]
}

# secret_read NAME DIRECTORY FILE… writes files of a Secret into a directory that must be private.
secret_read() {
  local name=$1 dir=$2 file fields='' rest
  shift 2
  for file; do fields+="{.data.${file//./\\.}}|"; done
  rest=$(kube get secret "$name" --request-timeout=10s -o "jsonpath=$fields") || return 1
  for file; do
    [[ -n ${rest%%|*} ]] || return 1
    printf '%s' "${rest%%|*}" | base64 -d >"$dir/$file" || return 1
    rest=${rest#*|}
  done
}

# operator_fetch sets AS_OPERATOR, or complains and fails.
operator_fetch() {
  ((${#AS_OPERATOR[@]} == 0)) || return 0
  [[ -n $_OPERATOR_DIR ]] || _OPERATOR_DIR=$(mktemp -d) || return 1
  secret_read paxos-tls-operator "$_OPERATOR_DIR" ca.crt tls.crt tls.key || { complain operator.none; return 1; }
  AS_OPERATOR=(--cacert "$_OPERATOR_DIR/ca.crt" --cert "$_OPERATOR_DIR/tls.crt" --key "$_OPERATOR_DIR/tls.key")
}

# operator_end removes the key from this machine.
operator_end() {
  [[ -z $_OPERATOR_DIR ]] || rm -rf -- "$_OPERATOR_DIR"
  _OPERATOR_DIR='' AS_OPERATOR=()
}
