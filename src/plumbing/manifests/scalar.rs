//! What `kubectl` takes a scalar for: YAML 1.1, as far as Go's `yaml.v2` implements it. `0400` is octal, and `yes` a boolean.

use guardian_policy::tree::Style;
use serde_json::{Number, Value};

pub(super) fn read(text: String, style: &Style) -> Result<Value, &'static str> {
    let tag = if let Style::Tagged(tag) = style { Some(tag.as_ref()) } else { None };
    match tag {
        None if *style == Style::Plain => plain(&text),
        Some("binary") => Err("write the text itself, or its Base64 form without !!binary"),
        Some(wanted @ ("null" | "bool" | "int" | "float")) => match (wanted, plain(&text)?) {
            ("null", found @ Value::Null) | ("bool", found @ Value::Bool(_)) => Ok(found),
            ("int", Value::Number(number)) if number.is_i64() => Ok(number.into()),
            ("float", Value::Number(number)) => Ok(number.as_f64().into()),
            _ => Err("this value does not fit its tag"),
        },
        _ => Ok(text.into()),
    }
}

/// What a scalar without quotes is.
fn plain(text: &str) -> Result<Value, &'static str> {
    Ok(match text {
        "" | "~" | "null" | "Null" | "NULL" => Value::Null,
        "y" | "Y" | "yes" | "Yes" | "YES" | "true" | "True" | "TRUE" | "on" | "On" | "ON" => true.into(),
        "n" | "N" | "no" | "No" | "NO" | "false" | "False" | "FALSE" | "off" | "Off" | "OFF" => false.into(),
        ".nan" | ".NaN" | ".NAN" | ".inf" | ".Inf" | ".INF" | "+.inf" | "+.Inf" | "+.INF" | "-.inf" | "-.Inf" | "-.INF" => {
            return Err("there is no such number in JSON: write it in quotes");
        }
        _ => number(text).map_or_else(|| text.into(), Value::Number),
    })
}

fn number(text: &str) -> Option<Number> {
    let mut parts = text.split('_');
    let is_digit = |c: char| c.is_ascii_digit();
    let digits = match text.as_bytes().first()? {
        b'0'..=b'9' | b'+' | b'-' => text.replace('_', ""),
        // Here, underscores have to separate digits.
        b'.' if parts.next()?.ends_with(is_digit) && parts.all(|part| part.starts_with(is_digit) && part.ends_with(is_digit)) => {
            text.replace('_', "")
        }
        _ => return None,
    };
    integer(&digits).or_else(|| float(&digits))
}

/// An integer with the prefix of its base; `0` alone stands for octal.
fn integer(text: &str) -> Option<Number> {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (base, digits) = match unsigned.as_bytes() {
        [b'0', b'x' | b'X', ..] => (16, unsigned.get(2..)?),
        [b'0', b'o' | b'O', ..] => (8, unsigned.get(2..)?),
        [b'0', b'b' | b'B', ..] => (2, unsigned.get(2..)?),
        [b'0', _, ..] => (8, unsigned.get(1..)?),
        _ => (10, unsigned),
    };
    let size = u64::from_str_radix(digits, base).ok().filter(|_| !digits.starts_with('+'))?;
    let number = if text.starts_with('-') { -i128::from(size) } else { i128::from(size) };
    let small = i64::try_from(number).ok().map(Number::from);
    small.or_else(|| Number::from_f64(size as f64).filter(|_| unsigned == text))
}

fn float(text: &str) -> Option<Number> {
    let is_decimal = text.bytes().all(|b| b.is_ascii_digit() || b".eE+-".contains(&b));
    text.parse().ok().filter(|_| is_decimal).and_then(Number::from_f64)
}

/// The text that a scalar becomes as a key. `None` for nothing.
pub(super) fn key(scalar: Value) -> Option<String> {
    match scalar {
        Value::Null => None,
        Value::String(text) => Some(text),
        Value::Number(number) if number.is_f64() => number.as_f64().map(short),
        other => Some(other.to_string()),
    }
}

/// With the precision of 32 bits, and with an exponent outside of 0.0001 to 999999: `FormatFloat(number, 'g', -1, 32)` in Go.
fn short(number: f64) -> String {
    let number = number as f32;
    let scientific = format!("{number:e}");
    match scientific.split_once('e').and_then(|(digits, exponent)| Some((digits, exponent.parse::<i32>().ok()?))) {
        Some((digits, exponent)) if !(-4..6).contains(&exponent) => format!("{digits}e{exponent:+03}"),
        _ => number.to_string(),
    }
}

/// A scalar as `kubectl` sends it: 3.0 as 3.
pub(super) fn sent(scalar: Value) -> Value {
    let whole = scalar.as_f64().and_then(|number| number.to_string().parse::<i64>().ok()).filter(|_| scalar.is_f64());
    whole.map_or(scalar, Value::from)
}
