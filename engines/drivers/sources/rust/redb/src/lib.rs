//! The driver `redb`. docs/reference/drivers.md describes its settings and guarantees.
//!
//! Every session writes, and `begin_write` queues them for redb's single writer.
//!
//! Invariants:
//!  I1. Each get, cursor and snapshot has a read transaction of its own. So a read sees every
//!      earlier commit, and an idle session keeps no old pages from being reused.
//!  I2. Once the file could not be written, it no longer changes, and `frozen` serves all reads.

mod export;
mod frozen;
mod lease;
mod releases;

use lease::{Lease, Lender};
use redb::{CompactionError, ReadableTable, ReadableTableMetadata};
use releases::CompactionMode;
use ringbench_driver::{Attach, Chunk, Engine, Error, Options, Range, Result, Write};
use ringbench_stores::redb::{FILE_NAME, Records, RedbFile, RedbStore};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};

ringbench_driver::export_driver!(Redb, include_str!("description.json"));

struct Redb {
    shared: Arc<Shared>,
    lease: Lease<RedbStore>,
}

struct Shared {
    /// Only a compaction needs exclusive access.
    store: Lender<RedbStore>,
    file: Arc<RedbFile>,
    is_scratch: bool,
    /// Whether every commit is synced, because it could otherwise destroy what an earlier sync has
    /// saved. The caller knows only of the syncs of its own session. The write transaction is the
    /// lock of this field.
    is_guarded: AtomicBool,
    compaction: CompactionMode,
    code: String,
    path: PathBuf,
    cache_bytes: usize,
    /// Whether a commit has failed to use the file, after which redb refuses all others (I2).
    has_failed: AtomicBool,
    frozen: OnceLock<std::result::Result<RedbStore, String>>,
}

impl Shared {
    #[cold]
    fn begin_frozen_read(&self) -> Result<Records> {
        let open = || match frozen::open(&self.path, self.cache_bytes) {
            Ok(db) => Ok(RedbStore { db, file: self.file.clone(), quick_repair: false }),
            Err(error) => Err(format!("cannot read the store after a failed write: {error}")),
        };
        match self.frozen.get_or_init(open) {
            Ok(store) => store.begin_read().map_err(convert_error),
            Err(message) => Err(Error::Other(message.clone())),
        }
    }

    fn begin_read(&self, store: &RedbStore) -> Result<Records> {
        if self.has_failed.load(Relaxed) {
            return self.begin_frozen_read();
        }
        store.begin_read().map_err(convert_error)
    }

    /// Only `PreviousIo` shows that redb has stopped, so it is asked for another transaction.
    #[cold]
    fn convert_write_error(&self, store: &RedbStore, error: redb::Error) -> Error {
        let next = store.db.begin_write().map(drop).map_err(redb::Error::from);
        if matches!(next, Err(redb::Error::PreviousIo)) {
            self.has_failed.store(true, Relaxed);
        }
        convert_error(error)
    }
}

impl Redb {
    fn new(shared: Arc<Shared>) -> Self {
        Self { shared, lease: Lease::new() }
    }

    fn use_store<T>(&self, work: impl FnOnce(&RedbStore) -> T) -> T {
        self.shared.store.lend(&self.lease, work)
    }

    fn begin_read(&self) -> Result<Records> {
        self.use_store(|store| self.shared.begin_read(store))
    }
}

impl Drop for Shared {
    /// redb commits once more when it closes, which must not put the file at risk.
    fn drop(&mut self) {
        self.file.is_syncing.store(true, Relaxed);
    }
}

impl Engine for Redb {
    /// It seeks again for each chunk, since `range_owned` would count references for each record.
    type Cursor = (Arc<Records>, Range);
    type Snapshot = Arc<Records>;

    fn open(options: &Options) -> Result<Self> {
        let compaction = releases::read_compaction_mode(options)?;
        let store = RedbStore::open(options.dir, options.cache_bytes as usize, true);
        let quick_repair = options.read_setting("quickRepair")?;
        let store = RedbStore { quick_repair, ..store.map_err(convert_error)? };
        Ok(Self::new(Arc::new(Shared {
            file: store.file.clone(),
            store: Lender::new(store),
            is_scratch: options.scratch,
            is_guarded: AtomicBool::new(false),
            compaction,
            code: export::format_code(options, compaction, quick_repair),
            path: options.dir.join(FILE_NAME),
            cache_bytes: options.cache_bytes as usize,
            has_failed: AtomicBool::new(false),
            frozen: OnceLock::new(),
        })))
    }

