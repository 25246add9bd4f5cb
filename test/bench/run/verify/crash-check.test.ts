import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import { computeDigest, type SavedKey } from "../../../../bench/measure/checks/key-sample.ts";
import type { MeasuredStore } from "../../../../bench/measure/store.ts";
import { systemTimer } from "../../../../bench/measure/time/timer.ts";
import { compareRecords } from "../../../../bench/run/verify/crash-check.ts";
import { systemClock } from "../../../../engines/storage/machine.ts";
import type { Result } from "../../../../reports/model/result.ts";
import { hasProgram } from "../../../skips/skips.ts";
import { writeEngineVariant } from "../../../support/changed-engine.ts";
import { type CliOutput, cli, runCliWithListener } from "../../cli/run-cli.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-crash-check-"));
afterAll(() => fs.rmSync(root, { recursive: true }));

/** More writes than the cases and the small store make in one process. */
const LATE = "++count > 3000";

/** Writes a variant of `memory`. `members` may use `engine`, `options`, `count` and `held`. */
function writeEngine(name: string, members: string, changes = "{}"): string {
  const open = `async (options) => {
    const engine = await memoryModule.open({ ...options, ...${changes} });
    let count = 0;
    const held = new Map();
    const own = { durability: options.durability, ${members} };
    const get = (_, key) => own[key] ?? engine[key]?.bind?.(engine) ?? engine[key];
    return new Proxy(engine, { get });
  }`;
  return writeEngineVariant(root, name, `{ open: ${open} }`);
}

/** Keeps the puts for which `condition` holds in memory, where reads find them. */
function writeHoldingEngine(name: string, condition: string): string {
  const text = 'Buffer.from(key).toString("hex")';
  return writeEngine(
    name,
    `get: (key) => held.get(${text})?.slice() ?? engine.get(key),
    getMany: (keys) => keys.map(own.get),
    put: (key, value) => ${condition}
      ? void held.set(${text}, new Uint8Array(value)) : engine.put(key, value)`,
  );
}

async function measure(...args: string[]) {
  const { exit, out, err } = await cli(...args, "--json");
  expect(out, err).not.toBe("");
  const { rows } = JSON.parse(out) as Result;
  return { exit, rows, checks: rows.map(({ checks }) => checks?.durability) };
}

const SIZES = ["--records", "4000", "--repeat", "1"];
const LOST = /^after a kill, \d+ of \d+ sampled keys had lost their last write/;

test("writes that are lost only late in a run fail every row of the engine", async () => {
  const engine = writeHoldingEngine("late", LATE);
  const benchmarks = ["--benchmarks", "fillseq,readrandom"];
  const { exit, checks } = await measure("engines", "--engines", engine, ...benchmarks, ...SIZES);
  expect(checks.map((check) => check?.reason)).toEqual([
    expect.stringMatching(LOST),
    expect.stringMatching(LOST),
  ]);
  expect(exit).toBe(1);
}, 120_000);

test("interrupted, sharded and plain runs of a faulty engine give the same verdicts", async () => {
  const engine = writeHoldingEngine("resumed", LATE);
  const study = path.join(root, "resumed.yaml");
  // Only `workloada` writes enough to lose something.
  const workload = "{name: [workloadc, workloada], records: 200, operations: 12000}";
  const fields = [`engine: ${engine}`, `workload: ${workload}`, "split: [workload]"];
  fs.writeFileSync(study, [...fields, "repeat: 1", "seed: 2"].join("\n"));
  const run = async (out: string, ...flags: string[]) => {
    const { checks } = await measure("run", study, "--out", path.join(root, out), ...flags);
    return checks.map((check) => check?.verdict);
  };
  const plain = await run("plain");
  expect(plain).toEqual(["failed", "failed"]);

  // With this seed, the journal has the first row before the failure is known.
  const journal = fs.readFileSync(path.join(root, "plain", "runs.jsonl"), "utf8");
  const interrupted = journal.replace(/.*\n$/, "");
  expect(interrupted).toContain('"durability":{"verdict":"passed"}');
  fs.mkdirSync(path.join(root, "resumed"));
  fs.writeFileSync(path.join(root, "resumed", "runs.jsonl"), interrupted);
  expect.soft(await run("resumed")).toEqual(plain);

  const shards = ["1", "2"].map((shard) => path.join(root, `shard-${shard}`));
  for (const [i, out] of shards.entries())
    await cli("run", study, "--shard", `${i + 1}/2`, "--out", out);
  expect(await run("merged", "--merge", ...shards)).toEqual(plain);
}, 240_000);

