//! Approvals: contents of policies whose author may run commands in the pods of the namespace.
//!
//! They are kept in the ConfigMap [`names::APPROVALS`](guardian_objects::names::APPROVALS) of the guardian's namespace, one key each:
//! `NAMESPACE.DIGEST`. The key approves the content. Its value says who approved it and when, and whether the policy may guard pods
//! in place. An approval by 0.4.0 does not allow that, so an upgrade changes no running pod.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

/// Approvals that are kept per policy in addition to those in use. Edits that were approved here but then rejected by another webhook
/// must not push out the one in force.
const KEPT: usize = 4;
/// Maximum bytes of all approvals. A ConfigMap can hold 1 MiB, and contains each key twice: in `data` and in `managedFields`. An approval
/// usually takes at most twice 150 bytes for the key and 145 for the value, so more than 2,000 of them fit; with names of usual length,
/// 3,000.
const MAX_BYTES: usize = 900 * 1024;
/// Bytes that `managedFields` adds to a key: `"f:":{},`.
const FIELD: usize = 8;
/// How long an unused approval is kept if space is short: longer than it takes until the approved policy is stored and seen.
const GRACE: SignedDuration = SignedDuration::from_hours(1);
/// Maximum bytes of a user name that are kept. Some clusters have names of several hundred bytes.
const MAX_USER: usize = 128;

/// The approval of one content of a policy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Approval {
    /// Namespace of the policy.
    pub namespace: String,
    /// Name of the policy.
    pub policy: String,
    /// The approved content: [`Policy::digest`](super::Policy::digest).
    pub digest: String,
    /// The user who requested the approval and has the permission.
    pub user: String,
}

/// All contents that are approved.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Approvals {
    keys: BTreeSet<String>,
    /// The keys of the contents that may guard pods in place.
    in_place: BTreeSet<String>,
}

/// There is no room for another approval.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the approvals in use take {size} bytes, but at most {MAX_BYTES} are possible: delete policies that are not needed")]
pub struct Full {
    size: usize,
}

/// The value of a key.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Entry {
    policy: String,
    user: String,
    time: Timestamp,
    #[serde(default)]
    in_place: bool,
}

impl Approvals {
    /// From the `data` of the ConfigMap.
    #[must_use]
    pub fn read(data: &BTreeMap<String, String>) -> Self {
        let allows_in_place = |value: &str| serde_json::from_str::<Entry>(value).is_ok_and(|entry| entry.in_place);
        let in_place = data.iter().filter(|(_, value)| allows_in_place(value)).map(|(key, _)| key.clone());
        Self { keys: data.keys().cloned().collect(), in_place: in_place.collect() }
    }

    /// The approvals of these contents in one namespace.
    #[must_use]
    pub fn of<'d>(namespace: &str, digests: impl IntoIterator<Item = &'d str>) -> Self {
        Self { keys: digests.into_iter().map(|digest| key(namespace, digest)).collect(), in_place: BTreeSet::new() }
    }

    /// Whether this content of a policy is approved in this namespace.
    #[must_use]
    pub fn contains(&self, namespace: &str, digest: &str) -> bool {
        self.keys.contains(&key(namespace, digest))
    }

    /// Whether this content of a policy may guard running pods in this namespace.
    #[must_use]
    pub fn allows_in_place(&self, namespace: &str, digest: &str) -> bool {
        self.in_place.contains(&key(namespace, digest))
    }
}

