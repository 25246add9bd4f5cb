// Refuses a journal that a release before a7e8d31 has begun. Those releases had other seeds, costs,
// limits and clients, so their rows must not be joined with new ones. The rows are not lost: they
// are saved as a partial result.

import path from "node:path";
import { nodeFileSystem, wallClockMs } from "../../../engines/storage/machine.ts";
import type { Environment, Row } from "../../../reports/model/result.ts";
import { upgradeResult } from "../../../reports/stored/upgrade.ts";
import { makeResult } from "../../measure/result.ts";
import { shareResult } from "../../system/redaction.ts";
import { UsageError } from "../../system/usage.ts";
import { isEmbedded } from "../../targets.ts";
import { computeRunKeys, JOURNAL_NAME, Journal, type JournalLine } from "./journal.ts";
import { readSavedResult } from "./row-origins.ts";

const UNKNOWN_ORIGIN = "the journal has no date, machine or commit, so these are of the report";

/**
 * Rejects with UsageError if `out` has such a journal, which is left unchanged.
 *
 * @param environment of this machine, for a journal that records none
 */
export async function refuseOutdatedJournal(out: string, environment: Environment): Promise<void> {
  const lines = readLines(out);
  if (!isOutdated(lines)) return;
  const rows = listRows(lines);
  const saved = readSavedResult(out);
  const isUnsaved = saved === undefined || (saved.partial && saved.rows.length < rows.length);
  if (rows.length > 0 && isUnsaved) await saveRows(out, lines, rows, environment);
  const shown = `. The finished runs are in ${path.join(out, "result.json")}`;
  throw new UsageError(
    `--out ${out} contains the runs of a release before a7e8d31, which measured differently; ` +
      `finish them with that release, or use a new directory${rows.length > 0 ? shown : ""}`,
  );
}

function readLines(out: string): JournalLine[] {
  if (!Journal.isIn(nodeFileSystem, out)) return [];
  const bytes = nodeFileSystem.readFileSync(path.join(out, JOURNAL_NAME));
  // What follows the last line break is an interrupted write.
  const texts = new TextDecoder().decode(bytes).split("\n").slice(0, -1);
  try {
    return texts.map((text) => JSON.parse(text));
  } catch {
    // `Journal.open` reports the damage.
    return [];
  }
}

/** All releases have one version number, so only the fields that a journal lacks show its age. */
function isOutdated([header, ...others]: readonly JournalLine[]): boolean {
  if (header === undefined || others.length === 0) return false;
  if (!("knowsCosts" in header)) return true;
  // The rows of `engines` have no target, so that of a database looks like an engine's.
  const unnamedTarget = header.spec?.engines?.store === undefined ? "engine" : "store";
  return others.flatMap(getRows).some(({ target = unnamedTarget, ...row }) => {
    const isEngine = isEmbedded(target) && row.cluster === undefined;
    return isEngine && row.costs !== undefined && row.costsRevision === undefined;
  });
}

function getRows(line: JournalLine): readonly Row[] {
  if ("runs" in line) return [];
  return "key" in line ? line.rows : [line.row];
}

/** Returns the newest rows of each trial, or of each run in the newest plan. */
function listRows(lines: readonly JournalLine[]): Row[] {
  const trials = new Map<string, readonly Row[]>();
  let runKeys = new Map<number, string>();
  for (const line of lines) {
    if (!("runs" in line))
      trials.set("key" in line ? line.key : runKeys.get(line.index)!, getRows(line));
    // A shard has no report.
    else if (line.shard !== undefined) return [];
    else runKeys = computeRunKeys(line.runs, line.code);
  }
  const keys = runKeys.size > 0 ? runKeys.values() : trials.keys();
  return [...keys].flatMap((key) => trials.get(key) ?? []).filter(({ skipped }) => !skipped);
}

async function saveRows(
  out: string,
  lines: readonly JournalLine[],
  rows: readonly Row[],
  current: Environment,
): Promise<void> {
  const entries = lines.flatMap((line) => ("runs" in line ? [] : line));
  const session = entries[0]?.session;
  const finishedAt = entries.at(-1)?.at;
  // The journal's own release resumes only beside a result of its command, the spec's first field.
  const spec = lines.find((line) => "runs" in line)?.spec;
  const result = makeResult({
    kind: "experiment",
    title: "Unfinished benchmark",
    startedAtMs: session ? Date.parse(session.startedAt) : wallClockMs(),
    ...(finishedAt !== undefined && { finishedAtMs: Date.parse(finishedAt) }),
    argv: [],
    seed: 0,
    environment: session?.environment ?? { ...current, warnings: [UNKNOWN_ORIGIN] },
    experiment: spec && Object.fromEntries(Object.entries(spec).slice(0, 1)),
    config: {},
    skipped: [],
    rows,
    partial: true,
  });
  const { saveReport } = await import("../save-report.ts");
  await saveReport(out, shareResult(upgradeResult(result)));
}
