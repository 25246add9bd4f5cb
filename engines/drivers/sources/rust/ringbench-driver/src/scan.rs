//! The range that a scan reads, and the chunks in which it returns its records.

use crate::{Error, Result};
use std::ops::Bound::{self, Excluded, Included, Unbounded};

/// RB_CHUNK_BYTES.
pub(crate) const CHUNK_BYTES: usize = 65536;

/// The keys that a scan has yet to read. A bound is never empty, but may be one byte longer than
/// the longest key.
pub struct Range {
    lower: Bound<Vec<u8>>,
    upper: Bound<Vec<u8>>,
    pub is_reverse: bool,
}

impl Range {
    pub(crate) fn new(lower: &[u8], upper: Option<&[u8]>, is_reverse: bool) -> Self {
        let lower = if lower.is_empty() { Unbounded } else { Included(lower.to_vec()) };
        Self { lower, upper: upper.map_or(Unbounded, |key| Excluded(key.to_vec())), is_reverse }
    }

    /// The lower bound starts as inclusive, and the upper one as exclusive.
    pub fn bounds(&self) -> (Bound<&[u8]>, Bound<&[u8]>) {
        (self.lower.as_ref().map(Vec::as_slice), self.upper.as_ref().map(Vec::as_slice))
    }

    /// Takes a record from the end of an ascending iterator at which the scan starts.
    pub fn take_next<I: DoubleEndedIterator>(&self, records: &mut I) -> Option<I::Item> {
        if self.is_reverse { records.next_back() } else { records.next() }
    }

    /// Shrinks the range to what follows the chunk, for a cursor that seeks again for each chunk.
    pub fn advance(&mut self, chunk: &Chunk) {
        let Some(last) = chunk.count.checked_sub(1) else { return };
        let key = &chunk.buffer[chunk.read_offset(2 * last)..chunk.read_offset(2 * last + 1)];
        *(if self.is_reverse { &mut self.upper } else { &mut self.lower }) = Excluded(key.to_vec());
    }
}

/// Records in the format of `rb_next`.
pub struct Chunk<'a> {
    buffer: &'a mut [u8],
    end: usize,
    limit: usize,
    keys_only: bool,
    pub(crate) count: usize,
}

impl<'a> Chunk<'a> {
    pub(crate) fn new(buffer: &'a mut [u8], limit: usize, keys_only: bool) -> Self {
        let mut chunk = Self { buffer, end: 4 * (2 * limit + 1), limit, keys_only, count: 0 };
        chunk.append_part(0, &[]);
        chunk
    }

    #[inline]
    pub fn is_full(&self) -> bool {
        self.count == self.limit || self.end >= CHUNK_BYTES
    }

    /// Whether `append` drops values, so that the engine need not read them.
    #[inline]
    pub fn is_keys_only(&self) -> bool {
        self.keys_only
    }

    /// Copies a record into a chunk that is not full.
    #[inline]
    pub fn append(&mut self, key: &[u8], value: &[u8]) -> Result<()> {
        assert!(!self.is_full(), "a record was appended to a full chunk");
        let value = if self.keys_only { &[] } else { value };
        check_fit(key.len() + value.len(), self.buffer.len() - self.end)?;
        self.append_part(2 * self.count + 1, key);
        self.append_part(2 * self.count + 2, value);
        self.count += 1;
        Ok(())
    }

    #[inline]
    fn append_part(&mut self, index: usize, bytes: &[u8]) {
        self.buffer[self.end..][..bytes.len()].copy_from_slice(bytes);
        self.end += bytes.len();
        self.buffer[4 * index..][..4].copy_from_slice(&(self.end as u32).to_ne_bytes());
    }

    fn read_offset(&self, index: usize) -> usize {
        u32::from_ne_bytes(*self.buffer[4 * index..].first_chunk().unwrap()) as usize
    }
}

/// The buffer holds the longest record, so only a damaged length can exceed it.
#[inline]
pub(crate) fn check_fit(bytes: usize, free_bytes: usize) -> Result<usize> {
    if bytes <= free_bytes {
        return Ok(bytes);
    }
    Err(Error::Corruption(format!("a record has {bytes} bytes, which exceeds the limit")))
}
