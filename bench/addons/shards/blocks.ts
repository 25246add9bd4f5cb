// Divides the runs of an experiment into blocks, and the blocks among shards.
//
// Machines differ in speed, so settings that were measured on different machines cannot be
// compared. A block is therefore one repeat of all settings that are compared, and is measured on
// one machine. This is a randomised complete block design (R. A. Fisher, "The Design of
// Experiments", 1935); `compare` pairs runs by repeat, which removes the effect of the machine.
//
//  1. The real-time runs with the same repeat number and the same values of the experiment's
//     `split` factors form a block.
//  2. A run in virtual time gives the same row on any machine, so it is a block of its own.
//  3. The blocks are dealt to the shards in turn. The repeats of one setting are adjacent, so they
//     spread over the machines, and so does the work of an expensive setting.
//
// The plan alone assigns the blocks, so shards never communicate, and any shard can run again. A
// coordinator would balance the work better, but would be one more service to run.

import type { ExperimentRun } from "../../plan/plan.ts";
import { UsageError } from "../../system/usage.ts";
import { isVirtual } from "../../targets.ts";

/** The runs of a block in order of execution; never empty. */
export type Block = readonly ExperimentRun[];

/** One of several parts of an experiment that can run on different machines. */
export interface Shard {
  /** From 1 to `count`, inclusive. */
  readonly number: number;
  readonly count: number;
}

/** Parses `2/5`. Throws UsageError for anything else. */
export function parseShard(text: string): Shard {
  const [number, count] = (/^(\d{1,6})\/(\d{1,6})$/.exec(text)?.slice(1) ?? []).map(Number);
  if (number === undefined || count === undefined) {
    throw new UsageError(`--shard ${text}: expected the shard and their number, such as 2/5`);
  }
  if (number >= 1 && number <= count) return { number, count };
  const fix = number === 0 ? "; add 1 to an index that starts at 0" : "";
  throw new UsageError(`--shard ${text}: shards are numbered from 1 to ${count || "N"}${fix}`);
}

export function formatShard({ number, count }: Shard): string {
  return `${number}/${count}`;
}

/** Returns the blocks in an order that depends only on the plan. */
export function listBlocks(runs: readonly ExperimentRun[]): Block[] {
  const real = runs.filter((run) => !isVirtual(run));
  const getSplitKey = ({ split }: ExperimentRun) => JSON.stringify(split ?? {});
  const splitKeys = new Set(real.toSorted((a, b) => a.index - b.index).map(getSplitKey));
  const bySplit = Map.groupBy(real, getSplitKey);
  // A plan runs its repeats in ascending order.
  const realBlocks = [...splitKeys].flatMap((key) => [
    ...Map.groupBy(bySplit.get(key)!, ({ repeat }) => repeat).values(),
  ]);
  const virtual = runs.filter(isVirtual).sort((a, b) => a.index - b.index);
  return [...realBlocks, ...virtual.map((run) => [run])];
}

export function selectBlocks(blocks: readonly Block[], { number, count }: Shard): Block[] {
  return blocks.filter((_, i) => i % count === number - 1);
}
