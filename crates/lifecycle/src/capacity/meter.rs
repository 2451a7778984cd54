//! Turns the readings of one pod into what the ledger keeps. Each change of that costs a write, so small ones are ignored.

use std::collections::BTreeMap;

use guardian_hook::protocol::{FileSystem, Usage};
use guardian_ledger::{MemoryUse, Place, PodUse, Reserve, VolumeUse};
use guardian_objects::quantity::percent;
use jiff::{SignedDuration, Timestamp};

use super::growth::Growth;
use super::place::EVICTION;

/// The lowest use of memory in this time counts, so that a dump or a large query raises no alarm.
const MEMORY_PERIOD: SignedDuration = SignedDuration::from_secs(30);
/// From this percentage on, small changes matter.
const HIGH: u64 = 80;
/// From this percentage on, each further percent of a volume is stored.
const CLOSE_TO_WARNING: u64 = 70;
/// After this time, a meter has seen enough of a volume to tell whether it is full within two days.
const LEARNING: SignedDuration = SignedDuration::from_hours(7);

/// The readings of one pod. Each method returns whether the result has changed.
#[derive(Debug, Default)]
pub struct Meter {
    result: Metered,
    growths: BTreeMap<String, Growth>,
    /// The start of the present period, and the lowest use of memory since then.
    lowest_memory: Option<(Timestamp, u64)>,
    /// The kernel's count of killed processes at the last reading.
    oom_kills: Option<u64>,
}

/// What a meter has found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Metered {
    /// What the pod uses, as far as it has been read.
    pub used: PodUse,
    /// The pod's volumes, with the forecasts that hold if they are on the node's own disk.
    as_node_disks: BTreeMap<String, VolumeUse>,
    /// When a volume was first read.
    pub since: Option<Timestamp>,
    /// Whether the container is known to have no memory limit.
    pub is_unlimited: bool,
}

impl Meter {
    /// What it has found so far.
    #[must_use]
    pub const fn result(&self) -> &Metered {
        &self.result
    }

    /// Takes a reading of the volume with this name.
    pub fn read_volume(&mut self, name: &str, reading: &FileSystem, now: Timestamp) -> bool {
        self.result.since.get_or_insert(now);
        let growth = self.growths.entry(name.to_owned()).or_default();
        let free = reading.limit_bytes.saturating_sub(reading.bytes);
        growth.take(reading.bytes, free, now);
        let kept_free_by_kubelet = reading.limit_bytes / 100 * (100 - EVICTION);
        let until_eviction = free.checked_sub(kept_free_by_kubelet).unwrap_or(free);
        let mut is_news = false;
        for (volumes, room) in [(&mut self.result.used.volumes, free), (&mut self.result.as_node_disks, until_eviction)] {
            let before = volumes.get(name);
            let estimate = growth.estimate(room, before.is_some_and(|before| before.fills_soon));
            let volume = VolumeUse {
                used: reading.bytes,
                size: reading.limit_bytes,
                inodes: percent(reading.inodes, reading.limit_inodes),
                fills_soon: estimate.as_ref().is_some_and(|estimate| estimate.is_soon),
                full_at: estimate.and_then(|estimate| now.checked_add(estimate.left).ok()),
                place: Place::Ordinary,
            };
            if before.is_none_or(|before| volume_differs(before, &volume, now)) {
                volumes.insert(name.to_owned(), volume);
                is_news = true;
            }
        }
        is_news
    }

    /// Takes a reading of the container's memory. An earlier runner does not say how much is free.
    pub fn read_memory(&mut self, usage: &Usage, now: Timestamp) -> bool {
        let Some((limit, free)) = usage.memory_limit_bytes.zip(usage.memory_free_bytes) else {
            let is_unlimited = usage.memory_bytes.is_some() && usage.memory_limit_bytes.is_none();
            return std::mem::replace(&mut self.result.is_unlimited, is_unlimited) != is_unlimited;
        };
        let used = limit.saturating_sub(free);
        let (began, lowest) = self.lowest_memory.get_or_insert((now, used));
        *lowest = used.min(*lowest);
        if now.duration_since(*began).abs() < MEMORY_PERIOD {
            return false;
        }
        let memory = MemoryUse { used: *lowest, limit, own_limit: None };
        self.lowest_memory = Some((now, used));
        let is_news = self.result.used.memory.is_none_or(|before| memory_differs(&before, &memory));
        if is_news {
            self.result.used.memory = Some(memory);
        }
        is_news
    }

