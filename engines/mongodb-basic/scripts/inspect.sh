#!/bin/bash
# The commands inspect and identity, and the metric of the certificate. They share one script, which keeps the policy small.
set -eu
. ./client.sh
. ./documents.sh
. ./passwords.sh
. ./identity.sh
. ./certificate.sh
. ./checks.sh
. ../../shared/findings.sh
. ../../postgres/scripts/mounts.sh
. ../../shared/lasting.sh
. ../../shared/stop-signal.sh
. ../../shared/address.sh

# buildInfo needs a login from 8.1 on, but the program knows its version. It is slow to start, so its answer is noted.
server_version() {
  local note=${GUARDIAN_DIR:-/guardian}/mongod-version run noted_run found
  run=$(name_server_run)
  if ! { read -r noted_run found < "$note"; } 2> /dev/null || [[ $noted_run != "$run" || -z $found ]]; then
    found=$(mongod --version 2> /dev/null | sed -n 's/^db version v\([0-9.]*\).*/\1/p')
    { echo "$run $found" > "$note"; } 2> /dev/null || true
  fi
  echo "$found"
}

# first_unreachable VERSION prints the first release that cannot open data with this compatibility version. A release opens that of
# the release before it, and that of the last major release. From 5.0 on, three rapid releases lie between two major ones.
first_unreachable() {
  local major=${1%.*}
  case $1 in
    4.0) echo 4.4;;
    4.2) echo 5.0;;
    *.1) echo "$major.3";;
    *.2) echo "$((major + 1)).0";;
    *) echo "$((major + 1)).1";;
  esac
}

# While the version is being raised or lowered, the document names two, and only the release of the higher one opens the data.
report_compatibility() {
  local stored series=${version%.*} remedy confirmation=''
  if ! command -v mongodump > /dev/null ||
    ! read_as_hooks --collection=system.version --query='{"_id": "featureCompatibilityVersion"}' --out=- ||
    ! stored=$(text_field previousVersion || text_field targetVersion || text_field version) || [[ ! $stored =~ ^[0-9]+\.[0-9]+$ ]]; then
    warning "featureCompatibilityVersion is unknown, because the hooks need mongodump and a login to read it. [not-checked]"
    echo 'limits: unknown'
    return
  fi
  if [[ -z $version || $stored = "$series" ]]; then
    remedy="Upgrade one release at a time, and run setFeatureCompatibilityVersion after each."
  else
    if ((${series%.*} >= 7)); then confirmation=', confirm: true'; fi
    remedy="Once you no longer want to go back, run in the primary: db.adminCommand({setFeatureCompatibilityVersion: \"$series\"$confirmation})"
  fi
  echo "blocks: $(first_unreachable "$stored") featureCompatibilityVersion is $stored, with which that release does not start. $remedy"
  echo "needs: $stored featureCompatibilityVersion is $stored, with which no earlier release starts. Lower it first where MongoDB supports that, or restore a dump into a new database."
}

is_delayed_on_purpose() { find_field '1[02]' secondaryDelaySecs || find_field '1[02]' slaveDelay; }

report_replication() {
  local lag
  find_field 02 setName && ! is_true isWritablePrimary && ! is_true arbiterOnly || return 0
  if ! find_field 02 primary; then
    warning "This member knows no primary, so it serves old data. Bring back the members that rs.status() shows as unreachable. [replica-disconnected]"
  elif lag=$(print_lag 2> /dev/null) && ((lag > 300)) && ! is_delayed_on_purpose; then
    warning "This member is more than 5 minutes behind. End a lock with db.fsyncUnlock(), or give it more CPU. [replica-behind]"
  fi
}

# The next pod has another address, under which the replica set does not know it.
report_member_name() {
  local member address
  member=$(text_field me) || return 0
  address=$(own_address)
  if [[ -n $address && ( $member = "$address":* || $member = "[$address]":* ) ]]; then
    error "This member is registered as $member, the IP address of its pod, so the next pod is no member. Give it its DNS name with rs.reconfig() in the primary: $GUARDIAN_POD.${GUARDIAN_SERVICE:-SERVICE}.$GUARDIAN_NAMESPACE.svc [named-by-address]"
  fi
}

# Prints the server's version and folder, the releases that can open its data, and the passwords of the pod that it rejects.
inspect() {
  require_hello
  if is_temporary_server; then return 0; fi
  version=$(server_version) folder=$(setting dbpath storage.dbPath)
  folder=$(server_path "${folder:-/data/db}")
  [ -z "$version" ] || echo "version: MongoDB $version"
  [ -n "$version" ] || echo 'Warning: The version was not checked, because the program mongod is not in the PATH, or fails.' >&2
  printf '%s\n' "folder: ${folder%/}"
  report_missed_volume "${folder%/}"
  report_stop_signal mongod
  report_member_name
  has_its_data || return 0
  report_replication | keep_lasting
  report_compatibility
  report_passwords | sed '/^ok/d'
}

case $GUARDIAN_HOOK in
  identity) print_identity;;
  metrics.*) print_expiry;;
  *) inspect;;
esac
