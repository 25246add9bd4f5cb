use crate::flags::Flags;
use crate::store::{Kind, Result, Store, Visit};
use redb::{ReadableTable, StorageError, Table};
use ringbench_stores::redb::{Records, RedbStore};
use std::time::Duration;

pub const KIND: Kind = Kind {
    name: "redb",
    version: env!("VERSION_REDB"),
    commit: "Durability::Immediate without its fsync",
    is_lsm: false,
    cache: |flags| format!("{} bytes", flags.cache_size),
    tuning: None,
    open: |flags| Ok(Box::new(Redb::open(flags)?)),
};

struct Redb {
    store: RedbStore,
    /// Kept from the first read until the next write, since opening it costs more than a read.
    reader: Option<Records>,
}

impl Redb {
    fn open(flags: &Flags) -> Result<Self> {
        std::fs::create_dir_all(&flags.db)?;
        Ok(Self { store: RedbStore::open(&flags.db, flags.cache_size, false)?, reader: None })
    }

    fn write(
        &mut self,
        sync: bool,
        work: impl FnOnce(&mut Table<&[u8], &[u8]>) -> std::result::Result<(), StorageError>,
    ) -> Result<()> {
        self.reader = None;
        Ok(self.store.write(sync, work)?)
    }

    fn reader(&mut self) -> Result<&Records> {
        if self.reader.is_none() {
            self.reader = Some(self.store.begin_read()?);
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
