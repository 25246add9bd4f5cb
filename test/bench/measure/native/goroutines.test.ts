import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { createWorkloadByName } from "../../../../workloads/catalogue.ts";
import { testNativeClients } from "./client-suite.ts";
import { buildPlantedInGo, openForTest, run } from "./planted.ts";

// Whoever has built all drivers has Go.
describe.skipIf(!process.env.RINGBENCH_DRIVERS)("a driver in Go (RINGBENCH_DRIVERS)", () => {
  let dir = "";
  let file = "";

  beforeAll(() => {
    dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-planted-"));
    file = buildPlantedInGo(dir);
  });

  afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

  test("its clients are goroutines", async () => {
    const sizes = { records: 10, operations: 10, valueBytes: 10, seed: 1, clients: 2 };
    const outcome = await run(await openForTest(file), createWorkloadByName("mix", sizes), sizes);
    expect(outcome).toMatchObject({ threads: 2, nativeClients: "goroutines" });
  });

  testNativeClients(() => file, "all");
});
