//! What is accepted, but hardly meant: each with its warning, next to similar cases that may well be meant.

use std::collections::BTreeMap;

use super::{HEAD, parse};

/// The warnings of a policy with the script `a.sh`.
fn told(policy: &str, script: &str) -> Vec<String> {
    let data = BTreeMap::from([("policy.yaml".to_owned(), format!("{HEAD}{policy}")), ("a.sh".to_owned(), script.to_owned())]);
    let policy = parse("redis", &data).unwrap_or_else(|invalid| panic!("{invalid}"));
    policy.warnings().collect()
}

#[test]
fn an_amount_that_every_pod_exceeds_is_asked_about() {
    let rule = |when: &str| {
        told(&format!("rules: [{{name: a, when: {{usage: {when}}}, do: [{{run: b}}]}}]\ntasks: {{b: {{command: [b]}}}}"), "")
    };
    for (when, doubt) in [
        ("memory, above: 90", "`90` means 90 bytes, and every pod uses more: did you mean `90%`?"),
        ("disk, below: 90", "`90` means 90 bytes, and every pod uses more: did you mean `90%`?"),
        ("memory, above: 512", "`512` means 512 bytes, and every pod uses more: did you mean `512Mi`?"),
        ("memory, above: 0.9", "`0.9` means 1 bytes, and every pod uses more: did you mean `90%`?"),
        ("memory, above: 1Ki", "`1Ki` means 1024 bytes, and every pod uses more: did you mean `85%`?"),
        ("cpu, above: 80", "`80` means 80 cores: did you mean `80%`?"),
    ] {
        let [warning] = rule(when).try_into().unwrap_or_else(|all| panic!("{when}: {all:?}"));
        assert!(warning.starts_with("policy.yaml:3:") && warning.ends_with(doubt), "{when}: {warning}");
    }
    for when in [
        "memory, above: 90%",
        "memory, above: 64Mi",
        "memory, above: 67108864",
        "cpu, above: 16",
        "cpu, above: 0.5",
        "cpu, above: 90m",
        "throttling, above: 25%",
    ] {
        assert_eq!(rule(when), Vec::<String>::new(), "{when}");
    }
    let until = told(
        "rules: [{name: a, when: {usage: memory, above: 85%}, until: {below: 75}, do: [shed]}]\ntraffic: {services: [a]}",
        "",
    );
    assert!(until[0].starts_with("policy.yaml:3:69: rules[0].until.below: `75` means 75 bytes"), "{until:?}");
}

#[test]
fn a_pod_is_not_recreated_because_of_its_full_disk_without_a_warning() {
    let rule = |when: &str| told(&format!("rules: [{{name: a, when: {{{when}}}, do: [recreate]}}]"), "");
    let expected = "rules[0].do: the new pod gets the same full volume, so `recreate` does not help: run a task that frees space";
    assert!(rule("usage: disk, above: 90%")[0].ends_with(expected));
    for when in ["usage: memory, above: 90%", "usage: disk, below: 1%", "cause: [Crash]"] {
        assert_eq!(rule(when), Vec::<String>::new(), "{when}");
    }
}

#[test]
fn a_command_that_only_a_shell_would_understand_is_asked_about() {
    for (command, doubt) in [
        ("[redis-cli shutdown save]", "no program is called `redis-cli shutdown save`: write `[redis-cli, shutdown, save]`"),
        ("[redis-cli -n, 1]", "no program is called `redis-cli -n`: write `[redis-cli, -n, 1]`"),
        (
            "[redis-cli ping | grep PONG]",
            "no program is called `redis-cli ping | grep PONG`: write `[sh, -c, 'redis-cli ping | grep PONG']`",
        ),
        (
            "[redis-cli, -h, $GUARDIAN_PRIMARY, ping]",
            "there is no implicit shell, so `$GUARDIAN_PRIMARY` is passed as it stands: ",
        ),
        ("[redis-cli, -h, $(POD_NAME).redis, ping]", "so `$(POD_NAME).redis` is passed as it stands: "),
        ("[redis-cli, ping, '|', grep, PONG]", "so `|` is passed as it stands: "),
        ("[psql, -c, '\"select 1\"']", "the quotes are a part of `\"select 1\"`, because "),
        ("[sh, -c, “redis-cli ping”]", "the quotes are a part of `“redis-cli ping”`, because "),
        ("[sh, -c, redis-cli, shutdown]", "the shell runs only `redis-cli`: write `redis-cli shutdown` as one text"),
        (
            "[gosu, redis, /bin/bash, -e, -c, redis-cli, ping]",
            "the shell runs only `redis-cli`: write `redis-cli ping` as one text",
        ),
    ] {
        let [warning] = told(&format!("hooks: {{rejoin: {{command: {command}}}}}"), "")
            .try_into()
            .unwrap_or_else(|all| panic!("{command}: {all:?}"));
        assert!(
            warning.starts_with("policy.yaml:3:27: hooks.rejoin.command: ") && warning.contains(doubt),
            "{command}: {warning}"
        );
        assert!(warning.len() <= 200, "the webhook cuts longer ones: {warning}");
    }
}

