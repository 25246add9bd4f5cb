import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { clearServers, openServers } from "../../../../../bench/addons/databases/choose-servers.ts";
import {
  sendRedisCommand,
  startLocalRedis,
} from "../../../../../bench/addons/databases/redis/local.ts";
import type { LocalServers } from "../../../../../bench/addons/databases/servers/local-servers.ts";
import { LOCAL_KINDS } from "../../../../../bench/addons/databases/start-local.ts";
import { StartedServers } from "../../../../../bench/addons/databases/started-servers.ts";
import type { CliContext } from "../../../../../bench/cli/context.ts";
import { systemTimer } from "../../../../../bench/measure/time/timer.ts";
import { buildChoice } from "../../../../../bench/methods/choose/choice/choice.ts";
import { SideBySide } from "../../../../../bench/methods/choose/race/trials.ts";
import type { Session } from "../../../../../bench/run/benchmark.ts";
import { stopAfter } from "../../../../../bench/run/scheduler.ts";
import { systemClock } from "../../../../../engines/storage/machine.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { hasProgram } from "../../../../skips/skips.ts";
import { reservePort } from "../../../../support/free-port.ts";
import { createHost, withFlags } from "../../../../support/side-by-side.ts";
import { cli, inProcessCli } from "../../run-cli.ts";

const context = { program: "ringbench", warn: () => {} } as unknown as CliContext;

type Cleanup = () => unknown;

function createSession(deferred: Cleanup[]): Session {
  const defer = (cleanUp: Cleanup) => deferred.push(cleanUp);
  const host = { ...context, clock: systemClock, timer: systemTimer };
  return { ...host, fail: vi.fn(), defer } as unknown as Session;
}

test("--cold is rejected for a database server", async () => {
  const address = `redis://127.0.0.1:${await reservePort()}`;
  const { exit, err } = await cli("choose", "--store", address, "--cold");
  expect({ exit, err }).toEqual({
    exit: 64,
    err: expect.stringContaining("--cold applies only to target engine, process, not to store"),
  });
});

test("if one server fails to stop, the others are stopped and the data is removed", async () => {
  const folder = path.join(os.tmpdir(), `ringbench-unending-${process.pid}`);
  const stopped: string[] = [];
  const start = vi.spyOn(LOCAL_KINDS.redis, "start");
  start.mockImplementation(async (dir, { durability }) => {
    fs.mkdirSync(dir);
    const close = async () => {
      if (durability === "os") throw new Error("the server did not stop");
      stopped.push(durability);
    };
    return { address: "", close, watchExits: () => new AbortController().signal } as never;
  });
  const started = new StartedServers({ ...context, fail: vi.fn() }, folder);
  for (const durability of ["os", "group"] as const)
    await started.resolveAddress("redis", durability);
  start.mockRestore();
  await expect(started.close()).rejects.toThrow("the server did not stop");
  expect(stopped).toEqual(["group"]);
  expect(fs.existsSync(folder)).toBe(false);
});