test("a trial that is interrupted before its crash check is measured again", async () => {
  const study = path.join(root, "unchecked.yaml");
  const workload = "workload: {name: workloada, records: 200, operations: 12000}";
  fs.writeFileSync(study, `repeat: 1\nengine: ${writeHoldingEngine("cut", LATE)}\n${workload}\n`);
  const args = ["run", study, "--out", path.join(root, "unchecked")];
  let isInterrupted = false;
  const interruptAfterRow = ({ err }: CliOutput) => {
    if (isInterrupted || !err.includes("ops/s")) return;
    isInterrupted = true;
    process.emit("SIGINT", "SIGINT");
  };
  expect((await runCliWithListener(interruptAfterRow, args)).exit).toBe(130);
  expect((await measure(...args)).checks[0]?.reason).toMatch(LOST);
}, 120_000);

test("a trial goes on after each of its stores has been killed", async () => {
  const engine = writeHoldingEngine("sound", "false");
  const names = ["fillbatch", "fillrandom", "deleterandom", "readwhilewriting"];
  const benchmarks = ["--benchmarks", names.join(), "--clients", "16"];
  const { exit, rows, checks } = await measure(
    "engines",
    "--engines",
    engine,
    ...benchmarks,
    ...SIZES,
  );
  expect(rows.map(({ benchmark }) => benchmark)).toEqual(names);
  expect(checks).toEqual(names.map(() => ({ verdict: "passed" })));
  expect(exit).toBe(0);
}, 120_000);

test.each(["process", "processes"])(
  "the engines of a cluster on target %s are killed too",
  async (target) => {
    const study = path.join(root, `${target}.yaml`);
    const engine = writeHoldingEngine(
      target,
      `options.dir.includes("n1") && ${LATE.replace("3000", "100")}`,
    );
    // The run itself must make over 100 writes, since a busy machine makes few after it.
    const workload = "workload: {name: workloada, records: 200, operations: 400}";
    const cluster = "cluster: {nodes: 1}";
    fs.writeFileSync(
      study,
      `repeat: 1\ntarget: ${target}\nengine: ${engine}\n${cluster}\n${workload}\n`,
    );
    const { exit, checks } = await measure("run", study, "--out", path.join(root, `${target}-out`));
    expect(checks[0]?.reason).toMatch(LOST);
    expect(exit).toBe(1);
  },
  120_000,
);

test("a key that was both written and sampled is counted once", async () => {
  const emptyStore = { get: () => undefined } as unknown as MeasuredStore;
  const saved: SavedKey = ["a2V5", [computeDigest(Buffer.from("value"))]];
  const time = { clock: systemClock, timer: systemTimer };
  const { reason } = await compareRecords(emptyStore, [saved, saved], time);
  expect(reason).toContain("1 of 1 sampled keys");
});

test("a small store is checked in place of one that the user keeps", async () => {
  const engine = writeHoldingEngine("kept", "key.length > 20");
  const store = ["--engine", engine, "--dir", path.join(root, "kept-data")];
  const { checks, rows } = await measure("ycsb", "load", ...store, "-p", "recordcount=5");
  expect(checks[0]?.reason).toMatch(LOST);
  expect(rows[0]!.operations).toBe(5);
}, 120_000);

test.skipIf(!hasProgram(process.env, ["strace"]))(
  "strace finds a rare kind of write that is no longer synced in the measured store",
  async () => {
    const engine = writeEngine(
      "deletes",
      `async put(key, value) { await engine.put(key, value); await engine.flush(); },
      async batch(batch) { await engine.batch(batch); await engine.flush(); },
      async delete(key) { await engine.delete(key); if (key.length !== 16) await engine.flush(); }`,
      '{ durability: "os", scratch: false }',
    );
    const shares = ["readproportion=0.5", "updateproportion=0.49", "deleteproportion=0.01"];
    const mix = ["--workload", "mix", ...shares.flatMap((share) => ["--property", share])];
    const sizes = [
      "--records",
      "500",
      "--operations",
      "100",
      "--repeat",
      "1",
      "--durability",
      "group",
    ];
    const { checks } = await measure("engines", "--engines", engine, ...mix, ...sizes);
    expect(checks[0]?.reason).toMatch(/^(\d+) of \1 deletes were acknowledged without a sync/);
  },
  120_000,
);

const HAS_STRACE = hasProgram(process.env, ["strace"]);
const OVERWRITE = ["--benchmarks", "overwrite", "--records", "500"];
const LOST_BY_CLOSE = /^after a clean close, \d+ of \d+ sampled keys had lost their last write/;

/** Its `close` writes the first value of each key again, if `condition` holds. */
function writeRevertingEngine(name: string, condition: string): string {
  return writeEngine(
    name,
    `put(key, value) {
      count++;
      const text = Buffer.from(key).toString("hex");
      if (key.length === 16 && !held.has(text)) held.set(text, new Uint8Array(value));
      return engine.put(key, value);
    },
    async close() {
      if (!(${condition})) held.clear();
      for (const [text, value] of held) await engine.put(Buffer.from(text, "hex"), value);
      held.clear();
      await engine.close();
    }`,
  );
}

