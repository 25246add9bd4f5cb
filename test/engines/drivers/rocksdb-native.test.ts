// A user's own library and options. Commands and child processes open the stores, so that this
// process loads no RocksDB.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import { probeEngine } from "../../../bench/measure/store.ts";
import { executeTrial } from "../../../bench/run/execute-trial.ts";
import { isEarlierVersion } from "../../../engines/drivers/rocksdb-request.ts";
import type { EngineStats } from "../../../engines/engine.ts";
import type { Result } from "../../../reports/model/result.ts";
import { getLibraryFacts } from "../../../reports/model/row/library.ts";
import { newDir } from "../../bench/cli/new-dir.ts";
import { cli, cliWith, fakeCli } from "../../bench/cli/run-cli.ts";
import { listNoteTexts } from "../../reports/list-note-texts.ts";
import { hasProgram } from "../../skips/skips.ts";

const ENGINE = "rocksdb-native";
const REGISTRY = new URL("../../../engines/registry.ts", import.meta.url);

const hasDbBench = hasProgram(process.env, ["db_bench"]);

type Exported = EngineStats & { text: string };

/** Has the values that releases from 5.17 to 6.29 write, and that today's do not return. */
const OLD_FILE = `[Version]
  rocksdb_version=6.20.3
[DBOptions]
  wal_dir=/var/lib/service
  new_table_reader_for_compaction_inputs=true
  rate_limiter={id=GenericRateLimiter;rate_bytes_per_sec=67108864;}
[CFOptions "default"]
  write_buffer_size=1048576
[CFOptions "users"]
  write_buffer_size=4194304
  merge_operator=ServiceOperator
  level_compaction_dynamic_level_bytes=true
  compression_per_level=kNoCompression:{kSnappyCompression}
  max_bytes_for_level_multiplier_additional=1:{1}:{1}:{1}:{1}:{1}:{1}
  compaction_options_fifo={allow_compaction=false;ttl=0;}
[TableOptions/BlockBasedTable "users"]
  format_version=0
  read_amp_bytes_per_bit=8589934592
  reserve_table_builder_memory=false
  filter_policy=rocksdb.BuiltinBloomFilter
`;

/**
 * Runs real trials, but does not measure the driver's overhead (every-driver.test.ts does). Any
 * substitute for `executeTrial` turns that off.
 */
function cliWithoutOverhead(...argv: string[]) {
  return cliWith({ executeTrial: (...args) => executeTrial(...args) }, ...argv);
}

function writeOptionsFile(file: string, filter: string): string {
  const lines = [
    ...["[DBOptions]", `wal_dir=${file}.wal`, '[CFOptions "default"]', "write_buffer_size=65536"],
    ...['[TableOptions/BlockBasedTable "default"]', `filter_policy=${filter}`],
  ];
  fs.writeFileSync(file, lines.join("\n"));
  return file;
}

function writeOldFile(...options: string[]): string {
  const file = path.join(newDir(), "old.ini");
  fs.writeFileSync(
    file,
    ["[Version]", "rocksdb_version=7.8.3", "[DBOptions]", ...options].join("\n"),
  );
  return file;
}

/** Returns another build of RocksDB: a copy with a byte appended. */
function copyLibrary(): string {
  const file = path.join(newDir(), "fork.so");
  fs.copyFileSync(path.join(process.env.RINGBENCH_DRIVERS!, "librocksdb.so"), file);
  fs.appendFileSync(file, "1");
  return file;
}

function runScript(script: string, ...args: string[]): string {
  const prelude = `const { loadEngine, openEngine } = await import("${REGISTRY}");
    const fs = await import("node:fs");
    const [dir, library] = process.argv.slice(1);
    const tryOpen = (name, options) => openEngine(name, { dir, ...options })
      .then((store) => store.close().then(() => "opened"), (error) => error.code);`;
  const argv = ["--input-type=module", "-e", prelude + script, newDir(), ...args];
  return execFileSync(process.execPath, argv, { encoding: "utf8" }).trim();
}

