// Tests db_bench and YCSB command lines that are pasted after `ringbench`. The error must say what
// to write instead.

import { expect, test } from "vitest";
import { newDir } from "./new-dir.ts";
import { cli, inProcessCli } from "./run-cli.ts";

const YCSB = "ycsb run --engine null --preset workloada";

test.each([
  ["engines --num=1000", "replace --num with --records"],
  ["engines -num 1000", "replace -num with --records"],
  ["quorum --num 1000", "replace --num with --records"],
  ["choose --num 1000", "`ringbench choose --help --all` to list"],
  ["engines --cache-size=1", "replace --cache-size with --cache"],
  ["engines --db=/data", "replace --db with --dir"],
  ["engines --histogram=1", "--histogram (without a value)"],
  ["engines --reads=1000", "replace --reads with --operations"],
  ["engines --benchmarks readrandom --reads 5", "replace --reads with --operations"],
  ["quorum --reads 70% --writes 30%", "--updates, --rewrites or --inserts"],
  ["engines --writes -1", "replace --writes with --operations"],
  ["engines --max_background_jobs=4", "remove --max_background_jobs (no equivalent)"],
  ["engines --think_time 1ms", 'did you mean "--think-time"?'],
  ["engines --benchmarks readrandomwriterandom", "--suite patterns --benchmarks mix"],
  ["engines --benchmarks fill100K", "fillrandom --value 100000"],
  ["engines --benchmarks fillseq,stats,memstats", "memstats exists only in db_bench"],
  ["engines --benchmarks mergerandom", 'unknown benchmark "mergerandom"'],
  ["engines --benchmarks readrandom[X5]", "use --repeat"],
  ["engines --benchmarks readrandm", 'did you mean "readrandom"?'],
  ["db_bench --num=1", "`ringbench engines --benchmarks"],
  ["--num=1 --benchmarks=fillseq", "`ringbench engines --benchmarks"],
  ["ycsb load redis -s -P workloads/workloada", "--store redis://"],
  ["ycsb run -s cassandra-cql -threads 8", "--store cassandra://"],
  ["ycsb load jdbc -P a", "--store postgres://"],
  ["ycsb load rocksdb -P a", "--engine rocksdb"],
  ["ycsb load basic -P a", "--engine null"],
  ["ycsb load hashlog -P a", "--engine hashlog"],
  ["ycsb load mongodb -P a", 'no equivalent of the YCSB binding "mongodb"'],
  ["ycsb load workloadb", "--preset workloadb"],
  ["ycsb load -db site.ycsb.db.RedisClient -P a", "--store redis://"],
  ["ycsb load -jvm-args=-Xmx4g", "has no equivalent"],
  ["ycsb load -cp conf", "has no equivalent"],
  ["ycsb shell basic", "has no equivalent"],
  ["ycsb -load -P a", "`ringbench ycsb load`"],
  ["load redis -P a", "`ringbench ycsb load`"],
  ["run redis -s -P a", "`ringbench ycsb run`"],
  ["ycsb run --engine null -P absent/workloadc", "--preset workloadc"],
  [`${YCSB} -p redis.host=a -p redis.port=1`, "redis.* configure a YCSB binding"],
  [`${YCSB} -p hosts=a`, "use --store ADDRESS"],
  [`${YCSB} --records 5`, "-p recordcount=N"],
  ["engines -target 5", "use --rate instead"],
  ["engines --recordcount 5", "use --records instead"],
])("%s is rejected with advice", async (line, advice) => {
  const { exit, out, err } = await cli(...line.split(" "));
  expect({ exit, out }).toEqual({ exit: 64, out: "" });
  expect(err.split(advice), err).toHaveLength(2);
});

test("one error translates all db_bench flags, and ignores valid ringbench flags", async () => {
  const line = "engines --benchmarks=fillseq --reads 5 --num=9 --threads=2 --open_files=9 --sync";
  expect((await cli(...line.split(" "))).err).toBe(
    'ringbench: unknown flag "--num"; to convert a db_bench command, replace --reads with ' +
      "--operations; replace --num with --records; replace --sync with --durability sync " +
      "(if it is on); remove --open_files (no equivalent)\n",
  );
});

test.each([
  "--sync=0",
  "--sync=false",
  "--disable_wal=0",
  "--compression_type=lz4",
  "--use_existing_db=0",
  "--use_direct_reads=false",
])("the replacement of %s names its condition, since it does the opposite", async (arg) => {
  const { exit, err } = await cli("engines", arg);
  expect(exit).toBe(64);
  expect(err).toMatch(/a db_bench command, replace .* \(if it is (on|none)/);
});

test("each common db_bench flag has a suggested replacement", async () => {
  const names = `num deletes duration value_size key_size compression_ratio db use_existing_db
    cache_size sync disable_wal use_direct_reads batch_size readwritepercent seek_nexts
    benchmark_read_rate_limit benchmark_write_rate_limit statistics stats_interval report_file
    write_buffer_size compression_type block_size bloom_bits compaction_style`.split(/\s+/);
  const { err } = await cli("engines", ...names.map((name) => `--${name}=1`));
  expect(names.filter((name) => !err.includes(`replace --${name} with --`))).toEqual([]);
  expect(err).toContain("replace --compression_ratio with --compression-ratio");
});

test.each(["readrandomwriterandom", "updaterandom", "timeseries", "fill100K", "compactall"])(
  "the flags that are suggested for %s work",
  async (name) => {
    const refused = await cli("engines", "--benchmarks", name);
    const advised = /: use (.*)/.exec(refused.err)![1]!.split(" ");
    const small = ["--engines", "hashlog", "--records", "20", "--dir", newDir()];
    const { exit, err } = await inProcessCli("engines", ...advised, ...small);
    expect(exit, err).toBe(0);
  },
);
