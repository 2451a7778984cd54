#!/bin/bash
# Prints the number of transactions that this member has received and not applied yet.
. ./client.sh

sql 'select count_transactions_remote_in_applier_queue from performance_schema.replication_group_member_stats where member_id = @@server_uuid'
