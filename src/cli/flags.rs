//! The flags that several commands have.

pub(super) mod backup;
pub(super) mod cluster;
pub(super) mod files;
pub(super) mod job;
pub(super) mod namespace;
pub(super) mod network;
pub(super) mod process;
pub(super) mod schedule;
pub(super) mod selection;
pub(super) mod target;

use std::time::Duration;

/// Parses a duration of more than zero and at most `hours`.
pub(super) fn duration(hours: u64) -> impl Fn(&str) -> Result<Duration, String> + Clone {
    move |text| {
        let time = guardian_policy::duration(text).filter(|time| !time.is_zero() && *time <= Duration::from_hours(hours));
        time.ok_or_else(|| {
            format!("write a whole number and a unit, such as 30s, 5m or 1h30m, of more than 0 and at most {hours}h")
        })
    }
}

/// The name of a StatefulSet, also if it is written like an argument of `kubectl`: `sts/redis`.
pub(super) fn set_name(text: &str) -> Result<String, String> {
    let name = match text.split_once('/') {
        Some(("sts" | "statefulset" | "statefulsets" | "statefulset.apps" | "statefulsets.apps", name)) => name,
        _ => text,
    };
    let is_one = !name.is_empty() && !name.contains('/');
    if is_one { Ok(name.to_owned()) } else { Err("write the name of a StatefulSet, such as redis or sts/redis".to_owned()) }
}

/// The name of a container image.
pub(super) fn image(text: &str) -> Result<String, &'static str> {
    if !is_image_name(text) {
        return Err("expected the name of an image, such as busybox:1.37-musl");
    }
    // The API server accepts any digest. Only the kubelet refuses it, and then the pods never start.
    if text.split_once('@').is_some_and(|(_, digest)| !is_digest(digest)) {
        return Err("the digest after @ is incomplete or damaged: expected sha256: and 64 hexadecimal digits in lower case");
    }
    Ok(text.to_owned())
}

/// Like [`image`], but it also accepts text that another tool replaces in the printed manifest, such as `${IMAGE}`.
pub(super) fn image_or_placeholder(text: &str) -> Result<String, &'static str> {
    if is_image_name(text) { image(text) } else { Ok(text.to_owned()) }
}

fn is_image_name(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "/:@._-".contains(c))
}

fn is_digest(text: &str) -> bool {
    text.split_once(':').is_some_and(|(algorithm, digits)| {
        matches!((algorithm, digits.len()), ("sha256", 64) | ("sha384", 96) | ("sha512", 128))
            && digits.chars().all(|digit| matches!(digit, '0'..='9' | 'a'..='f'))
    })
}
