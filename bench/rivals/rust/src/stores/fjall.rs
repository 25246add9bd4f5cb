use crate::flags::Flags;
use crate::store::{Kind, Result, Store, Visit, describe_memory};
use fjall::compaction::Leveled;
use fjall::config::{BloomConstructionPolicy, CompressionPolicy, FilterPolicy, FilterPolicyEntry};
use fjall::{CompressionType, Database, Guard, Keyspace, KeyspaceCreateOptions, PersistMode};
use std::sync::Arc;
use std::time::{Duration, Instant};

pub const KIND: Kind = Kind {
    name: "fjall",
    version: env!("VERSION_FJALL"),
    // PersistMode::Buffer flushes the buffer of the journal with write(2).
    commit: "PersistMode::Buffer after each write",
    is_lsm: true,
    cache: describe_memory,
    tuning: None,
    open: |flags| Ok(Box::new(Fjall::open(flags)?)),
};

struct Fjall {
    db: Database,
    records: Keyspace,
}

impl Fjall {
    fn open(flags: &Flags) -> Result<Self> {
        let db = Database::builder(&flags.db).cache_size(flags.cache_size as u64).open()?;
        let records = db.keyspace("records", || options(flags))?;
        Ok(Self { db, records })
    }

    fn finish_write(&self, sync: bool) -> Result<()> {
        // fjall hands a single write to the kernel automatically, so only a sync needs a call.
        if sync {
            self.db.persist(PersistMode::SyncData)?;
        }
        Ok(())
    }
}

fn options(flags: &Flags) -> KeyspaceCreateOptions {
    let compression = if flags.lz4 { CompressionType::Lz4 } else { CompressionType::None };
    let bits = BloomConstructionPolicy::BitsPerKey(flags.bloom_bits as f32);
    let filter = match flags.bloom_bits >= 1.0 {
        true => FilterPolicyEntry::Bloom(bits),
        false => FilterPolicyEntry::None,
    };
    let mut leveled = Leveled::default();
    if let Some(bytes) = flags.max_bytes_for_level_base {
        // Level 1 holds four tables, the same number that triggers a compaction of level 0.
        leveled = leveled.with_table_target_size(bytes / 4);
    }
    KeyspaceCreateOptions::default()
        .max_memtable_size(flags.write_buffer_size as u64)
        .compaction_strategy(Arc::new(leveled))
        .data_block_compression_policy(CompressionPolicy::all(compression))
        .filter_policy(FilterPolicy::all(filter))
}

fn visit_all(records: impl Iterator<Item = Guard>, limit: u64, visit: Visit) -> Result<u64> {
    let mut count = 0;
    for record in records.take(limit as usize) {
        let (key, value) = record.into_inner()?;
        visit(&key, &value);
        count += 1;
    }
    Ok(count)
}

impl Store for Fjall {
    fn put(&mut self, key: &[u8], value: &[u8], sync: bool) -> Result<()> {
        self.records.insert(key, value)?;
        self.finish_write(sync)
    }

    fn put_all(&mut self, keys: &[Vec<u8>], values: &[&[u8]], sync: bool) -> Result<()> {
        let mode = if sync { PersistMode::SyncData } else { PersistMode::Buffer };
        let mut batch = self.db.batch().durability(Some(mode));
        for (key, value) in keys.iter().zip(values) {
            batch.insert(&self.records, key.as_slice(), *value);
        }
        Ok(batch.commit()?)
    }

    fn delete(&mut self, key: &[u8], sync: bool) -> Result<()> {
        self.records.remove(key)?;
        self.finish_write(sync)
    }

    fn get(&mut self, key: &[u8], visit: Visit) -> Result<bool> {
        let Some(value) = self.records.get(key)? else { return Ok(false) };
        visit(key, &value);
        Ok(true)
    }

    fn scan(&mut self, first: &[u8], limit: u64, visit: Visit) -> Result<u64> {
        visit_all(self.records.range(first..), limit, visit)
    }

    fn scan_back(&mut self, limit: u64, visit: Visit) -> Result<u64> {
        visit_all(self.records.iter().rev(), limit, visit)
    }

    /// fjall cannot wait for its background work, and one flush or compaction may trigger another,
    /// so this polls until the store has been idle for 200 ms.
    fn wait_until_idle(&mut self) -> Result<Duration> {
        let mut last_busy = Instant::now();
        while last_busy.elapsed() < Duration::from_millis(200) {
            std::thread::sleep(Duration::from_millis(20));
            if self.db.outstanding_flushes() + self.db.active_compactions() > 0 {
                last_busy = Instant::now();
            }
        }
        Ok(last_busy.elapsed())
    }

    /// `major_compact` merges tables only, so the memtable is flushed first.
    fn compact(&mut self) -> Result<bool> {
        self.records.rotate_memtable_and_wait()?;
        self.records.major_compact()?;
        Ok(true)
    }
}
