use guardian_hook::protocol::{FileSystem, Usage};
use guardian_ledger::{MemoryUse, Place, PodUse, Reserve, VolumeUse};
use guardian_policy::Thresholds;
use jiff::{SignedDuration, Timestamp};

use super::{Meter, Shortage};

const MIB: u64 = 1 << 20;
const GIB: u64 = 1 << 30;
const DAY: u64 = 24 * 60;

fn minute(number: u64) -> Timestamp {
    Timestamp::UNIX_EPOCH + SignedDuration::from_mins(number.try_into().unwrap())
}

fn disk(bytes: u64, limit_bytes: u64) -> FileSystem {
    FileSystem { bytes, limit_bytes, ..FileSystem::default() }
}

fn shortages(pod: &PodUse, is_reported: bool) -> Vec<Shortage> {
    Shortage::of(pod, &[], Thresholds::default(), |_| is_reported).into_iter().map(|warning| warning.shortage).collect()
}

/// The first minute of a week in which a volume of 100 GiB has a warning.
fn first_warning(used: impl Fn(u64) -> u64) -> Option<u64> {
    let mut meter = Meter::default();
    (0..7 * DAY).find(|now| {
        meter.read_volume("data", &disk(used(*now), 100 * GIB), minute(*now));
        !shortages(&meter.result().used, false).is_empty()
    })
}

fn with_volume(used: u64, size: u64, inodes: u64) -> PodUse {
    PodUse {
        volumes: [("data".to_owned(), VolumeUse { used, size, inodes, ..VolumeUse::default() })].into(),
        ..PodUse::default()
    }
}

#[test]
fn each_level_has_a_harmless_neighbour() {
    for (pod, expected) in [
        (with_volume(85 * GIB, 100 * GIB, 1), Some(Shortage::VolumeFilling)),
        (with_volume(84 * GIB, 100 * GIB, 1), None),
        (with_volume(3600 * GIB, 4000 * GIB, 1), None),
        (with_volume(3900 * GIB, 4000 * GIB, 1), Some(Shortage::VolumeFilling)),
        (with_volume(8 * GIB - 15 * MIB, 8 * GIB, 1), Some(Shortage::VolumeFull)),
        (with_volume(MIB, 10 * MIB, 1), None),
        (with_volume(GIB, 8 * GIB, 85), Some(Shortage::Inodes)),
        (with_volume(GIB, 8 * GIB, 84), None),
        (with_volume(0, 0, 0), None),
    ] {
        assert_eq!(shortages(&pod, false), Vec::from_iter(expected), "{pod:?}");
    }
    assert_eq!(shortages(&with_volume(83 * GIB, 100 * GIB, 1), true), [Shortage::VolumeFilling]);
    assert_eq!(shortages(&with_volume(81 * GIB, 100 * GIB, 1), true), []);
}

#[test]
fn steady_growth_is_announced_early_and_a_nightly_import_is_not() {
    assert_eq!(first_warning(|now| now * 6 * GIB), Some(3));
    assert_eq!(first_warning(|now| now * GIB), Some(30));
    assert_eq!(first_warning(|now| now * GIB / 60), Some(52 * 60));
    assert_eq!(first_warning(|now| 50 * GIB + now * MIB), None);
    let import = |now: u64| (now % DAY).saturating_sub(90).min(90) * 20 * GIB / 90;
    assert_eq!(first_warning(|now| 40 * GIB + import(now)), None);
    // The same import fills the volume in the fifth night if nothing is deleted.
    assert_eq!(first_warning(|now| now / DAY * 20 * GIB + import(now)), Some(3 * DAY));
}

#[test]
fn free_space_that_others_take_is_forecast_too() {
    let mut meter = Meter::default();
    for now in 0..4 {
        meter.read_volume("data", &disk(GIB, 100 * GIB - now * 6 * GIB), minute(now));
    }
    assert_eq!(shortages(&meter.result().used, false), [Shortage::VolumeFilling]);
}

