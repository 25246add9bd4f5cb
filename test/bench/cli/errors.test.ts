// Tests invalid usage and invalid files. Each case must print nothing on standard output, and one
// line on standard error that names the culprit and, if possible, suggests a correction.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { cli, fakeCli } from "./run-cli.ts";

let dir: string;

/** In the tables below, this placeholder stands for a temporary folder. */
const DIR_PLACEHOLDER = "D:";

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-errors-"));
  const write = (name: string, text: string) => fs.writeFileSync(path.join(dir, name), text);
  fs.mkdirSync(path.join(dir, "empty"));
  fs.mkdirSync(path.join(dir, "broken"));
  fs.mkdirSync(path.join(dir, "future"));
  write("file", "x");
  write("bad.properties", "recordcount=many\n");
  write("bad-escape.properties", "a=\\u12\n");
  write("bad.hlog", "garbage{{{\n");
  write("no-result.json", "{}");
  write("broken/result.json", "{");
  write("future/result.json", '{"schemaVersion": 99}');
  write("broken.mjs", "throw new Error('it is broken')");
  write("empty.mjs", "export const engine = {};");
});

afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

type Case = readonly [commandLine: string, exit: 64 | 70, ...fragments: string[]];

const UNKNOWN_NAMES: readonly Case[] = [
  ["enginse", 64, 'command "enginse"', '"engines"'],
  ["help", 64, 'command "help"', '"--help"'],
  ["foo", 64, 'unknown command "foo"; run `ringbench --help` to list'],
  ["ycsb run a=b", 64, 'unexpected "a=b" after run; see `ringbench ycsb run --help`'],
  ["quorum --r 1", 64, 'unknown flag "--r"; run `ringbench quorum --help --all` to list'],
  [
    "ycsb run --colour",
    64,
    'unknown flag "--colour"; run `ringbench ycsb run --help --all` to list',
  ],
  ["ycsb runn", 64, 'command "runn"', '"run"'],
  ["--verison", 64, 'flag "--verison"', '"--version"'],
  ["engines --records 10.000", 64, '--records "10.000" could mean 10 or 10000; write one'],
  ["engines --records 10,000", 64, '--records "10,000" could mean 10 or 10000; write one'],
  ["engines --recrods 5", 64, 'flag "--recrods"', '"--records"'],
  ["engines --db-bnech", 64, 'flag "--db-bnech"', '"--db-bench"'],
  ["engines --suite ycsb --db-bench", 64, "--db-bench requires --suite db_bench"],
  ["engines --engines hashlgo", 64, "hashlgo", "hashlog"],
  ["engines --engines null,lvldb", 64, "lvldb", "leveldb"],
  ["engines --engines ,", 64, "--engines requires at least one value"],
  ["engines --engines D:/none.mjs", 64, "D:/none.mjs"],
  ["engines --engines D:/empty.mjs", 64, "D:/empty.mjs", "name"],
  ["engines --benchmarks filrandom", 64, 'benchmark "filrandom"', '"fillrandom"'],
  ["engines --suite ycsb --benchmarks workloadg", 64, '"workloadg"', "workloada, workloadb"],
  ["engines --suite ycsb --trace a.csv", 64, "--trace requires suite patterns"],
  ["engines --suite patterns --trace nowhere.csv", 64, "cannot read nowhere.csv"],
  ["engines --suite patterns --benchmarks trace", 64, 'benchmark "trace" requires --trace FILE'],
  [
    "engines --suite patterns --benchmarks queue --trace a",
    64,
    "a trace file requires the trace workload",
  ],
  ["engines --property a=b", 64, "--property requires suite ycsb or patterns"],
  [
    "engines --suite patterns --property peeklenght=5",
    64,
    '"peeklenght"; expected one of valuesize, keysize',
  ],
  ["engines --suite dbbench", 64, 'suite "dbbench"', "db_bench, ycsb"],
  ["engines --durability synced", 64, 'durability "synced"', 'did you mean "sync"?'],
  ["engines --latency of", 64, '--latency "of"', "expected one of on, off"],
  ["engines --rate 5 --arrivals poison", 64, 'arrival process "poison"', 'did you mean "poisson"?'],
  ["engines --setting cache", 64, "--setting must have the form engine.name=value, got cache"],
  ["engines --engines null --setting nul.x=1", 64, 'engine "nul"', "expected null"],
  ["engines --engines null --setting null.valueBites=1 --dir D:", 64, "valueBites", "valueBytes"],
  ["generate --distribution zipf", 64, 'distribution "zipf"', "uniform, zipfian, scrambled"],
  ["generate", 64, "--distribution <name> is required", "scrambled"],
  ["ycsb run -thread 4", 64, 'flag "-thread"', '"-threads"'],
  ["ycsb run --engine null --preset workloadx", 64, '"workloadx"', '"workloada"'],
  ["ycsb run --engine null -p recordcont=5", 64, '"recordcont"', '"recordcount"'],
  ["ycsb run --engine null -p requestdistribution=zipf", 64, '"zipf"', '"zipfian"'],
  ["ycsb run --engine null -p a=b --durability o", 64, '"a"', "no similar name exists"],
  [
    "ycsb run --engine null --preset workloada --durability o",
    64,
    'durability "o"',
    'did you mean "os"?',
  ],
  ["ycsb run --engine nul --dir D:/empty --preset workloada", 64, "nul", "null"],
];

