//! Tells a volume with its own file system from a folder on a shared disk.

use crate::ledger::Place;
use crate::lifecycle::Storage;

/// With its default thresholds, the kubelet evicts pods when this percentage of the disk with its images is used.
pub(super) const EVICTION: u64 = 85;

/// `measured` is the size of the volume's file system, and `node_disk` that of the kubelet's.
pub(crate) fn place_of(measured: u64, storage: Storage, node_disk: u64) -> Place {
    // A file system is never larger than its device. The margin is for drivers that round up, and do not say so.
    let is_folder = measured > storage.size.saturating_add(storage.size / 10);
    // The measurement leaves out the blocks that are reserved for root, which are usually 5 %.
    let is_size_of_node_disk = (node_disk - node_disk / 10..=node_disk).contains(&measured);
    match (is_folder, is_size_of_node_disk) {
        (true, true) => Place::NodeDisk,
        (true, false) => Place::SharedDisk,
        (false, _) if storage.is_fixed => Place::FixedSize,
        (false, _) => Place::Ordinary,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_folder_in_a_file_system_of_the_kubelets_size_is_on_the_node() {
        for (measured, size, is_fixed, node_disk, expected) in [
            (475, 2, true, 500, Place::NodeDisk),
            (4000, 2, true, 500, Place::SharedDisk),
            (200, 2, false, 500, Place::SharedDisk),
            (475, 2, true, 0, Place::SharedDisk),
            (98, 100, false, 100, Place::Ordinary),
            (98, 100, true, 100, Place::FixedSize),
        ] {
            assert_eq!(place_of(measured << 30, Storage { size: size << 30, is_fixed }, node_disk << 30), expected);
        }
    }
}
