// Advice for the benchmarks and counts of db_bench that `engines` does not have under their name.
//
// The names and their meanings are from `db_bench --help` of RocksDB 7.8.

/** Our older names for --read-level and --write-level, which db_bench uses for counts. */
export const COUNT_FLAGS = ["reads", "writes"] as const;

/** db_bench takes -1 for "as many as --num". */
export function isInteger(text: string | undefined): boolean {
  return /^-?\d+$/.test(text ?? "");
}

/** db_bench draws keys uniformly, and `mix` by Zipf's law unless its skew is 0. */
function mix(...properties: readonly string[]): string {
  const flags = [...properties, "skew=0"].map((property) => `--property ${property}`);
  return `use --suite patterns --benchmarks mix ${flags.join(" ")}`;
}

const NO_EQUIVALENT = "it has no equivalent";

/** Advice for the benchmarks of db_bench that we do not have under their name. */
const DB_BENCH_BENCHMARKS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    // The default of --readwritepercent is 90.
    readrandomwriterandom: mix("readproportion=0.9", "updateproportion=0.1"),
    "updaterandom xorupdaterandom": mix(
      ...["readmodifywriteproportion=1", "readproportion=0", "updateproportion=0"],
    ),
    timeseries: "use --suite patterns --benchmarks time-series",
    replay: "convert the trace to CSV, and give --suite patterns --trace FILE",
    fill100k: "use --benchmarks fillrandom --value 100000",
    fillseqdeterministic: "use --benchmarks fillseq",
    readtocache: "use --benchmarks readseq",
    compactall: "use --benchmarks compact",
    "filluniquerandom filluniquerandomdeterministic":
      `${NO_EQUIVALENT}; fillseq writes every key once, but in order, ` +
      "and a read benchmark without a fill before it loads every key itself",
    "compact0 compact1": `${NO_EQUIVALENT}; compact compacts the whole store`,
    deleteseq: `${NO_EQUIVALENT}; deleterandom deletes in random order`,
    "multireadrandom readrandomfast": `${NO_EQUIVALENT}; readrandom gets one key at a time`,
    seekrandomwhilewriting: `${NO_EQUIVALENT}; seekrandom has no writer, readwhilewriting no seeks`,
    waitforcompaction: "leave it out, since each benchmark waits for earlier compactions",
    "stats levelstats memstats sstables resetstats":
      "leave it out, since --json has the engine's statistics in each row, and --watch prints them",
    "mergerandom readrandommergerandom readwhilemerging seekrandomwhilemerging": NO_EQUIVALENT,
    "getmergeoperands readrandomoperands appendrandom readwhilescanning newiterator": NO_EQUIVALENT,
    "fillseekseq randomtransaction randomreplacekeys randomwithverify flush": NO_EQUIVALENT,
    "crc32c xxhash xxhash64 xxh3 compress uncompress acquireload": NO_EQUIVALENT,
    "heapprofile backup restore verifychecksum": NO_EQUIVALENT,
  }).flatMap(([names, advice]) => names.split(" ").map((name) => [name, advice] as const)),
);

/** Returns advice for all names that only db_bench has, or undefined if there are none. */
export function explainDbBenchBenchmarks(names: readonly string[]): string | undefined {
  const lines = [...new Set(names)].flatMap((name) => {
    // readrandom[X5-W1] runs five times, after one run to warm up.
    if (/\[[XW]\d+(?:-[XW]\d+)?\]$/.test(name)) {
      return [`${name} has db_bench's suffix for repeats: use --repeat, and --warmup`];
    }
    const advice = DB_BENCH_BENCHMARKS.get(name.toLowerCase());
    return advice === undefined ? [] : [`${name} is a benchmark of db_bench only: ${advice}`];
  });
  return lines.length === 0 ? undefined : lines.join(". ");
}