const INVALID_VALUES: readonly Case[] = [
  ["engines --records many", 64, '--records "many" is not an integer'],
  ["engines --records 0", 64, '--records "0" must be at least 1'],
  ["engines --records -5", 64, '--records "-5" must be at least 1'],
  ["engines --records=-5", 64, '--records "-5" must be at least 1'],
  ["engines --records 1e30", 64, '--records "1e30"', "at most 9007199254740991"],
  ["engines --records 1.5", 64, '--records "1.5" is not an integer'],
  ["engines --records", 64, "--records <n> requires a value"],
  ["engines --operations -1", 64, '--operations "-1" must be at least 1'],
  ["engines --max-time 2", 64, "it is now called --time"],
  ["engines --reads ONE", 64, "for a level, use --read-level"],
  ["engines --clients 0", 64, '--clients "0"', "at most 1000000"],
  ["engines --rate -1", 64, '--rate "-1" must be at least'],
  ["engines --time -0.5s", 64, '--time "-0.5s" must be at least'],
  ["engines --cold --warmup 5", 64, "--warmup: a cold store is measured without warm-up"],
  [
    "engines --cold --db-bench",
    64,
    "--cold is supported only for engines",
    "remove either --db-bench or --cold",
  ],
  ["ycsb run --engine null --preset workloadc --cold", 64, "engine null, which stores no files"],
  [
    "quorum --wait-for-compactions",
    64,
    "--wait-for-compactions applies only to target engine",
    "not to sim",
  ],
  [
    "quorum --predict --wait-for-compactions",
    64,
    "--wait-for-compactions has no effect with --predict",
  ],
  ["start --clients 1 --cores 2", 64, "--cores 2 requires at least that many clients"],
  ["start --clients 1,x", 64, '--clients "x"', "is not an integer"],
  [
    "ycsb load --engine null --preset workloada -threads 1,2",
    64,
    "accepts only one value of -threads",
  ],
  [
    "ycsb load --engine null --preset workloada --warmup 5",
    64,
    "--warmup is supported only by ycsb run",
  ],
  ["choose --trace a.csv --data 1GB", 64, "--trace defines the operations", "remove --data"],
  ["quorum --cold", 64, "--cold applies only to target engine, process, not to sim"],
  [
    "quorum --memory 1GB",
    64,
    "--memory applies only to target engine, processes, store, not to sim",
  ],
  [
    "ycsb run --engine lsm --nodes 3 --dir D: --preset workloada --memory 1GB",
    64,
    "--memory applies only to target",
  ],
  ["engines --warmup -1", 64, '--warmup "-1" must be at least 0'],
  ["engines --value 5GiB", 64, '--value "5GiB"', "at most 1073741824"],
  ["engines --cache 5X", 64, '--cache "5X" is not a size'],
  ["engines --arrivals poisson", 64, "--arrivals requires --rate"],
  [
    "engines --rate 5 --think-time 5ms",
    64,
    "--think-time: think time cannot be combined with a rate",
  ],
  [
    "ycsb run --engine null --preset workloada -target 5 --think-time 5ms",
    64,
    "--think-time: think time cannot",
  ],
  ["engines --time 30", 64, '--time "30" is not a duration with a unit'],
  ["engines --clients 2 --threads 2", 64, "--clients and --threads are aliases"],
  [
    "engines --suite ycsb --read-level ONE",
    64,
    "--read-level: specify either the `address` of a running",
  ],
  ["generate --distribution uniform --items -4", 64, '--items "-4" must be at least 1'],
  ["generate --distribution zipfian --theta -1", 64, '--theta "-1" must be greater than 0'],
  ["generate --distribution uniform --theta 0.5", 64, "theta has no effect with uniform"],
  ["generate --distribution uniform --items 1e12", 64, "items must be"],
  ["hlog D:/bad.hlog --from -1", 64, '--from "-1" must be at least 0'],
  ["ycsb run --engine null --preset workloada -threads 0", 64, 'threadcount: "0"', "at least 1"],
  ["ycsb run --engine null --preset workloada -target -5", 64, 'target: "-5"', "at least 0"],
  ["ycsb run --engine null --preset workloada -threads", 64, "--threads <n> requires a value"],
  ["ycsb run --engine null -p recordcount", 64, '"recordcount" is not of the form name=value'],
  ["ycsb run --engine null -p recordcount=-1", 64, 'recordcount: "-1" must be at least 0'],
  [
    "ycsb run --engine null -p table=other",
    64,
    "table",
    "is not supported",
    "use a separate folder",
  ],
];

