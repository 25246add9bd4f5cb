// Tests the causes of slow operations with real runs on this machine: each planted pause must get
// its cause, and a paused replica must be named. The check for a busy core needs Linux.

import { spawn } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { runVersion } from "../../bench/methods/gate/versions.ts";
import type { DataDir } from "../../bench/system/data-dir.ts";
import type { Cause } from "../../reports/model/explanation.ts";
import { describeQuorumWaits } from "../../reports/text/explanation/quorum-wait-text.ts";
import { describeTail } from "../../reports/text/explanation/tail-text.ts";

const ENGINE_FILE = fileURLToPath(new URL("./paused-engine.ts", import.meta.url));

const CAUSE_BY_PAUSE: Readonly<Record<string, Cause>> = {
  gc: "gc",
  sync: "sync",
  "awaited sync": "sync",
  stall: "stall",
  computation: "unexplained",
  "computation beside a sync": "unexplained",
  overload: "queue",
  "busy core": "core",
};

const CLUSTER = `
target: processes
engine: memory
cluster: { nodes: 3 }
keyspace: { n: 3 }
consistency: ALL
workload: { name: workloada, records: 100, operations: 3000, value: 100 }
load: { rate: 600, clients: 16 }
faults: { healthy: [], paused: [{ kind: pause, of: n2, at: 1s, for: 900ms }] }
`;

export async function checkPauses(dataDir: DataDir, signal: AbortSignal): Promise<boolean> {
  const dir = dataDir.emptyDir("pauses");
  fs.mkdirSync(dir);
  const results: boolean[] = [];
  const report = (name: string, isRight: boolean, text: string | undefined) => {
    signal.throwIfAborted();
    results.push(isRight);
    process.stdout.write(`${name}: ${isRight ? "right" : "WRONG"}. ${text}\n`);
  };
  for (const [pause, cause] of Object.entries(CAUSE_BY_PAUSE)) {
    const tail = await explainPause(pause, dir, signal);
    const isRight = tail !== undefined && (tail.causeNs[cause] ?? 0) > tail.totalNs / 2;
    report(pause, isRight, tail && describeTail(tail)[0]);
  }
  fs.writeFileSync(path.join(dir, "cluster.yaml"), CLUSTER);
  const args = ["run", "cluster.yaml", "--explain"];
  const result = await runVersion({ dir, args, env: {}, signal });
  for (const { label, quorumWaits = [] } of result!.explanations!) {
    const [text = ""] = describeQuorumWaits(quorumWaits);
    report(label, text.includes(label.includes("pause") ? "n2" : "replica stands out"), text);
  }
  return results.every(Boolean);
}

async function explainPause(pause: string, dir: string, signal: AbortSignal) {
  const args = [
    ...["engines", "--engines", ENGINE_FILE, "--explain"],
    ...["--benchmarks", "fillrandom", "--records", "10000"],
    ...(pause === "overload" ? ["--rate", "40000"] : []),
  ];
  const options = { dir, args, env: { RINGBENCH_PAUSE: pause }, signal };
  const rival =
    pause === "busy core"
      ? spawn("taskset", ["-c", "0", process.execPath, "-e", "for (;;);"])
      : undefined;
  try {
    const result = await runVersion({ ...options, ...(rival && { core: 0 }) });
    return result?.explanations?.[0]?.tail;
  } finally {
    rival?.kill();
  }
}