#[test]
fn the_forecast_for_the_disk_of_a_node_aims_at_the_eviction() {
    let mut meter = Meter::default();
    for now in 0..4 {
        meter.read_volume("data", &disk((59 + 2 * now) * GIB, 100 * GIB), minute(now));
    }
    let forecast = |place| {
        let mut stored = PodUse::default();
        meter.result().update(&mut stored, |_, _| Some(place), None, minute(3));
        (stored.volumes["data"].fills_soon, stored.volumes["data"].full_at.map(|at| at.as_second() / 60))
    };
    assert_eq!([forecast(Place::NodeDisk), forecast(Place::SharedDisk)], [(true, Some(13)), (false, Some(20))]);
}

#[test]
fn a_policy_moves_the_threshold_for_memory() {
    let pod = PodUse { memory: Some(MemoryUse { used: 94, limit: 100, own_limit: None }), ..PodUse::default() };
    let warns = |memory| !Shortage::of(&pod, &[], Thresholds { memory, volume: None }, |_| false).is_empty();
    assert_eq!([None, Some(94), Some(95)].map(warns), [true, true, false]);
}

#[test]
fn small_changes_cost_no_write() {
    let mut meter = Meter::default();
    let changes = (0..DAY).filter(|now| meter.read_volume("data", &disk(GIB + now % 3 * 16 * MIB, 8 * GIB), minute(*now)));
    assert_eq!(changes.count(), 1);
}

#[test]
fn a_new_meter_keeps_a_forecast_until_there_is_more_room() {
    let fills_soon = |size| {
        let volume =
            VolumeUse { used: 60 * GIB, size: 100 * GIB, full_at: Some(minute(DAY)), fills_soon: true, ..VolumeUse::default() };
        let mut stored = PodUse { volumes: [("data".to_owned(), volume)].into(), ..PodUse::default() };
        let mut meter = Meter::default();
        meter.read_volume("data", &disk(62 * GIB, size), minute(10));
        meter.result().update(&mut stored, |_, _| None, Some(minute(0)), minute(10));
        stored.volumes["data"].fills_soon
    };
    assert!(fills_soon(100 * GIB));
    assert!(!fills_soon(200 * GIB));
}

#[test]
fn memory_counts_without_peaks_and_a_cache_may_reach_its_own_limit() {
    let mut meter = Meter::default();
    for (now, (free, warns)) in (0..).zip([(50, false), (2, false), (50, false), (10, false), (10, true)]) {
        let usage = Usage { memory_limit_bytes: Some(100), memory_free_bytes: Some(free), ..Usage::default() };
        meter.read_memory(&usage, minute(now));
        assert_eq!(shortages(&meter.result().used, false) == [Shortage::Memory], warns, "minute {now}");
    }
    for (used, own_limit, warns) in [(90, 80, false), (98, 80, true), (75, 200, true), (75, 0, true), (74, 0, false)] {
        let pod = PodUse { memory: Some(MemoryUse { used, limit: 100, own_limit: Some(own_limit) }), ..PodUse::default() };
        assert_eq!(shortages(&pod, false) == [Shortage::Memory], warns, "{pod:?}");
    }
}

#[test]
fn a_released_reserve_is_a_full_volume_and_enlarging_it_comes_first() {
    let pod = PodUse { reserve: Reserve::parse("released: Or delete.", "u"), ..with_volume(200 * MIB, 300 * MIB, 1) };
    let text = "The volume data has run out of disk space. Enlarge it, for example with `volumes: {data: {size: 1Gi}}` in the policy. Or delete.";
    let warnings = Shortage::of(&pod, &["data".to_owned()], Thresholds::default(), |_| false);
    assert_eq!((warnings.len(), warnings[0].shortage, warnings[0].text.as_str()), (1, Shortage::VolumeFull, text));
    assert_eq!(shortages(&PodUse { reserve: Reserve::parse("held: 64 MiB", "u"), ..pod }, false), []);
}

#[test]
fn a_new_kill_is_reported_but_neither_an_old_one_nor_a_new_container() {
    let mut meter = Meter::default();
    for (now, (kills, reported)) in (0..).zip([(2, None), (2, None), (0, None), (1, Some(3)), (1, Some(3))]) {
        meter.read_kills(&Usage { oom_kills: Some(kills), ..Usage::default() }, minute(now));
        assert_eq!(meter.result().used.process_killed, reported.map(minute), "minute {now}");
    }
}
