#!/bin/bash
# Any member can remove the one that goes.
set -eu
leaving=$((${GUARDIAN_ABOUT##*-} + 1))
until members=$(zkCli.sh config | grep ^server) && ! grep "^server.$leaving=" <<< "$members"; do
  zkCli.sh reconfig -remove $leaving || sleep 1
done
