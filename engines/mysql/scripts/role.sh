#!/bin/bash
# Prints the role of this member. It has no version, because group replication does not count its elections.
. ./client.sh
. ./members.sh

own_role
