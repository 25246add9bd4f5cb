import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import { toRunSet } from "../../../../bench/methods/gate/run-set.ts";
import { formatRowsCsv } from "../../../../reports/files/csv.ts";
import type { Result } from "../../../../reports/model/result.ts";
import { hasProgram } from "../../../skips/skips.ts";
import { writeEngineVariant } from "../../../support/changed-engine.ts";
import { cli } from "../../cli/run-cli.ts";
import { unwrap } from "../../cli/unwrap.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-durability-check-"));
afterAll(() => fs.rmSync(root, { recursive: true }));

/** Measures `memory` as a user's engine, whose options are changed by the given expression. */
async function measure(name: string, changes: string, durability: string, settings = "") {
  const engine = path.join(root, `${name}.ts`);
  fs.writeFileSync(
    engine,
    `import { loadEngine } from ${JSON.stringify(path.resolve("engines/registry.ts"))};
    import { nodeFileSystem } from ${JSON.stringify(path.resolve("engines/storage/machine.ts"))};
    const real = await loadEngine("memory");
    export const engine = { ...real, name: "${name}", async open(options) {
      const opened = await real.open({ ...options, ...${changes} });
      const get = (_, key) => key === "durability" ? options.durability
        : typeof opened[key] === "function" ? opened[key].bind(opened) : opened[key];
      return new Proxy(opened, { get });
    } };`,
  );
  const study = path.join(root, `${name}.yaml`);
  fs.writeFileSync(
    study,
    `repeat: 2\nengine: {name: ${engine}${settings}}\ndurability: ${durability}\n` +
      "workload: {name: workloada, records: 20, operations: 50}\nload: {clients: 1}\n",
  );
  const dir = path.join(root, name);
  const { exit, out, err } = await cli("run", study, "--out", dir);
  expect(fs.existsSync(dir), err).toBe(true);
  const result = JSON.parse(fs.readFileSync(path.join(dir, "result.json"), "utf8")) as Result;
  return {
    exit,
    text: unwrap(out) + err,
    result,
    verdicts: result.rows.map((row) => row.checks?.durability?.verdict),
  };
}

test("an engine that does not sync is unusable at sync, in reports and in a gate", async () => {
  const { exit, text, result, verdicts } = await measure(
    "unsynced",
    '{ durability: "os" }',
    "sync",
  );
  expect(verdicts).toEqual(["failed", "failed"]);
  expect(text).toMatch(/not durable: a separate test simulated a loss of power: .*none was rec/);
  expect(text).toMatch(/is not durable at sync, .* conform \S+unsynced.*\n$/);
  expect(text).toContain("it survives a killed process at durability os, so compare it at that");
  expect(exit).toBe(1);
  expect(formatRowsCsv([result], ["a"])).toContain("not durable: ");
  // One wrong run discredits the others too.
  const rows = [result.rows[0]!, { ...result.rows[1]!, checks: {} }];
  expect(toRunSet({ ...result, rows }).metrics.flatMap(({ values }) => values)).toEqual([]);
}, 120_000);

test("an engine whose settings make it lose writes in a kill is unusable at os", async () => {
  const changes = '(options.settings.memoryBytes === 1e6 && { durability: "memory" })';
  expect((await measure("sound", changes, "os")).verdicts).toEqual(["passed", "passed"]);
  const { verdicts, text } = await measure("buffered", changes, "os", ", memoryBytes: 1000000");
  expect(verdicts).toEqual(["failed", "failed"]);
  expect(text).toContain("; durability memory compares it without that promise");
}, 120_000);

test("an engine that is excluded at os is told the level that it keeps", async () => {
  const changes = '(options.durability === "os" && { durability: "memory" })';
  expect((await measure("lazy", changes, "os")).text).toContain(
    "keeps its writes at durability group",
  );
}, 120_000);

test("durability is checked in a scratch store, as it is measured", async () => {
  const changes = '(options.scratch && { durability: "memory" })';
  expect((await measure("scratchy", changes, "os")).verdicts).toEqual(["failed", "failed"]);
}, 120_000);

