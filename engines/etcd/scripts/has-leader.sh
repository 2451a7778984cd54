#!/bin/sh
set -eu
status=$(etcdctl endpoint status)
case $status in *"no leader"*) echo 0;; *) echo 1;; esac
