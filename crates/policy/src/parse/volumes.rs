//! Checks the sizes of volumes, and the thresholds of warnings.

use std::collections::BTreeMap;

use guardian_objects::quantity;

use super::{Check, scalars};
use crate::parts::Thresholds;
use crate::problem::Problem;
use crate::schema;
use crate::written::value::{Scalar, Spanned};

/// A smaller size is a mistake, such as `200` for `200Gi`.
const SMALLEST: u64 = 1 << 20;

impl Check<'_> {
    pub(super) fn volumes(&mut self, volumes: Option<BTreeMap<String, schema::Volume>>) -> BTreeMap<String, u64> {
        let checked = volumes.into_iter().flatten().filter_map(|(name, volume)| {
            let path = format!("volumes.{name}");
            let name = self.label(path.clone(), Spanned { value: name, referenced: volume.size.referenced });
            Some((name, self.volume_size(format!("{path}.size"), &volume.size)?))
        });
        checked.collect()
    }

    pub(super) fn thresholds(&mut self, written: schema::WarnAt) -> Thresholds {
        Thresholds {
            volume: written.volume.and_then(|volume| self.percentage("warnAt.volume", &volume)),
            memory: written.memory.and_then(|memory| self.percentage("warnAt.memory", &memory)),
        }
    }

    fn percentage(&mut self, path: &str, written: &Spanned<Scalar>) -> Option<u64> {
        let number = written.value.0.strip_suffix('%').and_then(|number| scalars::whole(number.trim_end()));
        let percent = number.map(u64::from).filter(|percent| (1..=100).contains(percent));
        if percent.is_none() {
            let problem = Problem::NotAnAmount(written.value.0.clone(), "a whole percentage from 1% to 100%, such as 90%");
            self.error(path, written.referenced, problem);
        }
        percent
    }

    /// Reads a size in bytes.
    pub(super) fn volume_size(&mut self, path: String, size: &Spanned<Scalar>) -> Option<u64> {
        let bytes = quantity::parse_bytes(&size.value.0).filter(|bytes| *bytes >= SMALLEST);
        if bytes.is_none() {
            let problem = Problem::NotAnAmount(size.value.0.clone(), "a size of at least 1Mi with its unit, such as 200Gi");
            self.error(path, size.referenced, problem);
        }
        bytes
    }
}
