// Goal: an experiment measures an external database, injects faults into its servers, and reports
// which acknowledged writes were lost. Its output files contain no passwords.
//
// In a row's `staleness`, `gone` counts the acknowledged writes that the store lost, `goneExample`
// is the history of one such write, `unread` counts the records that could not be read at the end,
// and `promise` is the consistency that the store's settings guarantee.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { Row } from "../../../reports/model/result.ts";
import { parseResult } from "../../../reports/stored/read.ts";
import { findPostgresFolder, hasProgram } from "../../skips/skips.ts";
import { reservePort } from "../../support/free-port.ts";
import { startServer, stopServers } from "../../support/server-process.ts";
import { cli } from "../cli/run-cli.ts";
import { unwrap } from "../cli/unwrap.ts";

let dir: string;
beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-store-target-"));
  // When the tests run as root, PostgreSQL runs as another user.
  fs.chmodSync(dir, 0o711);
});
afterAll(async () => {
  await stopServers();
  fs.rmSync(dir, { recursive: true, force: true });
});

async function runFile(name: string, text: string, ...flags: string[]) {
  const file = path.join(dir, `${name}.yaml`);
  const out = path.join(dir, name);
  fs.writeFileSync(file, text);
  const outcome = await cli("run", file, "--out", out, ...flags);
  expect(outcome, outcome.err).toMatchObject({ exit: 0 });
  const { rows } = parseResult(fs.readFileSync(path.join(out, "result.json"), "utf8"));
  return { ...outcome, out, rows, text: outcome.out };
}

function findFilesContaining(text: string, folder: string): string[] {
  const files = fs.readdirSync(folder, { recursive: true, encoding: "utf8" });
  return files.filter((name) => {
    const file = path.join(folder, name);
    return fs.statSync(file).isFile() && fs.readFileSync(file, "latin1").includes(text);
  });
}

