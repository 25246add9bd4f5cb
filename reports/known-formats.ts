// Names the text formats that people bring to a command which cannot read them, and says what to do
// instead. It is consulted after reading has failed, and for the parts of an output that were not
// read.
//
// Each pattern is a header, a label or a field that the tool always prints.
//
// The advice has a command only where that unwraps a format which we read, and so loses nothing. A
// command that picks numbers would silently drop the errors, operations and variants that it does
// not know.

/** What a command expects in a file. */
export type FileUse = "results" | "trace" | "latencies" | "intervalLog";

interface KnownFormat extends Partial<Record<FileUse, string>> {
  readonly name: string;
  readonly pattern: RegExp;
  /** The reader that takes this format for its own, and then fails. */
  readonly mistakenFor?: string;
  /** The format whose results this one repeats, if both are in one output. */
  readonly repeats?: string;
}

/** The advice for a format that has none for this use. */
const GENERAL_ADVICE: Readonly<Record<FileUse, string>> = {
  results:
    "print the results as Bencher's JSON, with a name for each variant and the time in ns: " +
    '{"get": {"latency": {"value": 120}}}',
  trace: "record with redis-cli monitor > FILE, or write CSV with the columns operation,key,size",
  latencies: "write CSV with the columns leg,quantile,latencyMs, as ringbench quorum --help shows",
  intervalLog: "pass the log of a HistogramLogWriter (.hlog)",
};

/** `gate ab` reads what its command prints, so there a conversion becomes a part of the command. */
const CONVERT_OUTPUT =
  "convert the output, saved as FILE (in gate ab, omit FILE and pipe into this in --command), with";

const READ_PERCENTILES = "read the percentiles directly from the file";

