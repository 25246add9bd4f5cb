//! A database of fjall with one keyspace.

use fjall::compaction::Leveled;
use fjall::config::{BloomConstructionPolicy, CompressionPolicy, FilterPolicy, FilterPolicyEntry};
use fjall::{CompressionType, Database, Keyspace, KeyspaceCreateOptions, OwnedWriteBatch};
use fjall::{PersistMode, Result};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// fjall stores all of these but the size of the cache when it creates the keyspace.
pub struct FjallOptions {
    pub block_cache_bytes: u64,
    pub memtable_bytes: u64,
    /// For this and the next fields, `None` uses fjall's default.
    pub table_bytes: Option<u64>,
    /// Bits per key on every level. A value below 1 disables the filters.
    pub bloom_bits: Option<f32>,
    /// Whether every level is compressed, or none.
    pub lz4: Option<bool>,
}

pub struct FjallStore {
    pub records: Keyspace,
    pub db: Database,
}

impl FjallStore {
    pub fn open(dir: &Path, options: &FjallOptions) -> Result<Self> {
        let db = Database::builder(dir).cache_size(options.block_cache_bytes).open()?;
        let records = db.keyspace("records", || create_keyspace_options(options))?;
        Ok(Self { records, db })
    }

    /// Deletes the key if there is no value.
    pub fn write(&self, key: &[u8], value: Option<&[u8]>, sync: bool) -> Result<()> {
        match value {
            Some(value) => self.records.insert(key, value)?,
            None => self.records.remove(key)?,
        }
        // fjall hands a single write to the kernel automatically, so only a sync needs a call.
        if sync { self.db.persist(PersistMode::SyncData) } else { Ok(()) }
    }

    pub fn begin_batch(&self, sync: bool) -> OwnedWriteBatch {
        let mode = if sync { PersistMode::SyncData } else { PersistMode::Buffer };
        self.db.batch().durability(Some(mode))
    }

    /// `major_compact` merges tables only, so the memtable is flushed first.
    pub fn merge_all(&self) -> Result<()> {
        self.records.rotate_memtable()?;
        while self.records.sealed_memtable_count() > 0 {
            // This fails once a flush has failed, when `rotate_memtable_and_wait` would hang.
            self.db.persist(PersistMode::Buffer)?;
            std::thread::sleep(Duration::from_millis(10));
        }
        self.records.major_compact()
    }
}

/// fjall's defaults differ by level (src/keyspace/options.rs): level 0 has a stronger filter, and
/// LZ4 begins at level 2.
fn create_keyspace_options(options: &FjallOptions) -> KeyspaceCreateOptions {
    let mut leveled = Leveled::default();
    if let Some(bytes) = options.table_bytes {
        leveled = leveled.with_table_target_size(bytes);
    }
    let mut keyspace = KeyspaceCreateOptions::default()
        .max_memtable_size(options.memtable_bytes)
        .compaction_strategy(Arc::new(leveled));
    if let Some(lz4) = options.lz4 {
        let compression = if lz4 { CompressionType::Lz4 } else { CompressionType::None };
        keyspace = keyspace.data_block_compression_policy(CompressionPolicy::all(compression));
    }
    if let Some(bits) = options.bloom_bits {
        keyspace = keyspace.filter_policy(FilterPolicy::all(match bits >= 1.0 {
            true => FilterPolicyEntry::Bloom(BloomConstructionPolicy::BitsPerKey(bits)),
            false => FilterPolicyEntry::None,
        }));
    }
    keyspace
}