const WRONG_ARGUMENTS: readonly Case[] = [
  ["", 64, "no command given", "--help"],
  ["engines extra", 64, 'unexpected "extra" after engines'],
  ["ycsb", 64, "ycsb requires a subcommand: load, run"],
  ["ycsb run extra", 64, 'unexpected "extra" after run'],
  ["ycsb run --dir x -P f", 64, "--engine is required", "hashlog"],
  ["ycsb run --engine hashlog -P f", 64, "--dir is required"],
  ["ycsb run --engine null", 64, "no workload specified; use -P FILE"],
  ["ycsb run --engine null -db x.y.Z -p a=b", 64, "--engine NAME"],
  ["ycsb run --engine null -load -p a=b", 64, "-load is valid only with ycsb load"],
  ["ycsb load --engine null -t -p a=b", 64, "-t is valid only with ycsb run"],
  ["hlog", 64, "hlog requires <file>"],
  ["hlog a b", 64, 'unexpected "b" after hlog'],
  ["report", 64, "report requires <dir>"],
  ["report a b", 64, "several results requires --out DIR"],
];

const INVALID_FILES: readonly Case[] = [
  ["ycsb run --engine null -P D:/none", 64, "cannot read D:/none: no such file"],
  ["ycsb run --engine null -P D:/empty", 64, "cannot read D:/empty: it is a directory"],
  ["ycsb run --engine null -P D:/bad.properties", 64, "recordcount", '"many"'],
  ["ycsb run --engine null -P D:/bad-escape.properties", 64, "D:/bad-escape.properties", "u12"],
  [
    "ycsb run --engine null -p fieldlengthdistribution=histogram -p fieldlengthhistogram=D:/none",
    64,
    "cannot read D:/none",
  ],
  ["ycsb load --engine hashlog --dir D:/file --preset workloada", 64, "--dir D:/file", "is a file"],
  [
    "ycsb run --engine hashlog --dir D:/empty --preset workloada",
    70,
    "ENGINE_NOT_FOUND",
    "D:/empty",
  ],
  [
    "ycsb run --engine null --preset workloada --out D:/file/x",
    64,
    "--out D:/file/x",
    "D:/file is",
  ],
  ["ycsb run --engine null --preset workloada -p exportfile=D:/empty", 64, "exportfile D:/empty"],
  [
    "ycsb run --engine null --preset workloada -p exportfile=D:/no/x",
    64,
    "directory D:/no does not exist",
  ],
  [
    "ycsb run --engine null --preset workloada -p hdrhistogram.fileoutput=true " +
      "-p hdrhistogram.output.path=D:/no/x",
    64,
    "hdrhistogram.output.path D:/no/x",
  ],
  [
    "engines --engines null --dir D:/file",
    64,
    "cannot use --dir D:/file as a directory: it is a file",
  ],
  [
    "engines --engines null --out D:/file",
    64,
    "cannot use --out D:/file as a directory: it is a file",
  ],
  ["hlog D:/none.hlog", 64, "cannot read D:/none.hlog: no such file"],
  ["hlog D:/empty", 64, "cannot read D:/empty: it is a directory"],
  ["hlog D:/bad.hlog", 70, "HDR_LOG: D:/bad.hlog: line 1"],
  ["report D:/none", 64, "cannot read D:/none: no such file"],
  ["report D:/empty", 64, "cannot find result.json in D:/empty"],
  ["report D:/broken", 70, "REPORT_JSON: D:/broken/result.json is not JSON"],
  ["report D:/future", 70, "REPORT_VERSION: D:/future/result.json", "99"],
  ["report D:/no-result.json", 70, "REPORT_VERSION: D:/no-result.json"],
  ["report D:/broken --out D:/file", 64, "--out D:/file"],
];

