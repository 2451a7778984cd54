# shellcheck shell=bash disable=SC2154 # env.sh and archive.sh set the variables.
# PostgreSQL 15 for the test cluster, with BusyBox, like the official image on Alpine. e2e/cluster/databases.sh runs this with the
# functions of archive.sh.
# shellcheck source=image/official.sh
. "$FOLDERS/postgres/tests/image/official.sh"
P=$T/postgres packages=$T/postgres.d; base "$P"
unpack "$packages" postgresql-15 postgresql-client-15 lib{pq5,xml2,xslt1.1,icu72,uuid1,nss-wrapper} gosu locales
mkdir -p "$P"/usr/{lib/postgresql/15,lib/x86_64-linux-gnu,share}
mv "$packages"/usr/share/{postgresql,i18n} "$P/usr/share"; cp -r /usr/share/zoneinfo "$P/usr/share"
mv "$packages"/usr/lib/postgresql/15/{bin,lib} "$P/usr/lib/postgresql/15"
cp -P "$packages"/usr/lib/x86_64-linux-gnu/libnss_wrapper.so* "$P/usr/lib/x86_64-linux-gnu"
install "$packages/usr/sbin/gosu" "$P/usr/local/bin"
program "$P" bash bin/bash
for p in locale localedef; do program "$P" $p usr/bin/$p; done
for p in "$P"/usr/lib/postgresql/15/{bin/*,lib/{pgxml,uuid-ossp}.so}; do
  LD_LIBRARY_PATH=$packages/usr/lib/x86_64-linux-gnu libraries "$P" "$p"
done
pack_like_the_official_image "$P" postgres postgres:15 postgres:15-bookworm
