# shellcheck shell=sh
# Serves `identity`, `inspect`, and the certificate's metrics and task. They share a script, because each copy of client.sh counts towards
# the size of the policy. It needs storage.sh and logins.sh.
. ./identity.sh
. ./certificate.sh
. ./shortages.sh
. ./slots.sh
. ./append-only.sh
. ../../shared/lasting.sh
. ../../shared/stop-signal.sh

print_facts() {
  _version=$(field valkey_version "$info")
  if [ -n "$_version" ]; then echo "version: Valkey $_version"; else echo "version: Redis $(field redis_version "$info")"; fi
  if find_folder; then echo "folder: $folder"; report_missed_volume "$folder"; fi
  # An append-only file that has just been turned on exists only after its first rewrite.
  case $(field aof_enabled "$info")/$(field aof_base_size "$info")/$(field aof_rewrite_in_progress "$info")$(field aof_rewrite_scheduled "$info") in
  0/* | 1/0/*1*) echo "setting: appendonly no";;
  *) echo "setting: appendonly yes";;
  esac
}

# run_inspection [FUNCTION]: the function prints further findings, which count once they have lasted for a while.
run_inspection() {
  # The certificate that this pod's own server still shows may have expired, or come from an authority whose file has been replaced.
  case $GUARDIAN_HOOK/$REDIS_CLI in *certificate*/*--tls*) REDIS_CLI="${REDIS_CLI%% --tls*} --insecure --tls${REDIS_CLI#* --tls}";; esac
  if ! info=$(cli info 2>&1); then
    case $GUARDIAN_HOOK/$info in
    identity/*) exit 0;;
    inspect/*NOAUTH* | inspect/*WRONGPASS*) report_client_logins | sed -n '/^ok:/!p'; echo 'partial: no login'; exit 0;;
    *) fail "Redis does not answer: $info";;
    esac
  fi
  case $GUARDIAN_HOOK/$info in
  identity/*loading:1* | identity/*_mode:sentinel* | inspect/*_mode:sentinel*) ;;
  identity/*) print_identity;;
  inspect/*)
    print_facts
    report_stop_signal redis-server valkey-server
    if saves_nothing; then
      echo "warning: Redis saves no data, so a restarted primary is empty, and its replicas copy that. Run CONFIG SET appendonly yes, and add that to its configuration. For a cache, write \`cache: true\` into the policy. [not-persistent]"
    fi
    report_client_logins | sed -n '/^ok:/!p'
    {
      if [ "$(field cluster_enabled "$info")" = 1 ]; then report_slots; fi
      printf '%s\n' "$info" | report_shortages "$folder"
      [ $# = 0 ] || "$1"
    } | keep_lasting
    [ -z "${KEEPS_DATA:-}" ] || report_missing_append_only_file;;
  *) find_certificate_files; run_certificate_hook;;
  esac
}
