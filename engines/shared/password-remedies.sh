# shellcheck shell=sh
# Prints what to do about a password that the database has stored, and that differs from the pod's.
password_remedies() {
  printf '%s ' "If the Secret has the database's password, restart the pod, because its variable is outdated." \
    "If the Secret has changed by mistake, restore it, and restart the pod." "To give the database the new password, run"
  printf '%s' "\`guardian run -n ${GUARDIAN_NAMESPACE:-NAMESPACE} ${GUARDIAN_SET:-SET} store-password\`."
}
