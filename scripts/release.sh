#!/usr/bin/env bash
# Builds a release from the last commit (CONTRIBUTING.md, Make a release).
set -euo pipefail
export LC_ALL=C TZ=UTC
umask 022

ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
ALL_PLATFORMS=linux/amd64,linux/arm64,darwin/amd64,darwin/arm64
export VERSION='' LICENCE='' URL='' MAINTAINER=''
MODULE='' OUT='' IMAGE=paxos PLATFORMS=$ALL_PLATFORMS

help() {
  cat <<END
usage: scripts/release.sh VERSION [options]
       scripts/release.sh --module HOST/PATH [--out DIR]

The first form writes archives, packages, images, the Helm chart, an SBOM and checksums. One commit, built with the
same options and the same version of Go, always results in the same bytes. The second form writes the source tree
under a module name that "go get" can fetch. Both need Go, git and GNU tar, and leave out uncommitted changes.

  --out DIR            a new or empty directory (default: dist, or dist-module)
  --platforms LIST     default: $ALL_PLATFORMS
  --image NAME         the image's name, which the chart uses too (default: paxos)
  --licence SPDX       the licence, whose text must be in the file LICENSE (default: none)
  --url URL            the project's public address (default: none)
  --maintainer WHO     "NAME <ADDRESS>" in the packages (default: the committer)

Exit codes: 0 done, 1 failed, 2 usage.
END
}

usage() {
  printf '%s\nsee --help\n' "$1" >&2
  exit 2
}

read_arguments() {
  local name
  while (($# > 0)); do
    case $1 in
      -h | --help) help && exit 0 ;;
      --*=*) set -- "" "${1%%=*}" "${1#*=}" "${@:2}" ;;
      --out | --platforms | --image | --licence | --url | --maintainer | --module)
        [[ -n ${2-} && $2 != *[[:cntrl:]]* ]] || usage "$1 needs a value, on one line"
        name=${1#--}
        printf -v "${name^^}" %s "$2"
        shift
        ;;
      -*) usage "there is no option ${1@Q}" ;;
      *)
        [[ -z $VERSION ]] || usage "${1@Q} is a second version"
        VERSION=${1#v}
        ;;
    esac
    shift
  done
}

