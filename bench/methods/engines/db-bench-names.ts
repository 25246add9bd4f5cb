// Advice for db_bench benchmarks that `engines` does not support by that name.
//
// The names and their meanings are from `db_bench --help` of RocksDB 7.8.

/**
 * Suggests running the `mix` benchmark. The advice sets skew=0, because db_bench draws keys
 * uniformly, whereas `mix` defaults to a Zipf distribution.
 */
function suggestMix(...properties: readonly string[]): string {
  const flags = [...properties, "skew=0"].map((property) => `--property ${property}`);
  return `use --suite patterns --benchmarks mix ${flags.join(" ")}`;
}

/** The db_bench benchmarks whose work ringbench does under another name. */
const DB_BENCH_BENCHMARKS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    // The default of --readwritepercent is 90.
    readrandomwriterandom: suggestMix("readproportion=0.9", "updateproportion=0.1"),
    "updaterandom xorupdaterandom": suggestMix(
      ...["readmodifywriteproportion=1", "readproportion=0", "updateproportion=0"],
    ),
    timeseries: "use --suite patterns --benchmarks time-series",
    replay: "convert the trace to CSV, and use --suite patterns --trace FILE",
    fill100k: "use --benchmarks fillrandom --value 100000",
    fillseqdeterministic: "use --benchmarks fillseq",
    readtocache: "use --benchmarks readseq",
    compactall: "use --benchmarks compact",
    readrandomfast: "use --benchmarks readrandom",
    waitforcompaction: "remove it, since each benchmark already waits for earlier compactions",
    "stats levelstats memstats sstables resetstats":
      "remove it, since --json has the engine's statistics in each row, and --watch prints them",
  }).flatMap(([names, advice]) => names.split(" ").map((name) => [name, advice] as const)),
);

/** Returns advice for every name that has a replacement; undefined if there are none. */
export function explainDbBenchBenchmarks(names: readonly string[]): string | undefined {
  const lines = [...new Set(names)].flatMap((name) => {
    // readrandom[X5-W1] runs five times, after one run to warm up.
    if (/\[[XW]\d+(?:-[XW]\d+)?\]$/.test(name)) {
      return [`${name} uses db_bench's repeat suffix; use --repeat and --warmup instead`];
    }
    const advice = DB_BENCH_BENCHMARKS.get(name.toLowerCase());
    return advice === undefined ? [] : [`${name} exists only in db_bench: ${advice}`];
  });
  return lines.length === 0 ? undefined : lines.join(". ");
}
