// Runs a simulated cluster once: real nodes on real engines, clients, faults, and a final audit.
// The plan is the configuration, faults and operations drawn from a seed. `planted` names a
// deliberate bug to enable, if any.
//
// Steps:
//  1. Nodes and client sessions start. Faults are injected until `chaosMs`, and sessions keep
//     issuing operations for another CLIENT_GRACE_MS.
//  2. `settleMs` after the last fault, every node is up again. Once all rebuilds have finished too
//     (audit-start.ts), each session reads one more key. An auditor session reads each key at ALL
//     with blocking read repair, and retries on failure. Then the run ends.
//  3. The final versions of each key are read directly from the store of each replica.

import type { HistoryEvent } from "../../checking/history.ts";
import type { ClusterNode } from "../../node.ts";
import type { Ring } from "../../ring/ring.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import type { PlannedOperation } from "../scenario.ts";
import { loadEngines } from "../world/stores.ts";
import type { World } from "../world/world.ts";
import { AuditStart, REBUILDS_MAX_MS } from "./audit-start.ts";
import { CatchUp } from "./catch-up.ts";
import type { HintLedger } from "./hint-ledger.ts";
import {
  type BeforeAudit,
  type ClusterExtension,
  ClusterMachines,
  type HeldState,
  readReplicaStates,
} from "./machines.ts";
import { findNewestRing, Operator } from "./operator.ts";
import {
  type ClusterPlan,
  getSessionDc,
  planClusterRing,
  type SessionRequestSettings,
} from "./plan.ts";
import {
  ClientSession,
  type MultiKeyRead,
  type SessionOverrides,
  type SessionResponse,
} from "./session.ts";

/** The default time from the last fault to the audit, for hint delivery and pending timeouts. */
const DEFAULT_SETTLE_MS = 8000;
/** The first part of that time, in which clients may still issue delayed operations. */
export const CLIENT_GRACE_MS = 2500;
/** The additional time that the audit may take before the simulation is cut off. */
const QUIET_MS = 20_000;
const IDLE_POLL_MS = 100;
const AUDIT_ROUNDS_MAX = 10;
/** The interval between the final reads of consecutive sessions. */
const FINAL_READ_INTERVAL_MS = 20;

export interface ClusterRun {
  readonly world: World;
  /** The initial ring. */
  readonly ring: Ring;
  /** All rings that served reads during the run, oldest first. */
  readonly rings: readonly Ring[];
  /** The ring that serves reads at the end of the run. */
  readonly endRing: Ring;
  /** The data that nodes copied when they took over partitions. */
  readonly transferred: { readonly keys: number; readonly bytes: number };
  readonly history: readonly HistoryEvent[];
  /** The responses to successful operations, in order. */
  readonly answers: readonly SessionResponse[];
  /** The multi-key reads and scans, in the order in which they started. */
  readonly multiKeyReads: readonly MultiKeyRead[];
  readonly nodes: ReadonlyMap<NodeId, ClusterNode>;
  readonly hints: ReadonlyMap<NodeId, HintLedger>;
  /** The final versions of each key on each replica. */
  readonly final: ReadonlyMap<string, readonly HeldState[]>;
  /** The keys that the auditor could not read at ALL. */
  readonly unread: readonly string[];
  /**
   * The catch-up measurement for each group of nodes that returns from an outage (`plan.returns`).
   */
  readonly catchUps: readonly CatchUp[];
  /** The time at which the audit began. */
  readonly auditMs: number;
  /** The nodes that were still rebuilding when the audit stopped waiting for them. */
  readonly overdue: readonly NodeId[];
  /** The state of the replicas when the audit began, if the plan requests it. */
  readonly beforeAudit: BeforeAudit | undefined;
}

const AUDIT_SETTINGS: Pick<SessionRequestSettings, "read" | "mode"> = {
  read: { level: "ALL" },
  mode: { fanOut: "all", digests: false, repair: "blocking", hedge: false },
};

