# Policy for the StatefulSet galera, with MariaDB 10.11 to 11.8. Apply it before the StatefulSet.
# When all members were lost, the one with the newest data starts the cluster, and the others follow. That needs a StatefulSet whose command looks for the
# file /run/mysqld/first, as in examples/galera.
apiVersion: v1
kind: ConfigMap
metadata:
  name: galera-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    selector:
      matchLabels:
        app: galera
    protect:
      quorum: majority
      disruptionBudget: true
    update: {strategy: guarded}
    hooks:
      init:
        script: create.sh
        timeout: 10m
        onFailure: block
      position:
        script: position.sh
        # The server's recovery takes long after a crash in a large transaction, and begins again if it is cut off.
        timeout: 2h
        alive:
          command: [sh, -c, 'exec mariadb --host="${CLIENT_SERVICE:=galera-client}" --user=app --connect-timeout=3 --execute="select 1"']
      restart:
        script: first.sh
      fence:
        script: fence.sh
        timeout: 30s
      # One after the other: members that leave at the same moment look as if they were cut off, and take the quorum with them.
      preStop:
        command: [sh, -c, "sleep $((GUARDIAN_ORDINAL * 3))"]
  create.sh: |
    #!/bin/sh
    # Creates the database in the first pod of a new cluster. Galera copies it to the others when they start.
    set -eu
    data=${DATA_FOLDER:=/var/lib/mysql/data}
    if [ "$GUARDIAN_CLUSTER" = new ] && [ "$GUARDIAN_ORDINAL" = 0 ]; then
      touch /run/mysqld/first
      if [ -d $data ]; then exit 0; fi
      rm -rf $data.new
      password=$(printf %s "$MYSQL_PWD" | sed "s/[\\\\']/\\\\&/g")
      cat > /tmp/app.sql <<EOF
    flush privileges;
    create database app;
    create user app identified by '$password';
    grant all on app.* to app;
    EOF
      mariadb-install-db --datadir=$data.new --auth-root-socket-user=mysql --skip-test-db --extra-file=/tmp/app.sql
      mv $data.new $data
    fi
    if [ -d $data ]; then exit 0; fi
    # Without a cluster to copy from, its server would only fail, and count as a member.
    until mariadb --host="${CLIENT_SERVICE:=galera-client}" --user=app --connect-timeout=3 --execute='select 1'; do sleep 1; done
    mkdir $data
  position.sh: |
    #!/bin/sh
    # Galera's history and the number of its last transaction here, from the server's own recovery.
    set -eu
    data=${DATA_FOLDER:=/var/lib/mysql/data}
    # Half a copy of another member's data counts as none.
    if [ ! -d $data/mysql ] || [ -e $data/sst_in_progress ]; then echo none; exit; fi
    # Galera writes this if it finds the data to be inconsistent, and during each `alter table`. Of equals, another one is better.
    sure=1
    if grep -qs '^uuid: *00000000-' $data/grastate.dat; then sure=0; fi
    position=$(galera_recovery)
    position=${position#*=}
    case $position in 00000000-*) echo none;; *) echo "${position%:*} $((${position##*:} * 2 + sure))";; esac
  first.sh: |
    #!/bin/sh
    # Has the server of this pod start the cluster.
    set -eu
    state=${DATA_FOLDER:=/var/lib/mysql/data}/grastate.dat
    # Whoever was left out may have more of the same history, and would keep it when it is back. Without this file, a new history begins, so it has to
    # copy everything.
    if [ -n "${GUARDIAN_WITHOUT:-}" ]; then rm -f $state; fi
    if [ -e $state ]; then sed -i 's/^safe_to_bootstrap: 0/safe_to_bootstrap: 1/' $state; fi
    touch /run/mysqld/first
  fence.sh: |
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
