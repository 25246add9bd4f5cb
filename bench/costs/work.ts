// The work of a node, in the units that a cost profile prices. Real and simulated nodes count it
// with the same code.

import { Kind } from "../../cluster/wire/message.ts";
import type { CostProfile } from "../../reports/model/cost-profile.ts";

/** Each unit of work, with the field of a profile that has its cost. */
export const COST_BY_UNIT = {
  wakes: "wakeUs",
  socketReads: "socketReadUs",
  sentFrames: "frameUs",
  messages: "messageUs",
  requests: "requestUs",
  writes: "writeUs",
  commits: "commitUs",
  kilobytes: "kilobyteUs",
} as const;

type WorkUnit = keyof typeof COST_BY_UNIT;
export const WORK_UNITS = Object.keys(COST_BY_UNIT) as readonly WorkUnit[];

/** The work of one step: a read of a socket, or the sending of all queued messages. */
export type Work = Record<WorkUnit, number>;
export type WorkCosts = Pick<CostProfile, (typeof COST_BY_UNIT)[WorkUnit]>;

const REQUEST_KINDS: ReadonlySet<number | undefined> = new Set([
  Kind.get,
  Kind.put,
  Kind.compareAndSet,
  Kind.getMany,
  Kind.scan,
]);
const WRITE_KINDS: ReadonlySet<number | undefined> = new Set([
  Kind.put,
  Kind.compareAndSet,
  Kind.coordinate,
  Kind.merge,
]);

export function createWork(): Work {
  return {
    wakes: 0,
    socketReads: 0,
    sentFrames: 0,
    messages: 0,
    requests: 0,
    writes: 0,
    commits: 0,
    kilobytes: 0,
  };
}

/** Longer waits were not measured. */
const IDLE_MS_MAX = 10;

/**
 * Adds a read of a socket to the work. A node that has waited finds its caches cold. On real nodes,
 * that cost grew with the square root of the wait, so a wait of 4 ms counts as two wakes.
 */
export function countSocketRead(work: Work, idleMs: number): void {
  work.socketReads = 1;
  work.wakes = Math.sqrt(Math.max(0, Math.min(idleMs, IDLE_MS_MAX)));
}

/** Adds a received message to the work. The engine commits the writes of a step together. */
export function countMessage(work: Work, message: Uint8Array): void {
  work.messages++;
  work.kilobytes += message.length / 1000;
  if (REQUEST_KINDS.has(message[0])) work.requests++;
  if (!WRITE_KINDS.has(message[0])) return;
  work.writes++;
  work.commits = 1;
}

/** Adds a sent message to the work. Otherwise a response to a client would be free of charge. */
export function countSentBytes(work: Work, bytes: Uint8Array): void {
  work.kilobytes += bytes.length / 1000;
}

export function computeCostUs(work: Work, costs: WorkCosts): number {
  let costUs = 0;
  for (const unit of WORK_UNITS) costUs += work[unit] * costs[COST_BY_UNIT[unit]];
  return costUs;
}
