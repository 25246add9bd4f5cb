// Reads the journal of a shard without opening it for writing, and checks that it belongs to an
// experiment. The file may have been copied from another machine, so every line is validated.
// journal.ts describes the format.

import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { environmentSchema } from "../../../reports/model/environment.ts";
import { resultSchema } from "../../../reports/model/result.ts";
import { toRedactedJson } from "../../../reports/redaction/commands.ts";
import type { ExperimentRun } from "../../plan/plan.ts";
import type { CodeFile } from "../../plan/user-code.ts";
import type { JournalEntry, JournalSession } from "../../run/journal/journal-entry.ts";
import { JournalRedaction } from "../../run/journal/journal-redaction.ts";
import { readInput } from "../../system/input/input-file.ts";
import { UsageError } from "../../system/usage.ts";
import type { Shard } from "./blocks.ts";

const planLineSchema = z.object({
  runs: z.array(z.looseObject({ index: z.int() })),
  code: z.array(z.object({ path: z.string(), sha256: z.string() })).default([]),
  shard: z
    .object({ number: z.int().positive(), count: z.int().positive(), build: z.string() })
    .optional(),
});

const entryLineSchema = z.object({
  index: z.int(),
  at: z.iso.datetime(),
  session: z
    .object({ startedAt: z.iso.datetime(), machine: z.string(), environment: environmentSchema })
    .optional(),
  row: resultSchema.shape.rows.element,
});

/** Shards can be merged only if these fields are equal in all of them. */
export interface ShardedPlan {
  /** The runs of all shards. */
  readonly runs: readonly ExperimentRun[];
  readonly code: readonly CodeFile[];
  /** The hash of ringbench's source. */
  readonly build: string;
}

export interface ShardJournal {
  readonly file: string;
  readonly shard: Shard;
  readonly entries: readonly JournalEntry[];
}

/**
 * Returns undefined if the shard was killed before it wrote its plan. Throws UsageError if the file
 * is damaged, or belongs to another plan, build or version of the user's code.
 */
export function readShardJournal(file: string, plan: ShardedPlan): ShardJournal | undefined {
  // Text after the last newline comes from an interrupted write.
  const redaction = new JournalRedaction(plan);
  const [first, ...lines] = readInput(file).split("\n").slice(0, -1);
  if (first === undefined) return undefined;
  const recorded = parseLine(planLineSchema, first, `${file}:1`, redaction);
  if (recorded.shard === undefined) {
    throw new UsageError(
      `${file} was written without --shard; use the folder of a shard, or a new one`,
    );
  }
  const { build, ...shard } = recorded.shard;
  const mismatch = findMismatch({ ...recorded, build }, plan);
  if (mismatch !== undefined) throw new UsageError(`${file} ${mismatch}`);
  let session: JournalSession | undefined;
  const entries = lines.map((text, i) => {
    const position = `${file}:${i + 2}`;
    const line = parseLine(entryLineSchema, text, position, redaction);
    session = line.session ?? session;
    if (session === undefined) throw createDamageError(position);
    return { ...line, session };
  });
  return { file, shard, entries };
}

function parseLine<T>(
  schema: z.ZodType<T>,
  text: string,
  position: string,
  redaction: JournalRedaction,
): T {
  try {
    return schema.parse(JSON.parse(redaction.restore(text)));
  } catch {
    throw createDamageError(position);
  }
}

function createDamageError(position: string): UsageError {
  return new UsageError(
    `${position}: this is not a line of a shard's journal; copy the shard's runs.jsonl again, ` +
      "unchanged, or measure the shard again in a new folder",
  );
}

/** Completes a sentence that begins with the name of the journal. */
function findMismatch(
  recorded: Omit<z.infer<typeof planLineSchema>, "shard"> & { readonly build: string },
  { runs, code, build }: ShardedPlan,
): string | undefined {
  if (recorded.build !== build) {
    return (
      `comes from another build of ringbench (source ${recorded.build}, not ${build}); use ` +
      "one build for all shards and for the merge"
    );
  }
  const difference = describeDifference(recorded.runs, JSON.parse(toRedactedJson(runs)));
  if (difference !== undefined) {
    return (
      `belongs to another plan (${difference}); use the same file, --repeat and installed ` +
      "engines for all shards and for the merge, and new folders after a change"
    );
  }
  const changed = code.find((file) => !recorded.code.some((each) => isDeepStrictEqual(each, file)));
  if (changed === undefined) return undefined;
  return (
    `was measured with another version of ${changed.path} or of its imports; restore that ` +
    "version, or measure all shards again in new folders"
  );
}

type RecordedRun = Readonly<Record<string, unknown>>;

function describeDifference(
  recorded: readonly RecordedRun[],
  planned: readonly RecordedRun[],
): string | undefined {
  if (recorded.length !== planned.length) return `${recorded.length} runs, not ${planned.length}`;
  const plannedByIndex = new Map(planned.map((run) => [run.index, run]));
  const names = recorded.flatMap((run) => {
    const other = plannedByIndex.get(run.index) ?? {};
    const all = Object.keys({ ...run, ...other });
    return all.filter((name) => !isDeepStrictEqual(run[name], other[name]));
  });
  return names.length === 0 ? undefined : `the runs differ in ${[...new Set(names)].join(", ")}`;
}
