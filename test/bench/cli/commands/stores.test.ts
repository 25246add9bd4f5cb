import { spawn } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { sendRedisCommand } from "../../../../bench/addons/databases/redis/local.ts";
import { redisKind } from "../../../../bench/addons/databases/redis/redis.ts";
import { hasProgram } from "../../../skips/skips.ts";
import { isPortOpen, reservePort, watchListener } from "../../../support/free-port.ts";
import { cli, runCliWithListener } from "../run-cli.ts";

const MAIN = path.resolve("bench/cli/main.ts");

let dir = "";
const cleanups: (() => Promise<unknown>)[] = [];

beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-stores-"));
});

afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup();
  fs.rmSync(dir, { recursive: true, force: true });
});

function listUpArgs(args: readonly string[]): string[] {
  return ["stores", "up", "--dir", path.join(dir, "data"), ...args, "--json"];
}

/** Runs `stores up` in this process, until `interrupt` acts as Ctrl-C. */
async function startStores(...args: string[]) {
  const serving = Promise.withResolvers<string>();
  let err = "";
  let isRunning = true;
  const ended = runCliWithListener((output) => {
    err = output.err;
    if (output.out !== "") serving.resolve(output.out);
  }, listUpArgs(args)).finally(() => {
    isRunning = false;
    serving.reject(new Error(err));
  });
  const interrupt = async () => {
    if (isRunning) process.emit("SIGINT");
    return { exit: (await ended).exit, err };
  };
  cleanups.push(interrupt);
  const announced = JSON.parse(await serving.promise) as { address: string; servers: string[] };
  return { ...announced, interrupt, getStderr: () => err };
}

/** Runs `stores up` in a child process, as a user would, until `interrupt` sends Ctrl-C. */
async function spawnStores(...args: string[]) {
  const argv = [MAIN, ...listUpArgs(args)];
  const child = spawn(process.execPath, argv, { stdio: ["ignore", "pipe", "pipe"] });
  let err = "";
  child.stderr.on("data", (text) => {
    err += text;
  });
  const ended = new Promise<number | null>((resolve) => child.once("close", resolve));
  const exited = new Promise((resolve) => child.once("exit", resolve));
  const interrupt = async () => {
    child.kill("SIGINT");
    return { exit: await ended, err };
  };
  /** Resolves when the process has closed all of its files, and thus released its lock. */
  const kill = async () => {
    child.kill("SIGKILL");
    await exited;
  };
  cleanups.push(interrupt);
  const line = await Promise.race([
    new Promise((resolve) => child.stdout.once("data", resolve)),
    ended.then(() => Promise.reject(new Error(err))),
  ]);
  const announced = JSON.parse(String(line)) as { address: string; servers: string[] };
  return { ...announced, interrupt, kill };
}