test("a clean close is checked even in a single trial at durability memory", async () => {
  const engine = writeRevertingEngine("reverting", "true");
  const sizes = [...OVERWRITE, "--repeat", "1", "--durability", "memory"];
  const { exit, checks } = await measure("engines", "--engines", engine, ...sizes);
  expect(checks[0]?.reason).toMatch(LOST_BY_CLOSE);
  expect(exit).toBe(1);
}, 120_000);

test("the second trial ends with a clean close of the measured store", async () => {
  const engine = writeRevertingEngine("reverting-late", "count > 3000");
  const sizes = [...OVERWRITE, "--operations", "4000", "--repeat", "2"];
  const { checks } = await measure("engines", "--engines", engine, ...sizes);
  expect(checks.map((check) => check?.reason)).toEqual([
    expect.stringMatching(LOST_BY_CLOSE),
    expect.stringMatching(LOST_BY_CLOSE),
  ]);
}, 120_000);

test.skipIf(!HAS_STRACE)(
  "strace sees the groups that all clients of the run make",
  async () => {
    const write = (call: string) => `${call}(...args) {
      count++;
      const written = engine.${call}(...args);
      own.group ??= new Promise(setImmediate).then(async () => {
        const isSkipped = count > 32 && args[0].length === 16;
        [own.group, count] = [undefined, 0];
        await new Promise(setImmediate);
        if (!isSkipped) await engine.flush();
      });
      return Promise.all([written, own.group]);
    }`;
    const members = `stats: () => ({}), ${["put", "delete", "batch"].map(write).join()}`;
    const engine = writeEngine("groups", members, '{ durability: "os", scratch: false }');
    const sizes = [...OVERWRITE, "--repeat", "1", "--durability", "group", "--clients", "64"];
    const { checks } = await measure("engines", "--engines", engine, ...sizes);
    expect(checks[0]?.reason).toMatch(/were acknowledged without a sync/);
  },
  120_000,
);

test("writes that only the other threads of a run hold back are lost in the kill", async () => {
  // A read saves the writes of its thread first, and the cases use other keys.
  const attach = `async (handle) => {
    const engine = await memoryModule.attach(handle);
    const held = [];
    const own = {
      put(key, value) {
        if (key.length !== 16) return engine.put(key, value);
        held.push([new Uint8Array(key), new Uint8Array(value)]);
      },
      get: (...args) => save().then(() => engine.get(...args)),
    };
    const save = () => Promise.all(held.splice(0).map((write) => engine.put(...write)));
    const get = (_, key) => own[key] ?? engine[key]?.bind?.(engine) ?? engine[key];
    return new Proxy(engine, { get });
  }`;
  const engine = writeEngineVariant(root, "threads", `{ attach: ${attach} }`);
  const sizes = [...OVERWRITE, "--repeat", "1", "--clients", "4", "--cores", "2"];
  const { checks } = await measure("engines", "--engines", engine, ...sizes);
  expect(checks[0]?.reason).toMatch(
    /^after a (kill|clean close), \d+ of \d+ sampled keys had lost/,
  );
}, 120_000);

test.skipIf(!HAS_STRACE)(
  "nodes that strace may not attach to are not checked, with the remedy",
  async () => {
    const bin = fs.mkdtempSync(path.join(root, "bin-"));
    const refusal = "strace: attach: ptrace(PTRACE_SEIZE, 1): Operation not permitted";
    // Only processes other than its parent are refused, as under Yama.
    const script = `#!/bin/sh
    for last; do :; done
    [ "$last" = "$PPID" ] && PATH="${process.env.PATH}" exec strace "$@"
    echo "${refusal}" >&2`;
    fs.writeFileSync(path.join(bin, "strace"), script, { mode: 0o755 });
    const study = path.join(root, "yama.yaml");
    const engine = writeEngineVariant(root, "traced", "{}");
    const settings = "durability: group\ncluster: {nodes: 1}\nrepeat: 1\ntarget: processes";
    const workload = "workload: {name: workloada, records: 20, operations: 20}";
    fs.writeFileSync(study, `${settings}\nengine: ${engine}\n${workload}\n`);
    vi.stubEnv("PATH", `${bin}${path.delimiter}${process.env.PATH}`);
    const out = ["--out", path.join(root, "yama-out")];
    const { checks } = await measure("run", study, ...out).finally(vi.unstubAllEnvs);
    expect(checks[0]).toEqual({
      verdict: "not checked",
      reason: expect.stringContaining("kernel.yama.ptrace_scope=0"),
    });
  },
  120_000,
);
