// Runs each built-in driver in the commands that use the whole of its interface. The commands start
// processes of their own, so this one loads neither RocksDB nor Go.

import fs from "node:fs";
import path from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { DRIVER_NAMES } from "../../../engines/drivers/catalog.ts";
import { openEngine } from "../../../engines/registry.ts";
import type { ConformDocument } from "../../../reports/model/commands/conform.ts";
import type { Result } from "../../../reports/model/result.ts";
import { newDir } from "../../bench/cli/new-dir.ts";
import { cli } from "../../bench/cli/run-cli.ts";
import { selectCases } from "../../support/nightly.ts";
import { attachSession } from "./attach-session.ts";

const SHOP = path.join(import.meta.dirname, "../../../docs/examples/shop-workload.ts");

async function measure(...args: string[]): Promise<Result["rows"]> {
  const out = path.join(newDir(), "out");
  const { exit, err } = await cli(...args, "--dir", newDir(), "--out", out);
  expect(exit, err).toBe(0);
  return JSON.parse(fs.readFileSync(path.join(out, "result.json"), "utf8")).rows;
}

for (const name of selectCases(DRIVER_NAMES, ["lmdb-native", "pebble"])) {
  describe.skipIf(!process.env.RINGBENCH_DRIVERS)(`${name} (needs RINGBENCH_DRIVERS)`, () => {
    test("conforms", async () => {
      const { out } = await cli("conform", name, "--no-bench", "--json", "--dir", newDir());
      const { cases, passed } = JSON.parse(out) as ConformDocument;
      const failures = cases.filter(({ outcome }) => outcome === "failed");
      // A summary of the tests shows only the message of an assertion.
      expect(failures, failures.map((each) => `${each.name}: ${each.message}`).join()).toEqual([]);
      expect(passed).toBeGreaterThan(65);
    });

    test("`settings` says how it differs from the engine's own defaults", async () => {
      const { out } = await cli("settings", name);
      expect(out).toMatch(/^ {2}unlike the engine's own defaults:\n {6}[A-Z].*\.$/m);
    });

    test("does the work of YCSB from two generators, without an estimate of overhead", async () => {
      const sizes = ["--records", "2000", "--operations", "2000", "--clients", "4", "--cores", "2"];
      const rows = await measure("engines", "--engines", name, "--suite", "ycsb", ...sizes);
      expect(rows.length).toBeGreaterThanOrEqual(6);
      for (const { errors, checks, via, driverOverhead } of rows) {
        expect([errors, checks?.results?.verdict]).toEqual([0, "passed"]);
        expect([via, driverOverhead]).toEqual(["driver", undefined]);
      }
    });

    test("states its overhead for a workload file, a larger one for large values", async () => {
      const file = path.join(newDir(), "steps.yaml");
      const workload = { name: SHOP, records: 50, operations: 50, value: [1000, 1e6] };
      fs.writeFileSync(file, JSON.stringify({ engine: name, repeat: 1, workload }));
      const rows = await measure("run", file);
      const [small, large] = [1000, 1e6].map((bytes) => {
        const { driverOverhead, notes } = rows.find(({ valueBytes }) => valueBytes === bytes)!;
        // The notes say why a measurement failed.
        expect(driverOverhead, notes.join("; ")).toBeDefined();
        return driverOverhead;
      });
      expect(small!.durability).toBe("os");
      expect(large!.getNs).toBeGreaterThan(small!.getNs);
    });

    test("loses no write when one of three nodes is killed and restarted", async () => {
      const file = path.join(newDir(), "kill.yaml");
      const experiment = {
        target: "processes",
        engine: name,
        cluster: { nodes: 3 },
        consistency: "QUORUM",
        // These take 4 s. With a time instead of a count, the nodes would get the longest warm-up.
        workload: { name: "workloada", records: 500, operations: 400 },
        load: { clients: 4, rate: 100 },
        faults: [{ kind: "kill", of: "n2", at: "1s", for: "1s" }],
      };
      fs.writeFileSync(file, JSON.stringify(experiment));
      const [row] = await measure("run", file);
      expect(row).toMatchObject({ partial: false, staleness: { gone: 0, staleReads: 0 } });
      expect(row!.staleness!.writes).toBeGreaterThan(0);
      expect(row!.recovery?.outages).toMatchObject([{ nodes: ["n2"] }]);
    });
  });
}

const KEY = Buffer.from("key");

for (const name of ["lmdb-native", "redb"]) {
  async function openWithSessions(count: number) {
    const engine = await openEngine(name, { dir: newDir(), durability: "os", scratch: true });
    const sessions = Array.from({ length: count }, () => attachSession(engine));
    onTestFinished(async () => {
      for (const session of sessions) session.close();
      await engine.close();
    });
    return { engine, sessions };
  }

  describe.skipIf(!process.env.RINGBENCH_DRIVERS)(`sessions of ${name} (RINGBENCH_DRIVERS)`, () => {
    test("each of a thousand writes, and the others read what it wrote", async () => {
      const { engine, sessions } = await openWithSessions(1000);
      expect(engine.supports.threads).toBe("all");
      const seen = sessions.map((session, i) => {
        session.put("key", `${i}`);
        session.scan();
        return [String(engine.get(KEY)), sessions[0]!.get("key")];
      });
      expect(seen).toEqual(sessions.map((_, i) => [`${i}`, `${i}`]));
    });

    test("idle ones keep no pages from being reused", async () => {
      const { engine, sessions } = await openWithSessions(2);
      const writer = sessions[0]!;
      const reader = sessions[1]!;
      writer.put("key", "first");
      expect([String(engine.get(KEY)), reader.get("key")]).toEqual(["first", "first"]);
      reader.scan();
      const before = engine.stats().diskBytes!;
      // Each commit copies at least one page of 4 KiB.
      for (let i = 0; i < 1000; i++) writer.put("key", `${i}`);
      expect(engine.stats().diskBytes! - before).toBeLessThan(1_000_000);
    });
  });
}
