//! Kubernetes quantities (`resource.Quantity`) as whole numbers: memory in bytes, CPU in thousandths of a core. The kubelet is no more precise. And numbers of
//! things in messages.

use std::fmt::Display;

use serde::{Deserialize, Serialize};

/// A resource with a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Resource {
    /// In thousandths of a core.
    Cpu,
    /// In bytes.
    Memory,
}

impl Resource {
    /// Its name in Kubernetes.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Cpu => "cpu",
            Self::Memory => "memory",
        }
    }
}

/// Suffixes with their factors, as numerator and denominator.
const UNITS: [(&str, u128, u128); 15] = [
    ("Ki", 1 << 10, 1),
    ("Mi", 1 << 20, 1),
    ("Gi", 1 << 30, 1),
    ("Ti", 1 << 40, 1),
    ("Pi", 1 << 50, 1),
    ("Ei", 1 << 60, 1),
    ("n", 1, 1_000_000_000),
    ("u", 1, 1_000_000),
    ("m", 1, 1_000),
    ("k", 1_000, 1),
    ("M", 1_000_000, 1),
    ("G", 1_000_000_000, 1),
    ("T", 1_000_000_000_000, 1),
    ("P", 1_000_000_000_000_000, 1),
    ("E", 1_000_000_000_000_000_000, 1),
];
/// Maximum number of digits of a number. Quantities in use are shorter, and with its unit such a number fits into 128 bits.
const MAX_DIGITS: usize = 18;

/// Parses a quantity and rounds it up, as Kubernetes does; `None` if it is invalid, negative or does not fit into 64 bits.
#[must_use]
pub fn parse(text: &str, of: Resource) -> Option<u64> {
    let text = text.strip_prefix('+').unwrap_or(text);
    let unit = UNITS.iter().find_map(|(suffix, up, down)| Some((text.strip_suffix(suffix)?, *up, *down)));
    let (number, up, down) = unit.or_else(|| scientific(text)).unwrap_or((text, 1, 1));
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits = format!("{whole}{fraction}");
    if digits.len() > MAX_DIGITS || !digits.bytes().all(|b| b.is_ascii_digit()) {
        return None;
    }
    let scale = 10_u128.checked_pow(u32::try_from(fraction.len()).ok()?)?;
    let parts = if matches!(of, Resource::Cpu) { 1_000 } else { 1 };
    let value = digits.parse::<u128>().ok()?.checked_mul(up)?.checked_mul(parts)?;
    u64::try_from(value.div_ceil(scale.checked_mul(down)?)).ok()
}

/// `1e3`, `5E-1`.
fn scientific(text: &str) -> Option<(&str, u128, u128)> {
    let (number, exponent) = text.split_once(['e', 'E'])?;
    let exponent: i32 = exponent.parse().ok()?;
    let power = 10_u128.checked_pow(exponent.unsigned_abs()).filter(|_| exponent.unsigned_abs() <= 18)?;
    Some(if exponent < 0 { (number, 1, power) } else { (number, power, 1) })
}

/// Formats a quantity with the largest unit of which it is a multiple.
#[must_use]
pub fn text(amount: u64, of: Resource) -> String {
    let units: &[(&str, u64)] = match of {
        Resource::Cpu => &[("", 1_000)],
        Resource::Memory => &[("Gi", 1 << 30), ("Mi", 1 << 20), ("Ki", 1 << 10)],
    };
    let least = if matches!(of, Resource::Cpu) { "m" } else { "" };
    let unit = units.iter().find(|(_, size)| amount >= *size && amount.is_multiple_of(*size));
    unit.map_or_else(|| format!("{amount}{least}"), |(unit, size)| format!("{}{unit}", amount / size))
}

/// Parses the size of a volume.
#[must_use]
pub fn parse_bytes(text: &str) -> Option<u64> {
    parse(text, Resource::Memory)
}

/// Formats the size of a volume.
#[must_use]
pub fn size(bytes: u64) -> String {
    text(bytes, Resource::Memory)
}

