//! The keys and values, which README.md describes.

pub const VALUE_BYTES: usize = 400;
const VALUE_COUNT: usize = 16_384;
const PIECE_BYTES: usize = 100;
const POOL_BYTES: usize = (4usize << 20).next_multiple_of(PIECE_BYTES);

pub type Key = [u8; 16];

/// SplitMix64 (Steele, Lea and Flood, "Fast splittable pseudorandom number generators", 2014).
pub struct Random(u64);

impl Random {
    pub fn new(seed: u64) -> Self {
        Self(seed)
    }

    pub fn split(&mut self) -> Self {
        Self(self.draw())
    }

    pub fn draw_below(&mut self, limit: usize) -> usize {
        ((u128::from(self.draw()) * limit as u128) >> 64) as usize
    }

    fn draw(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }
}

/// Permutes the record's number with a Feistel network on two halves of 20 bits.
pub fn create_key(record: usize) -> Key {
    const HALF_BITS: u32 = 20;
    const HALF_MASK: u32 = (1 << HALF_BITS) - 1;
    let (mut left, mut right) = ((record >> HALF_BITS) as u32, record as u32 & HALF_MASK);
    for round_key in [0x9e37_79b9, 0x7f4a_7c15, 0x85eb_ca6b, 0x2c1b_3c6d] {
        let mixed = (right ^ round_key).wrapping_mul(0x2c1b_3c6d);
        let mixed = (mixed ^ (mixed >> 15)).wrapping_mul(0x297a_2d39);
        (left, right) = (right, left ^ ((mixed ^ (mixed >> 13)) & HALF_MASK));
    }
    let mut key = [b'0'; 16];
    key[..8].copy_from_slice(&((u64::from(left) << HALF_BITS) | u64::from(right)).to_be_bytes());
    key
}

/// Values from a pool of pieces, each of which has the same printable half twice.
pub struct Values {
    pool: Vec<u8>,
    starts: Vec<usize>,
}

impl Values {
    pub fn new(random: &mut Random) -> Self {
        let mut pool = Vec::with_capacity(POOL_BYTES);
        while pool.len() < POOL_BYTES {
            pool.extend((0..PIECE_BYTES / 2).map(|_| b' ' + random.draw_below(95) as u8));
            pool.extend_from_within(pool.len() - PIECE_BYTES / 2..);
        }
        let starts = (0..VALUE_COUNT).map(|_| random.draw_below(POOL_BYTES - VALUE_BYTES + 1));
        Self { pool, starts: starts.collect() }
    }

    pub fn draw(&self, random: &mut Random) -> &[u8] {
        &self.pool[self.starts[random.draw_below(VALUE_COUNT)]..][..VALUE_BYTES]
    }
}
