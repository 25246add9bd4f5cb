// A running cluster that an application uses, for tests that a benchmark leaves its records alone.

import { onTestFinished } from "vitest";
import { connectCluster } from "../../../bench/stores/cluster/connect-cluster.ts";
import type { ConflictMode } from "../../../cluster/keyspace.ts";
import { startSingleNode } from "../../cluster/server/single-node.ts";
import { newDir } from "../cli/new-dir.ts";

const toText = (bytes: Uint8Array) => Buffer.from(bytes).toString();

/** Starts one node in this process, which stops with the test. */
export async function startApplicationCluster(
  conflicts: ConflictMode,
  records: Readonly<Record<string, string>> = {},
) {
  const durability = conflicts === "linearizable" ? "group" : "os";
  const keyspaces = [{ name: "data", replicas: { dc1: 1 }, conflicts, durability }];
  const node = await startSingleNode(newDir(), { keyspaces });
  const { client, close } = await connectCluster(node.address);
  onTestFinished(async () => {
    close();
    await node.stop();
  });
  const put = (key: string, value: string) => {
    return client.put("data", Buffer.from(key), Buffer.from(value));
  };
  for (const [key, value] of Object.entries(records)) await put(key, value);
  return {
    address: node.address,
    put,
    get: async (key: string) => (await client.get("data", Buffer.from(key))).values.map(toText),
    /** Siblings are joined with commas. */
    async readAll(): Promise<Record<string, string>> {
      const all: Record<string, string> = {};
      for await (const { entries } of client.scan("data"))
        for (const { key, values } of entries) all[toText(key)] = values.map(toText).join();
      return all;
    },
  };
}
