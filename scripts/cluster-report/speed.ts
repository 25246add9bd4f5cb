// Measures YCSB in a closed loop on a small, warm data set. The load generator is that of this
// checkout for every system; the client is the system's own.

import { LOCAL_KINDS } from "../../bench/addons/databases/start-local.ts";
import { parseStoreAddress } from "../../bench/addons/databases/store-kinds.ts";
import { type RunOutcome, runPhase } from "../../bench/measure/phase.ts";
import type { NonEngineStore } from "../../bench/measure/store.ts";
import type { StoreClient } from "../../bench/measure/store-client.ts";
import { systemTimer } from "../../bench/measure/time/timer.ts";
import { ClientTarget } from "../../bench/stores/client-target.ts";
import { systemClock } from "../../engines/storage/machine.ts";
import { resolveProperties } from "../../workloads/ycsb/core-settings.ts";
import { CoreWorkload } from "../../workloads/ycsb/core-workload.ts";
import { findPreset, toPresetOverrides } from "../../workloads/ycsb/presets.ts";
import { NodeGroup, type NodeGroupOptions } from "./node-group.ts";
import type { Measurement, OtherStore, SpeedCell } from "./results.ts";
import { readServerCpuSeconds } from "./server-cpu.ts";

export const SPEED_SHAPE = { keys: 10_000, valueBytes: 1000 };
const CLIENTS_MAX = 64;

interface Cell {
  readonly preset: string;
  readonly clients: number;
  /** Relative to the measured time. V8 needs longest for the first reads and the first updates. */
  readonly warmup: number;
}

/** Updates come last, because the siblings that they leave would make the reads larger. */
const CELLS: Readonly<Record<SpeedCell, Cell>> = {
  c64: { preset: "workloadc", clients: CLIENTS_MAX, warmup: 2 },
  c1: { preset: "workloadc", clients: 1, warmup: 1 },
  one: { preset: "workloadc", clients: CLIENTS_MAX, warmup: 0.5 },
  "one-r": { preset: "workloadc", clients: CLIENTS_MAX, warmup: 0.5 },
  a64: { preset: "workloada", clients: CLIENTS_MAX, warmup: 2 },
};

/** The connections with which each cell is measured, in the order of measurement. */
type CellClients = Partial<Record<SpeedCell, readonly StoreClient[]>>;
type Report = (measurement: Measurement) => void;

export async function measureClusterSpeed(
  options: NodeGroupOptions,
  cellSeconds: number,
  report: Report,
): Promise<void> {
  const group = new NodeGroup(options);
  await group.startFounders();
  const { client, keyspaces } = await group.connect();
  const createClients = (level: "ONE" | "QUORUM", fanOut: "all" | "r"): StoreClient[] => [
    new options.modules.ClusterStoreClient(client, keyspaces[0]!, {
      read: { level },
      write: { level: "QUORUM" },
      fanOut,
      ...(fanOut === "r" ? { hedge: true } : {}),
      repair: "background",
    }),
  ];
  const quorum = createClients("QUORUM", "all");
  const one = { one: createClients("ONE", "all"), "one-r": createClients("ONE", "r") };
  await measureCells({ c64: quorum, c1: quorum, ...one, a64: quorum }, cellSeconds, report);
  await group.close("SIGKILL");
}

/** Like ringbench, each has three copies, and acknowledges a write when a majority has it. */
const STORE_SETUPS = {
  redis: { nodes: 1, replicas: 2, read: "primary", weakRead: "replica", write: "WAIT 1" },
  etcd: { nodes: 3, replicas: 0, read: "linearizable", weakRead: "serializable", write: "quorum" },
} as const;

export async function measureStoreSpeed(
  store: OtherStore,
  dir: string,
  cellSeconds: number,
  report: Report,
): Promise<void> {
  const { nodes, replicas, read, weakRead, write } = STORE_SETUPS[store];
  // The other systems do not sync their logs, so etcd must not have to. It takes each of its flags
  // from a variable too, in this case --unsafe-no-fsync, and logs that it has done so.
  process.env.ETCD_UNSAFE_NO_FSYNC = "true";
  const deps = { clock: systemClock, timer: systemTimer };
  const servers = await LOCAL_KINDS[store].start(dir, { nodes, replicas, durability: "os" }, deps);
  const { kind, url } = await parseStoreAddress(servers.address);
  const use = { space: "report", write, clients: CLIENTS_MAX, scans: false };
  const strong = await kind.connect(url, { ...use, read });
  // With WAIT each client needs its own connection, but reads are cheaper on a shared one.
  const readOnlyUse = { ...use, write: kind.writes[0]! };
  const reading = await kind.connect(url, { ...readOnlyUse, read });
  const weak = await kind.connect(url, { ...readOnlyUse, read: weakRead });
  const { clients, version } = strong;
  const cells = { c64: reading.clients, c1: reading.clients, one: weak.clients, a64: clients };
  await measureCells(cells, cellSeconds, (measurement) => report({ ...measurement, version }));
  await Promise.all([strong, weak, reading].map((connected) => connected.close()));
  await servers.close();
}

async function measureCells(cells: CellClients, seconds: number, report: Report): Promise<void> {
  const loaded = await runYcsb(cells.a64!, CELLS.a64, "load");
  if (loaded.errors > 0) throw new Error(`the load has failed: ${loaded.errorSamples.join("; ")}`);
  for (const name of Object.keys(cells) as SpeedCell[]) {
    const cell = CELLS[name];
    await runYcsb(cells[name]!, cell, "run", cell.warmup * seconds);
    const cpuSeconds = readServerCpuSeconds();
    const outcome = await runYcsb(cells[name]!, cell, "run", seconds);
    const { elapsedNs, operations, errors, errorSamples } = outcome;
    report({
      name,
      seconds: elapsedNs / 1e9,
      operations,
      failures: errors === 0 ? {} : { [errorSamples.join("; ")]: errors },
      serverCpuSeconds: readServerCpuSeconds() - cpuSeconds,
    });
  }
}

/** A read that finds nothing counts as failed. */
function runYcsb(
  clients: readonly StoreClient[],
  cell: Cell,
  phase: "load" | "run",
  maxSeconds?: number,
): Promise<RunOutcome> {
  const overrides = [
    ...toPresetOverrides(findPreset(cell.preset)),
    `recordcount=${SPEED_SHAPE.keys}`,
    ...["fieldcount=1", `fieldlength=${SPEED_SHAPE.valueBytes}`, "writeallfields=true"],
  ];
  const target = { clients, isElsewhere: true, userBytes: { written: 0, read: 0 } };
  // Without a `watch`, a phase needs nothing of its store but the target.
  const store: Pick<NonEngineStore, "newTarget"> = {
    newTarget: (parts) => new ClientTarget(parts, target),
  };
  return runPhase({
    engine: store as NonEngineStore,
    workload: new CoreWorkload(resolveProperties([], overrides), { name: cell.preset }),
    phase,
    offer: { kind: "closed" },
    clients: cell.clients,
    operations: 0,
    warmupOperations: 0,
    ...(maxSeconds === undefined ? {} : { maxSeconds }),
    latency: false,
    notFoundFails: true,
    clock: systemClock,
    timer: systemTimer,
    signal: new AbortController().signal,
  });
}
