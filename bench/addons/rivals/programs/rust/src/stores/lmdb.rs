use crate::flags::Flags;
use crate::store::{Kind, Result, Store, Visit};
use heed::types::Bytes;
use heed::{CommitOrAbort, Database, Env, EnvFlags, EnvOpenOptions, RoTxn, RwTxn, WithTls};
use std::ops::Bound;
use std::time::Duration;

pub const KIND: Kind = Kind {
    // The name `lmdb` is taken by the ringbench engine that uses LMDB through a Node binding.
    name: "lmdb-native",
    version: concat!("heed ", env!("VERSION_HEED")),
    // A commit writes its pages with write(2). MDB_NOSYNC skips both of the syncs that follow,
    // whereas MDB_NOMETASYNC would skip only the second.
    commit: "MDB_NOSYNC",
    is_lsm: false,
    cache: |_| "the kernel's page cache".into(),
    tuning: None,
    open: |flags| Ok(Box::new(Lmdb::open(flags)?)),
};

type Records = Database<'static, Bytes, Bytes>;

/// Address space for the file, which grows only as far as it is filled.
const MAP_BYTES: usize = 1 << 40;

struct Lmdb {
    env: Env,
    records: Records,
    /// Kept from the first read until the next write, since opening it costs as much as a read.
    reader: Option<RoTxn<'static, WithTls>>,
}

impl Lmdb {
    fn open(flags: &Flags) -> Result<Self> {
        std::fs::create_dir_all(&flags.db)?;
        let mut options = EnvOpenOptions::new();
        options.map_size(MAP_BYTES);
        // SAFETY: no other process opens the file, and a store that lost power is not opened again.
        let env = unsafe { options.flags(EnvFlags::NO_SYNC).open(&flags.db)? };
        let records = env
            .create_databases_and_commit(env.write_txn()?, |opener, txn| {
                opener.create_database(txn, None).map(CommitOrAbort::<_, ()>::Commit)
            })?
            .unwrap_commit();
        Ok(Self { env, records, reader: None })
    }

    fn write(
        &mut self,
        sync: bool,
        work: impl FnOnce(&Records, &mut RwTxn) -> heed::Result<()>,
    ) -> Result<()> {
        self.reader = None;
        let mut txn = self.env.write_txn()?;
        work(&self.records, &mut txn)?;
        txn.commit()?;
        if sync {
            self.env.force_sync()?;
        }
        Ok(())
    }

    fn begin_reads(&mut self) -> Result<()> {
        if self.reader.is_none() {
            self.reader = Some(self.env.clone().static_read_txn()?);
        }
        Ok(())
    }
}

impl Store for Lmdb {
    fn put(&mut self, key: &[u8], value: &[u8], sync: bool) -> Result<()> {
        self.write(sync, |records, txn| records.put(txn, key, value))
    }

    fn put_all(&mut self, keys: &[Vec<u8>], values: &[&[u8]], sync: bool) -> Result<()> {
        self.write(sync, |records, txn| {
            keys.iter().zip(values).try_for_each(|(key, value)| records.put(txn, key, value))
        })
    }

    fn delete(&mut self, key: &[u8], sync: bool) -> Result<()> {
        self.write(sync, |records, txn| records.delete(txn, key).map(drop))
    }

    fn get(&mut self, key: &[u8], visit: Visit) -> Result<bool> {
        self.begin_reads()?;
        let Some(value) = self.records.get(self.reader.as_ref().unwrap(), key)? else {
            return Ok(false);
        };
        visit(key, value);
        Ok(true)
    }

    fn scan(&mut self, first: &[u8], limit: u64, visit: Visit) -> Result<u64> {
        self.begin_reads()?;
        let from = (Bound::Included(first), Bound::Unbounded);
        let mut count = 0;
        let records = self.records.range(self.reader.as_ref().unwrap(), &from)?;
        for record in records.take(limit as usize) {
            let (key, value) = record?;
            visit(key, value);
            count += 1;
        }
        Ok(count)
    }

    fn scan_back(&mut self, limit: u64, visit: Visit) -> Result<u64> {
        self.begin_reads()?;
        let mut count = 0;
        let records = self.records.rev_iter(self.reader.as_ref().unwrap())?;
        for record in records.take(limit as usize) {
            let (key, value) = record?;
            visit(key, value);
            count += 1;
        }
        Ok(count)
    }

    fn wait_until_idle(&mut self) -> Result<Duration> {
        Ok(Duration::ZERO)
    }
}
