// Lists the source files that a request runs through, from the gRPC call to the engine's file.
//
//   npm run -s path:put -- [put | get]
//
// It starts a cluster of one node with `lsm` in this process and calls it through gRPC. Steps:
//  1. A few requests warm the node up, so that one-time initialization is not counted.
//  2. V8 counts the calls of all functions during each of several more requests.
//  3. A file is on the path if one of its functions was called during every request, which excludes
//     timers of the node.
// The client is plain grpc-js, which is not counted.

import fs from "node:fs";
import inspector from "node:inspector/promises";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { Client, credentials, type MethodDefinition, type ServiceDefinition } from "@grpc/grpc-js";
import { findFreePorts, HOST } from "../bench/faults/free-ports.ts";
import { systemTimer } from "../bench/measure/time/timer.ts";
import { createRuntimeWithoutNetwork } from "../bench/stores/cluster/real-runtime.ts";
import { parseNodeConfig } from "../cluster/server/node-config.ts";
import { NodeProcess } from "../cluster/server/node-process.ts";
import { PROTO } from "../cluster/transport/grpc/definition.ts";
import { loadEngine } from "../engines/registry.ts";
import { systemClock } from "../engines/storage/machine.ts";
import { Random } from "../workloads/random.ts";

const WARMUP_REQUESTS = 20;
const COUNTED_REQUESTS = 10;
/**
 * The search for a free port starts here, below the ports that the system gives to outgoing
 * connections. Concurrent runs start at different ports.
 */
const FIRST_PORT = 20_000 + (process.pid % 10_000);
const ROOT = path.join(import.meta.dirname, "..");
const COUNTED_FOLDERS = /^(cluster|engines)\//;

async function startNode(dir: string): Promise<NodeProcess> {
  const [port] = await findFreePorts(FIRST_PORT, 1);
  const address = `${HOST}:${port}`;
  const config = parseNodeConfig(
    JSON.stringify({
      id: "n1",
      listen: address,
      dir,
      engine: "lsm",
      nodes: [{ id: "n1", address }],
      keyspaces: [{ name: "data", replicas: { dc1: 1 } }],
    }),
  );
  return NodeProcess.start({
    config,
    engine: await loadEngine("lsm"),
    // Schedules callbacks for the next event-loop tick.
    turns: systemTimer,
    ringRandom: new Random(1),
    runtime: createRuntimeWithoutNetwork("n1", { clock: systemClock, timer: systemTimer }),
    onEvent: () => {},
    warn: () => {},
    onDrain: () => {},
    onFailure: (error) => {
      throw error;
    },
  });
}

function sendRequest(client: Client, name: "Put" | "Get", request: object): Promise<void> {
  const service = PROTO["ringbench.v1.KeyValue"] as ServiceDefinition;
  const method = service[name] as MethodDefinition<object, object>;
  const { path: methodPath, requestSerialize, responseDeserialize } = method;
  return new Promise((resolve, reject) => {
    client.makeUnaryRequest(methodPath, requestSerialize, responseDeserialize, request, (error) => {
      if (error === null) resolve();
      else reject(error);
    });
  });
}

/** Returns the names of the functions called since the previous call of this function, by file. */
async function takeCalledFunctions(session: inspector.Session): Promise<Map<string, Set<string>>> {
  const { result } = await session.post("Profiler.takePreciseCoverage");
  const called = new Map<string, Set<string>>();
  for (const { url, functions } of result) {
    if (!url.startsWith("file:")) continue;
    const file = path.relative(ROOT, fileURLToPath(url));
    if (!COUNTED_FOLDERS.test(file)) continue;
    const names = functions
      .filter(({ ranges }) => ranges[0]!.count > 0)
      .map(({ functionName }) => functionName || "(anonymous)");
    if (names.length > 0) called.set(file, new Set(names));
  }
  return called;
}

const isGet = process.argv[2] === "get";
const key = Buffer.from("key");
const value = Buffer.from("value");
const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-path-"));
const node = await startNode(path.join(dir, "data"));
const client = new Client(node.address, credentials.createInsecure());
const session = new inspector.Session();
session.connect();
try {
  await session.post("Profiler.enable");
  await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: false });
  for (let i = 0; i < WARMUP_REQUESTS; i++) await sendRequest(client, "Put", { key, value });
  const request = isGet ? { key } : { key, value };
  const sendOnce = () => sendRequest(client, isGet ? "Get" : "Put", request);
  await sendOnce();
  await takeCalledFunctions(session);
  let onPath: Map<string, Set<string>> | undefined;
  for (let i = 0; i < COUNTED_REQUESTS; i++) {
    await sendOnce();
    const called = await takeCalledFunctions(session);
    onPath ??= called;
    for (const [file, names] of onPath) {
      const common = new Set([...names].filter((name) => called.get(file)?.has(name)));
      if (common.size === 0) onPath.delete(file);
      else onPath.set(file, common);
    }
  }
  const files = [...onPath!].sort(([a], [b]) => (a < b ? -1 : 1));
  for (const [file, names] of files) console.log(`${file.padEnd(48)} ${[...names].join(" ")}`);
  console.log(`${files.length} files`);
} finally {
  session.disconnect();
  client.close();
  await node.stop();
  fs.rmSync(dir, { recursive: true, force: true });
}