impl Approval {
    /// Adds itself to the `data` of the ConfigMap, and removes approvals that are no longer needed. `in_use` returns for a namespace
    /// and a digest whether a policy with this content is stored or in force there; such approvals are never removed.
    ///
    /// # Errors
    /// If there is no room; `data` must not be used then.
    pub fn write(
        &self,
        data: &mut BTreeMap<String, String>,
        now: Timestamp,
        in_use: impl Fn(&str, &str) -> bool,
    ) -> Result<(), Full> {
        let own = key(&self.namespace, &self.digest);
        let user = self.user.get(..self.user.floor_char_boundary(MAX_USER)).unwrap_or_default().to_owned();
        let entry = Entry { policy: self.policy.clone(), user, time: now, in_place: true };
        let value = serde_json::to_string(&entry).unwrap_or_default(); // cannot fail: only strings and a time are serialised
        data.insert(own.clone(), value);

        let is_free = |(namespace, digest): (&str, &str)| !in_use(namespace, digest);
        let spare = data.iter().filter(|(key, _)| **key != own && key.split_once('.').is_some_and(is_free));
        let mut spare: Vec<(Timestamp, String, String)> = spare.map(|(key, value)| oldest_first(key, value)).collect();
        spare.sort();
        let of_policy = |key: &str, policy: &str| {
            *policy == self.policy && key.split_once('.').is_some_and(|(namespace, _)| namespace == self.namespace)
        };
        let superseded = spare.iter().rev().filter(|(_, key, policy)| of_policy(key, policy)).skip(KEPT);
        superseded.for_each(|(_, key, _)| drop(data.remove(key)));

        let mut size: usize = data.iter().map(|(key, value)| size(key, value)).sum();
        for (_, key, _) in spare.iter().take_while(|(time, ..)| *time < now - GRACE) {
            if size > MAX_BYTES
                && let Some(value) = data.remove(key)
            {
                size -= self::size(key, &value);
            }
        }
        if size > MAX_BYTES { Err(Full { size }) } else { Ok(()) }
    }
}

/// Time, key and policy of an approval. A value that cannot be parsed counts as very old.
fn oldest_first(key: &str, value: &str) -> (Timestamp, String, String) {
    let entry: Option<Entry> = serde_json::from_str(value).ok();
    let (time, policy) = entry.map_or((Timestamp::UNIX_EPOCH, String::new()), |entry| (entry.time, entry.policy));
    (time, key.to_owned(), policy)
}

fn key(namespace: &str, digest: &str) -> String {
    format!("{namespace}.{digest}")
}

