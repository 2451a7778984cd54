//! An object in a request, which is parsed when it is first needed, and only if its tree fits into the webhook's memory.

use std::sync::OnceLock;

use serde_json::Value;
use serde_json::value::RawValue;

use super::shape::ShapeError;

/// The most memory that the tree of one object may take. That of a large chart takes less than 1 MiB.
pub const MAX_TREE: usize = 20 << 20;
/// The smallest node of a map, which an object with any member needs.
const BYTES_PER_OBJECT: usize = 640;
/// A key and a value, or an item of a list with its spare room.
const BYTES_PER_VALUE: usize = 128;

#[derive(Debug)]
pub(super) struct LazyObject<'a> {
    pub(super) text: &'a str,
    /// An upper bound for the memory of its tree, in bytes.
    pub(super) tree_size: usize,
    tree: OnceLock<Result<Value, ShapeError>>,
}

impl<'a> LazyObject<'a> {
    pub(super) fn new(json: &'a RawValue) -> Self {
        let text = json.get();
        Self { text, tree_size: text.len() + size_of_nodes(text), tree: OnceLock::new() }
    }

    pub(super) fn tree(&self) -> Result<&Value, ShapeError> {
        self.tree.get_or_init(|| self.parse()).as_ref().map_err(Clone::clone)
    }

    fn parse(&self) -> Result<Value, ShapeError> {
        if self.tree_size > MAX_TREE {
            let needed = self.tree_size.div_ceil(1 << 20);
            return Err(ShapeError::new(format!(
                "its values would take {needed} MiB of memory; at most {} MiB are allowed",
                MAX_TREE >> 20
            )));
        }
        serde_json::from_str(self.text).map_err(|error| ShapeError::new(error.to_string()))
    }
}

/// The memory that the tree of a valid JSON text needs beside its strings. Brackets in a string, as in a script, need none.
fn size_of_nodes(json: &str) -> usize {
    let mut size = 0;
    let mut is_in_string = false;
    let mut bytes = json.bytes();
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => is_in_string = !is_in_string,
            b'\\' => drop(bytes.next()),
            b'{' if !is_in_string => size += BYTES_PER_OBJECT,
            b',' | b'[' if !is_in_string => size += BYTES_PER_VALUE,
            _ => {}
        }
    }
    size
}