/// Formats a measured number of bytes for people, such as `64 MiB` or `7.8 GiB`.
#[must_use]
pub fn rounded(bytes: u64) -> String {
    match bytes >> 20 {
        mebibytes @ ..1024 => format!("{mebibytes} MiB"),
        mebibytes => format!("{}.{} GiB", mebibytes / 1024, mebibytes % 1024 * 10 / 1024),
    }
}

/// The percentage of a whole, rounded down. It is 0 if the whole is.
#[must_use]
pub fn percent(part: u64, whole: u64) -> u64 {
    let percent = (u128::from(part.min(whole)) * 100).checked_div(whole.into());
    percent.and_then(|percent| percent.try_into().ok()).unwrap_or_default()
}

/// A number with its noun.
#[must_use]
pub fn counted<N: Copy + Display + PartialEq + From<bool>>(number: N, noun: &str) -> String {
    let plural = if number == N::from(true) { "" } else { "s" };
    format!("{number} {noun}{plural}")
}

/// A number of bytes for people, such as `1.2 GB`.
#[must_use]
pub fn in_units(bytes: u64) -> String {
    let units = [(1_000_000_000_000, "TB"), (1_000_000_000, "GB"), (1_000_000, "MB"), (1_000, "kB")];
    match units.into_iter().find(|(size, _)| bytes >= *size) {
        Some((size, unit)) => format!("{}.{} {unit}", bytes / size, bytes % size / (size / 10)),
        None => format!("{bytes} B"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_is_not_several() {
        assert_eq!([counted(0, "pod"), counted(1_u32, "pod"), counted(2_usize, "pod")], ["0 pods", "1 pod", "2 pods"]);
    }

    #[test]
    fn quantities_are_read_as_kubernetes_writes_them() {
        let cases = [
            ("64Mi", Resource::Memory, Some(64 << 20)),
            ("1.5Gi", Resource::Memory, Some(3 << 29)),
            (".5Gi", Resource::Memory, Some(1 << 29)),
            ("+1.Gi", Resource::Memory, Some(1 << 30)),
            ("128974848", Resource::Memory, Some(128_974_848)),
            ("129e6", Resource::Memory, Some(129_000_000)),
            ("129M", Resource::Memory, Some(129_000_000)),
            ("128974848000m", Resource::Memory, Some(128_974_848)),
            ("7E", Resource::Memory, Some(7_000_000_000_000_000_000)),
            ("100m", Resource::Cpu, Some(100)),
            ("0.1", Resource::Cpu, Some(100)),
            ("2", Resource::Cpu, Some(2_000)),
            ("5e-1", Resource::Cpu, Some(500)),
            ("1n", Resource::Cpu, Some(1)),
            ("0", Resource::Cpu, Some(0)),
            ("", Resource::Memory, None),
            ("Mi", Resource::Memory, None),
            (".Mi", Resource::Memory, None),
            ("+-1", Resource::Cpu, None),
            ("-1", Resource::Cpu, None),
            ("85%", Resource::Memory, None),
            ("1e99", Resource::Memory, None),
            ("100Ei", Resource::Memory, None),
            ("1 Gi", Resource::Memory, None),
            ("999999999999999999", Resource::Memory, Some(999_999_999_999_999_999)),
            ("1000000000000000000", Resource::Memory, None),
        ];
        for (text, of, amount) in cases {
            assert_eq!(parse(text, of), amount, "{text}");
        }
    }

    #[test]
    fn what_is_written_is_short_and_reads_back() {
        let cases = [
            (80 << 20, Resource::Memory, "80Mi"),
            (2 << 30, Resource::Memory, "2Gi"),
            (6_553_600, Resource::Memory, "6400Ki"),
            (1_000, Resource::Memory, "1000"),
            (1_250, Resource::Cpu, "1250m"),
            (2_000, Resource::Cpu, "2"),
            (0, Resource::Cpu, "0m"),
        ];
        for (amount, of, written) in cases {
            assert_eq!(text(amount, of), written);
            assert_eq!(parse(written, of), Some(amount));
        }
    }
}
