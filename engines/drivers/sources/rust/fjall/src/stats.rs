//! Derives `EngineStats` from the state of the tree, since fjall counts neither the bytes that it
//! writes nor its stalls.
//!
//! The compaction debt consists of full memtables, and of the input of the running or next
//! compaction with the dead blobs. `deadBytes` counts only the dead blobs that compactions have
//! found. A compaction deletes blob files that are all dead, and rewrites the oldest quarter of
//! those that are at least 25 % dead, unless a table outside the compaction refers to them.

use fjall::AbstractTree;
use lsm_tree::compaction::Choice;
use ringbench_stores::fjall::FjallStore;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::{Duration, Instant};

/// After a flush, fjall tries only as many compactions as it has workers (`worker_tick` in its
/// worker_pool.rs), and its queue is private. Due work that has not started after this time waits
/// for further writes, so it no longer counts as debt.
const START_TIMEOUT: Duration = Duration::from_secs(1);

pub struct Monitor {
    dir: PathBuf,
    memtable_bytes: u64,
    /// The ids of the tree's version and memtable, and since when due work has waited in them.
    idle: Mutex<Option<((u64, u64), Instant)>>,
    pub has_compacted: AtomicBool,
}

impl Monitor {
    pub fn new(dir: &Path, memtable_bytes: u64) -> Self {
        Self {
            dir: dir.into(),
            memtable_bytes,
            idle: Mutex::default(),
            has_compacted: false.into(),
        }
    }

    pub fn format_stats(&self, store: &FjallStore) -> String {
        let debt_bytes = self.estimate_debt_bytes(store);
        let version = store.records.tree.current_version();
        let levels = version.iter_levels().map(|level| {
            format!(r#"{{"files":{},"bytes":{}}}"#, level.table_count(), level.size())
        });
        let dead = match store.records.is_kv_separated() {
            true => format!(r#""deadBytes":{},"#, store.records.fragmented_blob_bytes()),
            false => String::new(),
        };
        let measures = match self.has_compacted.load(SeqCst) {
            true => r#""measures":{"hiddenCompact=false":"compacted through a hidden API"},"#,
            false => "",
        };
        // The inputs of a compaction stay until the next memtable is sealed (keyspace/mod.rs).
        let obsolete_bytes = measure_disk_bytes(&self.dir.join("keyspaces"))
            .saturating_sub(store.records.disk_space());
        format!(
            r#"{{"compactionDebtBytes":{debt_bytes},{dead}"levels":[{}],"diskBytes":{},{measures}
                "obsoleteBytes":{obsolete_bytes},"memoryBytes":{{"memtables":{},"cache":{}}}}}"#,
            levels.collect::<Vec<_>>().join(","),
            measure_disk_bytes(&self.dir),
            store.db.write_buffer_size(),
            store.db.cache_size(),
        )
    }

    /// Looks at the stages in the order in which data passes them, so that it misses no work.
    fn estimate_debt_bytes(&self, FjallStore { records, db, .. }: &FjallStore) -> u64 {
        let tree = &records.tree;
        let memtable = tree.active_memtable();
        let full_bytes = if memtable.size() > self.memtable_bytes { memtable.size() } else { 0 };
        let sealed_bytes = tree.sealed_memtable_count() as u64 * self.memtable_bytes;
        let version = tree.current_version();
        // With an empty state, the strategy also chooses tables that are being compacted.
        let strategy = &records.config.compaction_strategy;
        let input_bytes = match strategy.choose(&version, tree.tree_config(), &Default::default()) {
            Choice::Merge(input) | Choice::Move(input) => version
                .iter_tables()
                .filter(|table| input.table_ids.contains(&table.id()))
                .map(|table| table.metadata.file_size)
                .sum(),
            _ => 0,
        };
        // fjall collects dead blobs only within compactions, so they alone make no work due.
        let blob_bytes = if input_bytes > 0 { records.fragmented_blob_bytes() } else { 0 };
        let debt_bytes = full_bytes + sealed_bytes + input_bytes + blob_bytes;
        if sealed_bytes > 0 || db.active_compactions() > 0 {
            return debt_bytes.max(1);
        }
        if debt_bytes == 0 {
            return 0;
        }
        let ids = (version.id(), memtable.id());
        let mut idle = self.idle.lock().unwrap();
        idle.take_if(|(seen, _)| *seen != ids);
        let (_, since) = idle.get_or_insert((ids, Instant::now()));
        if since.elapsed() < START_TIMEOUT { debt_bytes } else { 0 }
    }
}

/// A new journal is a sparse file of 64 MiB, of which only the written part takes space. Files
/// that a compaction removes meanwhile are skipped.
fn measure_disk_bytes(dir: &Path) -> u64 {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let sizes = entries.map(|entry| match entry.metadata() {
        Ok(file) if file.is_dir() => measure_disk_bytes(&entry.path()),
        Ok(file) if entry.path().extension().is_some_and(|end| end == "jnl") => {
            file.len().min(512 * file.blocks())
        }
        Ok(file) => file.len(),
        Err(_) => 0,
    });
    sizes.sum()
}
