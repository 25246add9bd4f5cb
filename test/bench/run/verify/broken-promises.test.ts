import { execFile } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { afterAll, expect, test } from "vitest";
import { createCheckedClient } from "../../../../bench/measure/checks/checked-client.ts";
import { KeySample } from "../../../../bench/measure/checks/key-sample.ts";
import type { StorePromises } from "../../../../bench/measure/store.ts";
import type { StoreClient } from "../../../../bench/measure/store-client.ts";
import type { PlannedRun } from "../../../../bench/plan/planned-run.ts";
import { findBrokenPromise } from "../../../../bench/run/verify/broken-promises.ts";
import { StalenessOracle } from "../../../../bench/staleness/oracle.ts";
import type { RunTarget } from "../../../../bench/targets/run-target.ts";
import type { Result } from "../../../../reports/model/result.ts";
import { cli } from "../../cli/run-cli.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-broken-promises-"));
afterAll(() => fs.rmSync(root, { recursive: true }));

const KEY = Buffer.from("key");
const FRESH = { hasFreshReads: true, keepsWrites: true };
const EVENTUAL = { ...FRESH, hasFreshReads: false };
const BY_CLOCKS = { ...FRESH, isOrderedByClocks: true };

/** Writes a key twice, `gapMs` apart. A read, or else the final read, returns the first value. */
function findReason(
  anomaly: "stale" | "lost",
  promises: StorePromises,
  gapMs = 100,
  run: Partial<PlannedRun> = {},
) {
  let nowNs = 1;
  const oracle = new StalenessOracle({ now: () => nowNs }, false);
  const [first, second] = [0, 1].map(() => {
    const value = oracle.beginWrite(0, 0, KEY, KEY, undefined)!;
    oracle.endWrite(0);
    nowNs += gapMs * 1e6;
    return value;
  });
  oracle.beginRead(0, 0, KEY);
  oracle.endRead(0, [anomaly === "stale" ? first! : second!]);
  for (const writes of oracle.listWrittenKeys())
    oracle.checkFinalValues(writes, [anomaly === "lost" ? first! : second!]);
  const target = { module: { promises }, checked: { oracle } } as RunTarget;
  return findBrokenPromise(
    { faults: [], target: "processes", ...run },
    target,
    oracle.computeStaleness(),
  )?.reason;
}

test("a stale read fails a run only if fresh reads are promised", () => {
  expect(findReason("stale", FRESH)).toBe(
    "1 of 1 reads were stale, although these levels promise fresh reads",
  );
  expect(findReason("stale", EVENTUAL)).toBeUndefined();
});

test("a lost write fails a run without faults, even if reads may be stale", () => {
  expect(findReason("lost", EVENTUAL)).toBe("the store lost 1 acknowledged write without a fault");
  expect(
    findReason("lost", FRESH, 100, { faults: [{ kind: "kill", atMs: 0, of: [] }] }),
  ).toBeUndefined();
});

test.each(["stale", "lost"] as const)(
  "clocks explain a %s value only for writes that are close in time",
  (anomaly) => {
    expect(findReason(anomaly, BY_CLOCKS, 1)).toBeUndefined();
    expect(findReason(anomaly, BY_CLOCKS, 100)).toBeDefined();
    expect(findReason(anomaly, BY_CLOCKS, 100, { target: "remote" })).toBeUndefined();
  },
);

test("without the oracle, a fresh read must include the last write", async () => {
  const read = async (answers: string[], attempts = 1) => {
    const unused = () => expect.unreachable();
    const store = {
      ...{ getFromAll: unused, codeOf: unused, isFatal: unused },
      put: async () => ({ values: [], attempts }),
      get: async () => ({ values: answers.map((text) => Buffer.from(text)), attempts: 1 }),
    } as Partial<StoreClient> as StoreClient;
    const sample = new KeySample({ salt: 1, mask: 0, beganEmpty: true, keys: [] }, false);
    const client = createCheckedClient(store, sample);
    for (const value of ["old", "new"]) await client.put(KEY, Buffer.from(value));
    await client.get(KEY);
    return sample.example;
  };
  expect([await read(["new"]), await read(["old", "new"]), await read(["old"], 2)]).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
  expect(await read(["old"])).toMatch(/other contents/);
  expect(await read([])).toMatch(/found nothing/);
});

/** Returns the flag for the example adapter, changed to ignore the puts of existing keys. */
function writeAdapter(name: string, selfImport: string): string[] {
  const adapter = path.join(root, `${name}.ts`);
  const source = fs
    .readFileSync("docs/examples/tiny-store.ts", "utf8")
    .replaceAll('"ringbench/store"', JSON.stringify(selfImport))
    .replace("put: async (key, value) => {", "$& if ((await get(key)).values.length) return done;");
  fs.writeFileSync(adapter, source);
  return ["--store", `${adapter}#files://${root}`];
}

test("a database that ignores updates fails its check", async () => {
  const store = writeAdapter("counted", path.resolve("bench/addons/databases/public.ts"));
  const workload = ["--workload", "workloada", "--records", "50", "--operations", "200"];
  const { exit, out } = await cli("engines", "--engines", "null", ...store, ...workload, "--json");
  const row = (JSON.parse(out) as Result).rows.find(({ cluster }) => cluster !== undefined);
  expect(row?.checks?.results?.reason).toMatch(/other contents than were last written/);
  expect(exit).toBe(1);
}, 120_000);

test("choose excludes such a database, whose adapter imports ringbench by name", async () => {
  const store = writeAdapter("sampled", "ringbench/store");
  const workload = ["--like", "workloada", "--data", "50kB", "--seconds", "1"];
  const args = ["choose", "--engines", "memory", ...store, ...workload];
  const { stdout } = await promisify(execFile)("bin/ringbench", args);
  expect(stdout).toMatch(/is excluded:\s+wrong result/);
}, 120_000);

test("under clocks, an earlier write may win only if the later one followed soon", () => {
  const readFirst = (gapNs: number) => {
    const saved = { salt: 1, mask: 0, beganEmpty: true, keys: [], reorderNs: 10 };
    const sample = new KeySample(saved, false);
    for (const [i, value] of ["first", "second"].entries()) {
      sample.advanceTo(i * gapNs);
      sample.endWriteLater(sample.beginWrite(KEY, Buffer.from(value))!, i * gapNs);
    }
    sample.advanceTo(1000);
    sample.checkRead("a get", KEY, Buffer.from("first"), sample.time);
    return sample.example;
  };
  expect(readFirst(5)).toBeUndefined();
  expect(readFirst(50)).toBe("a get returned 5 bytes instead of 6");
});
