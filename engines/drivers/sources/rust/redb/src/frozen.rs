//! Reads of a store whose file could not be written, for example on a full disk.
//!
//! After one failed write, redb refuses to read any page that is not in its cache (`check_failure`
//! in its cached_file.rs). Opening the file again repairs it, which needs writes, so a second
//! instance keeps those in memory.

use redb::{Database, Error, StorageBackend};
use ringbench_stores::redb::BackendError;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::RwLock;

/// Opens the last complete commit of a file that no longer changes.
pub fn open(path: &Path, cache_bytes: usize) -> Result<Database, Error> {
    let file = File::open(path)?;
    let len = file.metadata()?.len();
    let changes = RwLock::new(Changes { len, file_len: len, writes: Vec::new() });
    Ok(Database::builder()
        .set_cache_size(cache_bytes)
        .create_with_backend(Overlay { file, changes })?)
}

#[derive(Debug)]
struct Overlay {
    file: File,
    changes: RwLock<Changes>,
}

#[derive(Debug)]
struct Changes {
    len: u64,
    /// The part of the file that no truncation has removed.
    file_len: u64,
    /// Offsets and bytes, in the order of their writing. A repair writes only a few pages.
    writes: Vec<(u64, Vec<u8>)>,
}

impl StorageBackend for Overlay {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.changes.read().unwrap().len)
    }

    // With redb 4, the error of the file is already that of the backend.
    #[allow(clippy::useless_conversion)]
    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let changes = self.changes.read().unwrap();
        let end = offset + out.len() as u64;
        let (stored, added) = out.split_at_mut((changes.file_len.clamp(offset, end) - offset) as _);
        self.file.read_exact_at(stored, offset).map_err(BackendError::from)?;
        added.fill(0);
        for (start, bytes) in &changes.writes {
            let (from, to) = (offset.max(*start), end.min(start + bytes.len() as u64));
            if from < to {
                let part = &bytes[(from - start) as usize..(to - start) as usize];
                out[(from - offset) as usize..][..part.len()].copy_from_slice(part);
            }
        }
        Ok(())
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        let mut changes = self.changes.write().unwrap();
        changes.len = len;
        changes.file_len = changes.file_len.min(len);
        for (start, bytes) in &mut changes.writes {
            bytes.truncate(len.saturating_sub(*start) as usize);
        }
        Ok(())
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        self.changes.write().unwrap().writes.push((offset, data.to_vec()));
        Ok(())
    }
}