export async function runCluster(
  plan: ClusterPlan,
  random: RandomStream,
  planted: string | undefined,
  getOverrides: (session: string) => SessionOverrides = () => ({}),
  extension?: ClusterExtension,
): Promise<ClusterRun> {
  const { shape, chaosMs, settleMs = DEFAULT_SETTLE_MS, idleMs = 0 } = plan;
  const ring = planClusterRing(shape, random.split("ring"));
  const modules = await loadEngines(plan.nodes);
  const machines = new ClusterMachines(plan, random, planted, ring, modules, extension);
  const { world, nodes, hints } = machines;
  extension?.begin(world, nodes);
  if (plan.isBuggifyDisabled === true) world.probes.disableBuggify();
  const { createSession, log } = createSessionFactory(world, ring, shape, random, getOverrides);
  const auditStart = new AuditStart(world, chaosMs + settleMs, () => machines.listRebuilding());
  const tasks = new Tasks(world);
  for (const [session, operations] of Map.groupBy(plan.operations, (it) => it.session)) {
    const client = createSession(`s${session}`, getSessionDc(plan, session));
    tasks.start(() => runSession(client, operations, chaosMs + CLIENT_GRACE_MS, auditStart));
  }
  const keys = listPlannedKeys(plan.operations);
  const unread = new Set(keys);
  const auditor = createSession("auditor");
  let beforeAudit: BeforeAudit | undefined;
  const runAudit = async (): Promise<void> => {
    await auditor.sleepUntil(auditStart.atMs);
    await auditStart.wait();
    await machines.checkHints();
    if (plan.snapshotsBeforeAudit === true) beforeAudit = await machines.snapshotReplicas(keys);
    await audit(auditor, unread, shape.requestSettings);
  };
  tasks.start(runAudit);
  const operator = new Operator(world, nodes, shape, random.split("operator"));
  if (plan.ringChanges !== undefined) tasks.start(() => operator.applyChanges(plan.ringChanges!));
  const catchUpDeps = { world, ring, keyspace: shape.keyspace, keys, hints };
  const getNode = (id: NodeId): ClusterNode | undefined => machines.getServingNode(id);
  const catchUps = (plan.returns ?? []).map((it) => new CatchUp({ ...catchUpDeps, getNode }, it));
  if (idleMs > 0) tasks.start(() => waitIdle(auditor, world, idleMs, () => tasks.running === 1));
  const quietMs = settleMs + REBUILDS_MAX_MS + QUIET_MS + idleMs;
  await world.run(chaosMs, quietMs, () => tasks.running === 0 || tasks.errors.length > 0);
  if (tasks.errors.length > 0) throw tasks.errors[0];
  const endRing = findNewestRing(ring, nodes);
  const final = await readReplicaStates(shape.keyspace, endRing, nodes, keys);
  const { atMs: auditMs, overdue } = auditStart;
  return {
    world,
    ring,
    endRing,
    nodes,
    hints,
    final,
    rings: [...machines.rings.values()],
    transferred: machines.transferred,
    overdue,
    ...log,
    unread: [...unread],
    catchUps,
    auditMs,
    beforeAudit,
  };
}

/** Returns a function that creates client sessions, and the log that all of them record into. */
function createSessionFactory(
  world: World,
  ring: Ring,
  shape: ClusterPlan["shape"],
  random: RandomStream,
  getOverrides: (session: string) => SessionOverrides,
) {
  const history: HistoryEvent[] = [];
  const responses: SessionResponse[] = [];
  const multiKeyReads: MultiKeyRead[] = [];
  let processes = 0;
  const createSession = (name: string, dc?: string): ClientSession =>
    new ClientSession({
      name,
      world,
      ring,
      shape,
      history,
      answers: responses,
      multiKeyReads,
      overrides: getOverrides(name),
      dc,
      random: random.split("sessions").split(name),
      nextProcess: () => processes++,
    });
  return { createSession, log: { history, answers: responses, multiKeyReads } };
}

/** Tracks the client and operator tasks that must finish before the run ends. */
class Tasks {
  readonly errors: unknown[] = [];
  running = 0;
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  /** Starts the task when the run begins. */
  start(task: () => Promise<unknown>): void {
    this.#world.scheduler.schedule(0, () => {
      this.running++;
      task().then(
        () => this.running--,
        (error: unknown) => this.errors.push(error),
      );
    });
  }
}

/** Returns the distinct keys of the operations, sorted. */
export function listPlannedKeys(operations: readonly PlannedOperation[]): string[] {
  const keys = new Set<string>();
  for (const { key, alsoKeys } of operations) {
    keys.add(key);
    for (const other of alsoKeys ?? []) keys.add(other);
  }
  return [...keys].sort();
}

async function runSession(
  session: ClientSession,
  operations: readonly PlannedOperation[],
  untilMs: number,
  auditStart: AuditStart,
): Promise<void> {
  await session.run(operations, untilMs);
  const { session: sessionNumber, key } = operations.at(-1)!;
  const getFinalReadMs = (): number => auditStart.atMs + sessionNumber * FINAL_READ_INTERVAL_MS;
  const plannedMs = getFinalReadMs();
  await session.sleepUntil(plannedMs);
  await auditStart.wait();
  if (getFinalReadMs() > plannedMs) await session.sleepUntil(getFinalReadMs());
  await session.perform({ session: sessionNumber, atMs: getFinalReadMs(), f: "get", key });
}

/**
 * Waits until all other tasks have finished, and then for another `idleMs`. It sleeps before the
 * first poll, since the other tasks may not have started yet.
 */
async function waitIdle(
  session: ClientSession,
  world: World,
  idleMs: number,
  isLastTask: () => boolean,
): Promise<void> {
  do {
    await session.sleepUntil(world.nowMs + IDLE_POLL_MS);
  } while (!isLastTask());
  await session.sleepUntil(world.nowMs + idleMs);
}

async function audit(
  auditor: ClientSession,
  unread: Set<string>,
  clusterSettings: SessionRequestSettings,
): Promise<void> {
  for (let round = 0; round < AUDIT_ROUNDS_MAX && unread.size > 0; round++) {
    for (const key of [...unread]) {
      const operation = { session: -1, atMs: 0, f: "get", key } as const;
      if (await auditor.perform(operation, { ...clusterSettings, ...AUDIT_SETTINGS }))
        unread.delete(key);
    }
  }
}
