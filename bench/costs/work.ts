// The work of a node, in the units that a cost profile prices. Real and simulated nodes count it
// with the same code.

import { Kind } from "../../cluster/wire/message.ts";
import type { CostProfile } from "../../reports/model/cost-profile.ts";

export interface Work {
  frames: number;
  messages: number;
  writes: number;
  kilobytes: number;
}

export type WorkCosts = Pick<CostProfile, "frameUs" | "messageUs" | "writeUs" | "kilobyteUs">;

const WRITE_KINDS: ReadonlySet<number | undefined> = new Set([
  Kind.put,
  Kind.compareAndSet,
  Kind.coordinate,
  Kind.merge,
]);

export function createWork(frames = 0): Work {
  return { frames, messages: 0, writes: 0, kilobytes: 0 };
}

/** Adds a received message to the work. */
export function countMessage(work: Work, message: Uint8Array): void {
  work.messages++;
  if (WRITE_KINDS.has(message[0])) work.writes++;
  work.kilobytes += message.length / 1000;
}

/** Adds a sent message to the work. Otherwise a response to a client would be free of charge. */
export function countSentBytes(work: Work, bytes: Uint8Array): void {
  work.kilobytes += bytes.length / 1000;
}

export function computeCostUs(work: Work, costs: WorkCosts): number {
  return (
    work.frames * costs.frameUs +
    work.messages * costs.messageUs +
    work.writes * costs.writeUs +
    work.kilobytes * costs.kilobyteUs
  );
}