describe.skipIf(!hasProgram(process.env, ["redis-server"]))(
  "an experiment on Redis (needs redis-server)",
  () => {
    test("a failover to a stale replica loses async writes, but none with WAIT", async () => {
      const { rows, text, out } = await runFile(
        "failover",
        `store: {start: redis, replicas: 1, writes: [async, WAIT 1]}
workload:
  name: workloada
  records: 100
  time: 2s
  value: 20
  properties: {readproportion: 0.5, updateproportion: 0, insertproportion: 0.5}
load: {clients: 8, thinkTime: 10ms}
faults:
  - {kind: partition, of: redis-2, at: 100ms}
  - {kind: kill, of: redis-1, at: 1s}
  - {kind: promote, of: redis-2, at: 1100ms}
`,
        "--histories",
      );
      const findRow = (writes: string): Row => rows.find((row) => row.cluster?.writes === writes)!;
      expect(findRow("async").staleness!.gone).toBeGreaterThan(0);
      expect(findRow("async").staleness).toMatchObject({ linearizable: { verdict: false } });
      expect(findRow("async").staleness!.goneExample).toHaveLength(2);
      expect(findRow("WAIT 1").staleness).toMatchObject({ gone: 0 });
      expect(unwrap(text)).toMatch(
        /writes WAIT 1 workloada run 1\. Promised: .* Observed: none of .* are linearizable/,
      );
      const histories = fs.readdirSync(path.join(out, "histories"));
      expect(histories).toHaveLength(2);
    });

    test("clients follow a Redis Cluster failover during the run", async () => {
      const { rows } = await runFile(
        "cluster",
        `store: {start: redis, nodes: 3, replicas: 1, writes: WAIT 1}
workload: {name: workloada, records: 100, time: 3s, value: 20}
load: {clients: 8, thinkTime: 10ms}
faults:
  - {kind: kill, of: redis-1, at: 500ms}
  - {kind: promote, of: redis-4, at: 600ms}
`,
      );
      expect(rows[0]).toMatchObject({ engine: "redis-cluster", staleness: { gone: 0 } });
      expect(rows[0]!.cluster).toMatchObject({ nodes: 6, n: 2, writes: "WAIT 1" });
      expect(rows[0]!.errors).toBeGreaterThan(0);
    });

    test("--store runs a file's engine workload against the given store instead", async () => {
      const port = await reservePort();
      const serverDir = fs.mkdtempSync(path.join(dir, "server-"));
      const baseArgs = ["--bind", "127.0.0.1", "--save", "", "--dir", serverDir];
      await startServer("redis-server", ["--port", `${port}`, ...baseArgs], port);
      const workload = "{name: workloada, records: 20, operations: 200, value: 20}";
      const text = `engine: lsm\ntarget: process\nworkload: ${workload}\n`;
      const { rows } = await runFile("instead", text, "--store", `redis://127.0.0.1:${port}`);
      expect(rows).toMatchObject([{ engine: "redis", target: "store", errors: 0 }]);
    });

    test("with several load generator processes, staleness is not checked", async () => {
      const { rows } = await runFile(
        "cores",
        `store: {start: redis}
workload: {name: workloada, records: 20, operations: 500, value: 20}
load: {clients: 4, cores: 2}
`,
      );
      expect(rows[0]).toMatchObject({ operations: 500, errors: 0, cores: 2 });
      expect(rows[0]!.staleness).toBeUndefined();
    });

    test("a healthy store loses no writes, and its history is linearizable", async () => {
      const { rows, out } = await runFile(
        "healthy",
        `store: {start: redis}
workload:
  name: workloada
  records: 20
  operations: 3000
  value: 20
  properties: {writeallfields: true}
load: {clients: 8}
`,
        "--histories",
      );
      expect(rows[0]).toMatchObject({ errors: 0, staleness: { staleReads: 0, gone: 0 } });
      const history = path.join(out, "histories", "run-0.jsonl");
      const checked = await cli(
        "check-history",
        history,
        "--model",
        "register",
        "--format",
        "jsonl",
      );
      expect(checked).toMatchObject({ exit: 0 });
    });

    test("with compare-and-set, conflicting updates are retried and none is lost", async () => {
      const { rows } = await runFile(
        "safe",
        `store: {start: redis}
workload:
  name: workloadf
  records: 2
  operations: 1000
  value: 20
  properties: {"ringbench.compareandset": [false, true]}
load: {clients: 4}
`,
      );
      const lost = rows.map(({ factors, staleness, notes }) => {
        const usesCompareAndSet = factors!["ringbench.compareandset"] === "true";
        const wasRetried = notes.some((note) =>
          /\d+ compare-and-set attempts failed, because the value differed/.test(note),
        );
        return [usesCompareAndSet, staleness!.lostUpdates > 0, wasRetried];
      });
      expect(lost.sort()).toEqual([
        [false, true, false],
        [true, false, true],
      ]);
    });

    // Each entry of `parts` is a sub-experiment. "x3 n3" means 3 nodes and 3 replicas per key.
    test.skipIf(!hasProgram(process.env, ["etcd"]))(
      "an engine, a cluster, Redis and etcd are in one report (needs etcd)",
      async () => {
        const { rows } = await runFile(
          "all",
          `workload: {name: workloada, records: 20, operations: 200, value: 20}
durability: group
parts:
  engine: {engine: lsm}
  cluster: {engine: lsm, target: process}
  redis: {store: {start: redis}}
  etcd: {store: {start: etcd}}
`,
        );
        const found = rows.map(
          ({ engine, errors, durability }) => `${engine} ${durability} ${errors}`,
        );
        expect(found.sort()).toEqual([
          ...["etcd group 0", "lsm group 0", "lsm x3 n3 QUORUM group 0", "redis group 0"],
        ]);
      },
    );

    test("expiring records are not checked, since expiry looks like data loss", async () => {
      const { rows } = await runFile(
        "expiring",
        `store: {start: redis}
workload:
  name: workloada
  records: 20
  operations: 500
  value: 20
  properties: {"ringbench.expireseconds": 100}
`,
      );
      expect(rows[0]).toMatchObject({ operations: 500, errors: 0 });
      expect(rows[0]!.staleness).toBeUndefined();
    });

    test("no output contains the store's password, and the run leaves no records", async () => {
      const port = await reservePort();
      const baseArgs = [
        "--bind",
        "127.0.0.1",
        "--save",
        "",
        "--dir",
        dir,
        "--requirepass",
        "hunter2",
      ];
      await startServer("redis-server", ["--port", `${port}`, ...baseArgs], port);
      const { out, text } = await runFile(
        "secret",
        `store: redis://:hunter2@127.0.0.1:${port}
workload: {name: workloada, records: 20, operations: 200, value: 20}
`,
      );
      expect(findFilesContaining("hunter2", out)).toEqual([]);
      expect(text).not.toContain("hunter2");
      const again = await cli("stores", "clear", "--store", `redis://:hunter2@127.0.0.1:${port}`);
      expect(again.out).toContain("ringbench:ycsb does not exist");
    });

    test("writes that a command fault erases from an external store count as lost", async () => {
      const port = await reservePort();
      const baseArgs = ["--bind", "127.0.0.1", "--save", "", "--dir", dir];
      await startServer("redis-server", ["--port", `${port}`, ...baseArgs], port);
      const script = path.join(dir, "flush.mjs");
      const flush = `import net from "node:net";
const socket = net.connect(${port}, "127.0.0.1");
socket.end("FLUSHALL\\r\\n").resume();
`;
      fs.writeFileSync(script, flush);
      const { out, rows } = await runFile(
        "flushed",
        `store: redis://127.0.0.1:${port}
workload:
  name: workloada
  records: 100
  operations: 600
  value: 20
  properties: {readproportion: 0.5, updateproportion: 0, insertproportion: 0.5}
load: {clients: 4, rate: 300}
faults:
  - {kind: command, run: [${process.execPath}, ${script}, --password, hunter2], at: 500ms}
  - {kind: command, run: [never], at: 1h}
`,
        "--allow-commands",
      );
      expect(rows[0]!.staleness!.gone).toBeGreaterThan(0);
      const redacted = expect.stringMatching(/node \.\.\.\/flush\.mjs --password '\*\*\*'$/);
      expect(rows[0]!.faults![0]).toEqual({ kind: "command", atMs: 500, of: [redacted] });
      expect(rows[0]!.notes.join()).toContain(
        "the run ended before this fault was injected: command never at 1",
      );
      expect(findFilesContaining("hunter2", out)).toEqual([]);
    });
  },
);

