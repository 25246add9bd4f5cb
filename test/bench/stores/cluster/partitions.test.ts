// Runs a real cluster with TLS, each node in its own network namespace. One node at a time is
// partitioned from the others and then reconnected, while clients write. No acknowledged write may
// be lost. The test takes minutes, so it runs nightly.

import type { ChildProcess } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { ChannelCredentials } from "@grpc/grpc-js";
import { expect, test } from "vitest";
import { createAuthority, signCredential } from "../../../../cluster/server/certificates.ts";
import { connect } from "../../../../cluster/transport/grpc/connect.ts";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import { Random } from "../../../../workloads/random.ts";
import { createClientRuntime } from "../../../cluster/server/single-node.ts";
import { Counters } from "../counters.ts";
import { Namespaces } from "./namespaces.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
const MAIN = path.resolve("bench/cli/main.ts");
const PARTITIONS = 50;
const NODES = 3;
const SEED = 11;
const PORT = 7101;

interface Cluster {
  readonly addresses: readonly string[];
  /** The credentials of a client with write permission. */
  readonly credentials: ChannelCredentials;
  stop(): void;
}

/** Starts one node in each namespace, each with its own certificate. */
async function startNodes(namespaces: Namespaces, dir: string): Promise<Cluster> {
  const write = (name: string, text: string): string => {
    fs.writeFileSync(path.join(dir, name), text);
    return path.join(dir, name);
  };
  const authority = await createAuthority("c", wallClockMs(), 1);
  const ca = write("ca.pem", authority.cert);
  const sign = (name: string, role: string, hosts: string[]) => {
    return signCredential(authority, { name, role, hosts }, wallClockMs(), 1);
  };
  const nodes = Array.from({ length: NODES }, (_, i) => {
    return { id: `n${i + 1}`, address: `${namespaces.getAddress(i)}:${PORT}` };
  });
  const running: ChildProcess[] = [];
  const startups = nodes.map(async ({ id, address }, i) => {
    const own = await sign(id, "node", [namespaces.getAddress(i)]);
    const tls = { ca, cert: write(`${id}.pem`, own.cert), key: write(`${id}-key.pem`, own.key) };
    const settings = {
      id,
      listen: address,
      dir: path.join(dir, id),
      engine: "lsm",
      tls,
      nodes,
      keyspaces: [{ name: "data", replicas: { dc1: NODES }, durability: "os" }],
    };
    const config = write(`${id}.json`, JSON.stringify(settings));
    const args = [MAIN, "node", "--config", config, "--json"];
    const node = namespaces.spawn(i, process.execPath, args);
    running.push(node);
    await new Promise((resolve) => node.stdout!.once("data", resolve));
  });
  await Promise.all(startups);
  const { cert, key } = await sign("counting", "write", []);
  const [rootCert, privateKey, clientCert] = [authority.cert, key, cert].map((text) =>
    Buffer.from(text),
  );
  return {
    addresses: nodes.map(({ address }) => address),
    credentials: ChannelCredentials.createSsl(rootCert!, privateKey!, clientCert!),
    stop: () => {
      for (const node of running) node.kill("SIGKILL");
    },
  };
}

test.skipIf(!isNightly)("nightly: fifty partitions lose no acknowledged write", async () => {
  const namespaces = Namespaces.open(NODES);
  if (namespaces === undefined) {
    process.stdout.write("skipped: network namespaces are not permitted on this machine\n");
    return;
  }
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-partitions-"));
  let cluster: Cluster | undefined;
  try {
    cluster = await startNodes(namespaces, dir);
    const { client, close } = await connect(createClientRuntime("counting"), cluster);
    const counters = new Counters(client, 64);
    await counters.start();
    const random = new Random(SEED);
    for (let cut = 0; cut < PARTITIONS; cut++) {
      const node = random.nextBelow(NODES);
      await counters.waitForWrites(random.nextBelow(2000));
      namespaces.setCut(node, true);
      await counters.waitForWrites(random.nextBelow(5000));
      namespaces.setCut(node, false);
    }
    await counters.stop();
    close();
    const { writes, failures } = counters;
    const summary =
      `${PARTITIONS} partitions, ${writes} writes, failed: ` + `${JSON.stringify(failures)}`;
    process.stdout.write(`seed ${SEED}: ${summary}\n`);
    expect(counters.lost).toEqual([]);
  } finally {
    cluster?.stop();
    namespaces.close();
    fs.rmSync(dir, { recursive: true, force: true });
  }
});
