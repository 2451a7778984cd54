//! A digest of JSON values. It is written into templates, so it must never change.
//!
//! It is not cryptographic: a user who constructs a collision harms only their own StatefulSet.

use serde_json::Value;

/// The seeds of the types.
const NULL: u64 = 0;
const BOOL: u64 = 1;
const NUMBER: u64 = 2;
const TEXT: u64 = 3;
const LIST: u64 = 4;
const OBJECT: u64 = 5;

pub(super) fn digest(value: &Value) -> u64 {
    match value {
        Value::Null => of(b"null", NULL),
        Value::Bool(_) => of(value.to_string().as_bytes(), BOOL),
        Value::Number(number) => of(number.to_string().as_bytes(), NUMBER),
        Value::String(text) => of(text.as_bytes(), TEXT),
        Value::Array(items) => items.iter().fold(LIST, |all, item| both(all, digest(item))),
        Value::Object(members) => {
            let of_members = members.iter().map(|(name, value)| both(of(name.as_bytes(), TEXT), digest(value)));
            both(OBJECT, of_members.fold(0, u64::wrapping_add))
        }
    }
}

/// For bytes that are always written in the same way.
pub(super) fn of_bytes(bytes: &[u8]) -> u64 {
    of(bytes, 0)
}

/// Combines two digests; their order matters. The constants are the first digits of pi.
pub(super) fn both(one: u64, other: u64) -> u64 {
    let product = u128::from(one ^ 0x243f_6a88_85a3_08d3) * u128::from(other ^ 0x1319_8a2e_0370_7344);
    (product >> 64) as u64 ^ product as u64
}

fn of(bytes: &[u8], seed: u64) -> u64 {
    let (words, rest) = bytes.as_chunks::<8>();
    let all = words.iter().fold(both(seed, bytes.len() as u64), |all, word| both(all, u64::from_le_bytes(*word)));
    both(all, rest.iter().fold(0, |word, byte| word << 8 | u64::from(*byte)))
}

#[cfg(test)]
mod tests {
    fn digest(json: &str) -> u64 {
        super::digest(&serde_json::from_str(json).unwrap())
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
            let digests: Vec<u64> = same.iter().map(|json| digest(json)).collect();
            assert!(digests.iter().all(|one| Some(one) == digests.first()), "{same:?}");
            assert!(!seen.contains(&digests[0]), "{same:?}");
            seen.push(digests[0]);
        }
    }

    /// Templates of running pods contain digests.
    #[test]
    fn a_digest_is_the_same_in_every_release() {
        assert_eq!(digest(r#"{"name":"guardian-init","command":["a","b"],"n":1}"#), 16_968_912_617_648_250_696);
    }
}
