//! Times the operations of a benchmark, and prints the results in db_bench's format.

use crate::flags::Flags;
use crate::pacer::Pacer;
use std::io::Write;
use std::time::{Duration, Instant};

pub struct Stats {
    start: Instant,
    last: Instant,
    pub operations: u64,
    /// Bytes of keys and values that were written, or returned.
    pub bytes: u64,
    histogram: Option<Histogram>,
    ticks: Option<Ticks>,
    pacer: Option<Pacer>,
}

/// Number of operations between checks whether a progress line is due.
const TICK_OPERATIONS: u64 = 1000;

/// The interval between progress lines, and the time and operation count of the last line.
struct Ticks {
    every: Duration,
    since: Instant,
    operations: u64,
}

impl Stats {
    pub fn begin(is_timed: bool, tick_seconds: u64) -> Self {
        let now = Instant::now();
        let every = Duration::from_secs(tick_seconds);
        Self {
            start: now,
            last: now,
            operations: 0,
            bytes: 0,
            histogram: is_timed.then(Histogram::default),
            ticks: (tick_seconds > 0).then_some(Ticks { every, since: now, operations: 0 }),
            pacer: None,
        }
    }

    /// Begins a benchmark at `rate` operations per second, whose operations the pacer times.
    pub fn begin_paced(rate: f64, tick_seconds: u64) -> Self {
        Self { pacer: Some(Pacer::begin(rate)), ..Self::begin(false, tick_seconds) }
    }

    /// Call immediately before each call to the store. Returns at once unless there is a rate.
    pub fn wait_until_due(&mut self) {
        if let Some(pacer) = &mut self.pacer {
            pacer.wait_until_due();
        }
    }

    /// Whether the benchmark has done `count` operations or, with `--duration`, lasted that long.
    pub fn is_done(&self, count: u64, flags: &Flags) -> bool {
        if flags.duration == 0 {
            return self.operations >= count;
        }
        self.operations.is_multiple_of(flags.ops_between_duration_checks)
            && self.start.elapsed().as_secs() >= flags.duration
    }

    /// Subtracts idle time from the elapsed time.
    pub fn exclude_time(&mut self, time: Duration) {
        self.start += time;
    }

    /// Records a completed call to the store, which counts as the given number of operations.
    pub fn finish_ops(&mut self, operations: u64) {
        if let Some(pacer) = &mut self.pacer {
            pacer.finish_op();
        }
        let before = self.operations;
        self.operations += operations;
        if let Some(histogram) = &mut self.histogram {
            let now = Instant::now();
            histogram.add((now - self.last).as_micros() as u64);
            self.last = now;
        }
        if before / TICK_OPERATIONS != self.operations / TICK_OPERATIONS {
            self.tick();
        }
    }

    /// Prints a progress line if one is due.
    fn tick(&mut self) {
        let Some(ticks) = &mut self.ticks else { return };
        let now = Instant::now();
        let (part, total) = (now - ticks.since, now - self.start);
        if part < ticks.every {
            return;
        }
        let (done, all) = (self.operations - ticks.operations, self.operations);
        let (part, total) = (part.as_secs_f64(), total.as_secs_f64());
        let rates = format!("({:.1},{:.1})", done as f64 / part, all as f64 / total);
        let times = format!("({part:.6},{total:.6}) seconds");
        let line = format!("... thread 0: ({done},{all}) ops and {rates} ops/second in {times}\n");
        // `eprintln!` makes a system call for each piece, which would delay paced operations.
        let _ = std::io::stderr().write_all(line.as_bytes());
        ticks.since = now;
        ticks.operations = all;
    }

    /// Prints the result line and the histogram, which is labelled with `operation`.
    pub fn print(&self, name: &str, operation: &str, found: Option<u64>) {
        let elapsed = self.pacer.as_ref().map_or_else(|| self.start.elapsed(), Pacer::elapsed);
        let seconds = elapsed.as_secs_f64();
        let operations = self.operations;
        let rate = operations as f64 / seconds;
        let micros = 1e6 * seconds / operations.max(1) as f64;
        let megabytes = self.bytes as f64 / seconds / f64::from(1 << 20);
        let found = found.map_or(String::new(), |hits| format!(" ({hits} of {operations} found)"));
        println!(
            "{name:<12} : {micros:11.3} micros/op {rate:.0} ops/sec {seconds:.3} seconds \
             {operations} operations; {megabytes:6.1} MB/s{found}"
        );
        if let Some(histogram) = &self.histogram {
            histogram.print(operation);
        }
        if let Some(pacer) = &self.pacer {
            pacer.print();
        }
        // Flush, so that the parent process sees the result immediately.
        let _ = std::io::stdout().flush();
    }
}

/// Counts operations by latency in integer microseconds. Each bucket is 1.5 times as wide as the
/// previous one.
#[derive(Default)]
struct Histogram {
    counts: Vec<u64>,
    count: u64,
    sum: u64,
    min: u64,
    max: u64,
}

/// The inclusive upper bounds of the buckets.
fn limits() -> impl Iterator<Item = u64> {
    std::iter::successors(Some(1), |&limit: &u64| Some((limit * 3 / 2).max(limit + 1)))
}

impl Histogram {
    fn add(&mut self, micros: u64) {
        let bucket = limits().position(|limit| micros <= limit).unwrap();
        if bucket >= self.counts.len() {
            self.counts.resize(bucket + 1, 0);
        }
        self.counts[bucket] += 1;
        self.min = if self.count == 0 { micros } else { self.min.min(micros) };
        self.max = self.max.max(micros);
        self.count += 1;
        self.sum += micros;
    }

    fn print(&self, operation: &str) {
        let average = self.sum as f64 / self.count.max(1) as f64;
        println!("Microseconds per {operation}:");
        println!("Count: {} Average: {average:.4}", self.count);
        println!("Min: {}  Max: {}", self.min, self.max);
        let mut from = 0;
        for (limit, count) in limits().zip(&self.counts) {
            if *count > 0 {
                let open = if from == 0 { '[' } else { '(' };
                println!("{open} {from:7}, {limit:7} ] {count:8}");
            }
            from = limit;
        }
    }
}
