//! Runs the benchmarks of db_bench on a store that is written in Rust or has a crate, and prints
//! results in db_bench's format, so that `ringbench engines --rival` can include them in its table.
//!
//! It uses one thread and always keeps the store's log. For a fair comparison at a fixed rate, it
//! has the schedule, the way of waiting and the check of lateness of ringbench's own open loop,
//! and its histograms have an error below 0.1 %.

mod bench;
mod flags;
mod pacer;
mod records;
mod stats;
mod store;
mod stores;

use flags::Flags;
use std::process::ExitCode;
use store::{KINDS, Kind, Result};

fn main() -> ExitCode {
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

fn run() -> Result<()> {
    let args = std::env::args().skip(1);
    let (version_flags, args): (Vec<_>, Vec<_>) = args.partition(|arg| arg == "--version");
    let flags = Flags::parse(args.into_iter())?;
    let kind = find_kind(&flags.engine)?;
    if !version_flags.is_empty() {
        println!("{} version {}", kind.name, kind.version);
        println!("Supports: --ops_per_sec --duration");
        return Ok(());
    }
    if flags.enable_blob_files && !kind.name.starts_with("rocksdb") {
        return Err(format!("{} has no blob files: remove --enable_blob_files", kind.name).into());
    }
    bench::run(kind, &flags)
}

fn find_kind(name: &str) -> Result<&'static Kind> {
    let names = KINDS.iter().map(|kind| kind.name).collect::<Vec<_>>().join(", ");
    let found = KINDS.iter().find(|kind| kind.name == name);
    found.ok_or_else(|| format!("--engine must be one of {names}, got {name:?}").into())
}
