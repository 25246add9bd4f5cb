const PRECISION_BITS: u32 = 7;
const BUCKETS: usize = (65 - PRECISION_BITS as usize) << PRECISION_BITS;

/// Counts nanoseconds in 128 buckets for each power of two.
pub struct Histogram(Vec<u64>);

impl Histogram {
    pub fn new() -> Self {
        Self(vec![0; BUCKETS])
    }

    pub fn record(&mut self, ns: u64) {
        let shift = (u64::BITS - ns.leading_zeros()).saturating_sub(PRECISION_BITS + 1);
        self.0[(shift << PRECISION_BITS) as usize + (ns >> shift) as usize] += 1;
    }

    pub fn add(&mut self, other: &Self) {
        self.0.iter_mut().zip(&other.0).for_each(|(count, more)| *count += more);
    }

    /// Returns the highest value of the bucket with the 99th percentile, or 0 without values.
    pub fn find_p99(&self) -> u64 {
        let total: u64 = self.0.iter().sum();
        let (mut bucket, mut seen) = (0, self.0[0]);
        while 100 * seen < 99 * total {
            bucket += 1;
            seen += self.0[bucket];
        }
        let shift = (bucket >> PRECISION_BITS).saturating_sub(1);
        (((bucket - (shift << PRECISION_BITS) + 1) as u64) << shift) - 1
    }
}