    fn get(
        &mut self,
        key: &[u8],
        snapshot: Option<&Self::Snapshot>,
        found: impl FnOnce(&[u8]),
    ) -> Result<()> {
        let get = |records: &Records| {
            if let Some(value) = records.get(key).map_err(convert_error)? {
                found(value.value());
            }
            Ok(())
        };
        match snapshot {
            Some(records) => get(records),
            // The lease lasts for the whole get, since a transaction would cancel a compaction.
            None => self.use_store(|store| get(&self.shared.begin_read(store)?)),
        }
    }

    fn batch<'a>(&mut self, writes: impl Iterator<Item = Write<'a>>, sync: bool) -> Result<()> {
        let Shared { file, is_scratch, is_guarded, .. } = &*self.shared;
        let write = |store: &RedbStore| {
            let result = store.write(sync, |records| {
                if is_guarded.load(Relaxed) {
                    file.is_syncing.store(true, Relaxed);
                } else if sync && !is_scratch {
                    is_guarded.store(true, Relaxed);
                }
                for (key, value) in writes {
                    match value {
                        Some(value) => records.insert(key, value)?,
                        None => records.remove(key)?,
                    };
                }
                Ok(())
            });
            result.map_err(|error| self.shared.convert_write_error(store, error))
        };
        self.use_store(write)
    }

    fn seek(&mut self, range: Range, snapshot: Option<&Self::Snapshot>) -> Result<Self::Cursor> {
        Ok((snapshot.cloned().map_or_else(|| self.snapshot(), Ok)?, range))
    }

    fn fill(&mut self, (records, range): &mut Self::Cursor, chunk: &mut Chunk) -> Result<()> {
        #[cfg(not(feature = "redb-4"))]
        let mut iterator = records.range(range.bounds()).map_err(convert_error)?;
        #[cfg(feature = "redb-4")]
        let mut iterator = records.range::<&[u8]>(range.bounds()).map_err(convert_error)?;
        while !chunk.is_full()
            && let Some(record) = range.take_next(&mut iterator)
        {
            let (key, value) = record.map_err(convert_error)?;
            chunk.append(key.value(), value.value())?;
        }
        range.advance(chunk);
        Ok(())
    }

    fn sync(&mut self) -> Result<()> {
        if !self.shared.is_scratch {
            // This waits for a commit without a sync that another session may have begun.
            let guard = |store: &RedbStore| {
                let transaction = store.db.begin_write().map_err(convert_error)?;
                self.shared.is_guarded.store(true, Relaxed);
                transaction.abort().map_err(convert_error)
            };
            self.use_store(guard)?;
        }
        self.shared.file.sync().map_err(releases::convert_sync_error)
    }

    fn stats(&mut self) -> Result<String> {
        // The counters remain available after a failure.
        let keys = self.begin_read().and_then(|records| records.len().map_err(convert_error));
        let keys = keys.map_or(String::new(), |keys| format!(r#""keys":{keys},"#));
        let file = &self.shared.file;
        let (bytes, syncs) = (file.bytes_written.load(Relaxed), file.syncs.load(Relaxed));
        Ok(format!(r#"{{{keys}"bytesWritten":{{"pages":{bytes}}},"syncs":{syncs}}}"#))
    }

    fn export(&mut self) -> Result<String> {
        Ok(self.shared.code.clone())
    }

    fn snapshot(&mut self) -> Result<Self::Snapshot> {
        self.begin_read().map(Arc::new)
    }

    fn compact(&mut self) -> Result<()> {
        let result = self.shared.store.recall(|store| {
            store.file.is_syncing.store(true, Relaxed);
            releases::compact(&mut store.db, self.shared.compaction)
        });
        match result {
            // redb moves no page while a snapshot or a cursor is open.
            Ok(_) | Err(CompactionError::TransactionInProgress) => Ok(()),
            Err(error) => Err(convert_error(error)),
        }
    }

    fn share(&self) -> Option<Attach<Self>> {
        let shared = self.shared.clone();
        Some(Box::new(move || Self::new(shared.clone())))
    }
}

#[cold]
fn convert_error(error: impl Into<redb::Error>) -> Error {
    match error.into() {
        redb::Error::Io(error) => error.into(),
        redb::Error::Corrupted(message) => Error::Corruption(message),
        error => error.into(),
    }
}
