# shellcheck shell=sh
# Passes on the findings of `inspect`. Those that a restart or a burst can cause have to last for a while.
# Until then the answer is partial, so that a new pod does not end a problem that it still has.
keep_lasting() {
  _now=$(date +%s) _noted='' _timers=${GUARDIAN_DIR:-/guardian}/shortages
  while IFS='' read -r _finding; do
    _rule=${_finding##*\[} _since=$_now
    case $_rule in replica-* | archive-* | no-sentinel-*) _patience=120;; connections-* | slots-*) _patience=25;; *) _patience=0;; esac
    if [ -r "$_timers" ]; then
      while read -r _known _first _last; do
        if [ "$_known" = "$_rule" ] && [ $((_now - _last)) -lt 300 ]; then _since=$_first; fi
      done < "$_timers"
    fi
    [ $_patience = 0 ] || _noted="$_noted$_rule $_since $_now\\n"
    [ $((_now - _since)) -ge $_patience ] || _finding='partial: new finding'
    [ -z "$_finding" ] || printf '%s\n' "$_finding"
  done
  if [ -n "$_noted" ] || [ -s "$_timers" ]; then { printf %b "$_noted" | tee "$_timers"; } > /dev/null 2>&1 || true; fi
}
