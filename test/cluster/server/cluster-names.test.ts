// Two clusters use the same address, one after the other. A client that names one of them must not
// reach the other.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import {
  Client,
  credentials,
  Metadata,
  type ServiceDefinition,
  type ServiceError,
} from "@grpc/grpc-js";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { NodeProcess } from "../../../cluster/server/node-process.ts";
import { AdminClient } from "../../../cluster/transport/grpc/admin-client.ts";
import { connect } from "../../../cluster/transport/grpc/connect.ts";
import { PROTO } from "../../../cluster/transport/grpc/definition.ts";
import { wallClockMs } from "../../../engines/storage/machine.ts";
import { reservePort } from "../../support/free-port.ts";
import { createClientRuntime, startSingleNode } from "./single-node.ts";

const KEY = new TextEncoder().encode("k");
const REFUSED = {
  code: "CLUSTER_REFUSED",
  message: expect.stringContaining(
    "this address belongs to cluster amber, not basalt: restart cluster basalt",
  ),
};

let dir = "";
let node: NodeProcess;

function start(cluster: string, listen: string): Promise<NodeProcess> {
  return startSingleNode(path.join(dir, cluster), { cluster, listen });
}

beforeAll(async () => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-names-"));
  node = await start("amber", `127.0.0.1:${await reservePort()}`);
});

afterAll(async () => {
  await node.stop();
  fs.rmSync(dir, { recursive: true, force: true });
});

/** Calls Get as a plain gRPC client would. Resolves to the error, or null on success. */
function get(metadata: Metadata): Promise<ServiceError | null> {
  const client = new Client(node.address, credentials.createInsecure());
  const { Get } = PROTO["ringbench.v1.KeyValue"] as ServiceDefinition;
  const { path: method, requestSerialize, responseDeserialize } = Get!;
  return new Promise((resolve) => {
    const done = (error: ServiceError | null) => {
      client.close();
      resolve(error);
    };
    client.makeUnaryRequest(
      method,
      requestSerialize,
      responseDeserialize,
      { key: KEY },
      metadata,
      done,
    );
  });
}

describe("a client that names its cluster", () => {
  test("is rejected by another cluster, for every kind of request", async () => {
    const address = `basalt@${node.address}`;
    await expect(connect(createClientRuntime("c"), { addresses: [address] })).rejects.toMatchObject(
      REFUSED,
    );
    const admin = new AdminClient(address, wallClockMs);
    await expect(admin.change({ leave: ["n1"] })).rejects.toMatchObject(REFUSED);
    admin.close();
    const metadata = new Metadata();
    metadata.set("ringbench-cluster", "basalt");
    const error = await get(metadata);
    expect(error).toMatchObject({ code: 9, details: REFUSED.message });
    expect(error!.metadata.get("ringbench-code")).toEqual(["CLUSTER_REFUSED"]);
  });

  test("is served by that cluster, as is a client that names no cluster", async () => {
    for (const address of [`amber@${node.address}`, node.address]) {
      const { client, close } = await connect(createClientRuntime("c"), { addresses: [address] });
      await client.put("data", KEY, KEY);
      close();
      const admin = new AdminClient(address, wallClockMs);
      expect(await admin.status()).toMatchObject({ cluster: "amber" });
      admin.close();
    }
    expect(await get(new Metadata())).toBeNull();
  });

  test("may list several addresses, and uses the first that matches", async () => {
    const addresses = [`basalt@${node.address}`, `amber@${node.address}`];
    const { client, close } = await connect(createClientRuntime("c"), { addresses });
    expect((await client.get("data", KEY)).values).toContainEqual(KEY);
    close();
  });
});

test("a connected client does not switch to another cluster at the same address", async () => {
  const options = { addresses: [node.address], attemptTimeoutMs: 50, timeoutMs: 2000 };
  const { client, close } = await connect(createClientRuntime("c"), options);
  await client.put("data", KEY, KEY);
  const { address } = node;
  await node.stop();
  node = await start("basalt", address);
  await expect(client.put("data", KEY, KEY)).rejects.toMatchObject({
    code: expect.stringMatching(/^CLUSTER_(TIMEOUT|UNAVAILABLE)$/),
  });
  close();
});
