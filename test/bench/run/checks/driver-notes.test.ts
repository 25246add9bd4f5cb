// Each warning about a driver must appear once in the terminal, and in every row.

import fs from "node:fs";
import path from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import type { PlannedRun } from "../../../../bench/plan/planned-run.ts";
import { DRIVER_OVERHEAD } from "../../../../bench/run/checks/driver-overhead.ts";
import { DRIVER_WARNINGS } from "../../../../bench/run/checks/driver-warnings.ts";
import { hashDriverSources } from "../../../../engines/drivers/catalog.ts";
import type { Row, StoreCalls } from "../../../../reports/model/result.ts";
import { makeRow } from "../../../reports/fixture.ts";
import { createChecks } from "../../../support/run-checks.ts";
import { newDir } from "../../cli/new-dir.ts";

const STEPS = { name: "./steps.ts", valueBytes: 100 };
const storeCalls = { get: 1 } as StoreCalls;

afterEach(() => vi.unstubAllEnvs());

/** Installs a driver that has only a description, so that its native loop cannot run. */
function installDriver(sources = hashDriverSources("redb")): void {
  const dir = newDir();
  const description = JSON.stringify({ name: "redb", description: "a stub", version: "1" });
  fs.writeFileSync(path.join(dir, "redb.so"), `ringbench-driver/1 ${description}\0`);
  const record = { sources, origin: "the crates in Cargo.lock", revision: 999 };
  fs.writeFileSync(path.join(dir, "redb.build.json"), JSON.stringify(record));
  vi.stubEnv("RINGBENCH_DRIVERS", dir);
}

async function expectNotes(over: Partial<Row>, ...patterns: RegExp[]): Promise<void> {
  const workload = over.storeCalls ? STEPS : { ...STEPS, name: "workloada" };
  const run = { target: "engine", engine: "redb", engineSettings: {}, workload } as PlannedRun;
  const row: Row = { ...makeRow({ engine: "redb" }), via: "driver", notes: [], ...over };
  const checks = createChecks([DRIVER_OVERHEAD, DRIVER_WARNINGS], newDir());
  const expected = patterns.map((each) => expect.stringMatching(each));
  for (let repeat = 0; repeat < 2; repeat++) {
    await checks.before(run);
    expect((await checks.after(row, run)).notes).toEqual(expected);
  }
  expect(checks.lines).toEqual(expected);
}

test("a driver that was built from other sources is outdated", async () => {
  installDriver("other");
  await expectNotes({}, /other sources.*ringbench drivers build redb/);
});

test("a failed measurement of the overhead is stated for a workload file", async () => {
  installDriver();
  await expectNotes({ storeCalls }, /overhead not measured/);
});

test("the overhead is not measured for a built-in workload", async () => {
  installDriver();
  const workload = { ...STEPS, name: "workloada" };
  const run = { target: "engine", engine: "redb", engineSettings: {}, workload } as PlannedRun;
  const checks = createChecks([DRIVER_OVERHEAD, DRIVER_WARNINGS], newDir());
  await checks.before(run);
  // A row with steps would get the stub's failure, had it been measured.
  const row = makeRow({ over: { storeCalls, notes: [] } });
  expect(await checks.after(row, run)).toEqual(row);
});

test("a slow library and memtables beyond the cache are stated", async () => {
  installDriver();
  const stats = {
    library: { version: "1", sha256: "0", hasAssertions: true, hasHardwareCrc: false },
    effectiveOptions: { write_buffer_size: "67108864", max_write_buffer_number: "2" },
    recovery: { blockCacheBytes: 8 * 2 ** 20, assumption: "10 bits were assumed" },
  };
  await expectNotes(
    { stats, cacheBytes: 32 * 2 ** 20, concurrency: 8, durability: "os" },
    /assertions and software CRC.*drivers build rocksdb-native --from-source/,
    /136\sMiB.* 32\.0\sMiB/,
    /10 bits were assumed/,
  );
});

test("a slow library of a named version gets advice that applies to it", async () => {
  installDriver();
  const library = { version: "1", sha256: "0", hasAssertions: false, hasHardwareCrc: false };
  await expectNotes({ stats: { library, buildMethod: "by you" } }, /CRC; run `make shared_lib`/);
});

test("a scan of keys says so if the library has to read its values", async () => {
  installDriver();
  const stats = { recovery: { keyScansReadBlobs: true } };
  await expectNotes({ stats, conditions: { scanMode: "prefix+keys" } }, /no call for keys only/);
  await expectNotes({ stats, conditions: { scanMode: "prefix" } });
});

test.each<[Partial<PlannedRun>, boolean]>([
  [{ engineSettings: { compaction: "maximum" } }, false],
  [{ durability: "memory" }, false],
  [{ durability: "sync" }, true],
])(
  "whether a run with %o reuses the measurement of a default run is %s",
  async (over, isReused) => {
    installDriver();
    const fields = { target: "engine", engine: "redb", engineSettings: {}, durability: "os" };
    const run = { ...fields, workload: STEPS } as PlannedRun;
    const checks = createChecks([DRIVER_OVERHEAD, DRIVER_WARNINGS], newDir());
    await checks.before(run);
    const { notes } = await checks.after(makeRow({ over: { storeCalls } }), { ...run, ...over });
    // The stub fails every measurement, so this note shows that one applies to the run.
    expect(notes.join().includes("overhead not measured")).toBe(isReused);
  },
);
