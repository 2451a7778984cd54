#!/bin/bash
# The hook `init`. A member whose volume is lost or restored has forgotten writes that it has acknowledged, and its vote could elect a primary that lacks them.
# So it is removed from the replica set before it starts. `join` adds it again, and it copies the data in an initial sync.
set -eu
data_folder=${DATA_FOLDER:-/data/db}

. ./client.sh

fail() {
  echo "$*" >&2
  exit 1
}

has_data() { [ -e "$data_folder/WiredTiger" ]; }

count_words() { echo $#; }

# Only a primary can remove a member, and only a majority elects one.
others_with_data_are_a_majority() {
  # shellcheck disable=SC2086 # The names are separated by spaces.
  local with_data=$(($(count_words $GUARDIAN_PEERS) - $(count_words $GUARDIAN_NEW_PEERS)))
  ((with_data * 2 > GUARDIAN_REPLICAS))
}

# Succeeds once a primary has confirmed that this pod is no member. The argument tells a person what to do if there is no primary.
give_up_membership() {
  # shellcheck disable=SC2016 # mongosh reads this text.
  ADVICE=$1 run_mongosh '
    function whyNoPrimary() {
      for (const peer of peers) {
        if (hello(peer).ok) return `the replica set has no primary. ${env.ADVICE}`;
      }
      const network = "some are ready. Check that NetworkPolicies and a service mesh let init containers connect.";
      return `no other member answers on port ${port}` + (env.GUARDIAN_READY_PEERS ? `, although ${network}` : `. ${env.ADVICE}`);
    }

    // The hook ends before its timeout, so that the reason is its last line.
    const deadline = Date.now() + 90000;
    let primary = findPrimary(peers);
    while (!primary) {
      if (Date.now() > deadline) fail(`${pod} does not start, and its data is unchanged: ${whyNoPrimary()}`);
      sleep(1000);
      primary = findPrimary(peers);
    }
    removeMember(logIn(primary), pod);
    print(`${pod} is no member of the replica set until it joins again.`);'
}

replace_outdated_data() {
  give_up_membership "Start the other members. To use this data as it is, although it may be old: $adopt --bootstrapped"
  # The primary has answered, so there is a source for the initial sync. WiredTiger goes last, so that an interrupted attempt is repeated.
  find "$data_folder" -mindepth 1 -maxdepth 1 ! -name lost+found ! -name WiredTiger -exec rm -rf {} +
  rm "$data_folder/WiredTiger"
}

start_as_new_member() {
  if others_with_data_are_a_majority; then
    give_up_membership "Start the other members. If guardian status asks whose data they have, answer that first."
  else
    echo "The other members with data are no majority, so nobody can remove $GUARDIAN_POD. If it is a member, it copies the data and keeps its vote."
  fi
}

adopt="guardian adopt -n $GUARDIAN_NAMESPACE $GUARDIAN_SET"
if has_data; then
  case $GUARDIAN_DATA/$GUARDIAN_CLUSTER in
    left/new)
      fail "$data_folder has the data of a former member, and no other pod has any, so it may be the last copy." \
        "If you do not need it, delete the PVC and the pod $GUARDIAN_POD.";;
    left/* | copy/exists) replace_outdated_data;;
    # The `join` of this pod was interrupted. It keeps what it has copied, and votes again once `join` has added it.
    new/exists) start_as_new_member;;
  esac
else
  case $GUARDIAN_DATA/$GUARDIAN_CLUSTER in
    member/*)
      fail "$GUARDIAN_POD is a member of the replica set, but $data_folder has no database, so it does not start." \
        "If dbPath is another folder, name it in the policy: with: {dataFolder: FOLDER}." \
        "If the data is lost, delete the PVC and the pod, and the member copies from the others.";;
    */new) ;;
    new/exists) start_as_new_member;;
    *)
      [ -n "$GUARDIAN_PEERS" ] ||
        fail "$data_folder has no database, and it is unknown whether it had one. Check that the guardian's controller runs." \
          "If this is a new replica set, say so: $adopt --new"
      give_up_membership "Start the other members. If this is a new replica set, say so: $adopt --new";;
  esac
fi
