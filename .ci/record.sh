# shellcheck shell=bash
# Reads the table of stages, and finds out whose files have changed. run-stages.sh sources it.
#
# A stage that passes leaves the digest of its files in the cache. So the next run knows what has changed even in a fresh clone,
# and a stage that was left out stays due until it has passed.

passed=${XDG_CACHE_HOME:-$HOME/.cache}/stateful-guardian/passed
stages=()
declare -A seconds in_check in_ci command files own_files

stage() { # name, seconds, when in `make check`, when in CI, command, own files..., [--, shared files...]
  stages+=("$1")
  # shellcheck disable=SC2034 # run-stages.sh reads them.
  seconds[$1]=$2 in_check[$1]=$3 in_ci[$1]=$4 command[$1]=$5
  local all="${*:6}"
  files[$1]=${all/ -- / } own_files[$1]=${all% -- *}
}

# Records the working tree, with its uncommitted and new files, in an index of its own. Sets `base` to the commit to compare with:
# BASE, or the point where the branch left its upstream. A clone that equals its upstream, as in CI, has none.
take_snapshot() { # file for the index
  index=$1
  if [ -n "${BASE:-}" ] && ! git cat-file -e "$BASE^{commit}" 2> /dev/null; then
    echo "BASE=$BASE is not a commit of this clone" >&2
    exit 2
  fi
  # Without git, as in an unpacked archive, nothing is known about any stage.
  GIT_INDEX_FILE=$index git add --all 2> /dev/null || index=
  base=${BASE:-$(git merge-base HEAD '@{upstream}' 2> /dev/null || true)}
  if [ -z "${BASE:-}" ] && [ -n "$base" ] && GIT_INDEX_FILE=$index git diff --cached --quiet "$base"; then base=; fi
}

git_on() { # patterns, arguments of git...
  local patterns
  read -ra patterns <<< "$1"
  GIT_INDEX_FILE=$index git "${@:2}" -- "${patterns[@]}"
}

digest() { git_on "$1" ls-files --stage | sha256sum | cut -c1-32; }
equals_base() { [ -n "$base" ] && git_on "$1" diff --cached --quiet "$base"; }

remember_pass() { # stage
  [ -n "$index" ] || return 0
  mkdir -p "$passed"
  { tail -n 19 "$passed/$1" 2> /dev/null || true; echo "$(digest "${files[$1]}") $(digest "${own_files[$1]}")"; } > "$passed/.$1.$$"
  mv "$passed/.$1.$$" "$passed/$1"
}

# Prints `changed`, `unchanged`, `unknown`, or `affected` if only files have changed that the stage shares with others of its kind.
state_of() { # stage
  if [ -z "$index" ]; then echo unknown
  elif grep -qs "^$(digest "${files[$1]}")" "$passed/$1" || equals_base "${files[$1]}"; then echo unchanged
  elif grep -qs " $(digest "${own_files[$1]}")" "$passed/$1" || equals_base "${own_files[$1]}"; then echo affected
  elif [ -n "$base" ] || [ -e "$passed/$1" ]; then echo changed
  else echo unknown
  fi
}

# The number of commits since the files of a stage last changed, or -1 if they have uncommitted changes.
age_of() { # stage
  local commit
  if [ -z "$index" ]; then echo 0
  elif ! git_on "${files[$1]}" diff --cached --quiet HEAD; then echo -1
  else commit=$(git_on "${files[$1]}" rev-list -1 HEAD) && git rev-list --count "${commit:+$commit..}HEAD"
  fi
}

# Prints these stages, those whose files changed last first, because they are the most likely to fail.
newest_first() {
  local name
  for name in "$@"; do echo "$(age_of "$name") $name"; done | sort --stable --numeric-sort --key=1,1 | cut -d' ' -f2
}

# Prints the one of these stages that passed longest ago. Among those that never passed here, the number of commits decides, so
# that machines without a cache take turns, too.
whose_turn() {
  local name oldest=$1 never=()
  for name in "$@"; do
    if [ ! -e "$passed/$name" ]; then never+=("$name"); elif [ "$passed/$name" -ot "$passed/$oldest" ]; then oldest=$name; fi
  done
  if [ ${#never[@]} = 0 ]; then echo "$oldest"; else echo "${never[$(git rev-list --count HEAD 2> /dev/null || echo 0) % ${#never[@]}]}"; fi
}
