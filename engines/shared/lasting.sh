# shellcheck shell=sh
# Passes on the findings of `inspect`. Those that a restart or a burst can cause have to last for a while.
keep_lasting() {
  _now=$(date +%s) _noted=''
  while IFS='' read -r _finding; do
    _rule=${_finding##*\[} _since=$_now
    case $_rule in replica-* | archive-*) _patience=120;; connections-*) _patience=25;; *) _patience=0;; esac
    if [ -r /guardian/shortages ]; then
      while read -r _known _first _last; do
        if [ "$_known" = "$_rule" ] && [ $((_now - _last)) -lt 300 ]; then _since=$_first; fi
      done < /guardian/shortages
    fi
    [ $_patience = 0 ] || _noted="$_noted$_rule $_since $_now\\n"
    if [ -n "$_finding" ] && [ $((_now - _since)) -ge $_patience ]; then printf '%s\n' "$_finding"; fi
  done
  if [ -n "$_noted" ] || [ -s /guardian/shortages ]; then { printf %b "$_noted" | tee /guardian/shortages; } > /dev/null 2>&1 || true; fi
}
