// Starts three etcd members on this machine and measures puts. etcd serves as a durable,
// linearizable reference for cluster-stress.ts.

import { spawn, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { Client, credentials, type MethodDefinition, type ServiceDefinition } from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { systemClock } from "../engines/storage/machine.ts";

const PROTO = fileURLToPath(new URL("../bench/addons/databases/etcd/etcd.proto", import.meta.url));

export interface PutMetrics {
  readonly opsPerSec: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

export interface PutSettings {
  /** Number of writes, each to a different key. */
  readonly writes: number;
  readonly valueBytes: number;
  /** Number of concurrent writes, over one connection to each member. */
  readonly inFlight: number;
}

export function hasEtcd(): boolean {
  return spawnSync("etcd", ["--version"]).status === 0;
}

export async function measureEtcd(settings: PutSettings): Promise<PutMetrics> {
  const dir = mkdtempSync(join(tmpdir(), "ringbench-etcd-"));
  const members = [0, 1, 2].map((i) => ({ name: `e${i}`, client: 23_790 + i, peer: 23_800 + i }));
  const initial = members.map(({ name, peer }) => `${name}=${formatUrl(peer)}`).join();
  const processes = members.map(({ name, client, peer }) => {
    const urls = [
      "--listen-client-urls",
      formatUrl(client),
      "--advertise-client-urls",
      formatUrl(client),
    ];
    const peers = [
      "--listen-peer-urls",
      formatUrl(peer),
      "--initial-advertise-peer-urls",
      formatUrl(peer),
    ];
    const args = ["--name", name, "--data-dir", join(dir, name), "--initial-cluster", initial];
    return spawn("etcd", [...args, ...urls, ...peers], { stdio: "ignore" });
  });
  try {
    return await putAll(
      members.map(({ client }) => client),
      settings,
    );
  } finally {
    for (const child of processes) child.kill("SIGKILL");
    rmSync(dir, { recursive: true, force: true });
  }
}

function formatUrl(port: number): string {
  return `http://127.0.0.1:${port}`;
}

async function putAll(ports: readonly number[], settings: PutSettings): Promise<PutMetrics> {
  const { writes, valueBytes, inFlight } = settings;
  const kv = loadSync(PROTO)["etcdserverpb.KV"] as ServiceDefinition;
  const { path, requestSerialize, responseDeserialize } = kv.Put as MethodDefinition<
    object,
    object
  >;
  const clients = ports.map((port) => {
    return new Client(`127.0.0.1:${port}`, credentials.createInsecure());
  });
  const value = Buffer.alloc(valueBytes, "v");
  const put = (i: number): Promise<void> =>
    new Promise((resolve, reject) => {
      const request = { key: Buffer.from(`user${i}`), value };
      const client = clients[i % clients.length]!;
      client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, (error) => {
        if (error === null) resolve();
        else reject(error);
      });
    });
  const isReady = (): Promise<boolean> =>
    put(0).then(
      () => true,
      () => false,
    );
  while (!(await isReady()));
  const latencies: number[] = [];
  let next = 0;
  const startNs = systemClock.now();
  const runWriter = async (): Promise<void> => {
    while (next < writes) {
      const sentNs = systemClock.now();
      await put(next++);
      latencies.push((systemClock.now() - sentNs) / 1e6);
    }
  };
  await Promise.all(Array.from({ length: inFlight }, runWriter));
  const opsPerSec = writes / ((systemClock.now() - startNs) / 1e9);
  for (const client of clients) client.close();
  latencies.sort((a, b) => a - b);
  const percentileMs = (fraction: number): number =>
    latencies[Math.floor(fraction * latencies.length)]!;
  return { opsPerSec, p50Ms: percentileMs(0.5), p99Ms: percentileMs(0.99) };
}
