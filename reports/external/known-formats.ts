// Names the text formats that people bring to a command which cannot read them, and says what to do
// instead. It is consulted only after reading has failed. Binary files are named by their magic
// numbers, in bench/system/input-file.ts.
//
// Each pattern is a header, a label or a field that the tool always prints.

/** What a command expects in a file. */
export type FileUse = "results" | "trace" | "latencies" | "intervalLog";

interface KnownFormat extends Partial<Record<FileUse, string>> {
  readonly name: string;
  readonly pattern: RegExp;
  /** The reader that takes this format for its own, and then fails. */
  readonly mistakenFor?: string;
}

/** The advice for a format that has none for this use. */
const GENERAL_ADVICE: Readonly<Record<FileUse, string>> = {
  results:
    "print the results as Bencher's JSON, with the time in ns: " +
    '{"get": {"latency": {"value": 120}}}',
  trace: "record with redis-cli monitor > FILE, or write CSV with the columns operation,key,size",
  latencies: "write CSV with the columns leg,quantile,latencyMs, as ringbench quorum --help shows",
  intervalLog: "pass the log of a HistogramLogWriter (.hlog)",
};

/** `gate ab` reads what its command prints, so there a conversion becomes a part of the command. */
const CONVERT_OUTPUT =
  "convert the output, saved as FILE (in gate ab, omit FILE and pipe into this in --command), with";
const CONVERT_FILE = "convert that file (in gate ab, append this to --command after &&) with";

/**
 * @param nanoseconds a jq expression for the time of one element of `list`
 * @param check a filter for each element, from `failIf`
 */
function convertWithJq(list: string, name: string, nanoseconds: string, check = ""): string {
  const filter = `${list}[] | ${check}{(${name}): {latency: {value: (${nanoseconds})}}}`;
  return `${CONVERT_FILE}: jq '${filter}' FILE`;
}

function failIf(condition: string): string {
  return `if ${condition} then error("the benchmark had errors") else . end | `;
}

/**
 * The program prints no result if an operation failed, since failures are often faster.
 *
 * @param failure the awk pattern of a line that reports a failure
 * @param rules an awk program that ends in the pattern of the lines with a result
 */
function convertWithAwk(
  failure: string,
  rules: string,
  name: string,
  value: string,
  measure = "throughput",
) {
  const check = `${failure} {print "failed: " $0 > "/dev/stderr"; failed = 1; exit 1}`;
  const json = String.raw`sprintf("{\"%s\":{\"${measure}\":{\"value\":%f}}}\n", ${name}, ${value})`;
  const end = 'END {if (!failed) printf "%s", out}';
  return `${CONVERT_OUTPUT}: awk '${check} ${rules} {out = out ${json}} ${end}' FILE`;
}

/** The arguments are the numbers of the columns, which hold microseconds. */
function convertPercentiles(caveat: string, read: number, write: number): string {
  const quantile = 'q = $1 == "Min" ? 0 : $1 == "Max" ? 1 : $1 / 100';
  const rows = `print "RS," q "," $${read} / 1000; print "WA," q "," $${write} / 1000`;
  const awk = `awk '$1 ~ /^(Min|Max|[0-9]+%)$/ {${quantile}; ${rows}}' FILE`;
  const command = `(echo leg,quantile,latencyMs; ${awk} | LC_ALL=C sort)`;
  return `${caveat}; to use them as an estimate of a replica's round trips, run: ${command}`;
}

const LOCAL_LATENCIES = "its latencies lack the network";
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
    results:
      "run it with --benchmark_format=json, or pass the file of --benchmark_out=FILE " +
      "(in gate ab, as --result-file)",
  },
  {
    name: "the console or CSV output of JMH",
    pattern: /# JMH version: |\bMode +(?:Cnt +)?Score +Error +Units|^"Benchmark"[,;]"Mode"[,;]/m,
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
    results:
      "use --export-json FILE, and " +
      convertWithJq(".results", ".command", ".mean * 1e9", failIf("any(.exit_codes[]?; . != 0)")),
  },
  {
    name: "the output of pytest-benchmark",
    pattern: /^Name \(time in .?s\) |"(?:machine_info|commit_info)"\s*:/m,
    results:
      "use --benchmark-json FILE, and " +
      convertWithJq(".benchmarks", ".fullname", ".stats.mean * 1e9"),
  },
  {
    name: "the output of BenchmarkDotNet",
    pattern:
      /"HostEnvironmentInfo"\s*:|^BenchmarkDotNet[ =]v\d|^Method[,;]Job[,;]|^\| +Method +\|/m,
    results:
      "run it with --exporters json, which writes FILE, and " +
      convertWithJq(".Benchmarks", ".FullName", ".Statistics.Mean"),
  },
  {
    name: "the output of Catch2",
    pattern: /^benchmark name +samples +iterations|<BenchmarkResults name=/m,
    results:
      "use --reporter xml, and " +
      convertWithAwk(
        '/<failed |success="false"/',
        'BEGIN {FS = "\\""} /<BenchmarkResults/ {name = $2} /<mean /',
        "name",
        "$2",
        "latency",
      ),
  },
  {
    name: "the output of nanobench",
    pattern: /\/s \| +err% \||"median\(elapsed\)"\s*:/,
    results:
      "render ankerl::nanobench::templates::json() to FILE, and " +
      convertWithJq(".results", ".name", '."median(elapsed)" * 1e9'),
  },
  { name: "the output of divan", pattern: /\bfastest +│ slowest +│ median/ },
];

