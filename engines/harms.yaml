# The harms that the guardian has to prevent or report, for each basic policy. Each policy has the name of a test, or the reason why it has
# none. The suffix `-basic` is left out. A test of the repository checks that the table is complete, and that these tests exist.
two primaries:
- {policies: [mysql, redis, redis-sentinel, mongodb], test: two_primaries_are_reported_if_they_have_the_same_clients}
- {policies: [kafka, nats, openbao, opensearch, zookeeper], test: two_leaders_of_a_database_that_elects_are_reported}
- {policies: [postgres, etcd], test: a_pod_that_does_not_notice_the_loss_of_its_role_is_named_after_ten_seconds}
- {policies: [galera], test: a_member_rejects_its_clients_only_if_the_other_pods_have_a_cluster_without_it}
- {policies: [rabbitmq], test: preflight_writes_no_cookie_and_finds_pods_that_are_no_cluster}
an empty start:
- {policies: [postgres, mysql, redis, redis-sentinel], test: only_the_primary_waits_and_only_while_it_would_harm_another_member}
- {policies: [mongodb, opensearch], test: a_primary_that_starts_empty_is_a_loss_and_its_neighbours_are_not}
- {policies: [etcd, galera, kafka, nats, openbao, rabbitmq, zookeeper], test: members_may_lose_their_volumes_in_turn_but_not_at_once}
a lost shard:
- {policies: [redis], test: a_cluster_reports_its_shard_and_the_slots_that_have_no_primary}
- {policies: [kafka], test: a_scale_in_may_not_drop_a_shard}
- {policies: [opensearch], test: the_write_check_needs_a_manager_room_and_all_primary_shards}
- {policies: [etcd, galera, mysql, openbao, postgres, redis-sentinel, zookeeper], reason: Each member has all the data.}
- {policies: [mongodb], reason: Each shard is a StatefulSet of its own. It is guarded like a replica set.}
- policies: [nats, rabbitmq]
  reason: >-
    Each stream or queue has replicas of its own, which the checks do not read. Only a scale-in that ends the majority of the pods is refused.
a lost majority:
- policies: [etcd, mongodb, nats, openbao, rabbitmq, zookeeper]
  test: a_scale_in_may_not_end_the_majority_of_any_database_that_needs_one
- {policies: [kafka, redis-sentinel], test: sentinels_and_the_controllers_of_kafka_need_their_majority_and_separate_servers_do_not}
- {policies: [galera], test: a_member_without_a_quorum_or_a_login_fails_with_the_reason}
- {policies: [opensearch], test: leave_moves_the_shards_before_the_vote}
- {policies: [mysql, postgres, redis], reason: The primary needs no votes.}
a Service that leads writers to a replica:
- {policies: [mysql, postgres, redis], test: a_service_to_all_pods_leads_writers_to_a_replica}
- {policies: [kafka, mongodb, redis-sentinel], reason: The clients ask any pod for the address of the primary.}
- {policies: [etcd, galera, nats, openbao, opensearch, rabbitmq, zookeeper], reason: Each member accepts writes or passes them on.}
all members down:
- {policies: [galera], test: a_galera_cluster_that_is_down_gets_the_advice_to_bootstrap}
- {policies: [openbao], test: a_sealed_pod_first_says_how_to_unseal_it_and_then_waits}
- policies: [etcd, kafka, mongodb, mysql, nats, opensearch, postgres, rabbitmq, redis, redis-sentinel, zookeeper]
  reason: The members form their cluster again by themselves, and the policy keeps no pod with data from starting.
a remedy that status prints:
- {policies: [postgres], test: postgres_comes_back_although_the_command_is_killed_in_each_stage}
- {policies: [mysql], test: a_damaged_replica_gets_new_volumes}
- {policies: [mongodb], test: a_single_mongodb_comes_back}
- {policies: [redis, redis-sentinel], test: a_primary_on_a_new_volume_waits_and_the_advice_brings_the_data_back}
- {policies: [etcd, openbao], test: a_member_that_has_to_be_registered_is_not_sent_to_a_new_volume}
- policies: [galera, kafka, nats, opensearch, rabbitmq, zookeeper]
  reason: A member on an empty volume copies the data by itself, so the remedy is the `volume replace` that the test of MySQL follows.
