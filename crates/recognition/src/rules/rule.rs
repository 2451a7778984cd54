//! The table of rules behind `lint`, `scan` and `check`. A row has a name, a level, the commands, a reason, and possibly a remedy.

use guardian_policy::finding::Severity;

use super::finding::{Command, Rule};

/// Declares each rule as a constant, and all of them as [`RULES`].
macro_rules! rules {
    ($($constant:ident $name:literal $level:ident [$($command:ident)+] $reason:literal $($remedy:literal)?)*) => {
        $(
            #[doc = $reason]
            pub const $constant: &Rule = &Rule {
                name: $name,
                level: Severity::$level,
                commands: &[$(Command::$command),+],
                reason: $reason,
                remedy: concat!($($remedy)?),
            };
        )*
        const RULES: &[&Rule] = &[$($constant),*];
    };
}

/// The rules that a command applies. Those of `lint` are in the order of `docs/lint.md`.
pub fn of(command: Command) -> impl Iterator<Item = &'static Rule> {
    RULES.iter().copied().filter(move |rule| rule.commands.contains(&command))
}

rules! {
    NOT_READABLE "not-readable" Error [Lint]
        "The file is not valid YAML, so nothing in it was checked."
        "Fix the syntax error at the reported position."
    MISSPELT_KIND "misspelt-kind" Error [Lint]
        "Kinds are case-sensitive, and the API server rejects a kind that it does not know. The object was not checked."
        "Write the kind as reported."
    DEFINED_TWICE "defined-twice" Warning [Lint]
        "The cluster keeps only the last of several objects with the same kind, namespace and name, so only that one was checked."
        "Remove the others, or check the files separately."
    INNER_STATEFUL_SET "inner-stateful-set" Note [Lint]
        "This StatefulSet is embedded in another object, so it was not checked."
        "Lint the rendered manifests, for example with `oc process -f FILE | guardian lint -f -`."
    INVALID_STATEFUL_SET "invalid-stateful-set" Error [Lint]
        "The API server rejects the StatefulSet, or the webhook cannot read it and leaves it unguarded. Nothing else about it was \
         checked."
        "Fix the reported field."
    INVALID_POLICY "invalid-policy" Error [Lint]
        "The webhook rejects a policy with an error. If the policy is already stored, its last valid revision stays active."
        "Fix the policy at the reported position."
    DOUBTFUL_POLICY "doubtful-policy" Warning [Lint]
        "This part of the policy is valid, but probably does not do what you intend."
        "Write it as the message says."
    SCRIPT_SYNTAX "script-syntax" Warning [Lint]
        "The shell on this machine cannot parse the script, so it probably fails in the pod."
        "Correct the script. `guardian check` tests it with the pod's own shell."
    WRONG_DATABASE "wrong-database" Error [Lint]
        "The scripts of a built-in policy work only in the container of their own database. The webhook does not write such a policy into \
         a StatefulSet of another database."
        "Give the policy a selector that only the StatefulSets of its database match, and name the database's container in `container`."
    ENGINE_CONFLICT "engine-conflict" Error [Lint]
        "The policy is made for another kind of cluster. If both the chart and the policy create data, add members or choose the primary, \
         they undo each other's work, and writes can fail or get lost."
        "Run `guardian new` without --for: it chooses the policy that fits."
    ENGINE_CANNOT_WORK "engine-cannot-work" Error [Lint]
        "The scripts of the built-in policy fail unless the StatefulSet meets this requirement."
        "Change the StatefulSet or `with` as reported. Or run `guardian new` without --for: a basic policy may fit without a change."
    PINNED_SERVICE "pinned-service" Error [Lint]
        "After a switchover or a failover, this Service leads to a replica, so its clients can no longer write."
        "Write `role: {pinned: move}` in the policy: then the guardian points the Service to the primary. Or use a basic policy, which \
         leaves the primary where it is."
    ENGINE_NEEDS "engine-needs" Warning [Lint]
        "The scripts of the built-in policy fail unless this requirement is met. The image, or an object outside the files, may \
         meet it."
        "Change the StatefulSet or `with` as reported. For scripts of your own, run `guardian new --full`."
    ENGINE_UNSAFE "engine-unsafe" Warning [Lint]
        "This policy runs the scripts of an earlier release, so it gets no fixes. Some of those scripts can lose data or leak a password."
        "Make the change that the message names, write `from` without a number, and then run `kubectl rollout restart`."
    SERVER_TOO_OLD "server-too-old" Warning [Lint]
        "The scripts of the built-in policy were neither written for nor tested with this version of the server, so hooks and backups \
         can fail."
        "Upgrade the server. Until then, test the policy with `guardian check`, `guardian drill` and `guardian backup prove`."
    GENERATED_POLICY_NAME "generated-policy-name" Warning [Lint]
        "kustomize gives each edit of a generated ConfigMap another name. Unless the old ones are pruned, the first by name applies, \
         so most edits have no effect."
        "Set `options: {disableNameSuffixHash: true}` in its `configMapGenerator`."
    UPDATE_BY_RECREATE "update-by-recreate" Warning [Lint]
        "With the update strategy `Recreate`, Kubernetes creates no new pod while an old one exists. So all pods would be replaced at \
         once, and the webhook refuses such an update."
        "Set `updateStrategy.type: RollingUpdate`, or write `update: {strategy: recreate}` in the policy."
    ENGINE_CHANGED "engine-changed" Note [Lint]
        "This policy does not get all fixes of the built-in policy that `from` names."
        "Replace as few of its scripts as possible."
    BARE_POLICY "bare-policy" Error [Lint]
        "GuardianPolicy is not a resource of the cluster, so the API server rejects this document: a policy is stored in a \
         ConfigMap."
        "Put the document into the key policy.yaml of a ConfigMap with the label stateful-guardian.io/policy: \"true\"."
    POLICY_WITHOUT_LABEL "policy-without-label" Warning [Lint]
        "Only ConfigMaps with the policy label are read, so this policy has no effect."
        "Add the label stateful-guardian.io/policy: \"true\"."
    POLICY_SELECTS_NOTHING "policy-selects-nothing" Warning [Lint]
        "The policy selects no StatefulSet, so it has no effect."
        "Compare its selector with the labels of the StatefulSet itself (metadata.labels, not those of the pod template)."
    POLICY_WITHOUT_SELECTOR "policy-without-selector" Warning [Lint]
        "Without a selector, a policy guards every StatefulSet of its namespace, so the commands for one application run in the others, too."
        "Add a selector with a label that only the StatefulSets of this application have."
    NOT_GUARDED "not-guarded" Note [Lint]
        "No policy among the files guards the StatefulSet, so it was checked without one."
        "Add the file of its policy with -f. If it is there, compare its namespace and selector with the StatefulSet."
    OPT_OUT_IN_VAIN "opt-out-in-vain" Warning [Lint]
        "The StatefulSet is still guarded. Only the annotation stateful-guardian.io/inject: \"false\" on the StatefulSet itself \
         excludes it."
        "Write the annotation into metadata.annotations of the StatefulSet, or remove what has no effect."
    SEVERAL_POLICIES "several-policies" Warning [Lint]
        "Several policies select the StatefulSet. One that names it in `statefulSets` applies, and otherwise the first by name. \
         So adding another policy can change which one it is."
        "Make the selectors disjoint, or name one policy in the annotation stateful-guardian.io/policy of the StatefulSet."
    MISSING_CONTAINER "missing-container" Error [Lint]
        "The policy names a container that the pod template does not have. If `container`, `init`, `join`, `rejoin` or `preStop` \
         names it, the StatefulSet stays unguarded."
        "Name a container of the template, or remove `container`: then hooks run in the first one."
    MISSING_VARIABLE "missing-variable" Warning [Lint]
        "The command does not get this variable, so a shell finds it empty, or fails after `set -u`."
        "Use a variable that the command gets, or a default, as in ${GUARDIAN_ROLE:-}."
    RESERVED_NAME "reserved-name" Error [Lint]
        "The volume name guardian and the mount path /guardian are reserved, so the StatefulSet stays unguarded."
        "Rename your volume, or mount it elsewhere."
    STAYS_UNGUARDED "stays-unguarded" Warning [Lint]
        "The policy selects the StatefulSet, but cannot be applied to its pods, so nothing is written into it."
        "Exclude it with the annotation stateful-guardian.io/inject: \"false\", or by the policy's selector."
    ORDERED_READY_PROBE "ordered-ready-probe" Error [Lint]
        "With podManagementPolicy: OrderedReady, a pod is created only when the previous one is ready. A pod whose readiness \
         depends on a later pod waits forever."
        "Set podManagementPolicy: Parallel, or let the probe check only its own pod."
    ORDERED_READY_MAJORITY "ordered-ready-majority" Warning [Lint]
        "With podManagementPolicy: OrderedReady, the second pod is created only when the first one is ready. If the first one is \
         ready only in a cluster with a majority, it waits forever once all pods have stopped."
        "Set podManagementPolicy: Parallel, or let the probe check only its own pod."
    ORDERED_READY_BOOTSTRAP "ordered-ready-bootstrap" Error [Lint]
        "`bootstrap` waits for all pods, and with `readyAfter: join` the first pod is ready only after its join, which follows \
         `bootstrap`. But OrderedReady creates no second pod until the first one is ready. So every pod waits until its startup \
         probe gives up."
        "Set podManagementPolicy: Parallel, or remove `readyAfter`."
    ORDERED_READY_POSITION "ordered-ready-position" Warning [Lint]
        "After all pods were deleted, or the StatefulSet was scaled to zero, OrderedReady creates no second pod until the first one is ready. \
         So the guardian cannot ask the others how new their data is, and the first one waits until you decide."
        "Set podManagementPolicy: Parallel. It cannot be changed later, except by recreating the StatefulSet with --cascade=orphan."
    SECOND_FAILOVER "second-failover" Error [Lint]
        "The database or its manager already replaces a lost primary. A second failover could promote another pod, and leave two \
         primaries."
        "Remove the hook `failover`. `role` follows what the database decides."
    FAILOVER_IMPOSSIBLE "failover-impossible" Error [Lint]
        "No replica could be promoted, or a failover could lose more writes than the policy allows."
        "Change the StatefulSet as reported."
    FAILOVER_WEAK "failover-weak" Warning [Lint]
        "A failover works after a crash of the server. After the loss of a node, it may be impossible, or writes may stop or be \
         lost."
        "Change the StatefulSet as reported."
    PROBE_NEEDS_BOOTSTRAP "probe-needs-bootstrap" Warning [Lint]
        "`bootstrap` waits until all pods are ready, or with `when: running` until all are running, and OrderedReady creates each pod \
         only when the previous one is ready. If a pod is ready only once it belongs to a cluster, no cluster is ever created."
        "Set `when: running` for `bootstrap`, and podManagementPolicy: Parallel."
    HEADLESS_SERVICE_HIDES_UNREADY "headless-service-hides-unready" Warning [Lint]
        "DNS names of pods that are not ready do not resolve, so hooks that run before the pods are ready cannot reach their \
         peers."
        "Set publishNotReadyAddresses: true on the headless Service, and use another Service for clients."
    SERVICE_NOT_HEADLESS "service-not-headless" Warning [Lint]
        "Only a headless Service gives the pods of a StatefulSet their own DNS names, and something here uses them."
        "Set clusterIP: None on the Service that serviceName names, and create another one for clients."
    SERVICE_NOT_GIVEN "service-not-given" Note [Lint]
        "The Service that `serviceName` or `traffic` names is not among the files, so it was not checked."
        "Add its file with -f. If the Service of `serviceName` does not exist, the pods have no DNS names of their own."
    TRAFFIC_NOT_SELECTED "traffic-not-selected" Warning [Lint]
        "The guardian does not change this Service, so the Service keeps sending traffic to pods that were shed."
        "In `traffic`, name the Service that clients use. It must not be headless, and must select only ready pods of this \
         StatefulSet."
    NO_RESOURCES "no-resources" Warning [Lint]
        "Hooks run in the container and use its memory. Without a memory request, the pod is among the first to be evicted; \
         without a limit, rules on a percentage of it never trigger."
        "Set resources.requests.memory and resources.limits.memory on the container in which hooks run."
    RESIZE_OF_NO_USE "resize-of-no-use" Warning [Lint]
        "`resize` raises an existing limit, up to the rule's `max`, and never restarts the container. Where it cannot, it is \
         skipped, and the rule continues with its next action."
        "Set resources.limits of the container below `max`, without a resizePolicy of RestartContainer, or remove the resource \
         from the rule's `resize`."
    DATA_ON_EMPTY_DIR "data-on-empty-dir" Warning [Lint]
        "An emptyDir or ephemeral volume is deleted with its pod, so a replaced pod starts without data."
        "Use a volumeClaimTemplate, unless the data can be restored from other pods."
    CLAIMS_DELETED "claims-deleted" Warning [Lint]
        "With persistentVolumeClaimRetentionPolicy, Kubernetes deletes PVCs together with the StatefulSet, or with the pods that a \
         scale-in removes. Their data is lost."
        "Set whenDeleted and whenScaled to Retain, unless the data can be restored from elsewhere."
    CRASH_LOSES_WRITES "crash-loses-writes" Error [Lint Scan]
        "Without an append-only file, a crashed Redis returns with its last snapshot, and its replicas copy that. So the webhook refuses \
         this StatefulSet under a full policy."
        "Turn on `appendonly`, use redis-basic, or write `cache: true` in the policy."
    SEPARATE_DATABASES "separate-databases" Warning [Lint Scan]
        "Each pod has its own data, so a client sees other data with each connection."
        "Run a single pod, or set up replication. If the pods are shards that clients address by name, make the Service headless."
    SERVICE_LEADS_TO_REPLICA "service-leads-to-replica" Warning [Lint Scan]
        "A replica refuses writes, so some of the writes through this Service fail."
        "Add stateful-guardian.io/role: primary to the selector of the Service for writers."
    FIRST_POD_LEADS "first-pod-leads" Warning [Lint]
        "The first pod may be on a new volume, or a replica since another pod was promoted. Copying from it can lose newer data."
        "Follow GUARDIAN_PRIMARY, or ask the other pods who the primary is."
    BLIND_INIT "blind-init" Warning [Lint]
        "An empty directory can mean a new cluster or a lost volume. Creating a database after a lost volume splits the cluster, \
         and the other members may replace their data with the empty database."
        "Create a database only if GUARDIAN_CLUSTER is new, and copy it from the others otherwise."
    JOIN_TOO_LATE "join-too-late" Warning [Lint]
        "`join` runs once the application has started. etcd does not start before the others have added it as a member."
        "Add the member in `init`, which runs before the application starts."
    REINIT_WITHOUT_ROLE "reinit-without-role" Warning [Lint]
        "`reinit` wipes a pod whose `rejoin` has failed. Without `role`, the guardian cannot tell whether that pod was the \
         primary, and has writes that no other pod has."
        "Add `role` to the policy, or decide yourself: remove onFailure, and run `guardian run SET reinit --pod POD` when the pod may be \
         wiped."
    INIT_TOO_EARLY "init-too-early" Warning [Lint]
        "The policy's `init` runs before the init containers of the StatefulSet, so it does not find what they write."
        "Set inject.initOrder: last."
    GRACE_UNDER_PRE_STOP "grace-under-pre-stop" Error [Lint]
        "The grace period includes preStop, and the webhook does not raise a value that you set. The kubelet may kill the \
         container before the hook and the application have finished."
        "Raise terminationGracePeriodSeconds, or shorten the preStop timeout. protect.override: true raises it, too, but drops a \
         preStop of your own, unless you also set inject.ownPreStop: chain."
    DEFAULT_GRACE_STAYS "default-grace-stays" Warning [Lint]
        "The grace period includes preStop. Its default of 30 s is raised for the policy's hook, but not if the applied manifest \
         contains it."
        "Remove terminationGracePeriodSeconds: 30, or shorten the preStop timeout."
    OWN_PRE_STOP_STAYS "own-pre-stop-stays" Warning [Lint]
        "A container can have only one preStop handler. Yours cannot be combined with the policy's hook, so the hook does not \
         run."
        "Change yours to a command, or set inject.ownPreStop: replace."
    PRE_STOP_ENDS_SERVER "pre-stop-ends-server" Warning [Lint]
        "The policy's preStop hook stops the server, which ends the container. Your own preStop comes after the hook, so it \
         never runs."
        "Let the hook only save data or promote a replica. The kubelet stops the server with SIGTERM afterwards. Or set \
         inject.ownPreStop: first."
    PRE_STOP_LEAVES_CLUSTER "pre-stop-leaves-cluster" Warning [Lint]
        "preStop runs whenever a pod stops, also for a restart, a drain or an update. A member that has left its cluster for good \
         cannot come back with its data."
        "Leave the cluster in the policy's hook `leave`, which runs only before a scale-in."
    OWN_STARTUP_PROBE_STAYS "own-startup-probe-stays" Warning [Lint]
        "A container can have only one startupProbe. Yours is kept, so `readyAfter` has no effect: the pod may become ready \
         before its hook has run."
        "Remove yours, or set protect.override: true."
    LIVENESS_UNDER_HOOK "liveness-under-hook" Warning [Lint]
        "A pod may not answer its liveness probe while it joins the cluster. Then the kubelet restarts it in the middle of the \
         hook, again and again."
        "Add a startupProbe that allows for the hook's timeout, or raise the failureThreshold of the liveness probe."
    RESERVED_PRIORITY_CLASS "reserved-priority-class" Warning [Lint]
        "PriorityClasses whose names begin with system- are reserved for the cluster, so the webhook ignores this one."
        "Create a PriorityClass of your own and use that."
    PRIORITY_CLASS_NOT_GIVEN "priority-class-not-given" Note [Lint]
        "The PriorityClass is not among the files. If the cluster lacks it too, the webhook ignores it in a policy, and the API \
         server rejects pods that name it."
        "Add its file with -f, or make sure that the cluster has it."
    BUDGET_ALLOWS_NOTHING "budget-allows-nothing" Error [Lint]
        "A PodDisruptionBudget that allows no disruption blocks every drain of the pods' nodes."
        "Allow at least one pod, for example with maxUnavailable: 1."
    TWO_BUDGETS "two-budgets" Error [Lint]
        "The API server refuses to evict a pod that two PodDisruptionBudgets select."
        "Keep only one of them."
    OWN_BUDGET_STAYS "own-budget-stays" Warning [Lint]
        "The API server refuses to evict a pod that two PodDisruptionBudgets select. The guardian therefore creates no second \
         budget, and protect.disruptionBudget has no effect."
        "Remove protect.disruptionBudget, or your own budget."
    QUORUM_IMPOSSIBLE "quorum-impossible" Error [Lint]
        "The quorum is larger than the number of replicas, so disruptive actions never run."
        "Lower protect.quorum or raise replicas; `majority` adapts to the replicas."
    QUORUM_WITHOUT_ROOM "quorum-without-room" Warning [Lint]
        "The quorum is the number of replicas, so no pod may ever be taken down."
        "Lower protect.quorum, or run more replicas."
    BELOW_MIN_REPLICAS "below-min-replicas" Warning [Lint]
        "The StatefulSet has fewer replicas than protect.minReplicas. Only requests to scale in are denied, so it stays that \
         way."
        "Raise replicas, or lower protect.minReplicas."
    LEAVE_BELOW_QUORUM "leave-below-quorum" Warning [Lint]
        "A scale-in could leave fewer members than protect.quorum requires, even if all of them are ready."
        "Set protect.minReplicas to the quorum; scale-ins below it are then denied."
    UPDATE_STRATEGY_SHADOWED "update-strategy-shadowed" Warning [Lint]
        "The StatefulSet has a partition, so its first pods keep their revision whatever the policy's `update` says."
        "Remove the partition, unless an update is meant to stop there."
    DATA_NOT_ON_VOLUME "data-not-on-volume" Error [Scan]
        "The data is on no PersistentVolume, so a restart of the pod empties the database."
    NOT_PERSISTENT "not-persistent" Error [Scan]
        "The server writes no file from which it could restart."
    SECOND_SERVER_ON_VOLUME "second-server-on-volume" Error [Scan]
        "Two servers that open the same files damage them."
    VOLUMES_DELETED "volumes-deleted" Error [Scan]
        "The PVCs are deleted together with the StatefulSet or its release."
    NO_BACKUP_FOUND "no-backup-found" Error [Scan]
        "Without a backup, deleted or damaged data cannot be brought back."
    ALL_ON_ONE_NODE "all-on-one-node" Warning [Scan]
        "The loss of one node stops all members."
    FLOATING_TAG "floating-tag" Warning [Scan]
        "A restart may bring a version that cannot open the data."
    WITHDRAWN_IMAGE "withdrawn-image" Warning [Scan]
        "A new node cannot pull the image."
    FROZEN_IMAGE "frozen-image" Note [Scan]
        "The image gets no security fixes."
    END_OF_LIFE "end-of-life" Note [Scan]
        "The release gets no more free fixes."
    BUDGET_BLOCKS_DRAINS "budget-blocks-drains" Warning [Scan]
        "No pod can be evicted, so a drain of its node never ends."
    BUDGET_ALLOWS_TOO_MUCH "budget-allows-too-much" Warning [Scan]
        "A drain can evict half of the members at once."
    UPDATE_DOES_NOT_WAIT "update-does-not-wait" Warning [Scan]
        "A rolling update stops the next member before the last one has caught up."
    NO_PRIORITY "no-priority" Note [Scan]
        "The database is evicted as readily as any other pod."
    NO_BUDGET "no-budget" Note [Scan]
        "A drain can evict all members at once."
    DISK_CANNOT_GROW "disk-cannot-grow" Note [Scan]
        "A full volume cannot be expanded."
    DISK_NEARLY_FULL "disk-nearly-full" Error [Scan]
        "Writes fail when the volume is full."
    PREFLIGHT "preflight" Error [Scan Check]
        "The server itself reports a fault in its replication, durability or volume."
    NEEDS_REPLICA "needs-replica" Error [Check]
        "A primary that waits for a replica accepts no writes while that one restarts."
    RESERVE "reserve" Error [Check]
        "The reserve of disk space lets a server start on a full volume."
    DEPLOYMENT "deployment" Error [Check]
        "The webhook, the controller and the renewal of the certificate each need a ready pod."
    ENDPOINTS "endpoints" Error [Check]
        "The API server reaches the webhook through its Service."
    WEBHOOKS "webhooks" Error [Check]
        "The webhook configurations decide which requests the guardian sees."
    WEBHOOK_IS_CALLED "webhook is called" Error [Check]
        "Nothing is refused unless the API server reaches the webhook."
    VERSION "version" Error [Check]
        "An older controller may not read what this command writes."
    PERMISSIONS "permissions" Error [Check]
        "Each part of the guardian needs its permissions, and no others."
    YOUR_PERMISSIONS "your permissions" Note [Check]
        "The commands run with the permissions of their user."
    NOTIFICATIONS "notifications" Error [Check]
        "Nobody learns of a problem unless its notification arrives."
    NAMESPACES "namespaces" Error [Check]
        "The enabled namespaces have to be listed before they can be checked."
    NAMESPACE "namespace" Error [Check]
        "The controller acts only in a namespace that is enabled."
    POLICIES "policies" Error [Check]
        "The controller runs only the commands of approved policies."
    PROOFS "proofs" Error [Check]
        "Some schedules of an earlier release can harm the original while they prove a backup."
    SELECTOR "selector" Error [Check]
        "A policy runs its commands in every StatefulSet that it selects."
    POD "pod" Note [Check]
        "A pod has to run before its commands can be tried."
    PROGRAMS "programs" Error [Check]
        "The policy's scripts call programs of the image."
    SYNTAX "syntax" Error [Check]
        "The pod's shell has to parse each script."
    COMMAND "command" Error [Check]
        "Each reading command has to print what the policy expects."
    ROLE "role" Error [Check]
        "Failovers and Services follow what `role` prints."
    SERVICE "service" Error [Check]
        "The Service for writers has to lead to the primary."
}
