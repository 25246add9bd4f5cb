// Selects the runs of one shard of an experiment. A shard writes only its journal; merge.ts turns
// the journals of all shards into a result.

import os from "node:os";
import path from "node:path";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { formatCountWithNoun, formatRoughly } from "../../../reports/format.ts";
import { redactPasswords } from "../../../reports/redaction/commands.ts";
import { findSharedStore, type RunSelection } from "../../methods/experiment/method.ts";
import type { ExperimentRun } from "../../plan/plan.ts";
import { hashInputs } from "../../plan/user-modules.ts";
import { JOURNAL_NAME, Journal } from "../../run/journal/journal.ts";
import type { Scheduler } from "../../run/scheduler.ts";
import { computeSha256 } from "../../system/package-info.ts";
import { getSourceHash } from "../../system/source-hash.ts";
import { UsageError } from "../../system/usage.ts";
import { isVirtual } from "../../targets.ts";
import { listReusableEntries } from "./attempts.ts";
import { type Block, formatShard, listBlocks, type Shard, selectBlocks } from "./blocks.ts";
import { readShardJournal, type ShardedPlan } from "./shard-journal.ts";

export function describeShardedPlan(runs: readonly ExperimentRun[]): ShardedPlan {
  return { runs, code: hashInputs(runs), build: getSourceHash() };
}

/**
 * Returns the runs of a shard, block after block, and the plan for its journal. Throws UsageError
 * if the experiment cannot be sharded, or if `out` has the journal of anything but this shard.
 */
export function planShard(
  all: readonly ExperimentRun[],
  shard: Shard,
  out: string | undefined,
): RunSelection {
  refuseSharedStore(all);
  const plan = describeShardedPlan(all);
  if (out !== undefined && Journal.isIn(nodeFileSystem, out)) {
    const recorded = readShardJournal(path.join(out, JOURNAL_NAME), plan)?.shard ?? shard;
    if (formatShard(recorded) !== formatShard(shard)) {
      throw new UsageError(
        `--out ${out} belongs to shard ${formatShard(recorded)}; give each shard its own folder`,
      );
    }
  }
  const blocks = listBlocks(all);
  return {
    runs: selectBlocks(blocks, shard).flat(),
    journal: {
      runs: all,
      shard: { ...shard, build: plan.build },
      machine: identifyMachine(),
      selectReusable: (entries, session) => listReusableEntries(blocks, entries, session),
    },
    summarize: (remaining, remainingMs) => describeShard(blocks, shard, remaining, remainingMs),
  };
}

function refuseSharedStore(runs: readonly ExperimentRun[]): void {
  const shared = findSharedStore(runs);
  if (shared === undefined) return;
  throw new UsageError(
    `--shard: all shards would load the running store at ${redactPasswords(shared)}, and distort ` +
      "each other's results; run without --shard, or let each shard start its own store " +
      "(`store: {start: NAME}`, `target: processes`)",
  );
}

/**
 * Returns a hash, so that a shared result does not reveal host names. The variable takes precedence
 * because the host name of a container does not identify its machine.
 */
function identifyMachine(): string {
  return computeSha256(process.env.RINGBENCH_MACHINE || os.hostname()).slice(0, 10);
}

/** Says how many shards can have work, and how long the experiment takes with that many. */
export function describeBlocks(runs: readonly ExperimentRun[], scheduler: Scheduler): string[] {
  const blocks = listBlocks(runs);
  if (blocks.length === 0 || findSharedStore(runs)) return [];
  const longestMs = blocks.reduce(
    (max, block) => Math.max(max, scheduler.estimateAloneMs(block)),
    0,
  );
  const virtualCount = runs.filter(isVirtual).length;
  const virtual = virtualCount === 0 ? "" : ` (${virtualCount} of them runs in virtual time)`;
  const count = formatCountWithNoun(blocks.length, "block");
  return [
    "",
    `for --shard: ${count}${virtual}; the longest takes about ${formatRoughly(longestMs)}`,
  ];
}

function describeShard(
  blocks: readonly Block[],
  shard: Shard,
  remaining: readonly ExperimentRun[],
  remainingMs: number,
): string[] {
  const own = selectBlocks(blocks, shard);
  const total = formatCountWithNoun(blocks.length, "block");
  const name = `shard ${formatShard(shard)}`;
  if (own.length === 0) return [`${name} has no work: the experiment has only ${total}`];
  const runCount = own.flat().length;
  const done = runCount - remaining.length;
  return [
    `${name}: ${own.length} of ${total}, ${formatCountWithNoun(runCount, "run")}` +
      (done === 0 ? "" : `, ${done} already complete`) +
      (remaining.length === 0 ? "" : `; about ${formatRoughly(remainingMs)}`),
  ];
}
