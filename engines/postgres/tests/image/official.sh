# shellcheck shell=bash disable=SC2154 # env.sh and archive.sh set the variables.
# What makes a root file system with Debian's PostgreSQL behave like the official image: its user, locale, folders, variables, volume,
# entry point and stop signal. The root file system needs bash, gosu and nss_wrapper, and the sources of the locale in /usr/share/i18n.

# pack_like_the_official_image ROOT NAME TAG...
pack_like_the_official_image() {
  local root=$1 programs major volume=/var/lib/postgresql/data data=/var/lib/postgresql/data
  programs=$(cd "$root" && echo usr/lib/postgresql/*/bin)
  major=${programs//[^0-9]/}
  ((major < 18)) || volume=/var/lib/postgresql data=/var/lib/postgresql/$major/docker

  # The just-in-time compiler is as large as all the rest.
  rm -rf "$root/usr/lib/postgresql/$major"/lib/{bitcode,llvmjit*} "$root"/usr/lib/*/lib{LLVM,z3}*
  # The official image on Debian does not have these programs, which a package has brought.
  rm -f "$root"/usr/bin/{free,pgrep,pkill,ps,top}
  printf 'root:x:0:0:root:/root:/bin/bash\npostgres:x:999:999::/var/lib/postgresql:/bin/bash\n' > "$root/etc/passwd"
  printf 'root:x:0:\npostgres:x:999:\n' > "$root/etc/group"
  rm -rf "$root/var/run"
  mkdir -p "$root"/{run,docker-entrypoint-initdb.d,usr/lib/locale,usr/local/bin}
  ln -s ../run "$root/var/run"
  install -d -o 999 -g 999 -m 1777 "$root/var/lib/postgresql" "$root$volume"
  install -d -o 999 -g 999 -m 3777 "$root/run/postgresql"
  gunzip "$root/usr/share/i18n/charmaps/UTF-8.gz"
  chroot "$root" /usr/bin/localedef -i en_US -f UTF-8 en_US.UTF-8
  rm -r "$root/usr/share/i18n"
  sed -i "s/^#listen_addresses = 'localhost'/listen_addresses = '*'/" "$root/usr/share/postgresql/$major/postgresql.conf.sample"
  install "$FOLDERS/postgres/tests/image/entry-point.sh" "$root/usr/local/bin/docker-entrypoint.sh"
  ln -s docker-entrypoint.sh "$root/usr/local/bin/docker-ensure-initdb.sh"

  # After a SIGTERM, the server would wait for a session whose write no replica acknowledges any more.
  pack "$root" "$2" "{\"Entrypoint\": [\"docker-entrypoint.sh\"], \"Cmd\": [\"postgres\"], \"StopSignal\": \"SIGINT\",
    \"Volumes\": {\"$volume\": {}}, \"ExposedPorts\": {\"5432/tcp\": {}},
    ${ENV%\"]}:/$programs\", \"LANG=en_US.utf8\", \"PG_MAJOR=$major\", \"PGDATA=$data\"]}" "${@:3}"
}
