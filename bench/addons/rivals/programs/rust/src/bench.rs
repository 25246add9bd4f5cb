//! The benchmarks, which have the same names and semantics as in db_bench.

use crate::flags::Flags;
use crate::records::{Random, Values, new_key, set_key};
use crate::stats::Stats;
use crate::store::{Kind, Result, Store};
use std::io::ErrorKind;

/// Number of puts per commit in `fillbatch`.
const BATCH: u64 = 1000;
/// `fillsync` divides the number of keys and operations by this factor.
const SYNC_DIVISOR: u64 = 1000;

pub fn run(kind: &Kind, flags: &Flags) -> Result<()> {
    print_settings(kind, flags);
    if !flags.use_existing_db {
        remove_db(flags)?;
    }
    let mut store = (kind.open)(flags)?;
    let mut bench = Bench {
        flags,
        values: Values::new(flags.seed, flags.compression_ratio, flags.value_size),
        random: Random(flags.seed),
        copy: vec![0; flags.value_size],
    };
    for name in &flags.benchmarks {
        // This line marks the end of the previous benchmark, which includes any compaction wait.
        if name != "waitforcompaction" {
            println!("DB path: [{}]", flags.db.display());
        }
        if name.starts_with("fill") {
            drop(store);
            remove_db(flags)?;
            store = (kind.open)(flags)?;
        }
        if !bench.run(name, store.as_mut())? {
            let advice = "remove it from --benchmarks";
            return Err(format!("{} has no benchmark {name}: {advice}", kind.name).into());
        }
    }
    Ok(())
}

/// Prints one "name: value" line per setting, followed by a line of dashes.
fn print_settings(kind: &Kind, flags: &Flags) {
    let packed = (flags.value_size as f64 * flags.compression_ratio) as usize;
    println!("{}: version {}", kind.name, kind.version);
    println!("Keys: {} bytes each", flags.key_size);
    println!("Values: {} bytes each ({packed} bytes after compression)", flags.value_size);
    println!("Entries: {}", flags.num);
    println!("Cache: {}", (kind.cache)(flags));
    println!("Compression: {}", if kind.is_lsm && flags.lz4 { "lz4" } else { "none" });
    if kind.is_lsm {
        println!("Filter bits per key: {}", flags.bloom_bits);
    }
    if flags.enable_blob_files {
        println!("Blob files: values of {} bytes and more", flags.min_blob_size);
    }
    if let Some(tuning) = kind.tuning {
        println!("Tuning: {tuning}");
    }
    println!("Commit: {}", if flags.sync { "each write is synced" } else { kind.commit });
    println!("------------------------------------------------");
}

fn remove_db(flags: &Flags) -> Result<()> {
    match std::fs::remove_dir_all(&flags.db) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error.into()),
        _ => Ok(()),
    }
}

#[derive(Clone, Copy)]
enum Order {
    Ascending,
    /// With repetition, so that about 63 % of the keys are written.
    Random,
    /// Each key once.
    Scattered,
}

struct Bench<'a> {
    flags: &'a Flags,
    values: Values,
    /// One stream for all benchmarks, so that reads do not repeat the order of the writes.
    random: Random,
    /// Reads copy each value into this buffer.
    copy: Vec<u8>,
}

