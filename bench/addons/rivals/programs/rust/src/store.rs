//! The interface that the benchmarks use to drive a store.
//!
//! A write has been handed to the kernel when it returns, so that it survives a crash of the
//! process; with `sync` it has also reached the device. Reads pass borrowed bytes to a callback,
//! which copies them.

use crate::flags::Flags;
use crate::stores::{fjall, lmdb, redb};
use std::time::Duration;

pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// Receives the key and the value of a record.
pub type Visit<'a> = &'a mut dyn FnMut(&[u8], &[u8]);

pub trait Store {
    fn put(&mut self, key: &[u8], value: &[u8], sync: bool) -> Result<()>;
    /// Writes all records in a single commit.
    fn put_all(&mut self, keys: &[Vec<u8>], values: &[&[u8]], sync: bool) -> Result<()>;
    fn delete(&mut self, key: &[u8], sync: bool) -> Result<()>;
    /// Returns whether the key exists.
    fn get(&mut self, key: &[u8], visit: Visit) -> Result<bool>;
    /// Visits up to `limit` records in ascending order, starting at `first`. Returns the count.
    fn scan(&mut self, first: &[u8], limit: u64, visit: Visit) -> Result<u64>;
    /// Like `scan`, but in descending order, starting at the last record.
    fn scan_back(&mut self, limit: u64, visit: Visit) -> Result<u64>;
    /// Waits until background flushes and compactions have finished. Returns how long the store
    /// has already been idle, since some stores must be polled for a while to detect that.
    fn wait_until_idle(&mut self) -> Result<Duration>;
    /// Merges all records into one sorted run. Returns false for a B-tree, which has no compaction.
    fn compact(&mut self) -> Result<bool> {
        Ok(false)
    }
}

/// Describes a store: its name, how to open it, and the settings printed with its results.
pub struct Kind {
    pub name: &'static str,
    pub version: &'static str,
    /// How a write is handed to the kernel before it returns.
    pub commit: &'static str,
    /// LSM trees compress their blocks and have filters; the others do neither.
    pub is_lsm: bool,
    pub cache: fn(&Flags) -> String,
    /// The settings that differ from the store's defaults, besides those of the flags.
    pub tuning: Option<&'static str>,
    pub open: fn(&Flags) -> Result<Box<dyn Store>>,
}

/// Describes the sizes of an LSM tree's cache and memtables.
pub fn describe_memory(flags: &Flags) -> String {
    format!("{} bytes, and memtables of {}", flags.cache_size, flags.write_buffer_size)
}

pub const KINDS: &[Kind] = &[
    fjall::KIND,
    redb::KIND,
    lmdb::KIND,
    #[cfg(feature = "rocksdb")]
    crate::stores::rocksdb::KIND,
    #[cfg(feature = "rocksdb")]
    crate::stores::rocksdb::TUNED_KIND,
];