const LOAD_GENERATORS: readonly KnownFormat[] = [
  {
    // It prints the same lines during the run, so only those after the end are converted.
    name: "the output of go-ycsb",
    pattern: /^\w+ +- Takes\(s\): [\d.]+, Count: \d+, +OPS: /m,
    results: convertWithAwk(
      "/_ERROR .*OPS:/",
      "!/Takes/ {done = 0} /^Run finished/ {done = 1} done && /OPS:/",
      "$1",
      "$8",
    ),
  },
  {
    name: "the output of memtier_benchmark",
    pattern: /^Type +Ops\/sec +(?:Hits\/sec|Avg\. Latency)|"ALL STATS"\s*:/m,
    results:
      "it counts error responses as operations, so check its standard error for them; " +
      `use --json-out-file FILE, and ${CONVERT_FILE}: jq '."ALL STATS".Totals | ` +
      failIf('."Connection Errors" > 0') +
      `{memtier: {throughput: {value: ."Ops/sec"}}}' FILE`,
  },
  {
    name: "the output of redis-benchmark",
    pattern: /^"test","rps"|\d requests per second|\d requests completed in \d/m,
    results:
      "use --csv, and " +
      convertWithAwk("/Error from server/", 'BEGIN {FS = "\\""} $4 ~ /^[0-9]/', "$2", "$4"),
  },
  {
    name: "the output of wrk or wrk2",
    pattern: /^ *Thread Stats +Avg +Stdev/m,
    results: convertWithAwk("/Socket errors:|Non-2xx or 3xx/", "/^Requests.sec:/", '"wrk"', "$2"),
    intervalLog: READ_PERCENTILES,
  },
  {
    name: "the output of fio",
    pattern: /^Run status group \d+ \(all jobs\)|"fio version"\s*:|^\d;fio-\d/m,
    results:
      `use --group_reporting --output-format=json --output=FILE, and ${CONVERT_FILE}: ` +
      `jq '.jobs[] | ${failIf(".error > 0 or .total_err > 0")}` +
      "{(.jobname): {throughput: {value: (.read.iops + .write.iops)}}}' FILE",
  },
  {
    name: "the output of sysbench",
    pattern: /^sysbench \d+\.\d|^Threads fairness:/m,
    results: convertWithAwk(
      "/^FATAL:|ignored errors: +[1-9]/",
      "/total time:|time elapsed:/ {seconds = $3} /total number of events:/",
      '"sysbench"',
      "$5 / seconds",
    ),
  },
  {
    // Before version 14 it prints a second rate, which includes the time to connect.
    name: "the output of pgbench",
    pattern: /^number of transactions actually processed: |^tps = \d/m,
    results: convertWithAwk(
      "/failed transactions: [1-9]|Run was aborted/",
      "/^tps = / && !/including connections/",
      '"pgbench"',
      "$3",
    ),
  },
  {
    name: "the output of cassandra-stress",
    pattern: /^[Oo]p rate +: |^type,? +total ops, +op\/s,/m,
    results: convertWithAwk(
      "/^Total errors +: +[1-9]/",
      '{gsub(/,/, "")} /^[Oo]p rate/',
      '"stress"',
      "$4",
    ),
  },
];

const PERCENTILES: readonly KnownFormat[] = [
  {
    name: "the output of nodetool proxyhistograms",
    pattern: /^ *Percentile +Read Latency +Write Latency +Range Latency/m,
    latencies: convertPercentiles("its latencies are those of whole requests", 2, 3),
  },
  // The order of the columns depends on the version.
  {
    name: "the output of nodetool tablehistograms",
    pattern: /^ *Percentile +SSTables +Write Latency +Read Latency/m,
    latencies: convertPercentiles(LOCAL_LATENCIES, 4, 3),
  },
  {
    name: "the output of nodetool tablehistograms",
    pattern: /^ *Percentile +Read Latency +Write Latency +SSTables/m,
    latencies: convertPercentiles(LOCAL_LATENCIES, 2, 3),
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
    // TraceAnalyzer::WriteTraceSequence prints the key, the TraceOperationType, the column family,
    // the size of the value and the time.
    name: "the text of RocksDB's trace_analyzer",
    pattern: /^(?:0x)?[\dA-F]+ \d \d+ \d+ \d{16}$/im,
    trace:
      "convert its gets, puts and deletes with: " +
      `awk 'BEGIN {print "operation,key,size,timestamp_us"; op[0] = op[8] = "get"; ` +
      `op[1] = "set"; op[2] = op[3] = "delete"} $2 in op {print op[$2] "," $3 ":" $1 "," ` +
      `($2 == 1 ? $4 : "") "," $5}' FILE`,
  },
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
