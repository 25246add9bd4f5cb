// What stores promised to those who read and write, and what was seen: for the page and the
// terminal.

import type { Result, Staleness, StorePromise } from "../model/result.ts";
import { formatCount } from "./format.ts";
import { runNames } from "./run-names.ts";

export interface Judgement {
  readonly name: string;
  /** As a sentence: what was promised and seen. */
  readonly text: string;
  /** The shortest history that shows what went wrong, a line for each event. */
  readonly example: readonly string[];
  /** Whether nothing was lost, no read was stale, and all guarantees held. */
  readonly isSound: boolean;
}

const PROMISED: Readonly<Record<StorePromise, string>> = {
  linearizable: "Promised: reads and writes are linearizable, whatever fails",
  fresh: "Promised: reads see every acknowledged write",
  "fresh until failover":
    "Promised: reads see every acknowledged write until another server takes over",
  eventual: "Promised: nothing, reads may be out of date",
};

/** Of stores that promise no more to those who read, but lose no acknowledged write. */
const KEPT: Readonly<Partial<Record<StorePromise, string>>> = {
  "fresh until failover":
    "Promised: no acknowledged write is lost, and reads see each until another server takes over",
  eventual: "Promised: no acknowledged write is lost, but reads may be out of date",
};

/** Of stores that promise something, and of all whose reads were judged if a write is gone. */
export function judgements(result: Result): Judgement[] {
  const { rows } = result;
  const nameOf = runNames(result);
  const isAnyGone = rows.some(({ staleness }) => (staleness?.gone ?? 0) > 0);
  return rows.flatMap((row) => {
    const { staleness } = row;
    if (staleness === undefined || (staleness.promise === undefined && !isAnyGone)) return [];
    const [text, example] = [textOf(staleness), exampleOf(staleness)];
    return [{ name: nameOf(row), text, example, isSound: isSound(staleness) }];
  });
}

function textOf(staleness: Staleness): string {
  const { promise, linearizable, keepsWrites } = staleness;
  const kept = keepsWrites && promise !== undefined ? KEPT[promise] : undefined;
  const promised = promise === undefined ? "" : `${kept ?? PROMISED[promise]}. `;
  const broken = promise !== undefined && isBroken(staleness, promise) ? "Broken: " : "Seen: ";
  const order = linearizable === undefined ? "" : `; ${orderOf(linearizable)}`;
  return `${promised}${broken}${seen(staleness)}${order}.`;
}

/** Whether what was seen can be no failover. */
function isBroken(staleness: Staleness, promise: StorePromise): boolean {
  const { linearizable, staleReads, gone = 0, goneEarlier = 0, keepsWrites } = staleness;
  if (keepsWrites && gone + goneEarlier > 0) return true;
  if (promise !== "linearizable" && promise !== "fresh") return false;
  // A history may be of some records only, or too hard to judge.
  if (staleReads + gone + goneEarlier > 0) return true;
  return promise === "linearizable" && linearizable?.verdict === false;
}

function isSound(staleness: Staleness): boolean {
  const { promise, staleReads, gone = 0, goneEarlier = 0, unread = 0 } = staleness;
  const isKept = promise === undefined || !isBroken(staleness, promise);
  return isKept && staleReads + gone + goneEarlier + unread === 0;
}

function seen(staleness: Staleness): string {
  const { reads, staleReads, writes, gone = 0, unread = 0, lostUpdates } = staleness;
  const { goneEarlier = 0 } = staleness;
  const { ownWritesMissed, readsGoneBack } = staleness;
  const count = (n: number) => (n === 0 ? "none" : formatCount(n));
  const more = [
    { of: unread, what: "records that could not be read at the end" },
    { of: goneEarlier, what: "writes from before the measurement gone too" },
    {
      of: lostUpdates - gone - goneEarlier,
      what: "updates undone by clients that had not seen them",
    },
    { of: ownWritesMissed, what: "reads that missed a write of their own client" },
    { of: readsGoneBack, what: "reads older than the one before" },
  ];
  return [
    `${count(gone)} of ${formatCount(writes)} acknowledged writes gone at the end`,
    `${count(staleReads)} of ${formatCount(reads)} reads stale`,
    ...more.filter(({ of }) => of > 0).map(({ of, what }) => `${formatCount(of)} ${what}`),
  ].join(", ");
}

function orderOf({ verdict, operations, keys }: NonNullable<Staleness["linearizable"]>): string {
  const of = `the ${formatCount(operations)} operations on ${formatCount(keys)} records`;
  if (verdict === "unknown") return `whether ${of} are linearizable took too long to tell`;
  return `${of} are ${verdict ? "" : "not "}linearizable`;
}

/** A write that is gone says more than a read that missed it. */
function exampleOf({ goneExample, linearizable }: Staleness): readonly string[] {
  return goneExample ?? linearizable?.example ?? [];
}
