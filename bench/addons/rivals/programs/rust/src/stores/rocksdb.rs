use crate::flags::Flags;
use crate::store::{Kind, Result, Store, Visit, describe_memory};
use rocksdb::{BlockBasedOptions, Cache, DB, DBCompressionType, DBRawIterator, Options};
use rocksdb::{DataBlockIndexType, WaitForCompactOptions, WriteBatch, WriteOptions};
use std::time::Duration;

pub const KIND: Kind = Kind {
    // The name `rocksdb` is taken by the ringbench engine that uses RocksDB through a Node binding.
    name: "rocksdb-native",
    version: env!("VERSION_LIBROCKSDB_SYS"),
    // Unless manual_wal_flush is set, each write goes to the log with write(2).
    commit: "write-ahead log without sync",
    is_lsm: true,
    cache: describe_memory,
    tuning: None,
    open: |flags| Ok(Box::new(Rocks::open(flags, false)?)),
};

/// The settings of `ColumnFamilyOptions::OptimizeForPointLookup` (options/options.cc), with the
/// hash index that the wiki's page "Data Block Hash Index" recommends. They are set one by one,
/// since that function also replaces the cache and the filter.
pub const TUNED_KIND: Kind = Kind {
    name: "rocksdb-tuned",
    tuning: Some("hash index in data blocks, whole-key filter in memtables"),
    open: |flags| Ok(Box::new(Rocks::open(flags, true)?)),
    ..KIND
};

struct Rocks {
    db: DB,
    unsynced: WriteOptions,
    synced: WriteOptions,
}

impl Rocks {
    /// Options that are not set here match db_bench's defaults: two memtables, levelled compaction.
    fn open(flags: &Flags, is_tuned: bool) -> Result<Self> {
        let mut blocks = BlockBasedOptions::default();
        // This kind of cache is RocksDB's default, and include/rocksdb/cache.h recommends it.
        // It holds blocks only, so with blob files an LRU cache holds both blocks and values.
        let cache = match flags.enable_blob_files {
            true => Cache::new_lru_cache(flags.cache_size),
            false => Cache::new_hyper_clock_cache(flags.cache_size, 0),
        };
        blocks.set_block_cache(&cache);
        if flags.bloom_bits >= 1.0 {
            blocks.set_bloom_filter(flags.bloom_bits, false);
        }
        let mut options = Options::default();
        if is_tuned {
            blocks.set_data_block_index_type(DataBlockIndexType::BinaryAndHash);
            blocks.set_data_block_hash_ratio(0.75);
            options.set_memtable_prefix_bloom_ratio(0.02);
            options.set_memtable_whole_key_filtering(true);
        }
        options.create_if_missing(true);
        options.set_block_based_table_factory(&blocks);
        options.set_compression_type(match flags.lz4 {
            true => DBCompressionType::Lz4,
            false => DBCompressionType::None,
        });
        options.set_write_buffer_size(flags.write_buffer_size);
        if let Some(bytes) = flags.max_bytes_for_level_base {
            options.set_max_bytes_for_level_base(bytes);
            // Keep the default ratio of four tables in level 1.
            options.set_target_file_size_base(bytes / 4);
        }
        options.set_enable_blob_files(flags.enable_blob_files);
        options.set_min_blob_size(flags.min_blob_size);
        if flags.enable_blob_files {
            options.set_blob_cache(&cache);
        }
        let mut synced = WriteOptions::default();
        synced.set_sync(true);
        let db = DB::open(&options, &flags.db)?;
        Ok(Self { db, unsynced: WriteOptions::default(), synced })
    }

    fn write_options(&self, sync: bool) -> &WriteOptions {
        if sync { &self.synced } else { &self.unsynced }
    }
}

fn visit_all(
    records: &mut DBRawIterator,
    next: fn(&mut DBRawIterator),
    limit: u64,
    visit: Visit,
) -> Result<u64> {
    let mut count = 0;
    while count < limit {
        let Some((key, value)) = records.item() else { break };
        visit(key, value);
        count += 1;
        if count < limit {
            next(records);
        }
    }
    records.status()?;
    Ok(count)
}

impl Store for Rocks {
    fn put(&mut self, key: &[u8], value: &[u8], sync: bool) -> Result<()> {
        Ok(self.db.put_opt(key, value, self.write_options(sync))?)
    }

    fn put_all(&mut self, keys: &[Vec<u8>], values: &[&[u8]], sync: bool) -> Result<()> {
        let mut batch = WriteBatch::default();
        for (key, value) in keys.iter().zip(values) {
            batch.put(key, value);
        }
        Ok(self.db.write_opt(batch, self.write_options(sync))?)
    }

    fn delete(&mut self, key: &[u8], sync: bool) -> Result<()> {
        Ok(self.db.delete_opt(key, self.write_options(sync))?)
    }

    fn get(&mut self, key: &[u8], visit: Visit) -> Result<bool> {
        let Some(value) = self.db.get_pinned(key)? else { return Ok(false) };
        visit(key, &value);
        Ok(true)
    }

    fn scan(&mut self, first: &[u8], limit: u64, visit: Visit) -> Result<u64> {
        let mut records = self.db.raw_iterator();
        records.seek(first);
        visit_all(&mut records, |records| records.next(), limit, visit)
    }

    fn scan_back(&mut self, limit: u64, visit: Visit) -> Result<u64> {
        let mut records = self.db.raw_iterator();
        records.seek_to_last();
        visit_all(&mut records, |records| records.prev(), limit, visit)
    }

    fn wait_until_idle(&mut self) -> Result<Duration> {
        self.db.wait_for_compact(&WaitForCompactOptions::default())?;
        Ok(Duration::ZERO)
    }

    fn compact(&mut self) -> Result<bool> {
        self.db.compact_range(None::<&[u8]>, None::<&[u8]>);
        Ok(true)
    }
}
