//! Tells a volume with its own file system from a folder on a shared disk.

use guardian_ledger::Place;

/// With its default thresholds, the kubelet evicts pods when this percentage of the disk with its images is used.
pub(super) const EVICTION: u64 = 85;

/// What the PVC of a volume says about its storage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Storage {
    /// The bytes that it requests.
    pub request: u64,
    /// The bytes that it has been given. During an expansion, that is less.
    pub capacity: u64,
    /// Whether its StorageClass is known not to allow expansion.
    pub is_fixed: bool,
}

/// `measured` is the size of the volume's file system, and `node_disk` that of the kubelet's.
pub(crate) fn place_of(measured: u64, storage: Storage, node_disk: u64) -> Place {
    // A file system is never larger than its device. The margin is for drivers that round up, and do not say so.
    let size = storage.request.max(storage.capacity);
    let is_larger = measured > size.saturating_add(size / 10);
    // local-path also grants a PVC that is larger than the disk.
    let is_smaller = measured < storage.capacity - storage.capacity / 8;
    // The measurement leaves out the blocks that are reserved for root, which are usually 5 %.
    let is_size_of_node_disk = (node_disk - node_disk / 10..=node_disk).contains(&measured);
    if is_size_of_node_disk && (is_larger || is_smaller) {
        Place::NodeDisk
    } else if is_larger {
        Place::SharedDisk
    } else if storage.is_fixed {
        Place::FixedSize
    } else {
        Place::Ordinary
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_folder_in_a_file_system_of_the_kubelets_size_is_on_the_node() {
        for (measured, size, is_fixed, node_disk, expected) in [
            (475, 2, true, 500, Place::NodeDisk),
            (38, 50, true, 40, Place::NodeDisk),
            (4000, 2, true, 500, Place::SharedDisk),
            (200, 2, false, 500, Place::SharedDisk),
            (475, 2, true, 0, Place::SharedDisk),
            (98, 100, false, 100, Place::Ordinary),
            (98, 100, true, 100, Place::FixedSize),
        ] {
            assert_eq!(
                place_of(measured << 30, Storage { request: size << 30, capacity: size << 30, is_fixed }, node_disk << 30),
                expected
            );
        }
    }
}