impl Bench<'_> {
    /// Runs one benchmark. Returns false if the name is unknown.
    fn run(&mut self, name: &str, store: &mut dyn Store) -> Result<bool> {
        let Flags { num, sync, .. } = *self.flags;
        let writes = self.flags.writes.unwrap_or(num);
        match name {
            "fillseq" => self.put(name, store, Order::Ascending, num, writes, sync)?,
            "fillrandom" | "overwrite" => {
                self.put(name, store, Order::Random, num, writes, sync)?;
            }
            "filluniquerandom" => self.put(name, store, Order::Scattered, num, num, sync)?,
            "fillsync" => {
                let keys = (num / SYNC_DIVISOR).max(1);
                let count = self.flags.writes.unwrap_or(keys);
                self.put(name, store, Order::Random, keys, count, true)?;
            }
            "fillbatch" => self.put_batches(name, store, writes)?,
            "deleterandom" => self.delete(name, store)?,
            "readrandom" => self.get(name, store, 0)?,
            "readmissing" => self.get(name, store, 1)?,
            "readseq" | "readreverse" => self.scan(name, store)?,
            "seekrandom" => self.seek(name, store)?,
            "compact" => {
                let mut stats = self.begin();
                if store.compact()? {
                    stats.finish_ops(1);
                    stats.print(name, "op", None);
                } else {
                    println!("{name:<12} : skipped (it is a B-tree, and has no compaction)");
                }
            }
            "waitforcompaction" => {
                let mut stats = Stats::begin(false, 0);
                let idle = store.wait_until_idle()?;
                stats.finish_ops(1);
                stats.exclude_time(idle);
                stats.print(name, "op", None);
            }
            // db_bench prints RocksDB's internal statistics here; there is no equivalent.
            "stats" => {}
            _ => return Ok(false),
        }
        Ok(true)
    }

    fn begin(&self) -> Stats {
        Stats::begin(self.flags.histogram, self.flags.stats_interval_seconds)
    }

    /// Begins a benchmark that `--ops_per_sec` applies to.
    fn begin_paced(&self) -> Stats {
        let Flags { ops_per_sec, stats_interval_seconds, .. } = *self.flags;
        if ops_per_sec == 0.0 {
            return self.begin();
        }
        Stats::begin_paced(ops_per_sec, stats_interval_seconds)
    }

    fn put(
        &mut self,
        name: &str,
        store: &mut dyn Store,
        order: Order,
        keys: u64,
        count: u64,
        sync: bool,
    ) -> Result<()> {
        let mut key = new_key(self.flags.key_size);
        let step = scattering_step(keys);
        let is_steady = name == "overwrite";
        let mut stats = self.begin_paced();
        for i in 0.. {
            let is_done = if is_steady { stats.is_done(count, self.flags) } else { i == count };
            if is_done {
                break;
            }
            let number = match order {
                Order::Ascending => i % keys,
                Order::Random => self.random.below(keys),
                Order::Scattered => (u128::from(i) * u128::from(step) % u128::from(keys)) as u64,
            };
            set_key(&mut key, number);
            let value = self.values.next();
            stats.wait_until_due();
            store.put(&key, value, sync)?;
            stats.bytes += (key.len() + value.len()) as u64;
            stats.finish_ops(1);
        }
        stats.print(name, "write", None);
        Ok(())
    }

    fn put_batches(&mut self, name: &str, store: &mut dyn Store, count: u64) -> Result<()> {
        let mut keys = vec![new_key(self.flags.key_size); BATCH as usize];
        let mut stats = self.begin();
        for first in (0..count).step_by(BATCH as usize) {
            let size = BATCH.min(count - first);
            keys.truncate(size as usize);
            for (key, number) in keys.iter_mut().zip(first..) {
                set_key(key, number % self.flags.num);
            }
            let values = self.values.next_many(keys.len());
            store.put_all(&keys, &values, self.flags.sync)?;
            stats.bytes += size * (self.flags.key_size + self.flags.value_size) as u64;
            stats.finish_ops(size);
        }
        stats.print(name, "write", None);
        Ok(())
    }

    fn delete(&mut self, name: &str, store: &mut dyn Store) -> Result<()> {
        let mut key = new_key(self.flags.key_size);
        let mut stats = self.begin_paced();
        for _ in 0..self.flags.deletes.unwrap_or(self.flags.num) {
            set_key(&mut key, self.random.below(self.flags.num));
            stats.wait_until_due();
            store.delete(&key, self.flags.sync)?;
            stats.finish_ops(1);
        }
        stats.print(name, "delete", None);
        Ok(())
    }

    /// Reads random keys that are `extra` bytes longer than the stored keys.
    fn get(&mut self, name: &str, store: &mut dyn Store, extra: usize) -> Result<()> {
        let mut key = new_key(self.flags.key_size + extra);
        let mut hits = 0;
        let mut stats = self.begin_paced();
        while !stats.is_done(self.reads(), self.flags) {
            set_key(&mut key, self.random.below(self.flags.num));
            stats.wait_until_due();
            let (copy, bytes) = (&mut self.copy, &mut stats.bytes);
            hits += u64::from(store.get(&key, &mut |key, value| {
                *bytes += copy_value(copy, key, value);
            })?);
            stats.finish_ops(1);
        }
        stats.print(name, "read", Some(hits));
        Ok(())
    }

    /// Iterates over the records with one cursor. Each record counts as an operation.
    fn scan(&mut self, name: &str, store: &mut dyn Store) -> Result<()> {
        let reads = self.reads();
        let mut first = new_key(self.flags.key_size);
        set_key(&mut first, 0);
        let mut stats = self.begin();
        let copy = &mut self.copy;
        let visit = &mut |key: &[u8], value: &[u8]| {
            stats.bytes += copy_value(copy, key, value);
            stats.finish_ops(1);
        };
        if name == "readreverse" {
            store.scan_back(reads, visit)?;
        } else {
            store.scan(&first, reads, visit)?;
        }
        stats.print(name, "read", None);
        Ok(())
    }

    fn seek(&mut self, name: &str, store: &mut dyn Store) -> Result<()> {
        let mut key = new_key(self.flags.key_size);
        let mut hits = 0;
        let mut stats = self.begin_paced();
        while !stats.is_done(self.reads(), self.flags) {
            set_key(&mut key, self.random.below(self.flags.num));
            stats.wait_until_due();
            let (copy, bytes) = (&mut self.copy, &mut stats.bytes);
            let mut is_hit = false;
            // Without `--seek_nexts`, db_bench reads only the key that the seek found.
            store.scan(&key, self.flags.seek_nexts.max(1), &mut |found, value| {
                is_hit |= found == key;
                *bytes += copy_value(copy, found, value);
            })?;
            hits += u64::from(is_hit);
            stats.finish_ops(1);
        }
        stats.print(name, "seek", Some(hits));
        Ok(())
    }

    fn reads(&self) -> u64 {
        self.flags.reads.unwrap_or(self.flags.num)
    }
}

/// Copies a value into the caller's buffer, and returns the record's size in bytes.
fn copy_value(copy: &mut Vec<u8>, key: &[u8], value: &[u8]) -> u64 {
    copy.clear();
    copy.extend_from_slice(value);
    (key.len() + value.len()) as u64
}

/// Returns a stride that visits each number below `keys` once, each far from the previous one.
fn scattering_step(keys: u64) -> u64 {
    let is_coprime = |step: &u64| {
        let (mut a, mut b) = (*step, keys);
        while b > 0 {
            (a, b) = (b, a % b);
        }
        a == 1
    };
    let golden = (keys as f64 * 0.618) as u64;
    (golden.max(1)..).find(is_coprime).unwrap()
}
