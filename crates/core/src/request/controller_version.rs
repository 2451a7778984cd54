//! Whether the leading controller has the built-in policy that a policy names. It lists its own in an annotation of its Lease.

use crate::policy::{Engine, Policy};

/// The key of that annotation.
pub const ANNOTATION: &str = "stateful-guardian.io/built-in-policies";

/// The newest policies of the last release that announced none.
const UNANNOUNCED: &str = "etcd@3 etcd-basic@3 galera@3 galera-basic@3 kafka@2 kafka-basic@2 mongodb@3 mongodb-basic@3 mysql@3 \
    mysql-basic@3 nats-basic@2 openbao-basic@2 opensearch-basic@2 postgres@4 postgres-basic@3 rabbitmq@3 rabbitmq-basic@3 redis@3 \
    redis-basic@3 redis-failover@4 redis-sentinel@3 zookeeper@2 zookeeper-basic@2";

/// The value of the annotation. It begins with the holder, because an earlier controller takes the Lease over and leaves the annotation in place.
#[must_use]
pub fn announcement(holder: &str) -> String {
    let newest: Vec<String> = Engine::all().iter().map(Engine::newest).collect();
    format!("{holder} {}", newest.join(" "))
}

/// What the policy needs and the holder of the Lease certainly lacks.
#[must_use]
pub fn lacking(policy: &Policy, holder: &str, announcement: &str) -> Option<String> {
    let has_announced = announcement.split(' ').next() == Some(holder);
    let known = if has_announced { announcement } else { UNANNOUNCED };
    let newest = |engine: &str| known.split(' ').find_map(|word| word.strip_prefix(engine)?.strip_prefix('@')?.parse().ok());
    match &policy.origin {
        Some(origin) if newest(origin.engine) < Some(origin.version) => Some(format!("{}@{}", origin.engine, origin.version)),
        _ => policy.new_syntax.filter(|_| !has_announced).map(str::to_owned),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policy::{API_VERSION, KIND, parse};

    #[test]
    fn only_the_holders_own_list_counts() {
        for (keys, said, expected) in [
            ("from: postgres-basic@3", announcement("leader"), None),
            ("from: postgres-basic@3", "leader postgres@4 postgres-basic@2".to_owned(), Some("postgres-basic@3")),
            ("from: postgres-basic@3", String::new(), None),
            ("from: postgres-basic@5", String::new(), Some("postgres-basic@5")),
            ("reserve: {command: [a]}", announcement("leader"), None),
            ("reserve: {command: [a]}", announcement("other"), Some("the key `reserve`")),
            ("from: postgres-basic@3\nreserve: {command: [a]}", String::new(), Some("the key `reserve`")),
            ("sharedFunctions: false", String::new(), Some("the key `sharedFunctions`")),
            (
                "rules: [{name: a, when: {cause: [Crash], times: 2}, do: [recreate]}]",
                String::new(),
                Some("`times` without `within`"),
            ),
        ] {
            let text = format!("apiVersion: {API_VERSION}\nkind: {KIND}\n{keys}");
            let policy = parse("db", &[(crate::names::POLICY_KEY.to_owned(), text)].into()).unwrap();
            assert_eq!(lacking(&policy, "leader", &said).as_deref(), expected, "{keys}: {said}");
        }
    }
}
