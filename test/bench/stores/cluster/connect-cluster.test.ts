// Tests connectCluster, the client for applications: address validation, TLS and tokens.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { connectCluster } from "../../../../bench/stores/cluster/connect-cluster.ts";
import { startSingleNode } from "../../../cluster/server/single-node.ts";
import { cli } from "../../cli/run-cli.ts";

const KEY = Buffer.from("k");

let dir = "";
beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-connect-"));
});
afterEach(() => fs.rmSync(dir, { recursive: true, force: true }));

test.each(["", "localhost", "http://localhost:7101", "127.0.0.1:7101,"])(
  "the address list %j is rejected before anything is sent",
  async (addresses) => {
    const expectedError = {
      code: "CLUSTER_SETTINGS",
      message: expect.stringContaining("expected HOST:PORT"),
    };
    await expect(connectCluster(addresses)).rejects.toMatchObject(expectedError);
  },
);

test("a client connects over TLS, and its token determines its permissions", async () => {
  const tokens = path.join(dir, "tokens");
  fs.writeFileSync(tokens, "token-that-may-write write\ntoken-that-may-read read\n");
  for (const args of [
    ["node", "n1", "--hosts", "127.0.0.1"],
    ["client", "alice", "--role", "read"],
  ]) {
    const created = await cli("certs", ...args, "--dir", dir);
    expect(created, created.err).toMatchObject({ exit: 0 });
  }
  const file = (name: string) => path.join(dir, name);
  const tls = { ca: file("ca.pem"), cert: file("n1.pem"), key: file("n1-key.pem") };
  const node = await startSingleNode(path.join(dir, "data"), { tokens, tls });
  try {
    const readText = (name: string) => fs.readFileSync(file(name), "utf8");
    const clientTls = {
      ca: readText("ca.pem"),
      cert: readText("alice.pem"),
      key: readText("alice-key.pem"),
    };
    const writer = await connectCluster(node.address, {
      tls: clientTls,
      token: "token-that-may-write",
    });
    await writer.client.put("data", KEY, Buffer.from("v"));
    writer.close();
    const reader = await connectCluster(node.address, {
      tls: clientTls,
      token: "token-that-may-read",
    });
    expect((await reader.client.get("data", KEY)).values.map(String)).toEqual(["118"]);
    await expect(reader.client.put("data", KEY, KEY)).rejects.toThrow("read");
    reader.close();
    await expect(connectCluster(node.address, { tls: clientTls })).rejects.toThrow("token");
  } finally {
    await node.stop();
  }
});
