# shellcheck shell=bash
# What the scripts say: sentences by name, from all files *.LANGUAGE.sh beside
# this one, so that another language is other files and nothing else. It runs under bash 3.2.

# From 5.2 on, an & in the replacement of ${x//y/z} would mean the match.
shopt -u patsub_replacement 2>/dev/null || true

# The language is that of the locale, installed or not.
LOCALE=${LC_ALL:-${LC_MESSAGES:-${LANG:-en}}}

# Bash complains of a locale that is not installed whenever it restores LC_ALL. C takes its place: bash has complained
# once, at the start.
# shellcheck disable=SC2269 # to be assigned is what it must bear
if [[ -n ${LC_ALL-} && -n $( (LC_ALL=$LC_ALL) 2>&1) ]]; then
  LC_ALL=C
fi

# sentence NAME FORMAT defines a sentence. Each is a variable of its own, because bash 3.2 has no tables.
sentence() {
  printf -v "TEXT_${1//[.-]/_}" '%s' "$2"
}

# text_load LANGUAGE reads the sentences; it fails when there are none.
text_load() {
  local dir=${BASH_SOURCE[0]%/*} language file
  [[ $1 =~ ^[a-z]{2}$ && -r $dir/messages.$1.sh ]] || return 1
  # English first: a sentence that is missing elsewhere is still there.
  for language in en "$1"; do
    for file in "$dir"/*."$language.sh"; do
      # shellcheck source=/dev/null # checked on its own
      source "$file"
    done
    [[ $1 != en ]] || return 0
  done
}

# text_settle ARGUMENT… loads the language that --lang names among a script's
# arguments, before any of them is judged; one that is not there is refused later.
text_settle() {
  local wanted=''
  while (($# > 0)) && [[ $1 != -- ]]; do
    case $1 in
      --lang=*) wanted=${1#*=} ;;
      --lang) wanted=${2-} ;;
    esac
    shift
  done
  text_language "$wanted" || text_language ''
}

# text_language GIVEN loads that language, or else the one of the locale, or
# English. Only a language that was asked for by name can be missing.
text_language() {
  local locale=$LOCALE
  if [[ -n $1 ]]; then
    # A locale's name is taken as its language.
    if [[ $1 =~ ^([a-z]{2})[_-][A-Za-z]{2}([.@].*)?$ ]]; then text_load "${BASH_REMATCH[1]}"; else text_load "$1"; fi
  else
    text_load "${locale::2}" || text_load en
  fi
}

# text NAME [ARGUMENT…] sets REPLY to the sentence with the arguments in it.
text() {
  local variable=TEXT_${1//[.-]/_}
  shift
  # shellcheck disable=SC2059 # the format is one of our own sentences
  printf -v REPLY -- "${!variable}" "$@"
}

# say prints a sentence, complain prints it to stderr.
say() {
  text "$@"
  printf '%s\n' "$REPLY"
}

complain() {
  text "$@"
  printf '%s\n' "$REPLY" >&2
}

# usage complains, and exits with the code for wrong input.
usage() {
  complain "$@"
  exit 2
}

# printable TEXT sets REPLY to the text, with \u escapes for all that a terminal might obey: control characters, and
# the marks that change the direction of writing. If the text is not UTF-8, its bytes above 127 become question marks.
printable() {
  REPLY=$(LC_ALL=C; _printable "$1")
}

_printable() {
  local text=$1 code bytes escape more=$'[\x80-\xbf]' high=$'[\x80-\xff]'
  local utf8=$'^([^\x80-\xff]|[\xc2-\xdf]'$more$'|[\xe0-\xef]'$more$more$'|[\xf0-\xf4]'$more$more$more')*$'
  if [[ $text == *[!' '-'~']* ]]; then
    [[ $text =~ $utf8 ]] || text=${text//$high/?}
    for code in {1..31} {127..159} 1564 8206 8207 {8232..8238} {8294..8297}; do
      if ((code < 0x80)); then
        printf -v bytes '\\x%02x' "$code"
      elif ((code < 0x800)); then
        printf -v bytes '\\x%02x' $((0xc0 | code >> 6)) $((0x80 | code & 63))
      else
        printf -v bytes '\\x%02x' $((0xe0 | code >> 12)) $((0x80 | code >> 6 & 63)) $((0x80 | code & 63))
      fi
      printf -v bytes '%b' "$bytes"
      printf -v escape '\\u%04x' "$code"
      text=${text//"$bytes"/$escape}
    done
  fi
  printf '%s' "$text"
}

# shown TEXT sets REPLY to a user's words, fit to be said back.
shown() {
  printable "${1::200}"
}

# paint COLOUR TEXT sets REPLY to the text, coloured if COLOURS is not empty.
COLOURS=''
paint() {
  REPLY=$2
  [[ -z $COLOURS ]] || REPLY=$'\e['"$1m$2"$'\e[0m'
}

# colours_if FD allows colours when that is a terminal that wants them
# (https://no-color.org).
colours_if() {
  if [[ -t $1 && -z ${NO_COLOR-} && ${TERM:-dumb} != dumb ]]; then
    COLOURS=yes
  fi
}
