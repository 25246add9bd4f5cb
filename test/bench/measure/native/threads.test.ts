import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { DRIVER_SOURCES_DIR } from "../../../../engines/drivers/catalog.ts";
import { createWorkloadByName } from "../../../../workloads/catalogue.ts";
import { hasProgram } from "../../../skips/skips.ts";
import { testNativeClients } from "./client-suite.ts";
import { buildPlantedInC, openForTest, readCounters, run } from "./planted.ts";

const SIZES = { records: 100, operations: 200, valueBytes: 100, seed: 1, clients: 16 };
const UPDATES = { ...SIZES, properties: { readproportion: "0" } };

describe.skipIf(!hasProgram(process.env, ["cc"]))("a driver with old clients (needs cc)", () => {
  let dir = "";
  let file = "";

  beforeAll(() => {
    dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-planted-"));
    // It stands for a driver in Go, of which a process can load only one.
    const clients = fs.globSync(path.join(DRIVER_SOURCES_DIR, "clients", "*.c"));
    file = buildPlantedInC(dir, "all", ["-Drb_clients_revision=unused", ...clients, "-ldl", "-lm"]);
  });

  afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

  test("its clients move to C threads", async () => {
    const workload = createWorkloadByName("mix", SIZES);
    const outcome = await run(await openForTest(file), workload, { clients: 2 });
    expect(outcome.nativeClients).toBe("threads");
  });

  test.each([false, true])(
    "rb_get_many is used, unless it refuses the call (in JavaScript: %s)",
    async (isIntercepted) => {
      const engine = await openForTest(file, { getManyMax: 5 });
      for (const multiGet of [5, 6]) {
        const properties = { updateproportion: "0" };
        const workload = createWorkloadByName("mix", { ...SIZES, properties, multiGet });
        expect((await run(engine, workload, { isIntercepted })).errors).toBe(0);
      }
      expect(readCounters(engine)).toMatchObject({ getManys: 200, snapshotGets: 6 * 200 });
    },
  );
});

describe.skipIf(!hasProgram(process.env, ["cc"])).each(["all", "readers", "none"] as const)(
  "the clients of a driver with threads %s (needs cc)",
  (threads) => {
    let dir = "";
    let file = "";

    beforeAll(() => {
      dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-planted-"));
      file = buildPlantedInC(dir, threads);
    });

    afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

    testNativeClients(() => file, threads);

    test("a client's latency includes its wait for the single writer", async () => {
      const engine = await openForTest(file, { writeUs: 1000 }, "sync");
      const outcome = await run(engine, createWorkloadByName("mix", UPDATES), { clients: 16 });
      // Each write takes at least a millisecond, and waits for up to 15 others.
      expect(outcome.latencyNs!.mean).toBeGreaterThan(8e6);
      const isAttached = threads === "all";
      expect(readCounters(engine)).toMatchObject({ attachedWrites: isAttached ? 200 : 0 });
    });

    if (threads === "none") return;

    test("more clients than the engine has sessions are refused with its limit", async () => {
      const engine = await openForTest(file, { sessionsMax: 6 });
      await expect(
        run(engine, createWorkloadByName("mix", SIZES), { clients: 16 }),
      ).rejects.toThrow(
        "engine planted could start only 5 of 16 clients (no free slot); use at most --clients 5",
      );
      expect(readCounters(engine).sessions).toBe(1);
    });
  },
);
