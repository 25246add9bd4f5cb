//! Issues operations at a fixed rate, as bench/measure/loops/open-loop.ts does for our engines.
//!
//! Operation k is due k / rate seconds after the start, and none is skipped. Its response time
//! counts from then, so a stall affects every operation that is due during it.

use std::fmt::Write;
use std::time::{Duration, Instant};

/// A sleep may end late, so it ends this much before the due time. The rest is spent spinning.
const SLEEP_SLACK_NS: u64 = 1_200_000;

/// All times are in nanoseconds since `start`.
pub struct Pacer {
    rate: f64,
    start: Instant,
    operations: u64,
    due_ns: u64,
    sent_ns: u64,
    done_ns: u64,
    /// When the last operation would have been sent if the store took no time at all.
    ideal_ns: u64,
    response: Histogram,
    service: Histogram,
    /// The delay that this program itself causes, as defined in bench/measure/loops/lateness.ts.
    lateness: Histogram,
}

impl Pacer {
    /// Starts the schedule. `rate` is in operations per second, and greater than 0.
    pub fn begin(rate: f64) -> Self {
        Self {
            rate,
            operations: 0,
            due_ns: 0,
            sent_ns: 0,
            done_ns: 0,
            ideal_ns: 0,
            response: Histogram::new(),
            service: Histogram::new(),
            lateness: Histogram::new(),
            // Last, so that the allocations above do not delay the first operation.
            start: Instant::now(),
        }
    }

    pub fn wait_until_due(&mut self) {
        self.due_ns = (self.operations as f64 * (1e9 / self.rate)) as u64;
        loop {
            self.sent_ns = self.now_ns();
            match self.due_ns.saturating_sub(self.sent_ns) {
                0 => return,
                left if left > 2 * SLEEP_SLACK_NS => {
                    std::thread::sleep(Duration::from_nanos(left - SLEEP_SLACK_NS));
                }
                _ => {}
            }
        }
    }

    /// Records the operation that followed `wait_until_due`.
    pub fn finish_op(&mut self) {
        let earliest_ns = self.due_ns.max(self.done_ns);
        self.done_ns = self.now_ns();
        self.ideal_ns = self.ideal_ns.max(self.due_ns) + (self.sent_ns - earliest_ns);
        self.response.add(self.done_ns - self.due_ns);
        self.service.add(self.done_ns - self.sent_ns);
        self.lateness.add(self.ideal_ns - self.due_ns);
        self.operations += 1;
    }

    /// The time from the start of the schedule to the end of the last operation.
    pub fn elapsed(&self) -> Duration {
        Duration::from_nanos(self.done_ns.max(1))
    }

    /// Prints the confirmation that ringbench requires, and the histograms.
    pub fn print(&self) {
        println!("Paced: {} ops/sec, timed from the intended start", self.rate);
        self.response.print("response");
        self.service.print("service");
        self.lateness.print("lateness");
    }

    fn now_ns(&self) -> u64 {
        self.start.elapsed().as_nanos() as u64
    }
}

/// Each power of two has 2^CELL_BITS cells, as in reports/hdr/layout.ts: an error below 0.1 %.
const CELL_BITS: u32 = 10;
/// Longer times, of more than 39 hours, are counted in the last cell.
const VALUE_BITS: u32 = 47;

struct Histogram(Vec<u64>);

impl Histogram {
    fn new() -> Self {
        Self(vec![0; ((VALUE_BITS - CELL_BITS + 1) << CELL_BITS) as usize])
    }

    fn add(&mut self, ns: u64) {
        let ns = ns.min((1 << VALUE_BITS) - 1);
        let shift = (ns | 1).ilog2().saturating_sub(CELL_BITS);
        self.0[((u64::from(shift) << CELL_BITS) + (ns >> shift)) as usize] += 1;
    }

    /// Prints the lowest value and the count of each cell that is not empty.
    fn print(&self, name: &str) {
        let mut line = format!("Nanoseconds of {name}:");
        for (cell, count) in (0u64..).zip(&self.0).filter(|(_, count)| **count > 0) {
            let shift = (cell >> CELL_BITS).saturating_sub(1);
            let _ = write!(line, " {}:{count}", (cell - (shift << CELL_BITS)) << shift);
        }
        println!("{line}");
    }
}