/// The bytes that an entry takes in the object.
fn size(key: &str, value: &str) -> usize {
    2 * key.len() + FIELD + value.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn approval(namespace: &str, policy: &str, digest: &str) -> Approval {
        let [namespace, policy, digest] = [namespace, policy, digest].map(str::to_owned);
        Approval { namespace, policy, digest, user: "ann".to_owned() }
    }

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(1_800_000_000 + second).unwrap()
    }

    fn nothing(_: &str, _: &str) -> bool {
        false
    }

    #[test]
    fn an_approval_is_one_of_its_namespace_and_content_alone() {
        let mut data = BTreeMap::new();
        approval("shop", "redis", "d1").write(&mut data, at(0), nothing).unwrap();
        assert_eq!(data["shop.d1"], r#"{"policy":"redis","user":"ann","time":"2027-01-15T08:00:00Z","inPlace":true}"#);
        let approvals = Approvals::read(&data);
        for (namespace, digest, approved) in
            [("shop", "d1", true), ("shop", "d2", false), ("shops", "d1", false), ("sho", "p.d1", false), ("", "shop.d1", false)]
        {
            assert_eq!(approvals.contains(namespace, digest), approved, "{namespace} {digest}");
        }
    }

    #[test]
    fn of_one_policy_the_newest_are_kept_and_whatever_is_in_use() {
        let mut data = BTreeMap::from([("by-hand".to_owned(), "?".to_owned()), ("shop.by-hand".to_owned(), "?".to_owned())]);
        approval("shop", "other", "o1").write(&mut data, at(0), nothing).unwrap();
        approval("bank", "redis", "b1").write(&mut data, at(0), nothing).unwrap();
        for n in 1..=9 {
            let in_use = |namespace: &str, digest: &str| (namespace, digest) == ("shop", "d2");
            approval("shop", "redis", &format!("d{n}")).write(&mut data, at(n), in_use).unwrap();
        }
        let keys: Vec<&str> = data.keys().map(String::as_str).collect();
        let kept =
            ["bank.b1", "by-hand", "shop.by-hand", "shop.d2", "shop.d5", "shop.d6", "shop.d7", "shop.d8", "shop.d9", "shop.o1"];
        assert_eq!(keys, kept, "the one of now, four before it, and the one in use");
        approval("shop", "redis", "d5").write(&mut data, at(20), nothing).unwrap();
        assert!(data.contains_key("shop.d5") && !data.contains_key("shop.d2"), "what is approved again is new: {data:?}");
    }

    /// With a digest of the real length and the longest possible names.
    fn long(namespace: &str) -> Approval {
        let mut one = approval(&format!("{namespace:0>63}"), &"p".repeat(253), &"d".repeat(64));
        one.user = "u".repeat(1000);
        one
    }

    fn full() -> BTreeMap<String, String> {
        let mut data = BTreeMap::new();
        for n in 0.. {
            if long(&n.to_string()).write(&mut data, at(n), |_, _| true).is_err() {
                data.pop_last();
                return data;
            }
        }
        data
    }

    #[test]
    fn the_config_map_stays_below_its_limit_whatever_is_approved() {
        let data = full();
        let stored: usize = data.iter().map(|(key, value)| 2 * key.len() + FIELD + value.len()).sum();
        assert!(stored <= MAX_BYTES && data.len() > 1000, "{stored} bytes, {}", data.len());
    }

    #[test]
    fn without_room_the_oldest_that_nobody_uses_makes_place_and_else_it_is_refused() {
        let full = full();
        let later = at(7200);
        let one = long("shop");
        let mut data = full.clone();
        let refused = one.write(&mut data, later, |_, _| true).unwrap_err().to_string();
        assert!(refused.contains("delete policies"), "{refused}");
        let mut data = full.clone();
        one.write(&mut data, later, nothing).unwrap();
        assert_eq!(full.len() - data.len(), 0, "one for one");
        assert!(
            data.contains_key(&key(&one.namespace, &one.digest)) && !data.contains_key(full.keys().next().unwrap()),
            "the oldest"
        );
        let hour = GRACE.as_secs();
        for (second, has_room) in [(60, false), (hour, false), (hour + 1, true)] {
            let written = one.write(&mut full.clone(), at(second), nothing);
            assert_eq!(written.is_ok(), has_room, "what was just approved may not have been stored yet: {second}");
        }
    }

    #[test]
    fn every_byte_of_the_limit_is_used_before_an_old_approval_goes() {
        let later = at(7200);
        let one = approval("shop", "redis", "d1");
        let bytes = |data: &BTreeMap<String, String>| data.iter().map(|(key, value)| size(key, value)).sum::<usize>();
        let mut old = BTreeMap::new();
        for n in 0..3 {
            approval("shop", &format!("p{n}"), &format!("o{n}")).write(&mut old, at(0), nothing).unwrap();
        }
        let each = bytes(&old) / 3;
        let mut with_one = old.clone();
        one.write(&mut with_one, later, nothing).unwrap();
        // How many old ones are left if, with the new one, there are this many bytes too many.
        let left = |beyond: usize, is_used: bool| {
            let mut data = old.clone();
            let padding = MAX_BYTES + beyond - bytes(&with_one) - size("by-hand", "");
            data.insert("by-hand".to_owned(), " ".repeat(padding));
            one.write(&mut data, later, |_, _| is_used).map(|()| data.keys().filter(|key| key.starts_with("shop.o")).count())
        };
        for (beyond, expected) in [(0, 3), (1, 2), (each, 2), (each + 1, 1)] {
            assert_eq!(left(beyond, false), Ok(expected), "{beyond}");
        }
        assert_eq!((left(0, true), left(1, true)), (Ok(3), Err(Full { size: MAX_BYTES + 1 })));
    }
}