describe.skipIf(!process.env.RINGBENCH_DRIVERS)(`${ENGINE} (needs RINGBENCH_DRIVERS)`, () => {
  test("compares two libraries and options files, and notices when they change", async () => {
    const dir = newDir();
    const file = path.join(dir, "experiment.yaml");
    const out = path.join(dir, "out");
    const bloom = writeOptionsFile(path.join(dir, "bloom.ini"), "bloomfilter:10:false");
    const none = writeOptionsFile(path.join(dir, "none.ini"), "nullptr");
    const library = copyLibrary();
    const engine = [
      { name: ENGINE, optionsFile: path.relative(".", bloom), options: "num_levels=5" },
      { name: ENGINE, optionsFile: none, library },
    ];
    const workload = { name: "workloadc", records: 2000, operations: 2000 };
    fs.writeFileSync(file, JSON.stringify({ engine, workload, repeat: 1 }));
    const first = await cliWithoutOverhead("run", file, "--out", out);
    expect(first.exit, first.err).toBe(0);

    const resultFile = path.join(out, "result.json");
    const { rows }: Result = JSON.parse(fs.readFileSync(resultFile, "utf8"));
    expect(new Set(rows.map((row) => getLibraryFacts(row)!.sha256)).size).toBe(2);
    for (const row of rows) {
      expect(row.engineVersion).toContain(getLibraryFacts(row)!.sha256.slice(0, 12));
      expect(JSON.stringify(row.stats)).not.toContain("/");
    }
    expect(fs.readdirSync(dir).filter((name) => name.endsWith(".wal"))).toEqual([]);
    const report = fs.readFileSync(path.join(out, "report.html"), "utf8");
    const [differing = ""] = /Options that differ.*?<\/table>/s.exec(report) ?? [];
    expect(differing).toMatch(/filter_policy.*bloomfilter:10:false.*num_levels/s);
    expect(differing).not.toContain("write_buffer_size");

    const supplied = [bloom, none, library].map((it) => `--supply=${path.basename(it)}=${it}`);
    const rerun = await cli("run", resultFile, ...supplied, "--out", path.join(dir, "rerun"));
    expect(rerun.err).toContain(`would execute ${library}; use --allow-code`);
    fs.cpSync(out, `${out}-base`, { recursive: true });
    fs.appendFileSync(none, "\nblock_size=8192");
    const resumed = await cliWithoutOverhead("run", file, "--out", out);
    expect(resumed.err).toContain("1 of them is already complete");
    const gate = await cli("gate", "compare", path.join(`${out}-base`, "result.json"), resultFile);
    expect(gate.err).toMatch(/different conditions.*options file/);
  });

  test("as many compactions can run at once as in Pebble", () => {
    const script = `const store = await openEngine("${ENGINE}", { dir });
      console.log(store.stats().effectiveOptions.max_background_jobs);
      await store.close();`;
    expect(runScript(script)).toBe("4");
  });

  test("a variant whose options are refused stops the command, and is named", async () => {
    const variants = `${ENGINE}.options=num_levels=5,num_levels=many`;
    const flags = ["--engines", ENGINE, "--setting", variants, "--dry-run"];
    const { exit, err } = await cli("engines", ...flags);
    expect([exit, err]).toEqual([64, expect.stringContaining("RocksDB refuses num_levels=many")]);
  });

  test("a filter that RocksDB silently drops is an error", async () => {
    const optionsFile = writeOptionsFile(path.join(newDir(), "OPTIONS"), "blomfilter:10");
    await expect(probeEngine(ENGINE, newDir(), { settings: { optionsFile } })).rejects.toThrow(
      /does not apply .*filter_policy=blomfilter:10 \(it uses nullptr\)/,
    );
  });

  test("retired options at their defaults, and db_bench's listener, only get a note", async () => {
    const file = writeOldFile(
      "access_hint_on_compaction_start=NORMAL",
      "listeners={ErrorHandlerListener:ErrorHandlerListener}",
    );
    const { out, err } = await cliWithoutOverhead(
      ...["engines", "--engines", ENGINE, "--setting", `${ENGINE}.optionsFile=${file}`, "--json"],
      ...["--benchmarks", "fillseq", "--records", "50", "--repeat", "1", "--dir", newDir()],
    );
    expect(err).not.toContain("ENGINE_OPTION");
    expect(listNoteTexts([JSON.parse(out)], []).join("\n")).toMatch(
      /ignores options that .*: access_hint_on_compaction_start, listeners/,
    );
  });

  test.each([
    ["access_hint_on_compaction_start=WILLNEED", "does not apply"],
    ["listeners={Mine:ErrorHandlerListener}", "does not apply"],
    ["max_opn_files=1", "refuses"],
  ])("the error for %s names the file, its line and its version", async (option, problem) => {
    const settings = { optionsFile: writeOldFile("max_open_files=100", option) };
    await expect(probeEngine(ENGINE, newDir(), { settings })).rejects.toThrow(
      new RegExp(
        `^setting optionsFile .*old.ini \\(from RocksDB 7.8.3\\): .*${problem} .*line 5.*library`,
      ),
    );
  });

  test.each([
    [{ options: "max_opn_files=1" }, /^setting options: RocksDB refuses .*; correct or remove it/],
    [{ library: "package.json" }, /^setting library .*; give the path of RocksDB's shared library/],
  ])("%o is refused with its cause and its fix", async (settings, message) => {
    await expect(probeEngine(ENGINE, newDir(), { settings })).rejects.toThrow(message);
  });

  test("a typo in one of two files stops the command", async () => {
    const files = [writeOldFile("max_open_files=100"), writeOldFile("max_opn_files=100")];
    const { exit, err } = await fakeCli(
      ...["engines", "--engines", ENGINE, "--setting", `${ENGINE}.optionsFile=${files.join()}`],
      ...["--dry-run", "--dir", newDir()],
    );
    expect([exit, err]).toEqual([64, expect.stringContaining(files[1]!)]);
  });

  test("every profile applies to an old file, and the export gives the same store", () => {
    const file = path.join(newDir(), "old.ini");
    fs.writeFileSync(file, OLD_FILE);
    const script = `const module = await loadEngine("${ENGINE}");
      async function inspect(settings) {
        const store = await openEngine("${ENGINE}", { dir: fs.mkdtempSync(dir + "/"), settings });
        const facts = { ...store.stats(), text: store.exportSettings().text };
        await store.close();
        return facts;
      }
      const results = [];
      for (const base of [{}, { optionsFile: process.argv[2], columnFamily: "users" }]) {
        const changes = module.profiles(2 ** 25, base).map(({ settings }) => settings);
        for (const change of [{ options: "compression_opts={level=3};ttl=1k" }, ...changes]) {
          const tuned = await inspect(module.mergeSettings(base, change));
          fs.writeFileSync(dir + "/export.ini", tuned.text);
          results.push([tuned, await inspect({ ...base, optionsFile: dir + "/export.ini" })]);
        }
      }
      console.log(JSON.stringify(results));`;
    const results: [Exported, Exported][] = JSON.parse(runScript(script, file));
    const distinct = new Set(results.map(([tuned]) => JSON.stringify(tuned.effectiveOptions)));
    expect(distinct.size).toBe(15);
    for (const [tuned, loaded] of results) {
      expect(loaded.effectiveOptions).toEqual(tuned.effectiveOptions);
      expect(tuned.text).toMatch(/^# +cache = .*\(33554432\b.*^ +filter_policy=bloomfilter:10/ms);
    }
    const [last] = results.at(-1)!;
    expect(last.recovery?.assumption).toContain("bloomfilter:10:false was assumed");
    expect(last.text).toContain(OLD_FILE.slice(0, OLD_FILE.indexOf('[CFOptions "users"]')));
  });

  test.skipIf(!hasDbBench)("the system's RocksDB runs every export (needs db_bench)", () => {
    const script = `const module = await loadEngine("${ENGINE}");
      const texts = [];
      for (const { settings } of [{ settings: {} }, ...module.profiles(2 ** 25)]) {
        const store = await openEngine("${ENGINE}", { dir: fs.mkdtempSync(dir + "/"), settings });
        texts.push(store.exportSettings().text);
        await store.close();
      }
      console.log(JSON.stringify(texts));`;
    const texts: string[] = JSON.parse(runScript(script));
    expect(texts).toHaveLength(7);
    for (const text of texts) {
      expect(text).toMatch(/^# +cache = NewLRUCache/m);
      const dir = newDir();
      fs.writeFileSync(`${dir}/export.ini`, text);
      const flags = [`--options_file=${dir}/export.ini`, `--db=${dir}/db`, "--num=100"];
      const args = [...flags, "--benchmarks=fillseq,flush,readrandom"];
      const out = execFileSync("db_bench", args, { encoding: "utf8", stdio: "pipe" });
      expect(out).toContain("(100 of 100 found)");
      const written = fs.readFileSync(fs.globSync(`${dir}/db/OPTIONS-*`).sort().at(-1)!, "utf8");
      const sizes = text.match(/^ +\w+=\d+$/gm)!;
      expect(sizes.filter((line) => !written.includes(`${line}\n`))).toEqual([]);
    }
  });

  test("only a library from 10.7 on gets a clock cache", () => {
    const script = `const store = await openEngine("${ENGINE}", { dir, settings: { library } });
      console.log(store.stats().library.version, store.stats().recovery.cacheKind);
      await store.close();`;
    for (const library of ["", ...fs.globSync("/usr/lib/*/librocksdb.so.*.*.*")]) {
      const [version, kind] = runScript(script, library).split(" ");
      expect(kind, version).toBe(isEarlierVersion(version!, "10.7") ? "lru" : "clock");
    }
  });

  test("by default, nothing is counted, and a slow library states its speed", () => {
    const script = `const store = await openEngine("${ENGINE}", { dir, settings: { library } });
      console.log(JSON.stringify(store.stats()));
      await store.close();`;
    const { bytesWritten, library }: EngineStats = JSON.parse(runScript(script, ""));
    expect(bytesWritten).toBeUndefined();
    expect(library!.relativeSpeed).toBe(library!.hasHardwareCrc ? undefined : 0.83);
    // A user who names a library wants a verdict on that library.
    const named = path.join(process.env.RINGBENCH_DRIVERS!, "librocksdb.so");
    expect(JSON.parse(runScript(script, named)).library).not.toHaveProperty("relativeSpeed");
  });

  test("blob files count as written bytes, are collected, and go away in a compaction", () => {
    const script = `const { randomBytes } = await import("node:crypto");
      const settings = { largeValueBytes: 4096, statistics: true };
      const store = await openEngine("${ENGINE}", { dir, settings, cacheBytes: 2 ** 20 });
      const measureBlobs = () => fs.globSync(dir + "/data/*.blob")
        .reduce((sum, file) => sum + (fs.statSync(file, { throwIfNoEntry: false })?.size ?? 0), 0);
      for (let i = 0; i < 1000; i++) {
        store.put(Buffer.from(String(i < 100 ? i : (i * i) % 97)), randomBytes(10_000));
        while (store.stats().compactionDebtBytes > 0);
      }
      const [{ table }, settled] = [store.stats().bytesWritten, measureBlobs()];
      await store.compact();
      await store.close();
      console.log(table, settled, measureBlobs());`;
    const [flushed, settled, compacted] = runScript(script).split(" ").map(Number);
    // 1 MB is live, of 10 MB.
    expect(flushed).toBeGreaterThan(5e6);
    expect(settled).toBeLessThan(4e6);
    expect(compacted! / 1e6).toBeCloseTo(1, 1);
  });

  test("a scan of keys reads no blobs, or else the statistics say so", () => {
    const script = `const settings = { library, largeValueBytes: 1024 };
      const store = await openEngine("${ENGINE}", { dir, settings });
      store.put(Buffer.from("key"), Buffer.alloc(10_000));
      await store.compact();
      for (const file of fs.globSync(dir + "/data/*.blob")) fs.truncateSync(file);
      const scan = async (keysOnly) => store.scan({ keysOnly }).next().count;
      const counts = [await scan(true).catch(() => 0), await scan(false).catch(() => 0)];
      console.log(...counts, store.stats().recovery.keyScansReadBlobs ?? false);
      await store.close();`;
    expect(runScript(script, "")).toBe("1 0 false");
    for (const library of fs.globSync("/usr/lib/*/librocksdb.so.*.*.*")) {
      expect(runScript(script, library)).toBeOneOf(["1 0 false", "0 0 true"]);
    }
  });

  test("blocks use the memory of empty memtables, and give it back", () => {
    const script = `const store = await openEngine("${ENGINE}", { dir, cacheBytes: 2 ** 23 });
      const keys = Array.from({ length: 1000 }, (_, i) => Buffer.from(String(i)));
      for (const key of keys) store.put(key, Buffer.alloc(10_000));
      await store.compact();
      for (const count of [0, 180]) {
        for (const key of keys.slice(0, count)) store.put(key, Buffer.alloc(10_000));
        for (const key of keys) store.get(key);
        const { cache, memtables } = store.stats().memoryBytes;
        console.log(Math.round((cache + memtables) / 2 ** 20));
      }
      await store.close();`;
    expect(runScript(script)).toBe("8\n8");
  });

  test("a store with all profiles survives kills", async () => {
    const file = path.join(newDir(), "tuned.mjs");
    fs.writeFileSync(
      file,
      `const module = await (await import("${REGISTRY}")).loadEngine("${ENGINE}");
      const tuned = module.profiles(2 ** 20).map(({ settings }) => settings)
        .reduce(module.mergeSettings);
      const settings = { ...tuned, largeValueBytes: 16 };
      export const engine = { ...module, open: (given) => module.open({ ...given, settings }) };`,
    );
    const filter = "an old store keeps all acknowledged writes through kill -9";
    const { out } = await cli("conform", file, "--filter", filter, "--json", "--dir", newDir());
    expect(JSON.parse(out).passed, out).toBe(1);
  });

  test("a process refuses a second library and the binding", () => {
    const script = `console.log(await tryOpen("${ENGINE}"),
      await tryOpen("${ENGINE}", { settings: { library } }), await tryOpen("rocksdb"));`;
    expect(runScript(script, copyLibrary())).toBe("opened ENGINE_UNAVAILABLE ENGINE_UNAVAILABLE");
  });

  test("strict recovery reports damage within the log", () => {
    const script = `const store = await openEngine("${ENGINE}", { dir });
      for (let i = 0; i < 100; i++) store.put(Buffer.from([i]), Buffer.alloc(100));
      await store.close();
      const log = fs.globSync(dir + "/data/*.log")[0];
      fs.writeFileSync(log, fs.readFileSync(log).fill(1, 5000, 5010));
      console.log(await tryOpen("${ENGINE}", { strictRecovery: true }));`;
    expect(runScript(script)).toBe("ENGINE_CORRUPTION");
  });

  test("the compaction debt is 0 only after all flushes and compactions", () => {
    const script = `const settings = { statistics: true };
      const store = await openEngine("${ENGINE}", { dir, settings, cacheBytes: 2 ** 20 });
      for (let i = 0; i < 5000; i++) store.put(Buffer.from(String(i % 999)), Buffer.alloc(1000));
      while (store.stats().compactionDebtBytes > 0);
      const { bytesWritten } = store.stats();
      await store.compact();
      while (store.stats().compactionDebtBytes > 0);
      await store.close();
      console.log(Object.keys(bytesWritten).filter((name) => bytesWritten[name] > 0).join());`;
    expect(runScript(script)).toBe("log,table,compaction");
  });

  test("universal compaction has no debt if it picks none of its sorted runs", () => {
    // Two runs are the trigger, but the older one is too large to be merged with the newer.
    const options =
      "compaction_style=kCompactionStyleUniversal;level0_file_num_compaction_trigger=2";
    const script = `const settings = { options: "${options}" };
      for (const count of [3000, 100, 0]) {
        const store = await openEngine("${ENGINE}", { dir, settings });
        for (let i = 0; i < count; i++) store.put(Buffer.from(String(i)), Buffer.alloc(1000, i));
        while (store.stats().compactionDebtBytes > 0);
        await store.close();
      }
      console.log(fs.readdirSync(dir + "/data").filter((name) => name.endsWith(".sst")).length);`;
    expect(runScript(script)).toBe("2");
  });
});
