# shellcheck shell=bash disable=SC2154,SC2034 # .ci/run and the parts share these variables
# The steps of which the parts of CI and of the gate are made.

# The build tags of the levels. -tags replaces the tags of GOFLAGS, so they repeat nomsgpack.
full=nomsgpack,full release=nomsgpack,full,release e2e=nomsgpack,e2e

# timed FILE COMMAND... runs a command, and appends its user and system CPU seconds to FILE.
timed() {
  local TIMEFORMAT='%U %S' LC_NUMERIC=C
  { time "${@:2}" 2>&3 3>&-; } 3>&2 2>>"$1"
}

# sum prints the CPU seconds in a file of timed.
sum() { awk '{ cpu += $1 + $2 } END { print cpu + 0 }' "$1"; }

# building runs a command whose cost depends on the caches: it installs, compiles or lints. No budget counts it.
building() { GOGC=400 GOMEMLIMIT=3GiB timed "$tmp/building" "$@"; }

# step runs a command that is not go test. --list only prints it.
step() { if [[ $list ]]; then echo "$*"; else "$@"; fi; }

# reads PATHSPEC... names files that a part reads, beside the sources of its tests and programs.
reads() { [[ ! $noting ]] || files_of "$@" >>"$tmp/inputs"; }

# builds PACKAGE... names programs that a part or its tests build.
builds() { [[ ! $noting ]] || sources "$@" >>"$tmp/inputs"; }

# sources [-C MODULE] ARGUMENT... prints the files of this repository from which go builds packages and their imports.
sources() {
  local module=.
  [[ $1 != -C ]] || { module=$2 && shift 2; }
  # shellcheck disable=SC2016 # the template has variables of its own
  go list -C "$module" -e -deps -f '{{$dir := .Dir}}{{range .GoFiles}}{{$dir}}/{{println .}}{{end}}
{{- range .EmbedFiles}}{{$dir}}/{{println .}}{{end}}{{with .Module}}{{println .GoMod}}{{end}}' "$@" |
    sed -n "\#//#d; s#^$PWD/##p" | sed '/go\.mod$/{p; s/mod$/sum/}'
}

