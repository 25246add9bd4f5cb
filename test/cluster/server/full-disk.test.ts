// Goal: on every engine, a node whose disk fills up serves reads, reports the fault, resumes by
// itself, stops when asked to, and loses no acknowledged write. Method: one node process on a small
// tmpfs. It has no peers, which would hide a loss by repairing it.

import { execFileSync, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { listFaults } from "../../../bench/stores/cluster/node-faults.ts";
import { ClusterError } from "../../../cluster/errors.ts";
import { AdminClient } from "../../../cluster/transport/grpc/admin-client.ts";
import { type Connection, connect } from "../../../cluster/transport/grpc/connect.ts";
import { DRIVER_NAMES } from "../../../engines/drivers/catalog.ts";
import { engineNames } from "../../../engines/registry.ts";
import { wallClockMs } from "../../../engines/storage/machine.ts";
import { newDir } from "../../bench/cli/new-dir.ts";
import { canMount, ROCKSDB_PACKAGE } from "../../skips/skips.ts";
import { reservePort } from "../../support/free-port.ts";
import { selectCases } from "../../support/nightly.ts";
import { createClientRuntime } from "./single-node.ts";

const RINGBENCH = path.join(import.meta.dirname, "../../../bin/ringbench");
const POLLING = { timeout: 60_000, interval: 100 };
const DISK_BYTES = 256 << 20;
/** The first values do not fit in it, so that reads on the full disk must reach the files. */
const CACHE_BYTES = 1 << 20;
const VALUE_BYTES = 50_000;
const FIRST_WRITES = 30;
/** Engines write into space that they have reserved, before they notice that the disk is full. */
const WRITES_MAX = 2000;
const KEYSPACES = [
  { name: "versions", replicas: { dc1: 1 }, durability: "os" },
  { name: "votes", replicas: { dc1: 1 }, durability: "group", conflicts: "linearizable" },
];

function createValue(key: string): Buffer {
  return createHash("shake128", { outputLength: VALUE_BYTES }).update(key).digest();
}

/** A node with its disk, and the writes that it has acknowledged. */
class NodeOnSmallDisk {
  readonly #disk = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-disk-"));
  readonly #config = path.join(newDir(), "node.json");
  readonly #address: string;
  readonly #acknowledged: { readonly keyspace: string; readonly key: string }[] = [];
  #writes = 0;
  #log = "";
  #child: ReturnType<typeof spawn> | undefined;
  #connection: Connection | undefined;
  exit: Promise<unknown[]> | undefined;

  constructor(engine: string, port: number) {
    const address = `127.0.0.1:${port}`;
    this.#address = address;
    const place = { id: "n1", listen: address, nodes: [{ id: "n1", address }] };
    const store = { dir: path.join(this.#disk, "n1"), engine, cacheBytes: CACHE_BYTES };
    fs.writeFileSync(this.#config, JSON.stringify({ ...place, ...store, keyspaces: KEYSPACES }));
    execFileSync("mount", ["-t", "tmpfs", "-o", `size=${DISK_BYTES}`, "tmpfs", this.#disk]);
    onTestFinished(({ task }) => {
      if (task.result?.state === "fail") process.stderr.write(this.#log);
      this.#connection?.close();
      this.#child?.kill("SIGKILL");
      execFileSync("umount", ["-l", this.#disk]);
      fs.rmdirSync(this.#disk);
    });
  }

  async start(): Promise<void> {
    const child = spawn(RINGBENCH, ["node", "--config", this.#config, "--json"]);
    this.#child = child;
    this.exit = once(child, "close");
    child.stderr.on("data", (text) => (this.#log += text));
    await Promise.race([once(child.stdout, "data"), this.exit]);
    this.#connection?.close();
    const options = { addresses: [this.#address], attemptsMax: 1, attemptTimeoutMs: 5000 };
    this.#connection = await connect(createClientRuntime("client"), options);
  }

  /** Resolves to the signal that ended the process, which is null if it exited by itself. */
  async stop(): Promise<unknown> {
    this.#child!.kill("SIGTERM");
    return (await this.exit!)[1];
  }

  /** Leaves this much free space, by changing the size of the disk. */
  async limitSpace(freeBytes: number): Promise<void> {
    // The kernel refuses the size if background work has used more space in the meantime.
    await vi.waitFor(() => {
      const { blocks, bfree, bsize } = fs.statfsSync(this.#disk);
      const sizeBytes = (blocks - bfree) * bsize + freeBytes;
      execFileSync("mount", ["-o", `remount,size=${sizeBytes}`, this.#disk], { stdio: "ignore" });
    }, POLLING);
  }

  async write(keyspace: string): Promise<void> {
    const key = `key${this.#writes++}`;
    await this.#connection!.client.put(keyspace, Buffer.from(key), createValue(key));
    this.#acknowledged.push({ keyspace, key });
  }

  /** Writes until the node refuses, or dies. */
  async fill(keyspace: string): Promise<void> {
    const writeAll = async () => {
      for (let i = 0; i < WRITES_MAX; i++) await this.write(keyspace);
    };
    await expect(writeAll()).rejects.toBeInstanceOf(ClusterError);
  }

  async expectAcknowledged(keyspaces = KEYSPACES.map(({ name }) => name)): Promise<void> {
    for (const { keyspace, key } of this.#acknowledged) {
      if (!keyspaces.includes(keyspace)) continue;
      const { values } = await this.#connection!.client.get(keyspace, Buffer.from(key));
      const isIntact = values.length === 1 && createValue(key).equals(values[0]!);
      if (!isIntact) expect.fail(`${key} of ${keyspace} is lost or wrong`);
    }
  }

  /** Returns the faults that `cluster status` prints. */
  async listFaults(): Promise<string[]> {
    const admin = new AdminClient(this.#address, wallClockMs);
    const status = await admin.status().finally(() => admin.close());
    return listFaults([status]).map(({ detail }) => detail);
  }
}

async function startWithData(engine: string): Promise<NodeOnSmallDisk> {
  const node = new NodeOnSmallDisk(engine, await reservePort());
  await node.start();
  await vi.waitFor(() => node.write("votes"), POLLING);
  for (let i = 0; i < FIRST_WRITES; i++) await node.write("versions");
  return node;
}

async function fillAndResume(engine: string): Promise<void> {
  const node = await startWithData(engine);
  await node.limitSpace(200_000);
  await node.fill("versions");
  // An engine may have given up some space, such as that of an unfinished file.
  await node.limitSpace(0);
  await node.fill("votes");
  await node.expectAcknowledged(["versions"]);
  expect(await node.listFaults()).toEqual(["n1 refuses writes, because its disk is full"]);

  await node.limitSpace(DISK_BYTES);
  for (const { name } of KEYSPACES) await vi.waitFor(() => node.write(name), POLLING);
  await node.expectAcknowledged();

  await node.limitSpace(0);
  await node.fill("versions");
  expect(await node.stop()).toBeNull();
  await node.limitSpace(DISK_BYTES);
  await node.start();
  for (const { name } of KEYSPACES) await vi.waitFor(() => node.write(name), POLLING);
  await node.expectAcknowledged();
}

/** Badger writes through mappings, so the kernel ends its process when a page finds no space. */
async function fillAndRestart(engine: string): Promise<void> {
  const node = await startWithData(engine);
  await node.limitSpace(200_000);
  await node.fill("versions");
  await node.exit;
  await node.limitSpace(DISK_BYTES);
  await node.start();
  for (const { name } of KEYSPACES) await vi.waitFor(() => node.write(name), POLLING);
  await node.expectAcknowledged();
}

const SLOW = { timeout: 180_000 };
const mayMount = canMount();
const TITLE = "a node comes back from a full disk with all acknowledged writes";

const ENGINES = selectCases(engineNames(), ["hashlog", "lsm", "memory"]);

for (const engine of ENGINES.filter((name) => !["null", "rocksdb"].includes(name))) {
  test.skipIf(!mayMount)(`${engine}: ${TITLE} (needs mount)`, SLOW, () => fillAndResume(engine));
}

test.skipIf(!mayMount || !fs.existsSync(ROCKSDB_PACKAGE))(
  `rocksdb: ${TITLE} (needs mount, needs rocksdb)`,
  SLOW,
  () => fillAndResume("rocksdb"),
);

for (const driver of selectCases(DRIVER_NAMES, ["lmdb-native"])) {
  test.skipIf(!mayMount || !process.env.RINGBENCH_DRIVERS)(
    `${driver}: ${TITLE} (needs mount and RINGBENCH_DRIVERS)`,
    SLOW,
    () => (driver === "badger" ? fillAndRestart(driver) : fillAndResume(driver)),
  );
}
