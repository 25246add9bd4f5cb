//! fjall and redb, with the options that their drivers export. An error ends the program.

use crate::records::Key;
use fjall::PersistMode;
use redb::backends::FileBackend;
use redb::{BackendError, ReadableDatabase, ReadableTable};
use std::fs::File;
use std::path::Path;
use std::time::Duration;

pub type Batch<'a> = Vec<(Key, &'a [u8])>;

pub trait Store: Sync {
    /// Creates the store without syncing each batch, and then syncs and closes it.
    fn load<'a>(dir: &Path, batches: impl Iterator<Item = Batch<'a>>);
    /// Opens the loaded store, and waits for its compactions.
    fn reopen(dir: &Path) -> Self;
    /// Copies the value, which must exist and have the length of `into`.
    fn read(&self, key: &[u8], into: &mut [u8]);
    /// Commits and syncs one write.
    fn write(&self, key: &[u8], value: &[u8]);
    /// Commits the writes atomically, with one sync.
    fn write_batch(&self, writes: Batch);
}

pub struct Fjall {
    records: fjall::Keyspace,
    db: fjall::Database,
}

impl Fjall {
    fn open(dir: &Path) -> Self {
        let db = fjall::Database::builder(dir)
            .cache_size(16777216)
            .journal_compression(fjall::CompressionType::Lz4)
            .open()
            .unwrap();
        let options = fjall::KeyspaceCreateOptions::default().max_memtable_size(8388608);
        Self { records: db.keyspace("records", || options).unwrap(), db }
    }
}

impl Store for Fjall {
    fn load<'a>(dir: &Path, batches: impl Iterator<Item = Batch<'a>>) {
        let store = Self::open(dir);
        for writes in batches {
            let mut batch = store.db.batch().durability(Some(PersistMode::Buffer));
            for (key, value) in writes {
                batch.insert(&store.records, &key[..], value);
            }
            batch.commit().unwrap();
        }
        store.db.persist(PersistMode::SyncData).unwrap();
    }

    fn reopen(dir: &Path) -> Self {
        let store = Self::open(dir);
        let mut idle_polls = 0;
        while idle_polls < 5 {
            std::thread::sleep(Duration::from_millis(20));
            let jobs = store.records.sealed_memtable_count() + store.db.active_compactions();
            idle_polls = if jobs == 0 { idle_polls + 1 } else { 0 };
        }
        store
    }

    fn read(&self, key: &[u8], into: &mut [u8]) {
        into.copy_from_slice(&self.records.get(key).unwrap().expect("the key was loaded"));
    }

    fn write(&self, key: &[u8], value: &[u8]) {
        self.records.insert(key, value).unwrap();
        self.db.persist(PersistMode::SyncData).unwrap();
    }

    fn write_batch(&self, writes: Batch) {
        let mut batch = self.db.batch().durability(Some(PersistMode::SyncData));
        for (key, value) in writes {
            batch.insert(&self.records, &key[..], value);
        }
        batch.commit().unwrap();
    }
}

const RECORDS: redb::TableDefinition<&[u8], &[u8]> = redb::TableDefinition::new("records");
const REDB_FILE: &str = "records.redb";
const REDB_CACHE_BYTES: usize = 33554432;

pub struct Redb(redb::Database);

impl Store for Redb {
    fn load<'a>(dir: &Path, batches: impl Iterator<Item = Batch<'a>>) {
        let file = File::create_new(dir.join(REDB_FILE)).unwrap();
        let backend = NoSync(FileBackend::new(file.try_clone().unwrap()));
        let db = redb::Database::builder()
            .set_cache_size(REDB_CACHE_BYTES)
            .create_with_backend(backend)
            .unwrap();
        for writes in batches {
            let transaction = db.begin_write().unwrap();
            let mut table = transaction.open_table(RECORDS).unwrap();
            for (key, value) in writes {
                table.insert(&key[..], value).unwrap();
            }
            drop(table);
            transaction.commit().unwrap();
        }
        drop(db);
        file.sync_all().unwrap();
    }

    fn reopen(dir: &Path) -> Self {
        let path = dir.join(REDB_FILE);
        Self(redb::Database::builder().set_cache_size(REDB_CACHE_BYTES).create(path).unwrap())
    }

    fn read(&self, key: &[u8], into: &mut [u8]) {
        let table = self.0.begin_read().unwrap().open_table(RECORDS).unwrap();
        into.copy_from_slice(table.get(key).unwrap().expect("the key was loaded").value());
    }

    fn write(&self, key: &[u8], value: &[u8]) {
        let transaction = self.0.begin_write().unwrap();
        transaction.open_table(RECORDS).unwrap().insert(key, value).unwrap();
        transaction.commit().unwrap();
    }

    fn write_batch(&self, writes: Batch) {
        let transaction = self.0.begin_write().unwrap();
        let mut table = transaction.open_table(RECORDS).unwrap();
        for (key, value) in writes {
            table.insert(&key[..], value).unwrap();
        }
        drop(table);
        transaction.commit().unwrap();
    }
}

/// The backend of the load. `Durability::None` would skip the syncs too, but defers the freeing of
/// pages, and so would leave another file than ringbench's load does.
#[derive(Debug)]
struct NoSync(FileBackend);

impl redb::StorageBackend for NoSync {
    fn len(&self) -> Result<u64, BackendError> {
        self.0.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        self.0.read(offset, out)
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        self.0.set_len(len)
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        self.0.write(offset, data)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        Ok(())
    }
}
