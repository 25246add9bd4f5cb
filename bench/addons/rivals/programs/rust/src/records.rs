//! Generates keys and values in the same way as db_bench and ringbench.

/// SplitMix64: Steele, Lea and Flood, "Fast splittable pseudorandom number generators", 2014.
pub struct Random(pub u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Returns a random integer in `0..limit`.
    pub fn below(&mut self, limit: u64) -> u64 {
        ((u128::from(self.next()) * u128::from(limit)) >> 64) as u64
    }
}

/// Writes a record's number into the first eight bytes of the key, big-endian, so that keys sort in
/// numeric order. The rest of the key is padded with "0".
pub fn set_key(key: &mut [u8], number: u64) {
    key[..8].copy_from_slice(&number.to_be_bytes());
}

pub fn new_key(bytes: usize) -> Vec<u8> {
    vec![b'0'; bytes]
}

/// Longer than any block or window over which a store compresses.
const POOL_BYTES: usize = 4 << 20;
/// Bytes of one compressible piece.
const PIECE: usize = 100;

/// Generates values as consecutive slices of a pool. Each piece of the pool is a random prefix,
/// repeated to fill the piece, so that the data compresses to the fraction `ratio`.
pub struct Values {
    pool: Vec<u8>,
    bytes: usize,
    at: usize,
}

impl Values {
    pub fn new(seed: u64, ratio: f64, bytes: usize) -> Self {
        let mut random = Random(seed);
        let random_bytes = ((PIECE as f64 * ratio) as usize).clamp(1, PIECE);
        let pieces = POOL_BYTES.max(bytes).div_ceil(PIECE);
        let mut pool = Vec::with_capacity(pieces * PIECE);
        for _ in 0..pieces {
            let piece: Vec<u8> = (0..random_bytes).map(|_| b' ' + random.below(95) as u8).collect();
            pool.extend(piece.iter().cycle().take(PIECE));
        }
        Self { pool, bytes, at: 0 }
    }

    pub fn next(&mut self) -> &[u8] {
        let range = self.next_range();
        &self.pool[range]
    }

    /// Returns `count` values that can be borrowed at the same time, for a batch.
    pub fn next_many(&mut self, count: usize) -> Vec<&[u8]> {
        let ranges: Vec<_> = (0..count).map(|_| self.next_range()).collect();
        ranges.into_iter().map(|range| &self.pool[range]).collect()
    }

    fn next_range(&mut self) -> std::ops::Range<usize> {
        if self.at + self.bytes > self.pool.len() {
            self.at = 0;
        }
        let start = self.at;
        self.at += self.bytes;
        start..self.at
    }
}
