// Measures a loaded cluster while it moves data. Each phase injects its fault under a steady load,
// and afterwards verifies the data: reads must find the acknowledged writes, and the affected node
// must have all that its peers have.
//
// The load has uniform keys, and its latencies count from the intended start. A p99 is compared
// with that of the same cluster before its first fault. Copied and missing bytes count keys and
// values. A phase is timed over this period:
//
//   join, fast-join  from the request until the ring is stable
//   index, kill      from the node's start until a comparison with it succeeds
//   disk             from when the node serves until it has all keys
//   repair           from when the node serves until no comparison is due

import fs from "node:fs";
import type { ClusterClient } from "../../cluster/client.ts";
import { cloneFolder, keepClonedIndexes, startLoadedFounders } from "./data-set.ts";
import { type DataShape, LEDGER_KEY_BYTES, Ledger } from "./ledger.ts";
import { type GroupNode, NodeGroup, type NodeGroupOptions } from "./node-group.ts";
import type { Measurement, MovingPart } from "./results.ts";
import { waitUntilServersIdle } from "./server-cpu.ts";
import { SteadyLoad } from "./steady-load.ts";
import { nowSeconds, sleepSeconds } from "./waiting.ts";

export const FOREGROUND_PER_SECOND = 400;
/** The load runs for this long before a phase, so that a kill interrupts writes. */
const LEAD_SECONDS = 1;
const WARMUP_CLIENTS = 8;
const WARMUP_SHARE_OF_HEALTHY = 0.35;
const VERIFIED_KEYS = 1000;
const VERIFY_SECONDS_MAX = 120;
const REPAIRED_SHARE = 0.01;
/** Fills most of the index's journal, all of which a recovery must read again. */
const UPDATES_BEFORE_KILL = 26_000;

export interface MovingTask {
  /** Parts of one of `MOVING_SEQUENCES`. */
  readonly parts: readonly MovingPart[];
  readonly shape: DataShape;
  readonly loadedDir: string;
  readonly healthySeconds: number;
  readonly limitSeconds: Readonly<Record<MovingPart, number>>;
  readonly seed: number;
}

interface PhaseContext {
  readonly group: NodeGroup;
  readonly client: ClusterClient;
  readonly ledger: Ledger;
  readonly limitSeconds: number;
}

/** The measured period ends when the phase returns. */
interface PhaseOutcome
  extends Pick<Measurement, "isCut" | "copiedBytes" | "missingBytes" | "dataBytes" | "treeBytes"> {
  readonly startSeconds: number;
  /** The start of the period of the p99. Default: `startSeconds`. */
  readonly servingSeconds?: number;
}

interface Phase {
  readonly run: (context: PhaseContext) => Promise<PhaseOutcome>;
  /** The node that must have caught up afterwards. */
  readonly node: GroupNode;
  /** Whether its p99 is compared with that of the healthy cluster. */
  readonly needsHealthy?: true;
  readonly isUnloaded?: true;
  readonly settings?: object;
}

const PHASES: Readonly<Record<MovingPart, Phase>> = {
  index: { run: (context) => killAndRestart(context, true), node: "n3", needsHealthy: true },
  kill: { run: (context) => killAndRestart(context, false), node: "n3" },
  disk: { run: loseDisk, node: "n3", needsHealthy: true },
  join: { run: joinNode, node: "n4", needsHealthy: true },
  // Hints would deliver the missed writes before anti-entropy finds them.
  repair: { run: repairMissedWrites, node: "n3", settings: { hints: false } },
  "fast-join": {
    run: joinNode,
    node: "n4",
    isUnloaded: true,
    settings: { upkeepBytesPerSecond: 2 ** 40 },
  },
};

export async function measureMoving(
  options: NodeGroupOptions,
  task: MovingTask,
  report: (measurement: Measurement) => void,
): Promise<void> {
  cloneFolder(task.loadedDir, options.dir);
  const phases = task.parts.map((part) => PHASES[part]);
  const group = new NodeGroup({ ...options, settings: phases[0]!.settings ?? {} });
  keepClonedIndexes(group);
  await startLoadedFounders(group);
  const { client } = await group.connect();
  const context = { group, client, ledger: new Ledger(task.shape, task.seed) };
  let healthyP99Ms: number | undefined;
  if (phases.some(({ needsHealthy }) => needsHealthy)) {
    await warmUp(context, WARMUP_SHARE_OF_HEALTHY * task.healthySeconds);
    const phase = { run: stayHealthy, node: "n3" } as const;
    const healthy = await measurePhase(phase, { ...context, limitSeconds: task.healthySeconds });
    report({ name: "healthy", ...healthy });
    healthyP99Ms = healthy.p99Ms;
  }
  for (const name of task.parts) {
    const limitSeconds = task.limitSeconds[name];
    const measured = await measurePhase(PHASES[name], { ...context, limitSeconds });
    report({ name, ...measured, healthyP99Ms });
    if (name === task.parts.at(-1)) break;
    if (measured.isCut) throw new Error(`${name} has not ended in time; raise --limit-seconds`);
    await group.waitUntilRepairsEnd(limitSeconds);
    await waitUntilServersIdle();
  }
  await group.close("SIGKILL");
}

