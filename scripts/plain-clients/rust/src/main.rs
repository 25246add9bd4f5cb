//! A plain program that calls fjall or redb from one thread for each client (../../README.md).

mod histogram;
mod records;
mod stores;

use histogram::Histogram;
use records::{Random, VALUE_BYTES, Values, create_key};
use std::hint::black_box;
use std::path::Path;
use std::process::ExitCode;
use std::sync::{Barrier, OnceLock};
use std::time::{Duration, Instant};
use stores::{Fjall, Redb, Store};

const USAGE: &str =
    "usage: plain-rust fjall|redb DIR RECORDS CLIENTS READ_PERCENT BATCH WARMUP_OPERATIONS SECONDS";
const BATCH_RECORDS: usize = 500;

struct Settings {
    records: usize,
    clients: usize,
    read_percent: usize,
    batch_keys: usize,
    warmup_operations: usize,
    span: Duration,
}

struct Client<'a, S> {
    store: &'a S,
    values: &'a Values,
    settings: &'a Settings,
    random: Random,
}

impl<S: Store> Client<'_, S> {
    /// Ends after `limit` operations or at the deadline. Returns their number, and the latencies of
    /// the reads. Each key of a batch is an operation.
    fn run(&mut self, limit: usize, deadline: Option<Instant>) -> (usize, Histogram) {
        let mut reads = Histogram::new();
        let mut copied = [0; VALUE_BYTES];
        let mut operations = 0;
        let mut end = Instant::now();
        while operations < limit && deadline.is_none_or(|deadline| end < deadline) {
            let key = create_key(self.random.draw_below(self.settings.records));
            if self.random.draw_below(100) < self.settings.read_percent {
                let start = Instant::now();
                self.store.read(&key, black_box(&mut copied));
                end = Instant::now();
                reads.record((end - start).as_nanos() as u64);
            } else if self.settings.batch_keys == 1 {
                self.store.write(&key, self.values.draw(&mut self.random));
                end = Instant::now();
            } else {
                let mut writes = Vec::with_capacity(self.settings.batch_keys);
                writes.push((key, self.values.draw(&mut self.random)));
                while writes.len() < self.settings.batch_keys {
                    let key = create_key(self.random.draw_below(self.settings.records));
                    writes.push((key, self.values.draw(&mut self.random)));
                }
                self.store.write_batch(writes);
                end = Instant::now();
                operations += self.settings.batch_keys - 1;
            }
            operations += 1;
        }
        (operations, reads)
    }
}

fn load<S: Store>(dir: &Path, records: usize, values: &Values, random: &mut Random) {
    let batches = (0..records).step_by(BATCH_RECORDS).map(|first| {
        let batch = first..records.min(first + BATCH_RECORDS);
        batch.map(|record| (create_key(record), values.draw(random))).collect()
    });
    S::load(dir, batches);
}

fn measure<S: Store>(dir: &Path, settings: &Settings) {
    let mut random = Random::new(1);
    let values = &Values::new(&mut random);
    load::<S>(dir, settings.records, values, &mut random);
    let store = &S::reopen(dir);
    let (warmed_up, began) = (&Barrier::new(settings.clients), &OnceLock::new());
    let (mut operations, mut reads) = (0, Histogram::new());
    let mut elapsed = Duration::ZERO;
    std::thread::scope(|scope| {
        let spawn = |_| {
            let mut client = Client { store, values, settings, random: random.split() };
            scope.spawn(move || {
                client.run(settings.warmup_operations / settings.clients, None);
                warmed_up.wait();
                let began = *began.get_or_init(Instant::now);
                (client.run(usize::MAX, Some(began + settings.span)), began.elapsed())
            })
        };
        for thread in (0..settings.clients).map(spawn).collect::<Vec<_>>() {
            let ((own_operations, own_reads), own_elapsed) = thread.join().unwrap();
            operations += own_operations;
            reads.add(&own_reads);
            elapsed = elapsed.max(own_elapsed);
        }
    });
    let (rate, p99_ns) = (operations as f64 / elapsed.as_secs_f64(), reads.find_p99());
    println!(r#"{{"operations":{operations},"opsPerSec":{rate:.1},"readP99Ns":{p99_ns}}}"#);
}

fn parse_settings(args: &[String]) -> Option<Settings> {
    let [records, clients, read_percent, batch_keys, warmup_operations, seconds] = args else {
        return None;
    };
    Some(Settings {
        records: records.parse().ok()?,
        clients: clients.parse().ok()?,
        read_percent: read_percent.parse().ok()?,
        batch_keys: batch_keys.parse().ok()?,
        warmup_operations: warmup_operations.parse().ok()?,
        span: Duration::try_from_secs_f64(seconds.parse().ok()?).ok()?,
    })
}

fn main() -> ExitCode {
    // The other clients would wait forever for one that has panicked in its warm-up.
    std::panic::set_hook(Box::new(|panic| {
        eprintln!("{panic}");
        std::process::exit(1);
    }));
    let args: Vec<String> = std::env::args().skip(1).collect();
    match (args.first().map(String::as_str), args.get(2..).and_then(parse_settings)) {
        (Some("fjall"), Some(settings)) => measure::<Fjall>(Path::new(&args[1]), &settings),
        (Some("redb"), Some(settings)) => measure::<Redb>(Path::new(&args[1]), &settings),
        _ => {
            eprintln!("{USAGE}");
            return ExitCode::from(64);
        }
    }
    ExitCode::SUCCESS
}