describe.skipIf(findPostgresFolder() === undefined)(
  "an experiment on PostgreSQL (needs PostgreSQL)",
  () => {
    test("a partitioned replica serves stale reads, and the primary serves none", async () => {
      const { rows } = await runFile(
        "behind",
        `store: {start: postgres, replicas: 1, reads: [primary, replica], writes: local}
workload: {name: workloada, records: 20, time: 2s, value: 20}
load: {clients: 8, thinkTime: 10ms}
faults: [{kind: partition, of: postgres-2, at: 200ms, for: 1s}]
`,
      );
      const findRow = (reads: string): Row => rows.find((row) => row.cluster?.reads === reads)!;
      const fresh = { staleReads: 0, promise: "fresh until failover" };
      expect(findRow("primary")).toMatchObject({ errors: 0, staleness: fresh });
      expect(findRow("replica")).toMatchObject({ errors: 0, staleness: { promise: "eventual" } });
      expect(findRow("replica").staleness!.staleReads).toBeGreaterThan(0);
    });

    test("a promoted replica has enough connections for 64 readers and writers", async () => {
      const { rows } = await runFile(
        "takeover",
        `store: {start: postgres, replicas: 1, reads: replica, writes: local}
workload: {name: workloada, records: 20, time: 2s, value: 20}
load: {clients: 64}
faults:
  - {kind: kill, of: postgres-1, at: 500ms}
  - {kind: promote, of: postgres-2, at: 600ms}
`,
      );
      expect(rows[0]!.staleness!.reads).toBeGreaterThan(0);
      expect(rows[0]!.staleness!.unread).toBeUndefined();
    });
  },
);

test("an unusable store address fails the run before anything is loaded or saved", async () => {
  const file = path.join(dir, "wrong.yaml");
  const out = path.join(dir, "wrong");
  const closedAddress = `127.0.0.1:${await reservePort()}`;
  for (const [address, code] of [
    [`redis//:hunter2@${closedAddress}`, "STORE_ADDRESS"],
    [`redis://:hunter2@${closedAddress}`, "STORE_UNREACHABLE"],
  ]) {
    fs.writeFileSync(file, `store: [{start: redis}, "${address}"]\nworkload: workloada\n`);
    const outcome = await cli("run", file, "--out", out);
    expect(outcome.err).toContain(`${code}: ${closedAddress}`);
    expect(outcome.exit).not.toBe(0);
    expect(outcome.err + outcome.out).not.toContain("hunter2");
    expect(fs.existsSync(out)).toBe(false);
  }
});

test.each([
  [
    "store: {start: redis, address: 'redis://a:1'}",
    "specify either the `address` of a running database or `start`",
  ],
  [
    "store: {start: redis}\ntarget: engine",
    "store has no effect here; it applies only to target store",
  ],
  [
    "store: redis://127.0.0.1:1\nfaults: [{kind: kill, of: redis-1, at: 1s}]",
    "fault kill requires a store that ringbench starts; use start instead of address, or use a " +
      "custom command",
  ],
  ["store: {start: redis}\nfaults: [{kind: kill, of: redis-2, at: 1s}]", 'unknown node "redis-2"'],
  [
    "store: {start: redis, nodes: 3, replicas: 1}\nfaults: [{kind: kill, of: redis-7, at: 1s}]",
    'unknown node "redis-7"',
  ],
  ["store: {start: redis, nodes: 2}", "2 redis nodes cannot form a majority"],
  ["store: {start: etcd, nodes: 8}", "etcd supports at most 7 nodes here, got 8"],
])("%s is rejected before anything runs", async (settings, reason) => {
  const file = path.join(dir, "wrong.yaml");
  fs.writeFileSync(file, `${settings}\nworkload: workloada\n`);
  const outcome = await cli("run", file, "--out", path.join(dir, "wrong"));
  expect(outcome).toMatchObject({ exit: 64, err: expect.stringContaining(reason) });
});