# note_tests notes the inputs of go test with these arguments: the sources of the tests and of all that they import, the
# other files beside the tests, and their testdata.
note_tests() {
  local selection=() data
  echo "$*" >>"$tmp/steps"
  while [[ $# -gt 0 ]]; do
    case $1 in
      -C | -tags) selection+=("$1" "$2") && shift ;;
      -run | -skip) shift ;;
      -race | . | ./* | /*) selection+=("$1") ;;
    esac
    shift
  done
  [[ ${selection[0]} == -C ]] || selection=(-C . "${selection[@]}")
  sources "${selection[@]:0:2}" -test "${selection[@]:2}" >>"$tmp/inputs"
  mapfile -t data < <(go list "${selection[@]:0:2}" -e -f '{{.Dir}}' "${selection[@]:2}")
  files_of "${data[@]/%//testdata}" >>"$tmp/inputs"
  data=("${data[@]/#/:(glob)}")
  files_of "${data[@]/%//*}" ':!*.go' ':!*.md' >>"$tmp/inputs"
}

# need installs the missing programs from Debian. An argument is PROGRAM, or PROGRAM:PACKAGE if the names differ; a
# PROGRAM that begins with a slash is any file of the package.
need() {
  local tool missing=()
  for tool; do
    [[ $tool == /* && -e ${tool%%:*} ]] || command -v "${tool%%:*}" >/dev/null || missing+=("${tool##*:}")
  done
  [[ ${#missing[@]} -gt 0 && ! $list ]] || return 0
  echo "installing ${missing[*]}"
  building flock "$work/.installing" apt-get update -qq
  building flock "$work/.installing" apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
}

# need_forge installs missing programs from conda-forge. An argument is PROGRAM:PACKAGE=VERSION.
need_forge() {
  local tool program
  for tool; do
    program=${tool%%:*}
    PATH=$PATH:$cache/$program/bin
    if [[ $list ]] || command -v "$program" >/dev/null; then continue; fi
    command -v micromamba >/dev/null || { echo "install $program, or micromamba, which installs it" && return 1; }
    echo "installing ${tool##*:}"
    # The other lane may have installed the program meanwhile, and may be running it.
    (
      flock 9
      [[ -x $cache/$program/bin/$program ]] ||
        building micromamba create -y -q -p "$cache/$program" -c conda-forge "${tool##*:}" >/dev/null
    ) 9>"$work/.installing"
  done
}

need_browser() {
  need npm chromium chromium-headless-shell
  building step npm ci --prefix internal/page/ui --silent --ignore-scripts
}

# check_page runs the web page's own checks.
check_page() {
  need_browser
  reads internal/page/ui
  builds ./cmd/paxosctl
  step npm run --prefix internal/page/ui --silent check
}

need_hosts() { need curl strace ip:iproute2 iptables-restore:iptables; }

# lint DIRECTORY TAGS [PACKAGE...] runs vet and staticcheck in a module.
lint() {
  local packages=("${@:3}")
  building step go vet -C "$1" -tags "$2" "${packages[@]:-./...}"
  building step env -C "$1" "$(building go tool -n staticcheck)" -tags "$2" "${packages[@]:-./...}"
}

# compile compiles packages and their tests, so that the budget counts only linking and running. It takes build flags.
compile() {
  local module=.
  [[ $1 != -C ]] || { module=$2 && shift 2; }
  [[ $list ]] || building go list -C "$module" -export -test -f '{{""}}' "$@"
}

# tests runs go test with these arguments, and fails if a test fails or skips itself, or if none runs. It prints a line
# for each package, and the output of the tests that did not pass.
tests() {
  local status=0 events=$tmp/events.$BASHPID
  if [[ $list ]]; then
    if [[ $noting ]]; then note_tests "$@"; else list_tests "$@"; fi
    return
  fi
  need jq
  go test "$@" -json -count=1 -timeout 2h -exec "$CI_ROOT/.ci/timed" >"$events" || status=$?
  jq -j -s -f "$CI_ROOT/.ci/report.jq" "$events" || status=1
  return "$status"
}

# long_tests runs tests of all levels in their long form.
long_tests() { PAXOS_LONG=1 tests -tags $release "$@"; }

# test_files prints the test files that go list selects with these arguments.
test_files() {
  go list -f '{{range .TestGoFiles}}{{$.Dir}}/{{println .}}{{end}}
{{- range .XTestGoFiles}}{{$.Dir}}/{{println .}}{{end}}' "$@" | sort -u
}

# added_tests TAGS FLAGS PACKAGE... runs the tests that the build tags add to these packages.
# shellcheck disable=SC2086 # the lists are split into words
added_tests() {
  local files names dirs
  files=$(comm -13 <(test_files "${@:3}") <(test_files -tags "$1" "${@:3}"))
  names=$(grep -h -o -P '^func \K(Test|Fuzz)\w*' $files | paste -s -d '|')
  dirs=$(dirname $files | sed "s#^$PWD/#./#" | sort -u)
  compile -tags "$1" $dirs
  tests -tags "$1" $2 -run "^($names)\$" $dirs
}

# list_tests prints the arguments of go test, and the tests that they select. It fails if they select none.
list_tests() {
  local run=. skip='^$' names
  [[ ! " $* " =~ \ -run\ ([^ /]+) ]] || run=${BASH_REMATCH[1]}
  [[ ! " $* " =~ \ -skip\ ([^ /]+)\  ]] || skip=${BASH_REMATCH[1]}
  echo "go test $*"
  names=$(go test "$@" -race=false -list "$run") || { echo "$names" && return 1; }
  grep -v -E "$skip" <<<"$names"
  grep -q '^Test' <<<"$names"
}

# packages prints the packages of the main module that match a pattern, or with -v those that do not.
packages() { go list -f '{{.Dir}}' ./... | sed "s#^$PWD/#./#" | grep -x -E "$@"; }

# The tests of these packages start real processes under the tag full or release.
real='\./(internal/(ctl|service|disk/backups)|test/(integration|release|replica|docs|chaos.*|support/netns))'
# These packages have parts of their own.
apart='\./test/(scripts|browser)'

# The quick tests of these packages read the whole tree.
readers='\./test/(style|docs)'

# reads_pages names the files outside their packages that the tests of the product's packages compare with the code.
reads_pages() { reads docs/reference docs/operate/monitoring.md k8s/{base,components/monitoring} packaging/linux; }

# prepare_race prepares a part for go test -race, which must also get -cpu 1: the detector crashes if two threads fire
# the timers of one simulated clock (golang/go#78156). With the detector in its cipher, bcrypt would outlast a client.
prepare_race() {
  need gcc
  GOFLAGS+=' -gcflags=golang.org/x/crypto/blowfish=-race=false'
}
