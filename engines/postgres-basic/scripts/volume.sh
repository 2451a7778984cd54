# shellcheck shell=sh
. ../../shared/findings.sh

# Prints a line of the preflight task about the volume of this folder.
report_storage() {
  case $(storage_of "$1") in
  volume) echo "ok: The data in $1 is on a volume.";;
  *emptyDir) echo "error: The data in $1 is on an emptyDir, so replacing the pod loses it. Dump it, and then turn on persistence. [data-not-on-volume]";;
  *) echo "error: The data in $1 is on no volume of the pod, so a restart loses it. Dump it, and then mount a PVC there. [data-not-on-volume]";;
  esac
}
