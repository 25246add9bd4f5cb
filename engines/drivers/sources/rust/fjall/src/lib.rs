//! The driver `fjall`. docs/reference/drivers.md describes its settings and guarantees.
//!
//! It does not declare `verifiesReads`, because the sequence number of a batch has no checksum, and
//! damage to it can bring back old values. After the loss of a journal, scans miss records that
//! `get` finds. A damaged count in a table's list of sections can abort the process, because fjall
//! allocates that many entries before it verifies the list.

#[cfg(not(feature = "public-api"))]
mod export;
#[cfg(not(feature = "public-api"))]
mod stats;

use fjall::{LsmError, PersistMode, Readable, Snapshot};
use ringbench_driver::{Attach, Chunk, Engine, Error, Options, Range, Result, Write};
use ringbench_stores::fjall::{FjallOptions, FjallStore};
use std::ops::Bound::{Excluded, Included};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

ringbench_driver::export_driver!(Fjall, include_str!("description.json"));

const KEY_BYTES_MAX: usize = u16::MAX as usize;

struct Fjall(Arc<Shared>);

struct Shared {
    store: FjallStore,
    #[cfg(not(feature = "public-api"))]
    monitor: stats::Monitor,
    #[cfg(not(feature = "public-api"))]
    code: String,
    committing_batches: AtomicUsize,
}

impl Engine for Fjall {
    type Cursor = (fjall::Iter, Range);
    type Snapshot = Snapshot;

    fn open(options: &Options) -> Result<Self> {
        // The documentation of `max_memtable_size` recommends 8 to 64 MiB, as memory allows.
        let memtable_bytes = match options.read_setting("memtableBytes")? {
            0 => (options.cache_bytes / 4).clamp(64 << 10, 64 << 20),
            bytes => bytes,
        };
        let compression: String = options.read_setting("compression")?;
        let tuning = FjallOptions {
            // One memtable is filled while another is flushed.
            block_cache_bytes: options.cache_bytes.saturating_sub(2 * memtable_bytes),
            memtable_bytes,
            table_bytes: Some(options.read_setting("tableBytes")?),
            bloom_bits: Some(options.read_setting::<f32>("bloomBits")?).filter(|&bits| bits >= 0.0),
            lz4: (compression != "default").then(|| compression == "lz4"),
            has_plain_journal: !options.read_setting::<bool>("journalCompression")?,
            block_bytes: Some(options.read_setting("blockBytes")?),
            large_value_bytes: Some(options.read_setting("largeValueBytes")?).filter(|&n| n > 0),
            hash_ratio: options.read_setting::<f32>("hashIndexPercent")? / 100.0,
            expects_hits: options.read_setting("expectHits")?,
        };
        let store = FjallStore::open(options.dir, &tuning).map_err(convert_error)?;
        Ok(Self(Arc::new(Shared {
            #[cfg(not(feature = "public-api"))]
            monitor: stats::Monitor::new(options.dir, memtable_bytes),
            #[cfg(not(feature = "public-api"))]
            code: export::format_code(&store, &tuning, options.synced),
            store,
            committing_batches: AtomicUsize::new(0),
        })))
    }

    fn get(
        &mut self,
        key: &[u8],
        snapshot: Option<&Snapshot>,
        found: impl FnOnce(&[u8]),
    ) -> Result<()> {
        let FjallStore { records, db, .. } = &self.0.store;
        let mut value = match snapshot {
            Some(snapshot) => snapshot.get(records, key),
            None => records.get(key),
        };
        // A plain get can see a part of the batch that another thread is committing.
        if snapshot.is_none() && self.0.committing_batches.load(SeqCst) > 0 {
            value = db.snapshot().get(records, key);
        }
        if let Some(value) = value.map_err(convert_error)? {
            found(&value);
        }
        Ok(())
    }

    fn put(&mut self, (key, value): Write, sync: bool) -> Result<()> {
        self.0.store.write(key, value, sync).map_err(convert_error)
    }