#[test]
fn a_command_that_may_well_be_meant_is_not_asked_about() {
    for command in [
        "[redis-cli, shutdown, save]",
        "[sh, -c, redis-cli shutdown]",
        "[sh, -c, 'redis-cli -h \"$GUARDIAN_PRIMARY\" ping | grep PONG']",
        "[sh, -c, 'exec \"$0\" \"$@\"', redis-cli, shutdown]",
        "[bash, /scripts/leave.sh, -c, now, please]",
        "[gosu, postgres, bash, -lc, 'pg_ctl -D \"$PGDATA\" stop']",
        "[mongosh, --eval, 'db.a.find({n: {$gt: 1}})']",
        "[awk, '{print $1}', /proc/loadavg]",
        "[perl, -e, 'print $ENV{HOME}']",
        "[find, /tmp, -name, x, -exec, rm, '{}', ;]",
        "[ssh, backup, 'echo $HOME']",
        "[curl, -d, '{\"a\": \"b\"}', localhost]",
    ] {
        assert_eq!(told(&format!("hooks: {{rejoin: {{command: {command}}}}}"), ""), Vec::<String>::new(), "{command}");
    }
}

#[test]
fn a_first_line_that_linux_reads_otherwise_is_asked_about() {
    for (script, doubt) in [
        (
            "#!/usr/bin/env bash -eu\n",
            "Linux passes `bash -eu` in the first line of the script as one argument: write `#!/usr/bin/env bash` and, in the next line, `set -eu`",
        ),
        ("#!/usr/bin/env python3 -u\n", "as one argument: write `#!/usr/bin/env -S python3 -u`"),
        (
            "#! /bin/bash -e -u\n",
            "Linux passes `-e -u` in the first line of the script as one argument: write `#!/bin/bash` and, in the next line, `set -e -u`",
        ),
        (
            "#!/bin/sh\nset -eu\r\necho\n",
            "line 2 of `a.sh` ends in a carriage return, which the shell takes for a part of the command: save it with Unix line ends",
        ),
        ("#!/usr/bin/env bash\n\necho\r\n", "line 3 of `a.sh` ends in a carriage return"),
    ] {
        // Both hooks have the same script, and one warning is enough.
        let all = told("hooks: {join: {script: a.sh}, rejoin: {script: a.sh}}", script);
        let [warning] = all.try_into().unwrap_or_else(|all| panic!("{script}: {all:?}"));
        assert!(warning.contains(doubt), "{script}: {warning}");
        assert!(warning.len() <= 200, "the webhook cuts longer ones: {warning}");
    }
    for script in [
        "#!/bin/sh -eu\n",
        "#!/usr/bin/env bash\n",
        "#!/usr/bin/env -S bash -eu\n",
        "#!/usr/bin/perl -w -T\n",
        "#!/usr/bin/python3\nprint()\r\n",
    ] {
        assert_eq!(told("hooks: {rejoin: {script: a.sh}}", script), Vec::<String>::new(), "{script}");
    }
}

#[test]
fn a_task_that_backups_would_not_find_is_asked_about() {
    for (names, meant) in [
        ("dumps", Some("dump")),
        ("laod", Some("load")),
        ("verfy", Some("verify")),
        ("dump restore", Some("load")),
        ("db-dump load", Some("dump")),
        ("backup reload thread-dump", None),
        ("dump dumps", None),
    ] {
        let tasks: Vec<String> = names.split(' ').map(|name| format!("{name}: {{command: [a]}}")).collect();
        let warnings = told(&format!("tasks: {{{}}}", tasks.join(", ")), "");
        assert_eq!(warnings.concat().split('`').nth(1), meant, "{names}");
    }
}
