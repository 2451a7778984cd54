# shellcheck shell=bash disable=SC2154 # archive.sh sets T.
# debian_root ROOT PACKAGE... unpacks Debian 13 with dash, mawk and these packages. They come from this machine's mirror.
debian_root() {
  local root=$1 state=$T/apt apt=(apt-get) mirror option package
  # shellcheck disable=SC2016 # apt expands it.
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' 'Created-By: Packages' | sed -n 1p)
  [ -n "$mirror" ] || die "apt knows no mirror of Debian: run apt-get update"
  mkdir -p "$root" "$state"/{lists,archives}/partial
  touch "$state/status"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" > "$state/sources.list"
  for option in APT::Sandbox::User=root Dir::{State,Cache}="$state" Dir::State::status="$state/status" Dir::Etc::Source{List="$state/sources.list",Parts=-}; do
    apt+=(-o "$option")
  done
  { "${apt[@]}" update && "${apt[@]}" install --yes --download-only --no-install-recommends base-files bash coreutils dash grep libc-bin mawk sed \
    "${@:2}"; } > "$T/log" 2>&1 || die "$(cat "$T/log")"
  for package in "$state"/archives/*.deb; do dpkg-deb --extract "$package" "$root"; done
  rm -rf "$root"/usr/share/{doc,info,locale,man} "$root"/usr/lib/postgresql/*/lib/{bitcode,llvmjit*}
  # The installation of the package would make this link.
  ln -s mawk "$root/usr/bin/awk"
}