    /// Takes the count of killed processes. The first reading does not tell when they were killed, so it reports none.
    pub fn read_kills(&mut self, usage: &Usage, now: Timestamp) -> bool {
        let before = std::mem::replace(&mut self.oom_kills, usage.oom_kills);
        let has_risen = before.is_some() && usage.oom_kills > before;
        if has_risen {
            self.result.used.process_killed = Some(now);
        }
        has_risen
    }

    /// Takes the answer of the command `reserve`.
    pub fn read_reserve(&mut self, reserve: Reserve) -> bool {
        self.result.used.reserve.replace(reserve) != self.result.used.reserve
    }
}

impl Metered {
    /// Brings what the ledger has up to date. A new controller or pod begins with an empty meter, which must not end a warning.
    /// `place` gets the name of a volume and its measured size, and may not know the answer.
    pub(crate) fn update(
        &self,
        stored: &mut PodUse,
        place: impl Fn(&str, u64) -> Option<Place>,
        warned_since: Option<Timestamp>,
        now: Timestamp,
    ) {
        let inherits_warning =
            |since: Timestamp| now.duration_since(since) < LEARNING && warned_since.is_some_and(|at| at < since);
        for (name, read) in &self.used.volumes {
            let known = stored.volumes.entry(name.clone()).or_insert(*read);
            let place = place(name, read.size).unwrap_or(known.place);
            let read = self.as_node_disks.get(name).filter(|_| place == Place::NodeDisk).unwrap_or(read);
            let may_still_fill = known.fills_soon && read.free() <= known.free() && known.full_at > Some(now);
            let mut volume = VolumeUse { place, ..*read };
            if !read.fills_soon && may_still_fill && self.since.is_some_and(inherits_warning) {
                volume = VolumeUse { full_at: known.full_at, fills_soon: true, ..volume };
            }
            if volume_differs(known, &volume, now) {
                *known = volume;
            }
        }
        match (stored.memory, self.used.memory) {
            _ if self.is_unlimited => stored.memory = None,
            (Some(known), Some(read)) if memory_differs(&known, &read) => {
                stored.memory = Some(MemoryUse { own_limit: known.own_limit, ..read });
            }
            (known, read) => stored.memory = known.or(read),
        }
        stored.process_killed = stored.process_killed.max(self.used.process_killed);
        if self.used.reserve.is_some() {
            stored.reserve.clone_from(&self.used.reserve);
        }
    }
}

fn volume_differs(before: &VolumeUse, after: &VolumeUse, now: Timestamp) -> bool {
    let step = (after.size / 100).max(1);
    let has_other_estimate = match (before.full_at, after.full_at) {
        (Some(old), Some(new)) => new.duration_since(old).abs() > (new.duration_since(now) / 2).max(SignedDuration::from_mins(2)),
        (old, new) => old != new,
    };
    before.used.abs_diff(after.used) >= step
        || before.size.abs_diff(after.size) >= step
        || before.inodes.abs_diff(after.inodes) >= 2
        || before.is_full() != after.is_full()
        // The pods on one disk have to reach a threshold together.
        || after.percent() >= CLOSE_TO_WARNING && after.percent() > before.percent()
        || before.place != after.place
        || before.fills_soon != after.fills_soon
        || has_other_estimate
}

fn memory_differs(before: &MemoryUse, after: &MemoryUse) -> bool {
    let step = if before.percent().max(after.percent()) >= HIGH { 2 } else { 10 };
    before.limit != after.limit || before.percent().abs_diff(after.percent()) >= step
}
