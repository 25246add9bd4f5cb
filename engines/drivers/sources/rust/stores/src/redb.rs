//! A database of redb with one table.
//!
//! redb has no level for a commit that survives `kill -9` without a sync: `Durability::None` keeps
//! it in the process, and `Durability::Immediate` writes its pages and syncs the file. So every
//! commit is immediate, and the backend skips the sync unless it is wanted. A loss of power after
//! a skipped sync can destroy the whole file, because commits reuse the pages of earlier ones.

use redb::backends::FileBackend;
use redb::{Database, Error, ReadOnlyTable, ReadableDatabase, StorageBackend};
use redb::{StorageError, Table, TableDefinition};
use std::fs::File;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

#[cfg(not(feature = "redb-4"))]
pub use redb::BackendError;
#[cfg(feature = "redb-4")]
pub use std::io::Error as BackendError;

pub const FILE_NAME: &str = "records.redb";
const RECORDS: TableDefinition<&[u8], &[u8]> = TableDefinition::new("records");

pub type Records = ReadOnlyTable<&'static [u8], &'static [u8]>;

pub struct RedbStore {
    pub db: Database,
    pub file: Arc<RedbFile>,
    /// Whether each commit saves the state of the allocator.
    pub quick_repair: bool,
}

#[derive(Debug)]
pub struct RedbFile {
    backend: FileBackend,
    /// Whether redb's syncs are carried out.
    pub is_syncing: AtomicBool,
    pub syncs: AtomicU64,
    pub bytes_written: AtomicU64,
}

impl RedbStore {
    /// `sync` applies to the commits that open or repair the store.
    pub fn open(dir: &Path, cache_bytes: usize, sync: bool) -> Result<Self, Error> {
        let path = dir.join(FILE_NAME);
        let file =
            File::options().read(true).write(true).create(true).truncate(false).open(path)?;
        let file = Arc::new(RedbFile {
            #[cfg(not(feature = "redb-4"))]
            backend: FileBackend::new(file),
            #[cfg(feature = "redb-4")]
            backend: FileBackend::new(file)?,
            is_syncing: AtomicBool::new(sync),
            syncs: AtomicU64::new(0),
            bytes_written: AtomicU64::new(0),
        });
        let backend = Backend(file.clone());
        let db = Database::builder().set_cache_size(cache_bytes).create_with_backend(backend)?;
        let store = Self { db, file, quick_repair: false };
        // This creates the table.
        store.write(sync, |_| Ok(()))?;
        Ok(store)
    }

    /// Commits one transaction.
    pub fn write(
        &self,
        sync: bool,
        work: impl FnOnce(&mut Table<&[u8], &[u8]>) -> Result<(), StorageError>,
    ) -> Result<(), Error> {
        let mut transaction = self.db.begin_write()?;
        transaction.set_quick_repair(self.quick_repair);
        self.file.is_syncing.store(sync, Relaxed);
        work(&mut transaction.open_table(RECORDS)?)?;
        Ok(transaction.commit()?)
    }

    /// Opening the table costs more than a read, so callers keep it until the next write.
    pub fn begin_read(&self) -> Result<Records, Error> {
        Ok(self.db.begin_read()?.open_table(RECORDS)?)
    }
}

impl RedbFile {
    pub fn sync(&self) -> Result<(), BackendError> {
        self.syncs.fetch_add(1, Relaxed);
        self.backend.sync_data()
    }
}

#[derive(Debug)]
struct Backend(Arc<RedbFile>);

impl StorageBackend for Backend {
    fn len(&self) -> Result<u64, BackendError> {
        self.0.backend.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        self.0.backend.read(offset, out)
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        self.0.backend.set_len(len)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        if self.0.is_syncing.load(Relaxed) { self.0.sync() } else { Ok(()) }
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        self.0.bytes_written.fetch_add(data.len() as u64, Relaxed);
        self.0.backend.write(offset, data)
    }
}