const HARNESSES: readonly KnownFormat[] = [
  {
    name: "the output of go test -json",
    pattern: /^\{(?:"Time":"[^"\n]*",)?(?:"ImportPath":"[^"\n]*",)?"Action":"/m,
    mistakenFor: "go",
    results: `run go test without -json, or ${CONVERT_OUTPUT}: jq -j '.Output // empty' FILE`,
  },
  {
    // The table and the CSV of the current version, and the table of the version before 2023.
    name: "a summary by benchstat",
    pattern: /│ +(?:sec|B|allocs)\/op |^,(?:sec|B|allocs)\/op,CI|^name +(?:old )?time\/op\b/m,
    mistakenFor: "go",
    results: "pass the output of go test that benchstat was given",
  },
  {
    name: "the console or CSV output of Google Benchmark",
    pattern: /^Benchmark +Time +CPU +Iterations|^name,iterations,real_time,cpu_time,/m,
    repeats: "google-benchmark",
    results:
      "run it with --benchmark_format=json, or pass the file of --benchmark_out=FILE " +
      "(in gate ab, as --result-file)",
  },
  {
    name: "the console or CSV output of JMH",
    pattern: /# JMH version: |\bMode +(?:Cnt +)?Score +Error +Units|^"Benchmark"[,;]"Mode"[,;]/m,
    repeats: "jmh",
    results: "run it with -rf json -rff FILE, and pass that file (in gate ab, as --result-file)",
  },
  {
    name: "an empty list, as JMH writes it if every benchmark fails",
    pattern: /^\[\n\]\s*$/,
    results: "run it with -foe true, and fix the failure",
  },
  {
    name: "the output of hyperfine",
    pattern: /Time \((?:mean ± σ|abs ≡)\):|"exit_codes"\s*:|^command,mean,stddev,|\| Mean \[.?s\]/m,
  },
  {
    name: "the output of pytest-benchmark",
    pattern: /^Name \(time in .?s\) |"(?:machine_info|commit_info)"\s*:/m,
  },
  {
    name: "the output of BenchmarkDotNet",
    pattern:
      /"HostEnvironmentInfo"\s*:|^BenchmarkDotNet[ =]v\d|^Method[,;]Job[,;]|^\| +Method +\|/m,
  },
  {
    name: "the output of Catch2",
    pattern: /^benchmark name +samples +iterations|<BenchmarkResults name=/m,
  },
  { name: "the output of nanobench", pattern: /\/s \| +err% \||"median\(elapsed\)"\s*:/ },
  { name: "the output of iai or iai-callgrind", pattern: /^ {2}Instructions: +\d/m },
];

const LOAD_GENERATORS: readonly KnownFormat[] = [
  { name: "the output of go-ycsb", pattern: /^\w+ +- Takes\(s\): [\d.]+, Count: \d+, +OPS: /m },
  {
    name: "the output of memtier_benchmark",
    pattern: /^Type +Ops\/sec +(?:Hits\/sec|Avg\. Latency)|"ALL STATS"\s*:/m,
  },
  {
    name: "the output of redis-benchmark",
    pattern: /^"test","rps"|\d requests per second|\d requests completed in \d/m,
  },
  {
    name: "the output of wrk or wrk2",
    pattern: /^ *Thread Stats +Avg +Stdev/m,
    intervalLog: READ_PERCENTILES,
  },
  {
    name: "the output of fio",
    pattern: /^Run status group \d+ \(all jobs\)|"fio version"\s*:|^\d;fio-\d/m,
  },
  { name: "the output of sysbench", pattern: /^sysbench \d+\.\d|^Threads fairness:/m },
  {
    name: "the output of pgbench",
    pattern: /^number of transactions actually processed: |^tps = \d/m,
  },
];

const PERCENTILES: readonly KnownFormat[] = [
  {
    name: "the output of nodetool proxyhistograms",
    pattern: /^ *Percentile +Read Latency +Write Latency +Range Latency/m,
    latencies: `its latencies are those of whole requests; ${GENERAL_ADVICE.latencies}`,
  },
  {
    // The order of the columns depends on the version.
    name: "the output of nodetool tablehistograms",
    pattern: /^ *Percentile +(?:SSTables +Write Latency|Read Latency +Write Latency +SSTables)/m,
    latencies: `its latencies lack the network; ${GENERAL_ADVICE.latencies}`,
  },
  {
    // The header, a row and the footer of HdrHistogram's outputPercentileDistribution, also as CSV.
    name: "HdrHistogram's percentile distribution (.hgrm), as printed by wrk2",
    pattern:
      /\bValue\W+Percentile\W+TotalCount|^ *[\d.]+[ ,]+0\.0+[ ,]+\d+[ ,]+1\.00\s*$|^#\[Mean +=/m,
    intervalLog: `${GENERAL_ADVICE.intervalLog}, or ${READ_PERCENTILES}`,
  },
  {
    name: "YCSB's summary of percentiles",
    pattern: /^\[[\w-]+\], \w*PercentileLatency/m,
    intervalLog: "run YCSB with -p hdrhistogram.fileoutput=true, and pass one of its .hdr files",
  },
  {
    name: "a table of percentiles, as printed by wrk and db_bench",
    pattern: /^[ \t]*Latency Distribution\b|^Percentiles: P50:/m,
    intervalLog: READ_PERCENTILES,
  },
];

const TRACES: readonly KnownFormat[] = [
  {
    name: "the text of RocksDB's trace_analyzer, without keys",
    pattern: /^\d \d+ \d+ \d{16}$/m,
    trace: "run trace_analyzer again without -no_key",
  },
  {
    name: "a log of Docker's json-file driver",
    pattern: /^\{"log":"/,
    trace: "unwrap it with: jq -j .log FILE",
    results: `${CONVERT_OUTPUT}: jq -j .log FILE`,
  },
  { name: "an append-only file of Redis", pattern: /^\*\d+\n\$\d+\n[A-Za-z]+\n/ },
];

const KNOWN_FORMATS = [...HARNESSES, ...LOAD_GENERATORS, ...PERCENTILES, ...TRACES];

/** Names the harnesses and load generators that have results in an output of another format. */
export function listKnownResults(text: string, format: string): string[] {
  return [...HARNESSES, ...LOAD_GENERATORS]
    .filter(({ pattern, repeats }) => repeats !== format && pattern.test(text))
    .map(({ name }) => name);
}

/**
 * Returns the name of the format and the advice, or undefined if the format is unknown. A command
 * in the advice ends it, and prints a file that ringbench reads.
 *
 * @param text has no colour codes, and its lines end in line feeds
 * @param reader the format of a reader that recognised the text, and whose error is otherwise kept
 */
export function describeKnownFormat(
  text: string,
  use: FileUse,
  reader?: string,
): string | undefined {
  const found = KNOWN_FORMATS.find(({ pattern, mistakenFor }) => {
    return (reader === undefined || reader === mistakenFor) && pattern.test(text);
  });
  return found && `${found.name}; ${found[use] ?? GENERAL_ADVICE[use]}`;
}
