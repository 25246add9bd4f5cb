// Finds the attempts at each block (blocks.ts) in the journal of a shard.
//
// Invariants:
//  I1. All rows of an attempt were measured on one machine, with one environment. A row from
//      anywhere else begins a new attempt.
//  I2. The choice among attempts never depends on measured values, or on the order in which
//      journals are named, so that measuring a block again cannot improve a verdict.

import { compareEnvironments } from "../../../reports/analysis/provenance.ts";
import {
  isCompleteRow,
  type JournalEntry,
  type JournalSession,
} from "../../run/journal/journal-entry.ts";
import type { Block } from "./blocks.ts";

/** The latest entry of each run that an attempt has reached; never empty. */
export type Attempt = readonly JournalEntry[];

/**
 * Returns the attempts at each block, oldest first.
 *
 * @param entries the entries of one journal, in the order in which they were written
 */
export function listAttempts(
  blocks: readonly Block[],
  entries: readonly JournalEntry[],
): Map<Block, Attempt[]> {
  const blockByIndex = new Map(blocks.flatMap((block) => block.map(({ index }) => [index, block])));
  const attempts = new Map(blocks.map((block): [Block, Attempt[]] => [block, []]));
  for (const entry of entries) {
    const block = blockByIndex.get(entry.index);
    if (block === undefined) continue;
    const earlier = attempts.get(block)!;
    const last = earlier.at(-1);
    if (last !== undefined && !isSuccessful(block, last) && canContinue(last, entry.session)) {
      // A run that failed is tried again when its shard resumes.
      earlier[earlier.length - 1] = [...last.filter(({ index }) => index !== entry.index), entry];
    } else earlier.push([entry]);
  }
  return attempts;
}

/** Returns the entries that a resumed shard need not measure again. */
export function listReusableEntries(
  blocks: readonly Block[],
  entries: readonly JournalEntry[],
  session: JournalSession,
): JournalEntry[] {
  return [...listAttempts(blocks, entries)].flatMap(([block, attempts]) => {
    const last = attempts.at(-1);
    const unfinished = last !== undefined && canContinue(last, session) ? last : [];
    return attempts.find((attempt) => isSuccessful(block, attempt)) ?? unfinished;
  });
}

/**
 * Returns the attempt that counts: the first in which every run succeeded, or else the first in
 * which every run ended. Dropping a block because a run failed would hide the failure, and favour
 * the store that failed. Returns undefined if no attempt reached the end of the block.
 */
export function chooseAttempt(block: Block, attempts: readonly Attempt[]): Attempt | undefined {
  const getOrderKey = (attempt: Attempt) => `${attempt.at(-1)!.at} ${attempt[0]!.session.machine}`;
  const ended = attempts
    .filter((attempt) => attempt.length === block.length)
    .sort((a, b) => getOrderKey(a).localeCompare(getOrderKey(b), "en"));
  return ended.find((attempt) => isSuccessful(block, attempt)) ?? ended[0];
}

function isSuccessful(block: Block, attempt: Attempt): boolean {
  return attempt.length === block.length && attempt.every(({ row }) => isCompleteRow(row));
}

function canContinue(attempt: Attempt, { machine, environment }: JournalSession): boolean {
  const { session } = attempt[0]!;
  return (
    session.machine === machine &&
    compareEnvironments(session.environment, environment).length === 0
  );
}
