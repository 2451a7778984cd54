//! A digest of JSON values that does not depend on how they are written.

use std::borrow::Cow;

use serde_json::Value;

use super::json::{Document, Json, Kind};
use super::tree::View;

/// Maximum nesting of a value, as in serde_json: each level takes stack.
const DEEPEST: usize = 127;

/// A digest that is equal for equal values: whitespace, escapes and the order of members do not matter. It is written into templates, so it must
/// never change. It is not cryptographic: a user who constructs a collision harms only their own StatefulSet.
///
/// `None` for a value that is nested too deeply or cannot be decoded, such as half of a surrogate pair.
pub(super) fn digest(view: View<'_>) -> Option<u64> {
    match view {
        View::Original(mut json) => value(&mut json, 0),
        View::Text(text) => value(&mut Document::read(text).ok()?.root(), 0),
        View::List(_) => view.items().try_fold(Kind::List as u64, |all, item| Some(both(all, digest(item)?))),
        View::Object(_) => {
            let mut members = view.members();
            let sum = members.try_fold(0_u64, |sum, (name, value)| Some(sum.wrapping_add(both(of_text(&name), digest(value)?))));
            sum.map(of_sum)
        }
    }
}

/// For bytes that are always written in the same way.
pub(super) fn of_bytes(bytes: &[u8]) -> u64 {
    of(bytes, 0)
}

/// Combines two digests; their order matters. The constants are the first digits of pi.
#[inline]
pub(super) fn both(one: u64, other: u64) -> u64 {
    let product = u128::from(one ^ 0x243f_6a88_85a3_08d3) * u128::from(other ^ 0x1319_8a2e_0370_7344);
    (product >> 64) as u64 ^ product as u64
}

/// Digests the value at `next`, and moves `next` behind it.
fn value(next: &mut Json<'_>, depth: usize) -> Option<u64> {
    if depth > DEEPEST {
        return None;
    }
    let json = *next;
    *next = json.following();
    let kind = json.kind();
    match kind {
        Kind::Object => {
            let mut sum = 0_u64;
            while next.is_in(json) {
                let name = text(*next)?;
                *next = next.following();
                sum = sum.wrapping_add(both(name, value(next, depth + 1)?));
            }
            Some(of_sum(sum))
        }
        Kind::List => {
            let mut all = kind as u64;
            while next.is_in(json) {
                all = both(all, value(next, depth + 1)?);
            }
            Some(all)
        }
        Kind::Text => text(json),
        Kind::Number => Some(of(number(json.text())?.as_bytes(), kind as u64)),
        Kind::Null | Kind::Bool => Some(of(json.text().as_bytes(), kind as u64)),
    }
}

/// Of an object, from the sum of the digests of its members, which does not depend on their order.
fn of_sum(sum: u64) -> u64 {
    both(Kind::Object as u64, sum)
}

#[inline]
fn text(json: Json<'_>) -> Option<u64> {
    match json.plain() {
        Some(plain) => Some(of(plain, Kind::Text as u64)),
        None => json.as_str().map(|text| of_text(&text)),
    }
}

fn of_text(text: &str) -> u64 {
    of(text.as_bytes(), Kind::Text as u64)
}

/// The canonical form of a number.
fn number(json: &str) -> Option<Cow<'_, str>> {
    // A short integer is already canonical.
    if json.len() < 16 && json.bytes().all(|byte| byte.is_ascii_digit()) {
        return Some(Cow::Borrowed(json));
    }
    serde_json::from_str(json).ok().map(|number: Value| Cow::Owned(number.to_string()))
}

#[inline]
fn of(bytes: &[u8], seed: u64) -> u64 {
    let (words, rest) = bytes.as_chunks::<8>();
    let all = words.iter().fold(both(seed, bytes.len() as u64), |all, word| both(all, u64::from_le_bytes(*word)));
    both(all, last(bytes, rest.len()))
}

/// The last `count` bytes, fewer than eight, as one number. They are read in one or two pieces, together with bytes before them.
#[inline]
fn last(bytes: &[u8], count: usize) -> u64 {
    if let Some(word) = bytes.last_chunk() {
        return u64::from_be_bytes(*word) & ((1 << (8 * count)) - 1);
    }
    match (bytes.first_chunk(), bytes.last_chunk()) {
        (Some(first), Some(last)) => {
            u64::from(u32::from_be_bytes(*first)) << (8 * (count - 4)) | u64::from(u32::from_be_bytes(*last))
        }
        _ => bytes.iter().fold(0, |word, byte| word << 8 | u64::from(*byte)),
    }
}

#[cfg(test)]
mod tests {
    use super::super::tree::Tree;
    use super::*;

    /// Also checks that a tree of the same value has the same digest.
    fn digest(json: &str) -> Option<u64> {
        let digest = super::digest(Tree::text(json).view());
        if let Ok(value) = serde_json::from_str::<Value>(json) {
            assert_eq!(super::digest(Tree::from(&value).view()), digest, "{json}");
        }
        digest
    }

    #[test]
    fn values_that_say_the_same_have_one_digest_and_others_have_not() {
        let spellings = [
            &[r#"{"a":1,"b":[true,null,"é/"]}"#, " { \"b\" : [ true , null , \"\\u00e9\\/\" ] ,\n\"\\u0061\":1}"][..],
            &[r#"{"a":1,"b":[null,true,"é/"]}"#],
            &[r#"{"b":1,"a":[true,null,"é/"]}"#],
            &["{}"],
            &["[]"],
            &["[[]]"],
            &["[[],[]]"],
            &["[{}]"],
            &["null"],
            &["\"null\""],
            &["\"\""],
            &["1", "1"],
            &["\"1\""],
            &["1.0", "10e-1"],
            &["-0.0", "-0.00"],
            &["123456789012345678", "123456789012345678"],
            &[r#"{"a":{"b":1},"c":{"d":2}}"#],
            &[r#"{"a":{"d":2},"c":{"b":1}}"#],
            &[r#"{"a":{"b":1,"c":{"d":2}}}"#],
        ];
        let mut seen = Vec::new();
        for same in spellings {
            let digests: Vec<u64> = same.iter().map(|json| digest(json).unwrap()).collect();
            assert!(digests.iter().all(|one| Some(one) == digests.first()), "{same:?}");
            assert!(!seen.contains(&digests[0]), "{same:?}");
            seen.push(digests[0]);
        }
    }

    #[test]
    fn the_last_bytes_are_read_in_pieces_as_if_one_by_one() {
        let bytes: Vec<u8> = (1..=40).collect();
        for length in 0..bytes.len() {
            let (bytes, count) = (&bytes[..length], length % 8);
            let expected = bytes[length - count..].iter().fold(0, |word, byte| word << 8 | u64::from(*byte));
            assert_eq!(last(bytes, count), expected, "{length}");
        }
    }

    /// Templates of running pods contain digests.
    #[test]
    fn a_digest_is_the_same_in_every_release() {
        assert_eq!(digest(r#"{"name":"guardian-init","command":["a","b"],"n":1}"#), Some(16_968_912_617_648_250_696));
    }

    #[test]
    fn what_no_value_can_hold_has_no_digest() {
        let deep = |depth| format!("{}{}", "[".repeat(depth), "]".repeat(depth));
        let objects = format!("{}1{}", r#"{"a":"#.repeat(200), "}".repeat(200));
        for text in [r#"["\ud800"]"#, r#"{"\ud800":1}"#, "[1e999]", &deep(10_000), &deep(DEEPEST + 2), &objects] {
            assert_eq!(digest(text), None, "{text}");
        }
        assert!(digest(&deep(DEEPEST + 1)).is_some());
    }
}
