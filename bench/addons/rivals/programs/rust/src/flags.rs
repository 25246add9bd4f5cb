//! The db_bench flags that apply to these stores. Any other flag is an error.

use std::path::PathBuf;

pub struct Flags {
    pub engine: String,
    pub benchmarks: Vec<String>,
    pub db: PathBuf,
    pub use_existing_db: bool,
    /// Number of keys; benchmarks draw from 0 to `num - 1`.
    pub num: u64,
    /// Number of operations per read, write or delete benchmark. Each defaults to `num`.
    pub reads: Option<u64>,
    pub writes: Option<u64>,
    pub deletes: Option<u64>,
    /// Seconds that overwrites, gets and seeks run for, instead of their number; 0 for no limit.
    pub duration: u64,
    pub ops_between_duration_checks: u64,
    /// Sizes in bytes.
    pub key_size: usize,
    pub value_size: usize,
    pub cache_size: usize,
    pub write_buffer_size: usize,
    /// Size of level 1 in bytes. `None` uses the store's default.
    pub max_bytes_for_level_base: Option<u64>,
    /// Compressed size of a value, as a fraction of its original size.
    pub compression_ratio: f64,
    pub lz4: bool,
    /// Bloom filter bits per key. A value below 1 disables the filters.
    pub bloom_bits: f64,
    /// Whether RocksDB stores values of at least `min_blob_size` bytes in separate blob files.
    pub enable_blob_files: bool,
    pub min_blob_size: u64,
    pub seed: u64,
    pub sync: bool,
    /// Records that each seek of `seekrandom` returns.
    pub seek_nexts: u64,
    /// Whether each operation is timed.
    pub histogram: bool,
    pub stats_interval_seconds: u64,
    /// Fixed rate of puts, gets, seeks and deletes; 0 for none. db_bench does not have this flag.
    pub ops_per_sec: f64,
}

impl Flags {
    pub fn parse(args: impl Iterator<Item = String>) -> Result<Self, String> {
        let mut flags = Self::defaults();
        for arg in args {
            let given = arg.trim_start_matches('-');
            let (name, value) = given.split_once('=').unwrap_or((given, "1"));
            flags.set(name, value)?;
        }
        Ok(flags)
    }

    fn defaults() -> Self {
        Self {
            engine: String::new(),
            benchmarks: vec!["fillrandom".into(), "readrandom".into(), "readseq".into()],
            db: std::env::temp_dir().join("ringbench-rival"),
            use_existing_db: false,
            num: 1_000_000,
            reads: None,
            writes: None,
            deletes: None,
            duration: 0,
            ops_between_duration_checks: 1000,
            key_size: 16,
            value_size: 100,
            cache_size: 32 << 20,
            write_buffer_size: 64 << 20,
            max_bytes_for_level_base: None,
            compression_ratio: 0.5,
            lz4: true,
            bloom_bits: 10.0,
            enable_blob_files: false,
            min_blob_size: 0,
            seed: 1,
            sync: false,
            seek_nexts: 0,
            histogram: false,
            stats_interval_seconds: 0,
            ops_per_sec: 0.0,
        }
    }

    fn set(&mut self, name: &str, value: &str) -> Result<(), String> {
        match name {
            "engine" => self.engine = value.into(),
            "benchmarks" => self.benchmarks = value.split(',').map(String::from).collect(),
            "db" => self.db = value.into(),
            "use_existing_db" => self.use_existing_db = parse_bool(name, value)?,
            "num" => self.num = number::<u64>(name, value)?.max(1),
            "reads" => self.reads = Some(number(name, value)?),
            "writes" => self.writes = Some(number(name, value)?),
            "deletes" => self.deletes = Some(number(name, value)?),
            "duration" => self.duration = number(name, value)?,
            "ops_between_duration_checks" => {
                self.ops_between_duration_checks = number::<u64>(name, value)?.max(1);
            }
            "key_size" => self.key_size = number::<usize>(name, value)?.max(8),
            "value_size" => self.value_size = number(name, value)?,
            "cache_size" => self.cache_size = number(name, value)?,
            "write_buffer_size" => self.write_buffer_size = number(name, value)?,
            "max_bytes_for_level_base" => {
                self.max_bytes_for_level_base = Some(number(name, value)?);
            }
            "compression_ratio" => self.compression_ratio = number(name, value)?,
            "compression_type" => self.lz4 = one_of(name, value, &["none", "lz4"])? == 1,
            "bloom_bits" => self.bloom_bits = number(name, value)?,
            "enable_blob_files" => self.enable_blob_files = parse_bool(name, value)?,
            "min_blob_size" => self.min_blob_size = number(name, value)?,
            "seed" => self.seed = number(name, value)?,
            "sync" => self.sync = parse_bool(name, value)?,
            "seek_nexts" => self.seek_nexts = number(name, value)?,
            "histogram" => self.histogram = parse_bool(name, value)?,
            "stats_interval_seconds" => self.stats_interval_seconds = number(name, value)?,
            "ops_per_sec" => self.ops_per_sec = parse_rate(name, value)?,
            // Accepted and ignored: it only controls how often RocksDB logs its statistics.
            "stats_dump_period_sec" => {}
            "threads" => drop(one_of(name, value, &["1"])?),
            // The log cannot be disabled, because every write must reach the kernel.
            "disable_wal" => drop(one_of(name, value, &["0"])?),
            _ => return Err(format!("unknown flag --{name}")),
        }
        Ok(())
    }
}

fn number<T: std::str::FromStr>(name: &str, value: &str) -> Result<T, String> {
    let error = |_| format!("invalid number for --{name}: {value}");
    value.parse().map_err(error)
}

fn parse_rate(name: &str, value: &str) -> Result<f64, String> {
    let rate: f64 = number(name, value)?;
    let error = || format!("--{name} must be a finite number of at least 0, got {value}");
    (rate.is_finite() && rate >= 0.0).then_some(rate).ok_or_else(error)
}

fn parse_bool(name: &str, value: &str) -> Result<bool, String> {
    Ok(one_of(name, value, &["0", "1", "false", "true"])? % 2 == 1)
}

fn one_of(name: &str, value: &str, choices: &[&str]) -> Result<usize, String> {
    let error = || format!("--{name} must be one of {}, got {value}", choices.join(", "));
    choices.iter().position(|choice| *choice == value).ok_or_else(error)
}