    fn batch<'a>(&mut self, writes: impl Iterator<Item = Write<'a>>, sync: bool) -> Result<()> {
        let Shared { store, committing_batches, .. } = &*self.0;
        let mut batch = store.begin_batch(sync);
        for (key, value) in writes {
            match value {
                Some(value) => batch.insert(&store.records, key, value),
                None => batch.remove(&store.records, key),
            }
        }
        committing_batches.fetch_add(1, SeqCst);
        let result = batch.commit();
        committing_batches.fetch_sub(1, SeqCst);
        result.map_err(convert_error)
    }

    fn seek(&mut self, range: Range, snapshot: Option<&Snapshot>) -> Result<Self::Cursor> {
        let FjallStore { records, db, .. } = &self.0.store;
        // fjall panics on a bound that is longer than a key. No key lies between such a bound and
        // its longest prefix that is a key.
        let (lower, upper) = range.bounds();
        let lower = match lower {
            Included(key) if key.len() > KEY_BYTES_MAX => Excluded(&key[..KEY_BYTES_MAX]),
            bound => bound,
        };
        let upper = match upper {
            Excluded(key) if key.len() > KEY_BYTES_MAX => Included(&key[..KEY_BYTES_MAX]),
            bound => bound,
        };
        let iterator = match snapshot {
            Some(snapshot) => snapshot.range::<&[u8], _>(records, (lower, upper)),
            // `Keyspace::range` would see later writes.
            None => db.snapshot().range::<&[u8], _>(records, (lower, upper)),
        };
        Ok((iterator, range))
    }

    fn fill(&mut self, (iterator, range): &mut Self::Cursor, chunk: &mut Chunk) -> Result<()> {
        while !chunk.is_full()
            && let Some(record) = range.take_next(iterator)
        {
            // Only `into_inner` reads a value from its blob file (blob_tree/mod.rs in lsm-tree).
            if chunk.is_keys_only() {
                chunk.append(&record.key().map_err(convert_error)?, &[])?;
            } else {
                let (key, value) = record.into_inner().map_err(convert_error)?;
                chunk.append(&key, &value)?;
            }
        }
        Ok(())
    }

    fn sync(&mut self) -> Result<()> {
        self.0.store.db.persist(PersistMode::SyncData).map_err(convert_error)
    }

    #[cfg(feature = "public-api")]
    fn stats(&mut self) -> Result<String> {
        Ok(r#"{"hidesDebt":true}"#.into())
    }

    #[cfg(not(feature = "public-api"))]
    fn stats(&mut self) -> Result<String> {
        Ok(self.0.monitor.format_stats(&self.0.store))
    }

    #[cfg(not(feature = "public-api"))]
    fn export(&mut self) -> Result<String> {
        Ok(self.0.code.clone())
    }

    fn snapshot(&mut self) -> Result<Snapshot> {
        Ok(self.0.store.db.snapshot())
    }

    #[cfg(not(feature = "public-api"))]
    fn compact(&mut self) -> Result<()> {
        // `major_compact` and `rotate_memtable` are `#[doc(hidden)]` (keyspace/mod.rs). With
        // `hiddenCompact=false`, the adapter therefore does not call this.
        self.0.store.merge_all().map_err(convert_error)?;
        self.0.monitor.has_compacted.store(true, SeqCst);
        Ok(())
    }

    fn share(&self) -> Option<Attach<Self>> {
        let shared = self.0.clone();
        Some(Box::new(move || Self(shared.clone())))
    }
}

#[cold]
fn convert_error(error: fjall::Error) -> Error {
    use fjall::Error::{Io, KeyspaceDeleted, Locked, Poisoned, Storage};
    match error {
        Io(error) | Storage(LsmError::Io(error)) => error.into(),
        Poisoned => Error::Other(
            "fjall refuses writes, because an earlier write, flush or compaction failed; \
             check the disk, and open the store again"
                .into(),
        ),
        KeyspaceDeleted | Locked => error.into(),
        // The remaining errors say that a file cannot be decoded.
        _ => Error::Corruption(error.to_string()),
    }
}
