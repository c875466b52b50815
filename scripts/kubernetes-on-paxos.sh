#!/usr/bin/env bash
# Runs Kubernetes' control plane, or its integration tests, on a local cluster of
# its own. This script starts and stops the servers; test/kubernetes has the load
# and the judge.
set -euo pipefail
# shellcheck source=lib/signals.sh
source "$(dirname "$0")/lib/signals.sh"
usage="usage: scripts/kubernetes-on-paxos.sh [--minutes N] [--port-offset N] [--keep]
       scripts/kubernetes-on-paxos.sh --integration [--run REGEXP] [--port-offset N] [--keep]

Runs two kube-apiservers (one without a watch cache), a controller manager and a
scheduler on a new local cluster. It writes, lists and watches Deployments, custom
resources and 5,000 ConfigMaps, and kills the leader and a learner three times.
No acknowledged write may be lost, and no cache may differ from the store.
Needs go, curl, jq, openssl, and kube-apiserver, kube-controller-manager and
kube-scheduler 1.34 or newer in PATH.

  --minutes N      how long the load lasts (default: 30). kube-apiserver's own
                   consistency check must run if N is 8 or more
  --integration    instead, run Kubernetes' integration tests of the API machinery
                   on the cluster and on etcd, and compare the verdicts. Needs go,
                   curl, jq and etcd in PATH, and the Go module proxy
  --run REGEXP     only the integration tests whose names match
  --port-offset N  added to every port, 1 to 9999 (default: 640)
  --keep           keep data and logs even if the run passes

Data and logs are in a new directory in \$TMPDIR, else /var/tmp. It is removed
unless the run fails.

Exit code 0: passed; 1: failed; 2: wrong usage, or a program is missing."

refuse() {
  echo "$1; see scripts/kubernetes-on-paxos.sh --help" >&2
  exit 2
}

minutes='' offset=640 integration='' only='' keep=0
while (($# > 0)); do
  case $1 in
    --help | -h)
      echo "$usage"
      exit 0
      ;;
    --integration) integration=1 ;;
    --keep) keep=1 ;;
    --minutes | --port-offset)
      [[ ${2-} =~ ^[1-9][0-9]{0,3}$ ]] || refuse "$1 needs a number from 1 to 9999"
      if [[ $1 == --minutes ]]; then minutes=$2; else offset=$2; fi
      shift
      ;;
    --run)
      [[ -n ${2-} ]] || refuse "--run needs a regular expression"
      only=$2
      shift
      ;;
    *) refuse "unknown argument: $1" ;;
  esac
  shift
done
if [[ -n $integration ]]; then
  [[ -z $minutes ]] || refuse "--minutes does not go with --integration"
  needs=(etcd)
else
  [[ -z $only ]] || refuse "--run needs --integration"
  needs=(kube-apiserver kube-controller-manager kube-scheduler openssl)
fi
for program in "${needs[@]}" go curl jq; do
  command -v "$program" >/dev/null || refuse "$program is not in PATH"
done
if [[ -z $integration ]]; then
  version=$(kube-apiserver --version)
  if ! [[ $version =~ v1\.([0-9]+) ]] || ((BASH_REMATCH[1] < 34)); then
    refuse "kube-apiserver is $version, and 1.34 or newer is needed"
  fi
fi

dir=$(mktemp -d "${TMPDIR:-/var/tmp}/kubernetes-on-paxos.XXXXXX")
mkdir "$dir/logs"
declare -A servers=()
judge=''