describe.skipIf(!hasProgram(process.env, ["redis-server"]))(
  "stores up and stores clear (needs redis-server)",
  () => {
    test("up serves until Ctrl-C and cleans up; load prints the clear command", async () => {
      const { address, servers, interrupt } = await spawnStores("redis", "--replicas", "1");
      expect(servers).toEqual(["redis-1", "redis-2"]);
      const load = ["ycsb", "load", "--store", address, "--preset", "workloada"];
      const loaded = await cli(...load, "-p", "recordcount=10", "--write-level", "WAIT 1");
      expect(loaded).toMatchObject({ exit: 0 });
      const ending = /`ringbench (stores clear .*)` removes them\n.*next, to run the .*\n$/;
      const [, clear] = ending.exec(loaded.err)!;
      const removed = { exit: 0, out: `${address}: removed ringbench:ycsb\n`, err: "" };
      expect(await cli(...clear!.split(" "))).toEqual(removed);
      const notFound = { exit: 0, out: `${address}: ringbench:ycsb does not exist\n` };
      expect(await cli(...clear!.split(" "))).toMatchObject(notFound);
      const { gone: listenerClosed } = await watchListener(Number(new URL(address).port));
      expect(await interrupt()).toEqual({ exit: 0, err: "ringbench: stopping the servers\n" });
      await listenerClosed;
      expect(fs.readdirSync(dir)).toEqual([]);
    });

    test("three nodes form a Redis cluster, whose address ycsb accepts", async () => {
      const { address, servers } = await startStores("redis", "--nodes", "3", "--replicas", "1");
      expect(address).toMatch(/^redis-cluster:\/\/127\.0\.0\.1:\d+$/);
      expect(servers).toHaveLength(6);
      const workload = ["--store", address, "--preset", "workloada", "-p", "recordcount=10"];
      expect(await cli("ycsb", "load", ...workload)).toMatchObject({ exit: 0 });
      const outcome = await cli("ycsb", "run", ...workload, "-p", "operationcount=50");
      expect(outcome).toMatchObject({ exit: 0 });
      const scans = ["--store", address, "--preset", "workloade", "-p", "recordcount=10"];
      const rejected = { exit: 64, err: expect.stringContaining("STORE_UNSUPPORTED") };
      expect(await cli("ycsb", "load", ...scans)).toMatchObject(rejected);
      const cleared = await cli("stores", "clear", "--store", address);
      expect(cleared.out).toBe(`${address}: removed ringbench:ycsb\n`);
    });

    test("--keep preserves the data for the next start of the servers", async () => {
      const first = await startStores("redis", "--keep");
      const load = ["ycsb", "load", "--preset", "workloada", "-p", "recordcount=10"];
      expect(await cli(...load, "--store", first.address)).toMatchObject({ exit: 0 });
      await first.interrupt();
      const second = await startStores("redis");
      const cleared = await cli("stores", "clear", "--store", second.address);
      expect(cleared.out).toContain("removed ringbench:ycsb");
    });

    test("clear refuses to remove data that another program wrote", async () => {
      const { address } = await startStores("redis");
      const options = { space: "mine", read: "primary", write: "async", clients: 1, scans: false };
      const store = await redisKind.connect(new URL(address), options);
      cleanups.unshift(() => store.close());
      const key = new Uint8Array([1]);
      await store.clients[0]!.put(key, key);
      // A space is a namespace of keys. STORE_FOREIGN means that it has keys of another program.
      expect(await cli("stores", "clear", "--store", address, "--space", "mine")).toMatchObject({
        exit: 70,
        err: expect.stringContaining("STORE_FOREIGN"),
      });
      expect((await store.clients[0]!.get(key)).values).toHaveLength(1);
    });
  },
);

