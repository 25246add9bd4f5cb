use crate::flags::Flags;
use crate::store::{Kind, Result, Store, Visit, describe_memory};
use fjall::Guard;
use ringbench_stores::fjall::{FjallOptions, FjallStore};
use std::time::{Duration, Instant};

pub const KIND: Kind = Kind {
    name: "fjall",
    version: env!("VERSION_FJALL"),
    // PersistMode::Buffer flushes the buffer of the journal with write(2).
    commit: "PersistMode::Buffer after each write",
    is_lsm: true,
    cache: describe_memory,
    tuning: None,
    open: |flags| Ok(Box::new(open(flags)?)),
};

fn open(flags: &Flags) -> Result<FjallStore> {
    let options = FjallOptions {
        block_cache_bytes: flags.cache_size as u64,
        memtable_bytes: flags.write_buffer_size as u64,
        // Level 1 holds four tables, the same number that triggers a compaction of level 0.
        table_bytes: flags.max_bytes_for_level_base.map(|bytes| bytes / 4),
        bloom_bits: Some(flags.bloom_bits as f32),
        lz4: Some(flags.lz4),
        ..Default::default()
    };
    Ok(FjallStore::open(&flags.db, &options)?)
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

impl Store for FjallStore {
    fn put(&mut self, key: &[u8], value: &[u8], sync: bool) -> Result<()> {
        Ok(self.write(key, Some(value), sync)?)
    }

    fn put_all(&mut self, keys: &[Vec<u8>], values: &[&[u8]], sync: bool) -> Result<()> {
        let mut batch = self.begin_batch(sync);
        for (key, value) in keys.iter().zip(values) {
            batch.insert(&self.records, key.as_slice(), *value);
        }
        Ok(batch.commit()?)
    }

    fn delete(&mut self, key: &[u8], sync: bool) -> Result<()> {
        Ok(self.write(key, None, sync)?)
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

    fn compact(&mut self) -> Result<bool> {
        self.merge_all()?;
        Ok(true)
    }
}
