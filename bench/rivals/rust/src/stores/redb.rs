use crate::flags::Flags;
use crate::store::{Kind, Result, Store, Visit};
use redb::backends::FileBackend;
use redb::{BackendError, Database, ReadOnlyTable, ReadableDatabase, ReadableTable};
use redb::{StorageBackend, TableDefinition};
use std::fs::File;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

pub const KIND: Kind = Kind {
    name: "redb",
    version: env!("VERSION_REDB"),
    // Durability::None keeps a commit in the process. Durability::Immediate writes its pages with
    // write(2) and syncs the file; without that sync it matches ringbench's durability level `os`.
    commit: "Durability::Immediate without its fsync",
    is_lsm: false,
    cache: |flags| format!("{} bytes", flags.cache_size),
    tuning: None,
    open: |flags| Ok(Box::new(Redb::open(flags)?)),
};

const RECORDS: TableDefinition<&[u8], &[u8]> = TableDefinition::new("records");

type Records = ReadOnlyTable<&'static [u8], &'static [u8]>;

struct Redb {
    db: Database,
    syncs: Arc<AtomicBool>,
    /// Kept from the first read until the next write, since opening it costs more than a read.
    reader: Option<Records>,
}

impl Redb {
    fn open(flags: &Flags) -> Result<Self> {
        std::fs::create_dir_all(&flags.db)?;
        let path = flags.db.join("records.redb");
        let file =
            File::options().read(true).write(true).create(true).truncate(false).open(path)?;
        let syncs = Arc::new(AtomicBool::new(false));
        let backend = Unsynced { file: FileBackend::new(file), syncs: syncs.clone() };
        let db =
            Database::builder().set_cache_size(flags.cache_size).create_with_backend(backend)?;
        let txn = db.begin_write()?;
        txn.open_table(RECORDS)?;
        txn.commit()?;
        Ok(Self { db, syncs, reader: None })
    }

    fn write(
        &mut self,
        sync: bool,
        work: impl FnOnce(&mut redb::Table<&[u8], &[u8]>) -> Result<()>,
    ) -> Result<()> {
        self.reader = None;
        self.syncs.store(sync, Ordering::Relaxed);
        let txn = self.db.begin_write()?;
        work(&mut txn.open_table(RECORDS)?)?;
        Ok(txn.commit()?)
    }

    fn reader(&mut self) -> Result<&Records> {
        if self.reader.is_none() {
            self.reader = Some(self.db.begin_read()?.open_table(RECORDS)?);
        }
        Ok(self.reader.as_ref().unwrap())
    }
}

impl Store for Redb {
    fn put(&mut self, key: &[u8], value: &[u8], sync: bool) -> Result<()> {
        self.write(sync, |records| {
            records.insert(key, value)?;
            Ok(())
        })
    }

    fn put_all(&mut self, keys: &[Vec<u8>], values: &[&[u8]], sync: bool) -> Result<()> {
        self.write(sync, |records| {
            for (key, value) in keys.iter().zip(values) {
                records.insert(key.as_slice(), *value)?;
            }
            Ok(())
        })
    }

    fn delete(&mut self, key: &[u8], sync: bool) -> Result<()> {
        self.write(sync, |records| {
            records.remove(key)?;
            Ok(())
        })
    }

    fn get(&mut self, key: &[u8], visit: Visit) -> Result<bool> {
        let Some(value) = self.reader()?.get(key)? else { return Ok(false) };
        visit(key, value.value());
        Ok(true)
    }

    fn scan(&mut self, first: &[u8], limit: u64, visit: Visit) -> Result<u64> {
        let mut count = 0;
        for record in self.reader()?.range(first..)?.take(limit as usize) {
            let (key, value) = record?;
            visit(key.value(), value.value());
            count += 1;
        }
        Ok(count)
    }

    fn scan_back(&mut self, limit: u64, visit: Visit) -> Result<u64> {
        let mut count = 0;
        for record in self.reader()?.iter()?.rev().take(limit as usize) {
            let (key, value) = record?;
            visit(key.value(), value.value());
            count += 1;
        }
        Ok(count)
    }

    fn wait_until_idle(&mut self) -> Result<Duration> {
        Ok(Duration::ZERO)
    }
}

/// A file backend that skips fsync unless `syncs` is set.
#[derive(Debug)]
struct Unsynced {
    file: FileBackend,
    syncs: Arc<AtomicBool>,
}

impl StorageBackend for Unsynced {
    fn len(&self) -> std::result::Result<u64, BackendError> {
        self.file.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> std::result::Result<(), BackendError> {
        self.file.read(offset, out)
    }

    fn set_len(&self, len: u64) -> std::result::Result<(), BackendError> {
        self.file.set_len(len)
    }

    fn sync_data(&self) -> std::result::Result<(), BackendError> {
        if self.syncs.load(Ordering::Relaxed) { self.file.sync_data() } else { Ok(()) }
    }

    fn write(&self, offset: u64, data: &[u8]) -> std::result::Result<(), BackendError> {
        self.file.write(offset, data)
    }
}
