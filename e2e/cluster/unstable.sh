# For the scripts engines/*/tests/newest.sh: a whole system from Debian's unstable suite, with dash and GNU's tools, as most public images have.
# The packages come from this machine's mirror, and are only unpacked. The variable `suite` chooses another suite.
unstable() {                                         # rootfs, user, its number, packages...
  local root=$1 user=$2 id=$3 state=$T/apt apt=() mirror p; shift 3
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' 'Created-By: Packages' | sed -n 1p)
  [ -n "$mirror" ] || die "apt knows no mirror of Debian: run apt-get update"
  mkdir -p "$root" "$state"/{lists,archives}/partial; touch "$state/status"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror ${suite:-unstable} main" > "$state/sources.list"
  for p in APT::Sandbox::User=root Dir::{State,Cache}="$state" Dir::State::status="$state/status" Dir::Etc::Source{List="$state/sources.list",Parts=-}; do
    apt+=(-o "$p")
  done
  { apt-get "${apt[@]}" update && apt-get "${apt[@]}" install --yes --download-only --no-install-recommends \
    base-files bash coreutils dash findutils grep gzip hostname libc-bin mawk sed "$@"; } > "$T/log" 2>&1 || die "$(cat "$T/log")"
  for p in "$state"/archives/*.deb; do dpkg-deb --extract "$p" "$root"; done
  rm -rf "$root"/usr/share/{doc,info,locale,man}; ln -s mawk "$root/usr/bin/awk"
  echo "$user:x:$id:$id::/tmp:/bin/sh" > "$root/etc/passwd"; echo "$user:x:$id:" > "$root/etc/group"; echo 'hosts: files dns' > "$root/etc/nsswitch.conf"
  basename -s .deb "$state/archives/$1"_*.deb
}