async function warmUp(
  { client, ledger }: Pick<PhaseContext, "client" | "ledger">,
  seconds: number,
): Promise<void> {
  const endSeconds = nowSeconds() + seconds;
  const runClient = async (): Promise<void> => {
    while (nowSeconds() < endSeconds) await ledger.operate(client);
  };
  await Promise.all(Array.from({ length: WARMUP_CLIENTS }, runClient));
  await waitUntilServersIdle();
}

async function measurePhase(
  phase: Phase,
  context: PhaseContext,
): Promise<Omit<Measurement, "name">> {
  const { group, client, ledger } = context;
  const operate = () => ledger.operate(client);
  const load = phase.isUnloaded ? undefined : new SteadyLoad(FOREGROUND_PER_SECOND, operate);
  await sleepSeconds(LEAD_SECONDS);
  const { startSeconds, servingSeconds = startSeconds, ...outcome } = await phase.run(context);
  const endSeconds = nowSeconds();
  await load?.stop();
  if (!outcome.isCut) await group.waitUntilCaughtUp(phase.node, VERIFY_SECONDS_MAX);
  await ledger.verify(client, VERIFIED_KEYS);
  const lostKeys = ledger.lostKeys.size;
  ledger.lostKeys.clear();
  return {
    seconds: endSeconds - startSeconds,
    ...outcome,
    p99Ms: load?.computeP99Ms(servingSeconds, endSeconds),
    operations: load?.operations ?? 0,
    failures: load?.failures ?? {},
    lostKeys,
  };
}

async function stayHealthy({ limitSeconds }: PhaseContext): Promise<PhaseOutcome> {
  const startSeconds = nowSeconds();
  await sleepSeconds(limitSeconds);
  return { startSeconds };
}

/** Lasts from the start of the new process until a comparison with it has succeeded. */
async function killAndRestart(context: PhaseContext, losesIndex: boolean): Promise<PhaseOutcome> {
  const { group, client, ledger, limitSeconds } = context;
  const updates = Math.min(UPDATES_BEFORE_KILL, ledger.shape.keys);
  if (!losesIndex) await ledger.updateSpread(client, updates);
  await group.stop("n3", "SIGKILL");
  if (losesIndex) fs.rmSync(group.getStoreDir("n3", "index"), { recursive: true });
  const startSeconds = nowSeconds();
  await group.start("n3");
  const servingSeconds = nowSeconds();
  group.events.length = 0;
  const hasCompared = (): boolean =>
    group.events.some((event) => {
      if (event.kind !== "exchange" || ![event.source, event.peer].includes("n3")) return false;
      return ["equal", "repaired", "partly"].includes(event.end);
    });
  return { startSeconds, servingSeconds, isCut: !(await group.waitFor(hasCompared, limitSeconds)) };
}

async function loseDisk(context: PhaseContext): Promise<PhaseOutcome> {
  const { group, limitSeconds } = context;
  await group.stop("n3", "SIGKILL");
  await fs.promises.rm(group.getNodeDir("n3"), { recursive: true });
  group.events.length = 0;
  await group.start("n3");
  const startSeconds = nowSeconds();
  const isRebuilt = (): boolean =>
    group.events.some((event) => event.kind === "rebuild" && event.phase === "done");
  const isCut = !(await group.waitFor(isRebuilt, limitSeconds));
  return { startSeconds, isCut, copiedBytes: await countCopiedBytes(context, "n3") };
}

async function joinNode(context: PhaseContext): Promise<PhaseOutcome> {
  const { group, limitSeconds } = context;
  await group.start("n4");
  const startSeconds = nowSeconds();
  await group.beginJoin("n4");
  const isCut = !(await group.waitForJoin("n4", limitSeconds));
  return { startSeconds, isCut, copiedBytes: await countCopiedBytes(context, "n4") };
}

/** The keys that the steady load updates while the node is away are missing too. */
async function repairMissedWrites(context: PhaseContext): Promise<PhaseOutcome> {
  const { group, client, ledger, limitSeconds } = context;
  const lastReceived = ledger.sequence;
  await group.stop("n3", "SIGTERM");
  await ledger.updateSpread(client, Math.ceil(REPAIRED_SHARE * ledger.shape.keys));
  group.events.length = 0;
  await group.start("n3");
  const startSeconds = nowSeconds();
  const missingBytes = countPayloadBytes(ledger, ledger.countKeysUpdatedAfter(lastReceived));
  // A check of the node would share the bandwidth of the repair, so it runs only afterwards.
  await group.waitFor(async () => (await group.countCopiedKeys("n3")) > 0, limitSeconds);
  await group.waitUntilRepairsEnd(limitSeconds);
  await group.waitUntilCaughtUp("n3", limitSeconds);
  const isCut = !(await group.waitUntilRepairsEnd(limitSeconds));
  const exchanges = group.events.filter((event) => "dataBytes" in event);
  const dataBytes = exchanges.reduce((sum, event) => sum + event.dataBytes, 0);
  const treeBytes = exchanges.reduce((sum, event) => sum + event.treeBytes, 0);
  return { startSeconds, isCut, missingBytes, dataBytes, treeBytes };
}

async function countCopiedBytes({ group, ledger }: PhaseContext, id: GroupNode): Promise<number> {
  return countPayloadBytes(ledger, await group.countCopiedKeys(id));
}

function countPayloadBytes({ shape }: Ledger, keys: number): number {
  return keys * (LEDGER_KEY_BYTES + shape.valueBytes);
}