finish() {
  local code=$?
  trap '' INT TERM HUP
  if [[ -n $judge ]] && kill "$judge" 2>/dev/null; then wait "$judge" || true; fi
  # Their state is of no further use, and a kube-apiserver takes a minute to stop gracefully.
  if ((${#servers[@]} > 0)); then
    { kill -KILL "${servers[@]}" || true; wait "${servers[@]}" || true; } 2>/dev/null
  fi
  if [[ -d $dir/cluster ]]; then "$dir/paxosctl" local down --data "$dir/cluster" 2>"$dir/logs/down.log" || code=1; fi
  if ((code == 0 && !keep || code == 2)); then rm -rf "$dir"; else echo "data and logs are kept in $dir" >&2; fi
  exit "$code"
}
trap finish EXIT
exit_on INT 130
exit_on TERM 143
exit_on HUP 143

fail() {
  echo "FAIL: $1" >&2
  exit 1
}

# start NAME COMMAND... runs a server until the script ends.
start() {
  "${@:2}" >"$dir/logs/$1.log" 2>&1 &
  servers[$1]=$!
}

# await NAME COMMAND... returns when the command succeeds, and fails if the server ends or takes three minutes.
await() {
  local deadline=$((SECONDS + 180))
  until "${@:2}" >/dev/null 2>&1; do
    if ! kill -0 "${servers[$1]}" 2>/dev/null || ((SECONDS > deadline)); then
      fail "$1 did not start: $(tail -n 1 "$dir/logs/$1.log")"
    fi
    sleep 0.5
  done
}

# start_cluster sets endpoints to the URLs of the etcd ports that the client services did open.
start_cluster() {
  local port address
  "$dir/paxosctl" local up --detach --data "$dir/cluster" --port-offset "$offset" >"$dir/logs/up.log" 2>&1 ||
    fail "the cluster did not start: $(cat "$dir/logs/up.log")"
  endpoints=''
  for port in $((6001 + offset)) $((6002 + offset)); do
    address=$(curl -fsS --noproxy '*' "http://127.0.0.1:$port/health" |
      jq -er '.listeners[]? | select(.api == "etcd" and .error == null) | .address') ||
      fail "the client service at port $port has no etcd port; try another --port-offset"
    endpoints+=${endpoints:+,}http://$address
  done
}

# start_apiserver NAME PORT FLAG... also writes NAME.kubeconfig.
start_apiserver() {
  local name=$1 url=https://127.0.0.1:$2 certificate=$dir/$1/apiserver.crt
  # A sixth of the run, so that a short one compacts too. 300 s is the default.
  local compaction=$((minutes < 30 ? minutes * 10 : 300))s
  start "$name" kube-apiserver --etcd-servers="$endpoints" --etcd-compaction-interval="$compaction" \
    --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --secure-port="$2" --endpoint-reconciler-type=none \
    --cert-dir="$dir/$name" --token-auth-file="$dir/tokens.csv" --authorization-mode=RBAC \
    --service-account-issuer=paxos --service-account-key-file="$dir/accounts.key" \
    --service-account-signing-key-file="$dir/accounts.key" --service-cluster-ip-range=10.0.0.0/24 \
    --event-ttl=5m "${@:3}"
  cat >"$dir/$name.kubeconfig" <<KUBECONFIG
apiVersion: v1
kind: Config
clusters: [{name: paxos, cluster: {server: "$url", certificate-authority: "$certificate"}}]
users: [{name: admin, user: {token: "$token"}}]
contexts: [{name: paxos, context: {cluster: paxos, user: admin}}]
current-context: paxos
KUBECONFIG
  await "$name" curl -fs --noproxy '*' --max-time 10 --cacert "$certificate" "$url/readyz"
}

start_kubernetes() {
  token=$(openssl rand -hex 16)
  echo "$token,admin,admin,system:masters" >"$dir/tokens.csv"
  openssl ecparam -name prime256v1 -genkey -noout -out "$dir/accounts.key"
  start_apiserver cached $((6443 + offset))
  start_apiserver direct $((6444 + offset)) --watch-cache=false
  # The node has no kubelet, so nobody may evict its pods. Both programs end if they lose their lease.
  start controller-manager kube-controller-manager --kubeconfig="$dir/cached.kubeconfig" --secure-port=0 \
    --controllers='*,-node-lifecycle-controller'
  start scheduler kube-scheduler --kubeconfig="$dir/cached.kubeconfig" --secure-port=0
  echo "$version runs on $endpoints: KUBECONFIG=$dir/cached.kubeconfig"
}

start_etcd() {
  local peer=http://127.0.0.1:$((2382 + offset))
  etcd_url=http://127.0.0.1:$((2381 + offset))
  start etcd etcd --data-dir="$dir/etcd" --listen-client-urls="$etcd_url" --advertise-client-urls="$etcd_url" \
    --listen-peer-urls="$peer" --initial-advertise-peer-urls="$peer" --initial-cluster="default=$peer" \
    --watch-progress-notify-interval=5s
  await etcd grep -q 'serving client traffic' "$dir/logs/etcd.log"
  echo "ours is at ${endpoints%%,*}; $(etcd --version | sed -n 1p) is at $etcd_url"
}

echo "compiling; the first build takes about five minutes of processor time" >&2
go build -C "$(dirname "$0")/.." -o "$(cd "$dir" && pwd)/" ./cmd/paxosctl ./test/kubernetes
start_cluster
if [[ -n $integration ]]; then
  start_etcd
  "$dir/kubernetes" integration -dir "$dir" -ours "${endpoints%%,*}" -etcd "$etcd_url" -run "$only" &
else
  minutes=${minutes:-30}
  start_kubernetes
  "$dir/kubernetes" soak -dir "$dir" -time "${minutes}m" &
fi
judge=$! # in the background, because bash runs no trap while it waits for a command in the foreground
code=0
wait "$judge" || code=$?
judge=''
for name in "${!servers[@]}"; do
  kill -0 "${servers[$name]}" 2>/dev/null || fail "$name ended during the run: $(tail -n 1 "$dir/logs/$name.log")"
done
((code == 0)) || exit "$code"
if [[ -n $integration ]]; then
  echo "PASS: every test has the same verdict on both stores"
else
  echo "PASS: $minutes minutes, the leader and a learner killed three times: nothing is lost, no cache is out of step"
fi