check_arguments() {
  local platform number='(0|[1-9][0-9]*)' contact='^[^<>]+ <[^<> ]+@[^<> ]+>$'
  if [[ -n $MODULE ]]; then
    [[ -z $VERSION ]] || usage "--module takes no version: tag the tree when you push it"
    [[ $MODULE =~ ^[a-z0-9-]+(\.[a-z0-9-]+)+(/[A-Za-z0-9][A-Za-z0-9._-]*)+$ ]] ||
      usage "--module ${MODULE@Q} is not HOST/PATH, such as example.org/team/paxos"
  else
    [[ -n $VERSION ]] || usage "a version is needed, such as 1.2.3"
    [[ $VERSION =~ ^$number\.$number\.$number(-[0-9A-Za-z]+(\.[0-9A-Za-z]+)*)?$ ]] ||
      usage "${VERSION@Q} is not a version, such as 1.2.3 or 1.2.3-rc.1"
  fi
  mapfile -t TARGETS < <(tr , '\n' <<<"$PLATFORMS" | sort -u)
  for platform in "${TARGETS[@]}"; do
    [[ ,$ALL_PLATFORMS, == *,"$platform",* ]] || usage "--platforms: ${platform@Q} is not one of $ALL_PLATFORMS"
  done
  [[ $IMAGE =~ ^([a-z0-9.-]+:[0-9]+/)?[a-z0-9][a-z0-9._/-]*$ ]] || usage "--image ${IMAGE@Q} is not a name without a tag"
  [[ -z $URL || $URL =~ ^https?://[^[:space:]\"\\]+$ ]] || usage "--url ${URL@Q} is not an http or https address"
  [[ -z $MAINTAINER || $MAINTAINER =~ $contact ]] || usage "--maintainer ${MAINTAINER@Q} is not NAME <ADDRESS>"
  [[ $LICENCE != *[^A-Za-z0-9.+\ \(\)-]* ]] || usage "--licence ${LICENCE@Q} is not an SPDX expression"
  COMMIT=$(git -C "$ROOT" rev-parse HEAD) || usage "a release is built from a git checkout"
  [[ -z $LICENCE ]] || git -C "$ROOT" cat-file -e HEAD:LICENSE 2>/dev/null ||
    usage "--licence needs the licence's text: commit it as LICENSE"
  OUT=$(realpath -m -- "${OUT:-$ROOT/dist${MODULE:+-module}}")
  [[ ! -e $OUT || -d $OUT && -z $(ls -A "$OUT") ]] || usage "$OUT is not an empty directory: name another with --out"
}

# rename_module rewrites every path of one of our packages, in the current directory.
rename_module() {
  local folders
  folders=$(find . -mindepth 2 -name '*.go' | cut -d / -f 2 | sort -u | paste -s -d '|')
  find . -type f \( -name '*.go' -o -name '*.mutant' -o -name '*.md' \) \
    -exec sed -E -i "s#\"paxos/(($folders)[/\"]|\")#\"$MODULE/\\1#g" {} +
  find . -name go.mod -exec sed -E -i "s#^(module |replace |require |\t)paxos\\b#\\1$MODULE#" {} +
  sed -i "s#-X paxos/#-X $MODULE/#g" Dockerfile
  "$(go env GOROOT)/bin/gofmt" -w .
}

# pack writes a tar archive that depends only on the names, modes and contents of the files.
pack() {
  tar --create --format=gnu --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner "$@"
}

# build OS ARCH builds the programs, as the Dockerfile does. Nodes run on Linux only.
build() {
  local bin=$WORK/bin/$1_$2 programs=(./cmd/paxosctl) stamp
  stamp="-X $(go list -m)/internal/service.stamped"
  [[ $1 != linux ]] || programs+=(./cmd/node)
  echo "compiling for $1/$2" >&2
  CGO_ENABLED=0 GOOS=$1 GOARCH=$2 GOAMD64=v1 GOARM64=v8.0 go build -trimpath -tags nomsgpack \
    -ldflags "-s -w ${stamp}Version=$VERSION ${stamp}Commit=$COMMIT" -o "$bin/" "${programs[@]}"
  [[ $1 != linux ]] || mv "$bin/node" "$bin/paxos-node"
}

# write_shared writes the files that all platforms have in common.
write_shared() {
  local file
  mkdir "$SHARED"
  CGO_ENABLED=0 go -C packaging build -trimpath -tags nomsgpack -o "$WORK/tools/" . tool
  "$WORK/tools/packaging" "$SHARED" "$VERSION" "$WORK"/bin/*/*
  find internal/page/ui -iname '*licen[cs]e*' -type f | sort | while read -r file; do
    printf '\n======== the web page: %s\n\n' "${file#internal/page/ui/}"
    cat "$file"
  done >>"$SHARED/THIRD-PARTY-LICENCES"
  {
    printf 'Copyright: the authors of paxos. THIRD-PARTY-LICENCES has the licences of linked code.\n\n'
    if [[ -n $LICENCE ]]; then cat LICENSE; else echo "No licence has been chosen for paxos itself."; fi
  } >"$SHARED/copyright"
  cp -r packaging/linux CHANGELOG.md "$SHARED"
  echo "license: ${LICENCE:-NOASSERTION}" >>"$SHARED/linux/nfpm.yaml" # nfpm expands no variable in this field
  gzip -9 -n "$SHARED"/man/man1/*
  gzip -9 -n <CHANGELOG.md >"$SHARED/changelog.gz"
  printf 'paxos (%s-1) stable; urgency=medium\n\n  * See changelog.gz.\n\n -- %s  %s\n' "${VERSION/-/\~}" \
    "$MAINTAINER" "$(date -R -d "@$SOURCE_DATE_EPOCH")" | gzip -9 -n >"$SHARED/changelog.Debian.gz"
  cp "$SHARED/sbom.cdx.json" "$DIST/paxos_$VERSION.cdx.json"
  cp "$SHARED/THIRD-PARTY-LICENCES" "$DIST"
}

# write_monitoring collects the files for Prometheus and Grafana.
write_monitoring() {
  mkdir "$SHARED/monitoring"
  cp k8s/components/monitoring/{rules.yaml,dashboard.json} packaging/linux/scrape.yaml "$SHARED/monitoring"
}

# write_archive OS ARCH
write_archive() {
  local name=paxos_${VERSION}_$1_$2
  cp -r -l "$WORK/bin/$1_$2" "$WORK/$name"
  ln -s paxosctl "$WORK/$name/kubectl-paxos"
  cp -r "$SHARED"/{man,completions,copyright,THIRD-PARTY-LICENCES,CHANGELOG.md} docs/operate/install.md "$WORK/$name"
  [[ $1 != linux ]] || cp -r packaging/linux/paxos.* "$SHARED/monitoring" "$WORK/$name"
  pack -C "$WORK" "$name" | gzip -n >"$DIST/$name.tar.gz"
}

# write_packages ARCH
write_packages() (
  cd "$SHARED"
  ln -s -f -n "$WORK/bin/linux_$1" bin
  for format in deb rpm; do
    ARCH=$1 "$WORK/tools/nfpm" package --config linux/nfpm.yaml --target "$DIST/paxos_${VERSION}_$1.$format" >/dev/null
  done
)

# write_image ARCH writes the Dockerfile's image for "docker load". An engine would put its time and ids into it.
write_image() (
  mkdir -p "$WORK/image_$1"/root/{data,usr/local/bin,usr/share/doc/paxos,etc/ssl/certs}
  cd "$WORK/image_$1"
  ln "$WORK/bin/linux_$1/paxos-node" root/usr/local/bin/node
  ln "$WORK/bin/linux_$1/paxosctl" root/usr/local/bin
  for role in proposer acceptor learner client; do ln -s node "root/usr/local/bin/$role"; done
  ln -s paxosctl root/usr/local/bin/kubectl-paxos
  cp "$SHARED/ca-certificates.crt" root/etc/ssl/certs
  cp "$SHARED"/{copyright,THIRD-PARTY-LICENCES} root/usr/share/doc/paxos
  pack -C root etc usr >layer.tar
  pack --owner=65532 --group=65532 -C root data >data.tar
  tar --concatenate -f layer.tar data.tar
  cat >config.json <<END
{"architecture": "$1", "os": "linux", "created": "$(date -d "@$SOURCE_DATE_EPOCH" +%FT%TZ)",
 "config": {"User": "65532:65532", "Env": ["PATH=/usr/local/bin"], "Cmd": ["paxosctl", "--help"],
  "Labels": {"org.opencontainers.image.title": "paxos", "org.opencontainers.image.revision": "$COMMIT"}},
 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum layer.tar | cut -d ' ' -f 1)"]}}
END
  printf '[{"Config": "config.json", "RepoTags": ["%s"], "Layers": ["layer.tar"]}]\n' "$IMAGE:$VERSION" >manifest.json
  pack config.json layer.tar manifest.json >"$DIST/paxos_${VERSION}_image_$1.tar"
)

write_chart() {
  cp -r packaging/chart "$WORK/paxos"
  sed -E -i "s/^(version|appVersion): .*/\\1: \"$VERSION\"/" "$WORK/paxos/Chart.yaml"
  sed -i "s#^  repository: paxos\$#  repository: \"$IMAGE\"#" "$WORK/paxos/values.yaml"
  [[ -z $URL ]] || printf 'home: "%s"\n' "$URL" >>"$WORK/paxos/Chart.yaml"
  [[ -z $LICENCE ]] || cp LICENSE "$WORK/paxos"
  pack -C "$WORK" paxos | gzip -n >"$DIST/paxos-$VERSION.tgz"
}

write_release() {
  local platform
  SOURCE_DATE_EPOCH=$(git -C "$ROOT" log -1 --format=%ct "$COMMIT")
  MAINTAINER=${MAINTAINER:-$(git -C "$ROOT" log -1 --format='%cn <%ce>' "$COMMIT")}
  export SOURCE_DATE_EPOCH GOFLAGS=-buildvcs=false GOWORK=off
  mkdir "$DIST"
  for platform in "${TARGETS[@]}"; do
    echo "building for $platform" >&2
    build "${platform%/*}" "${platform#*/}"
  done
  echo "packing" >&2
  write_shared
  write_monitoring
  write_chart
  for platform in "${TARGETS[@]}"; do
    write_archive "${platform%/*}" "${platform#*/}"
    [[ $platform == linux/* ]] || continue
    write_packages "${platform#*/}"
    write_image "${platform#*/}"
  done
  (cd "$DIST" && sha256sum -- * >"$WORK/SHA256SUMS" && mv "$WORK/SHA256SUMS" .)
}

main() {
  read_arguments "$@"
  check_arguments
  [[ -z $(git -C "$ROOT" status --porcelain) ]] || echo "uncommitted changes are left out" >&2
  WORK=$(mktemp -d)
  trap 'rm -rf -- "$WORK"' EXIT
  SHARED=$WORK/shared DIST=$WORK/dist
  mkdir "$WORK/source"
  git -C "$ROOT" -c tar.umask=022 -c core.autocrlf=false archive "$COMMIT" | tar -x -C "$WORK/source"
  cd "$WORK/source"
  if [[ -n $MODULE ]]; then
    rename_module
    DIST=$WORK/source
  else
    write_release
  fi
  mkdir -p "$OUT"
  cp -a "$DIST/." "$OUT"
  echo "$OUT"
}

main "$@"