describe.skipIf(!hasProgram(process.env, ["redis-server"]))(
  "with a real Redis server (needs redis-server)",
  () => {
    const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-servers-"));
    const shape = { nodes: 1, replicas: 0, durability: "os" } as const;
    let servers: LocalServers;
    beforeAll(async () => {
      const deps = { clock: systemClock, timer: systemTimer };
      servers = await startLocalRedis(path.join(dir, "redis"), shape, deps);
    });
    afterAll(async () => {
      await servers.close();
      fs.rmSync(dir, { recursive: true });
    });

    test("records persist across trials, and only client-side metrics are reported", async () => {
      const question = {
        servers: [{ store: servers.address }],
        run: { durability: "os" },
      } as const;
      const { found } = await openServers(createSession([]), dir)(question);
      // `SideBySide` compares stores in interleaved rounds.
      const properties = { readproportion: "50", insertproportion: "50" };
      const run = new SideBySide({
        engines: found,
        durability: "os",
        cacheBytes: 2 ** 20,
        seed: 1,
        dir,
        workloads: [{ name: "mix", records: 500, valueBytes: 100, properties }],
        shape: { warmupSeconds: 0.1, seconds: 0.2 },
        ...withFlags({ clients: 4 }),
        ...createHost(),
      });
      await run.load();
      await run.runRounds(stopAfter(2));
      run.close();
      expect(run.getStore(run.records[0]!).changes!.inserted).toBeGreaterThan(0);
      const [redis] = buildChoice(run.records, { workload: "mix" }).rows;
      expect(redis).toMatchObject({ address: servers.address, opsPerSec: expect.any(Number) });
      const unmeasured = ["cpuNsPerOperation", "peakMemoryBytes", "diskBytes", "reopenMs"];
      expect(Object.keys(redis!).filter((name) => unmeasured.includes(name))).toEqual([]);
      const size = () => sendRedisCommand(Number(new URL(servers.address).port), "DBSIZE");
      expect(await size()).not.toMatch(/^:0\r/);
      await clearServers(context, found);
      expect(await size()).toMatch(/^:0\r/);
    });

    test("a database given by name only is started, and stops with the command", async () => {
      const folder = path.join(dir, "started");
      const deferred: Cleanup[] = [];
      const findServers = openServers(createSession(deferred), folder);
      const question = { servers: [{ store: "redis" }], run: { durability: "group" } } as const;
      const [first] = (await findServers(question)).found;
      const [second] = (await findServers(question)).found;
      const address = first!.server!.store.address!;
      expect(second!.server!.store.address).toBe(address);
      const ping = () => sendRedisCommand(Number(new URL(address).port), "PING");
      expect(await ping()).toMatch(/^\+PONG/);
      for (const cleanUp of deferred) await cleanUp();
      expect(await ping()).toBe("");
      expect(fs.existsSync(folder)).toBe(false);
    });

    test("`engines` starts a server and measures it alongside the engines", async () => {
      const args = ["--suite", "ycsb", "--benchmarks", "workloadc", "--engines", "null"];
      const size = ["--records", "10", "--operations", "20", "--dir", path.join(dir, "beside")];
      const { out } = await inProcessCli("engines", ...args, ...size, "--store", "redis", "--json");
      const rows: { engine: string; errors: number }[] = JSON.parse(out).rows;
      expect(rows.map(({ engine, errors }) => [engine, errors])).toEqual([
        ...[["null", 0] as const, ["redis", 0] as const],
      ]);
      expect(fs.existsSync(path.join(dir, "beside"))).toBe(false);
    });

    test("`ycsb run` starts and loads a server per durability, also when rerun", async () => {
      const out = path.join(dir, "ycsb");
      const size = ["-p", "recordcount=50", "-p", "operationcount=100"];
      const args = ["--store", "redis", "--preset", "workloadc", "--durability", "os,group"];
      const ran = await cli("ycsb", "run", ...args, ...size, "--out", out, "--json");
      const again = await cli("run", out, "--out", path.join(dir, "again"), "--json");
      for (const { out, err } of [ran, again]) {
        const rows: Row[] = JSON.parse(out || err).rows;
        const found = rows.map(({ engine, durability, errors, perOperation }) => {
          return [engine, durability, errors, perOperation[0]!.returns];
        });
        expect(found).toEqual(["os", "group"].map((level) => ["redis", level, 0, { OK: 100 }]));
      }
      const loaded = await cli(
        "ycsb",
        "load",
        "--store",
        "redis",
        "--preset",
        "workloadc",
        ...size,
      );
      expect(loaded).toMatchObject({
        exit: 0,
        err: expect.stringContaining("redis has been stopped"),
      });
    });

    test("a server with another durability is skipped, with a suggested flag", async () => {
      const args = ["--store", servers.address, "--engines", "lmdb", "--durability", "memory"];
      const { exit, err } = await cli("choose", ...args, "--dir", path.join(dir, "data"));
      expect({ exit, err }).toEqual({ exit: 2, err: expect.stringContaining("--durability os") });
    });
  },
);