test("an engine that stops syncing only in the store that the user keeps is unusable", async () => {
  const measureSyncing = async (name: string, syncedWrites: number, records: number) => {
    const open = `async (options) => {
      const engine = await memoryModule.open({ ...options, durability: "os" });
      let count = 0;
      const own = { durability: options.durability };
      for (const method of ["put", "delete", "batch"]) {
        own[method] = async (...args) => {
          await engine[method](...args);
          const isKept = options.dir.endsWith("${name}");
          if (!isKept || ++count <= ${syncedWrites}) await engine.flush();
        };
      }
      const get = (_, key) => own[key] ?? engine[key]?.bind?.(engine) ?? engine[key];
      return new Proxy(engine, { get });
    }`;
    const engine = writeEngineVariant(root, name, `{ open: ${open} }`);
    const store = ["--engine", engine, "--dir", path.join(root, name), "--durability", "group"];
    const sizes = ["-p", `recordcount=${records}`, "-p", "fieldcount=1"];
    const { out } = await cli("ycsb", "load", ...store, ...sizes, "--json");
    return (JSON.parse(out) as Result).rows[0]!.checks?.durability;
  };
  expect(await measureSyncing("always", 1e9, 100)).toEqual({ verdict: "passed" });
  expect((await measureSyncing("early", 500, 4000))?.reason).toMatch(
    /only \d+ syncs .* 4000 writes/,
  );
}, 120_000);

const BYPASS = "{ fileSystem: nodeFileSystem }";

test("without strace, syncs that bypass the file system are not checked", async () => {
  vi.stubEnv("PATH", root);
  const { text, result, verdicts } = await measure("native", BYPASS, "sync").finally(
    vi.unstubAllEnvs,
  );
  expect(verdicts).toEqual(["not checked", "not checked"]);
  expect(text).toMatch(/! native: durability not checked:\s+.*strace/);
  expect(text).not.toContain("Not comparable");
  expect(formatRowsCsv([result], ["a"])).toContain("durability not checked: ");
}, 120_000);

/** Runs `ycsb load` on the example engine, which is changed to write its log with `node:fs`. */
async function loadDirectly(name: string, sync: string, flags = "0") {
  const engine = path.join(root, `${name}.ts`);
  const source = fs
    .readFileSync("docs/examples/tiny-engine.ts", "utf8")
    .replaceAll('"ringbench"', JSON.stringify(path.resolve("engines/public.ts")))
    .replace("maxValueBytes: 16 * 1024 * 1024", "maxValueBytes: 2000")
    .replace("value?.length ?? 0) > 2 ** 24", "value?.length ?? 0) > 2000")
    .replace(
      'fileSystem.openSync(path, "write")',
      `((fd) => ({
        writeSync: (...args) => fs.writeSync(fd, ...args),
        truncateSync: (bytes) => fs.ftruncateSync(fd, bytes),
        closeSync: () => fs.closeSync(fd),
        syncSync: () => { ${sync} },
      }))(fs.openSync(path, fs.constants.O_RDWR | fs.constants.O_CREAT | ${flags}))`,
    );
  fs.writeFileSync(engine, `import fs from "node:fs";\nlet count = 0;\n${source}`);
  const store = ["--engine", engine, "--dir", path.join(root, name), "--durability", "sync"];
  const { out } = await cli("ycsb", "load", ...store, "-p", "recordcount=20", "--json");
  return (JSON.parse(out) as Result).rows[0]!.checks?.durability;
}

test.skipIf(!hasProgram(process.env, ["strace"])).each([
  ["synced", "passed", "fs.fdatasyncSync(fd)", "0"],
  ["never", "failed", "", "0"],
  ["folder", "failed", "fs.fsyncSync(fs.openSync(options.dir))", "0"],
  ["mostly", "failed", "if (++count % 20) fs.fsyncSync(fd)", "0"],
  ["dsync", "passed", "", "fs.constants.O_DSYNC"],
])(
  "with strace, the engine %s, which uses node:fs, is %s",
  async (name, verdict, sync, flags) => {
    const check = await loadDirectly(name, sync, flags);
    expect(check?.verdict, check?.reason).toBe(verdict);
    if (verdict === "failed") expect(check!.reason).toMatch(/acknowledged without a sync/);
  },
  120_000,
);