describe.skipIf(!hasProgram(process.env, ["redis-server"]))(
  "fault commands of stores (needs redis-server)",
  () => {
    const data = () => path.join(dir, "data");
    const sendCommand = (action: string, name: string) =>
      cli("stores", action, name, "--dir", data());
    const toSuccess = (out: string) => ({ exit: 0, out: `${out}\n`, err: "" });
    const createRejection = (exit: number, err: string) => ({
      exit,
      err: expect.stringContaining(err),
    });
    const connect = (address: string) => {
      const options = { space: "mine", read: "primary", write: "async", clients: 1, scans: false };
      return redisKind.connect(new URL(address), options);
    };

    test("kill and restart stop and start a server, and `stores up` reports both", async () => {
      const { address, interrupt } = await startStores("redis", "--replicas", "1");
      // Returns the number of servers that hold each record: the primary and its connected
      // replicas.
      const countCopies = async () => {
        const store = await connect(address);
        await store.close();
        return store.copies;
      };
      expect(await countCopies()).toBe(2);
      expect(await sendCommand("kill", "redis-2")).toEqual(toSuccess("redis-2 was killed"));
      await vi.waitFor(async () => expect(await countCopies()).toBe(1), { timeout: 600_000 });
      const restart = `stores restart redis-2 --dir ${data()}`;
      for (const action of ["kill", "pause", "resume"]) {
        expect(await sendCommand(action, "redis-2")).toMatchObject(createRejection(64, restart));
      }
      expect(await sendCommand("restart", "redis-2")).toEqual(
        toSuccess("redis-2 is running again"),
      );
      await vi.waitFor(async () => expect(await countCopies()).toBe(2), { timeout: 600_000 });
      const lines = ["redis-2 was killed", "redis-2 is running again", "stopping the servers"];
      const err = lines.map((line) => `ringbench: ${line}\n`).join("");
      expect(await interrupt()).toEqual({ exit: 0, err });
      expect(fs.readdirSync(dir)).toEqual([]);
    });

    test("a paused server replies once resumed; a promoted replica accepts writes", async () => {
      const { address } = await startStores("redis", "--replicas", "1");
      const store = await connect(address);
      cleanups.unshift(() => store.close());
      expect(await sendCommand("pause", "redis-1")).toEqual(toSuccess("redis-1 is paused"));
      expect(await sendCommand("pause", "redis-1")).toMatchObject(
        createRejection(64, "is already paused"),
      );
      const events: string[] = [];
      const key = new Uint8Array([1]);
      const write = store.clients[0]!.put(key, key).then(() => events.push("answer"));
      // A server that is not paused would reply long before these probes finish.
      for (let i = 0; i < 50; i++) await isPortOpen(Number(new URL(address).port));
      events.push("resumed");
      expect(await sendCommand("resume", "redis-1")).toEqual(toSuccess("redis-1 has resumed"));
      await write;
      expect(events).toEqual(["resumed", "answer"]);
      expect(await sendCommand("resume", "redis-1")).toMatchObject(
        createRejection(64, "is not paused"),
      );
      const promoted = await sendCommand("promote", "redis-2");
      const [, newAddress] = /^redis-2 now accepts writes: --store (redis:.*)\n$/.exec(
        promoted.out,
      )!;
      const other = await connect(newAddress!);
      expect(newAddress).not.toBe(address);
      await other.clients[0]!.put(key, key);
      await other.close();
    });

    test("a command that cannot be carried out reports the cause and the fix", async () => {
      const noServers = createRejection(
        70,
        `no servers owned by this user are running in ${data()}; ` +
          "start them with `ringbench stores up`",
      );
      expect(await sendCommand("kill", "redis-1")).toMatchObject(noServers);
      const { kill } = await spawnStores("redis", "--keep");
      expect(fs.statSync(path.join(data(), "control")).mode & 0o077).toBe(0);
      expect(await sendCommand("kill", "redis-7")).toMatchObject(
        createRejection(64, 'unknown server "redis-7";'),
      );
      await kill();
      expect(await sendCommand("kill", "redis-1")).toMatchObject(noServers);
      await startStores("redis", "--keep");
      expect(await sendCommand("kill", "redis-1")).toMatchObject({ exit: 0 });
    });

    test("a server that exits on its own is reported, with its restart command", async () => {
      const { address, getStderr } = await startStores("redis");
      await sendRedisCommand(Number(new URL(address).port), "SHUTDOWN NOSAVE");
      const announced =
        /redis-1 has exited; restart it with `.* stores restart redis-1 --dir .*`\n/;
      await vi.waitFor(() => expect(getStderr()).toMatch(announced), { timeout: 600_000 });
      expect(await sendCommand("restart", "redis-1")).toEqual(
        toSuccess("redis-1 is running again"),
      );
    });

    test("servers start with a warning if the control socket's path is too long", async () => {
      const child = path.join("x".repeat(60), "y".repeat(60));
      const { getStderr } = await startStores("redis", "--dir", path.join(dir, child));
      expect(getStderr()).toMatch(
        /cannot reach these servers \(.*\): use a --dir with a shorter path/,
      );
    });
  },
);

test("stores rejects invalid arguments with exit code 64", async () => {
  const many = await cli("stores", "up", "redis", "--nodes", "11", "--dir", dir);
  expect(many).toMatchObject({ exit: 64, err: expect.stringContaining('--nodes "11" must be') });
  const two = await cli("stores", "up", "redis", "--nodes", "2", "--dir", dir);
  expect(two).toMatchObject({
    exit: 64,
    err: expect.stringContaining("2 redis nodes cannot form a majority"),
  });
  const copies = await cli("stores", "up", "etcd", "--replicas", "1", "--dir", dir);
  expect(copies).toMatchObject({
    exit: 64,
    err: expect.stringContaining("does not support --replicas"),
  });
  const unknown = await cli("stores", "up", "oracle", "--dir", dir);
  expect(unknown).toMatchObject({ exit: 64, err: expect.stringContaining("unknown store") });
  const address = `redis://127.0.0.1:${await reservePort()}`;
  const wildcard = await cli("stores", "clear", "--store", address, "--space", "*");
  expect(wildcard).toMatchObject({
    exit: 64,
    err: expect.stringContaining("--space must contain only letters"),
  });
});
