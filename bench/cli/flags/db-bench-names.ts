// Advice for a pasted db_bench command: the ringbench equivalents of its flags.
//
// The names and their meanings are from `db_bench --help` of RocksDB 7.8.

import type { Command } from "commander";

/** The replacement for each db_bench flag, starting with a ringbench flag. */
const DB_BENCH_FLAGS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    num: "--records",
    reads: "--operations",
    writes: "--operations",
    deletes: "--operations",
    duration: "--time (with a unit, such as 60s)",
    threads: "--clients",
    benchmarks: "--benchmarks",
    seed: "--seed",
    value_size: "--value",
    key_size: "--property keysize=N (only in --suite patterns; otherwise keys have 16 bytes)",
    compression_ratio: "--compression-ratio",
    db: "--dir",
    use_existing_db: "--keep DIR (if it is on)",
    cache_size: "--cache",
    sync: "--durability sync (if it is on)",
    disable_wal: "--durability memory (if it is on)",
    use_direct_reads: "--cold (if it is on; this empties the page cache, but does not bypass it)",
    batch_size: "--batch (for writes) or --multi-get (for multireadrandom)",
    readwritepercent: "--property readproportion=P (for the mix benchmark of --suite patterns)",
    seek_nexts: "--property scanlength=N (for the mix benchmark of --suite patterns)",
    benchmark_read_rate_limit: "--rate",
    benchmark_write_rate_limit: "--write-rate (in puts per second, not bytes)",
    histogram: "--histogram (without a value)",
    statistics: "--watch",
    stats_interval: "--stats-interval-seconds",
    stats_interval_seconds: "--stats-interval-seconds",
    report_interval_seconds: "--stats-interval-seconds",
    report_file: "--out DIR",
    write_buffer_size: "--setting lsm.memtableBytes=N (or rocksdb.memtableBytes)",
    compression_type: "--setting lsm.compress=false (if it is none; or rocksdb.compression)",
    block_size: "--setting lsm.blockBytes=N",
    bloom_bits: "--setting lsm.filterBitsPerKey=N",
    compaction_style: "--setting lsm.compaction=NAME",
    level0_file_num_compaction_trigger: "--setting lsm.level0Trigger=N",
    target_file_size_base: "--setting lsm.tableBytes=N",
    max_bytes_for_level_base: "--setting lsm.levelBaseBytes=N",
    max_bytes_for_level_multiplier: "--setting lsm.sizeRatio=N",
    min_blob_size: "--setting lsm.largeValueBytes=N",
  }),
);

/**
 * Translates all db_bench flags in a command line at once, since a pasted command usually has many.
 * Returns undefined if the flag that the parser rejected is not a db_bench flag.
 */
export function explainDbBenchFlags(
  command: Command,
  rejected: string,
  args: readonly string[],
): string | undefined {
  const hasFlag = (flag: string) => command.options.some(({ long }) => long === flag);
  const replacements = new Map<string, string>();
  const unsupported = new Set<string>();
  for (const [i, arg] of args.entries()) {
    // db_bench parses flags with gflags, which accepts one or two dashes, and "-" for "_" in a
    // name.
    const [, flag = "", typed = "", value] = /^(--?([a-z][\w-]*))(?:=(.*))?$/is.exec(arg) ?? [];
    const name = typed.replaceAll("-", "_");
    const option = command.options.find(({ long }) => long === flag);
    const isRingbenchFlag = option?.isBoolean() ? value === undefined : option !== undefined;
    // db_bench has counts after these flags, whereas early releases had consistency levels.
    const isLevel = /^(?:reads|writes)$/.test(name) && /^[a-z]/i.test(value ?? args[i + 1] ?? "");
    // Here these two are shares.
    const isCount = /^(?:reads|deletes)$/.test(name) && /^-?\d+$/.test(value ?? args[i + 1] ?? "");
    if ((isRingbenchFlag && !isCount) || isLevel) continue;
    const replacement = DB_BENCH_FLAGS.get(name);
    const isUnlisted = typed.includes("_") && !hasFlag(`--${typed.replaceAll("_", "-")}`);
    if (replacement && hasFlag(replacement.split(" ")[0]!)) replacements.set(flag, replacement);
    else if (hasFlag("--benchmarks") && (replacement || isUnlisted)) unsupported.add(flag);
  }
  if (!replacements.has(rejected) && !unsupported.has(rejected)) return undefined;
  const steps = [...replacements].map(
    ([flag, replacement]) => `replace ${flag} with ${replacement}`,
  );
  if (unsupported.size > 0) steps.push(`remove ${[...unsupported].join(", ")} (no equivalent)`);
  return `to convert a db_bench command, ${steps.join("; ")}`;
}