test.each([
  ["reports unknown names", UNKNOWN_NAMES],
  ["reports invalid values", INVALID_VALUES],
  ["reports missing and surplus arguments", WRONG_ARGUMENTS],
  ["reports unusable files and folders", INVALID_FILES],
] as const)("%s", async (_what, cases) => {
  const expandDir = (text: string) =>
    text.replaceAll(`${DIR_PLACEHOLDER}/`, `${dir}/`).replaceAll(DIR_PLACEHOLDER, dir);
  for (const [commandLine, code, ...fragments] of cases) {
    const argv = commandLine.split(" ").filter((arg) => arg !== "");
    const { exit, out, err } = await cli(...argv.map(expandDir));
    expect({ commandLine, exit, err }).toMatchObject({ exit: code });
    expect({ commandLine, out, lines: err.split("\n").length - 1 }).toEqual({
      commandLine,
      out: "",
      lines: 1,
    });
    expect(err).toMatch(/^ringbench: /);
    for (const fragment of fragments) expect(err).toContain(expandDir(fragment));
  }
});

test("a custom engine that fails to load ends the run with a one-line error", async () => {
  const args = ["--engines", `${dir}/broken.mjs`, "--benchmarks", "fillseq", "--records", "10"];
  const { exit, err } = await cli("engines", ...args, "--dir", path.join(dir, "data"));
  expect(exit).toBe(70);
  expect(err).toContain(
    `ringbench: ENGINE_UNAVAILABLE: cannot load engine ${dir}/broken.mjs: it is broken;`,
  );
  expect(err.trimEnd().split("\n")).toHaveLength(1);
});

test("a folder that contains a result is not overwritten", async () => {
  const out = path.join(dir, "twice");
  const args = ["engines", "--engines", "null", "--benchmarks", "fillseq", "--records", "10"];
  expect((await fakeCli(...args, "--out", out)).exit).toBe(0);
  const { exit, err } = await cli(...args, "--out", out);
  expect(exit).toBe(64);
  expect(err).toBe(
    `ringbench: --out ${out} already contains a result; choose ` +
      "another directory, or remove this one\n",
  );
});
