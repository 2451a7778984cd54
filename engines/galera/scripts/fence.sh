#!/bin/sh
# Galera refuses writes without a majority. So a member of the primary component can prove that a lost one does not write: it is no member any more.
set -eu
status() { mariadb --skip-column-names --execute="show status like '$1'" | cut -f2; }
[ "$(status wsrep_cluster_status)" = Primary ]
case ,$(status wsrep_incoming_addresses | tr -d '[]'), in
  *,"$POD_IP":*,"$GUARDIAN_NEW_IP":* | *,"$GUARDIAN_NEW_IP":*,"$POD_IP":*) echo "$GUARDIAN_ABOUT is still a member" >&2; exit 1;;
  *,"$POD_IP":*) ;;
  *) echo "the list of members has no addresses" >&2; exit 1;;
esac
