// The flags `--shard` and `--merge` of `run`: what they exclude, and what they print.

import path from "node:path";
import { formatCommand, formatCountWithNoun } from "../../../reports/format.ts";
import type { CliContext } from "../../cli/context.ts";
import { JOURNAL_NAME } from "../../run/journal/journal.ts";
import type { Outcome } from "../../run/lifecycle.ts";
import { Exit, UsageError } from "../../system/usage.ts";
import { formatShard } from "./blocks.ts";
import type { MergedShards } from "./merge.ts";

export interface ShardFlags {
  readonly shard?: string;
  readonly merge?: readonly string[];
  readonly out?: string;
  readonly dryRun?: true;
  readonly json?: true;
}

/** The flags that apply only while measuring. */
const MEASURING_FLAGS = {
  shard: "--shard",
  dir: "--dir",
  keep: "--keep",
  store: "--store",
  agents: "--agents",
  live: "--live",
  histories: "--histories",
  dryRun: "--dry-run",
  save: "--save",
  explain: "--explain",
};

/**
 * Throws UsageError if the flags conflict.
 *
 * @param kind what the command was given, if it is not an experiment file or a single preset
 */
export function checkShardFlags(flags: ShardFlags, kind?: string): void {
  const { shard, merge, out, dryRun } = flags;
  if (shard === undefined && merge === undefined) return;
  if (kind !== undefined) {
    const flag = merge === undefined ? "--shard" : "--merge";
    throw new UsageError(`${flag} requires an experiment file or one preset, not ${kind}`);
  }
  const [, conflict] = Object.entries(MEASURING_FLAGS).find(([name]) => name in flags) ?? [];
  if (merge !== undefined && conflict !== undefined) {
    throw new UsageError(`--merge only reads journals, so ${conflict} does not apply; remove it`);
  }
  if (shard !== undefined && out === undefined && !dryRun) {
    throw new UsageError("--shard requires a folder for its journal, such as --out shards/2");
  }
}

/** A shard has too few runs for a verdict, so it prints only where its journal is. */
export function printShard(
  context: CliContext,
  { result }: Outcome<unknown>,
  { shard, out, json }: ShardFlags,
): Exit {
  if (json) context.out(`${JSON.stringify(result)}\n`);
  else {
    const runs = formatCountWithNoun(result.rows.length, "run");
    const state = result.partial ? "is unfinished" : "has ended";
    const next = result.partial ? "" : "; --merge gives the verdicts";
    const file = path.join(out!, JOURNAL_NAME);
    context.out(`shard ${shard} ${state}: ${runs} in ${file}${next}\n`);
  }
  return Exit.ok;
}

/**
 * Prints the commands that would complete a merge.
 *
 * @param args the arguments that the merge shares with its shards
 */
export function printMissingShards(
  { warn, program }: CliContext,
  { blockCount, missingBlockCount, missingShards }: MergedShards,
  args: readonly string[],
): void {
  const missing = `${missingBlockCount} of ${formatCountWithNoun(blockCount, "block")}`;
  warn(`no shard finished ${missing}; run these commands (with your --dir), and merge again:`);
  for (const { out, ...shard } of missingShards) {
    warn(`  ${program} ${formatCommand([...args, "--shard", formatShard(shard), "--out", out])}`);
  }
}
