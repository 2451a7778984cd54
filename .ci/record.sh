# shellcheck shell=bash
# Says on which code each stage has passed. run-stages.sh sources it.
#
# A pass is a line with five columns: the stage, the time, the commit, the digest of all code that the stage runs, and the digest of the
# stage's own files. The committed record has one line for each stage. Every pass is also logged in the cache, because CI cannot commit.
# A failure has FAILED in the last column. It overrules the passes before it, wherever those are kept. A pass that was kept after a late fix
# has `+kept` after the commit on which the stage really ran.
# shellcheck disable=SC2154 # run-stages.sh and stages.sh set the variables.

record=.ci/passed.tsv
log=${XDG_CACHE_HOME:-$HOME/.cache}/stateful-guardian/passed.tsv
declare -A code_digest=() own_digest=()

# Adds the working tree, with its uncommitted and new files, to an index of its own. It fails without git, as in an unpacked archive.
take_snapshot() { GIT_INDEX_FILE=$work/index git add --all 2> /dev/null; }

git_on() { # patterns, arguments of git...
  local patterns
  read -ra patterns <<< "$1"
  GIT_INDEX_FILE=${index:-$work/index} git "${@:2}" -- "${patterns[@]}" ":!$record"
}

digest() { sha256sum | cut -c1-16; }
own_digest_of() { # stage
  local own=${files[$1]}
  [ "${scope[$1]}" != sampled ] || own+=" $without_rust"
  { echo "${command[$1]}" && git_on "$own" ls-files --stage; } | digest
}

code_digest_of() { # stage
  local further=$common
  [ "${scope[$1]}" != standalone ] || further=Makefile
  { own_digest_of "$1" && git_on "$further" ls-files --stage; } | digest
}

# Without digests, no pass counts, and none is recorded. That is so without git, and if a variable makes the stages test something else.
compute_digests() { # stages...
  local name
  [ -z "${NEWEST:-}${K8S_VERSION:-}${NODES:-}${CHECKS:-}${SWEEP_ONE_IN:-}${PROPTEST_CASES:-}${ONLY:-}${VERSIONS:-}${MOMENTS:-}${SEEDS:-}${RELEASED:-}${UPDATE_GOLDENS:-}" ] && take_snapshot || return 0
  for name; do code_digest[$name]=$(code_digest_of "$name") own_digest[$name]=$(own_digest_of "$name"); done
}

# Prints the results of a stage in the record and in the cache, the oldest first. The time of a stage that has never run is `-`.
results_of() { { grep -hs "^$1"$'\t' "$record" "$log" || true; } | LC_ALL=C sort --stable --key=2,2; }
results_with() { results_of "$1" | awk -v column="$2" -v value="$3" '$column == value ""'; } # stage, column, value
last_pass_time() { results_of "$1" | awk '$5 != "FAILED" { time = $2 } END { print time ? time : "-" }'; }
has_failed_last() { [[ $(results_of "$1" | tail -n 1) = *FAILED ]]; }

# Prints `passed` if the stage has passed on this code, and `due` if it has at least passed with its own files as they are.
# Otherwise, or if it has failed since, it prints `changed`. A sampled stage is `covered` instead of `due`, except for a release.
state_of() { # stage
  local last_on_this_code
  last_on_this_code=$(results_with "$1" 4 "${code_digest[$1]:-}" | tail -n 1)
  if [[ -n $last_on_this_code && $last_on_this_code != *FAILED ]]; then echo passed
  elif [[ -z $last_on_this_code && -n $(results_with "$1" 5 "${own_digest[$1]:-}") ]] && ! has_failed_last "$1"; then
    if [[ ${scope[$1]} = sampled && -z ${RELEASE:-} ]]; then echo covered; else echo due; fi
  else echo changed
  fi
}

is_due() { case $(state_of "$1") in due | changed) true ;; *) false ;; esac; }
is_kept() { [[ $(results_with "$1" 4 "${code_digest[$1]}" | tail -n 1) = *+kept* ]]; }

oldest_first() { # stages...
  local name
  for name; do echo "$(last_pass_time "$name") $name"; done | LC_ALL=C sort --stable --key=1,1 | cut -d' ' -f2
}

# Whether the files of a stage differ from the commit BASE, or from the point where the branch left its upstream.
is_changed_on_this_branch() { # stage
  local base=${BASE:-$(git merge-base HEAD '@{upstream}' 2> /dev/null || echo HEAD)}
  [ -n "${code_digest[$1]:-}" ] && ! git_on "${files[$1]}" diff --cached --quiet "$base"
}

replace_file() { cat > "$1.$$" && mv "$1.$$" "$1"; } # file
# Runs a command while no other run of this user writes the record or the log.
alone() { mkdir -p "${log%/*}" && { flock 9 && "$@"; } 9> "$log.lock"; }

append_to_log() { { tail -n 2000 "$log" 2> /dev/null || true; cat; } | replace_file "$log"; }

# Whether the code of a stage is still that with which the run began. Otherwise its result says nothing about either.
is_unedited() { [ -n "${code_digest[$1]:-}" ] && take_snapshot && [ "$(code_digest_of "$1")" = "${code_digest[$1]}" ]; }

# The cluster runs what was built for it, so no later stage counts if the product was edited before that.
forget_digests_if_edited() { # stage
  [ ${#code_digest[@]} = 0 ] || is_unedited "$1" || { echo "No further pass is recorded, because the code was edited." && code_digest=(); }
}

log_result() { # stage, its own digest or FAILED
  local commit
  is_unedited "$1" || { echo "The result of $1 is not recorded, because a variable changes it, or its code was edited meanwhile." && return; }
  commit=$(git rev-parse --short=8 HEAD)
  git_on "${files[$1]}" diff --cached --quiet HEAD && git_on "$common" diff --cached --quiet HEAD || commit+=+edits
  printf '%s\t%s\t%s\t%s\t%s\n' "$1" "$(date -u +%FT%T.%3NZ)" "$commit" "${code_digest[$1]}" "$2" | append_to_log
}

# Lets a pass on the code of an earlier commit count for the present code, if the stage's own files are the same and it has not failed since.
# A pass is kept only once. Its time identifies it, also when the cache still has its line from before it was kept.
keep_pass() { # stage, commit
  local index=$work/earlier-index time commit own
  [ "$(state_of "$1")" = due ] || return 0
  # The digest of a sampled stage leaves out the Rust that it is about.
  index='' git_on "${files[$1]}" diff --cached --quiet "$2" || return 0
  GIT_INDEX_FILE=$index git read-tree "$2"
  read -r _ time commit _ own <<< "$(results_with "$1" 4 "$(code_digest_of "$1")" | tail -n 1)"
  [[ $own = "${own_digest[$1]}" && $(results_with "$1" 2 "$time") != *+kept* ]] || return 0
  printf '%s\t%s\t%s\t%s\t%s\n' "$1" "$time" "$commit+kept" "${code_digest[$1]}" "$own" | append_to_log
}

# Writes each stage's last result on this code into the record. A stage without one keeps its line, so that the record gets no result of
# another branch from the cache.
update_record() {
  local name
  [ ${#code_digest[@]} != 0 ] || return 0
  { printf '# The last result of each stage. The commands "make test-all" and "make stages" write this file, and record.sh explains it.\n'
    printf '# stage\ttime\tcommit\tcode\town files\n'
    for name in "${stages[@]}"; do
      { grep -s "^$name"$'\t' "$record" || true; results_with "$name" 4 "${code_digest[$name]}"; } | tail -n 1
    done; } | replace_file "$record"
}
