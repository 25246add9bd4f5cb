// Combines the journals of an experiment's shards into the rows of one result. It never measures.
//
//  1. Each journal must come from the same plan, build and user code as this command.
//  2. Each block contributes the rows of one attempt (attempts.ts), or none: the rows of an
//     unfinished block would have no partners to be compared with.
//  3. Each row is labelled with its machine, and the result describes every machine.

import fs from "node:fs";
import path from "node:path";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { spreadEngineChecks } from "../../../reports/analysis/engine-checks.ts";
import { withholdFormerMetrics } from "../../../reports/analysis/metrics/revisions.ts";
import { sumSessionSeconds } from "../../../reports/analysis/practical-time.ts";
import type { Environment, Row } from "../../../reports/model/result.ts";
import { describeClientChange, getClientMethod } from "../../../reports/stored/client-method.ts";
import { getConditionsKey, getMachineKey } from "../../../reports/stored/conditions.ts";
import { upgradeRow } from "../../../reports/stored/upgrade.ts";
import {
  createMeasurement,
  type ExperimentDetails,
  type ExperimentOptions,
  planExperiment,
} from "../../methods/experiment/method.ts";
import type { ExperimentPlan, ExperimentRun } from "../../plan/plan.ts";
import type { Benchmark, Provenance, Session } from "../../run/benchmark.ts";
import { JOURNAL_NAME, Journal } from "../../run/journal/journal.ts";
import type { JournalEntry } from "../../run/journal/journal-entry.ts";
import { listSessions, readSavedResult } from "../../run/journal/row-origins.ts";
import { findEngineChange } from "../../run/journal/store-versions.ts";
import { collectRows } from "../../run/measure-plan.ts";
import type { Experiment } from "../../spec/experiment-file.ts";
import { checkDataFolder, checkFolder, checkReportFolder } from "../../system/folders.ts";
import { isSameRedacted } from "../../system/redaction.ts";
import { UsageError } from "../../system/usage.ts";
import { chooseAttempt, listAttempts } from "./attempts.ts";
import { type Block, listBlocks, type Shard, selectBlocks } from "./blocks.ts";
import { describeShardedPlan } from "./shard.ts";
import { readShardJournal, type ShardJournal } from "./shard-journal.ts";

/** A shard that has to run, or to run again, before the result is complete. */
interface MissingShard extends Shard {
  /** Its output folder, or a new one beside those of the other shards. */
  readonly out: string;
}

export interface Merge extends Benchmark<ExperimentDetails> {
  readonly plan: Pick<ExperimentPlan, "runs" | "leftOut">;
  readonly gaps: MergeGaps;
}

export interface MergeGaps {
  readonly blockCount: number;
  readonly missingBlockCount: number;
  readonly shards: readonly MissingShard[];
}

/**
 * Rejects with UsageError if a journal does not belong to the plan, or if the result would replace
 * anything but an earlier merge of the same measurements.
 *
 * @param inputs the folders of shards, or their journals
 */
export async function prepareMerge(
  experiment: Experiment,
  inputs: readonly string[],
  options: ExperimentOptions,
  session: Session,
): Promise<Merge> {
  // Planning opens each engine once to validate its settings.
  const dataParent = checkDataFolder(session, "--out", session.out);
  const planned = await planExperiment(experiment, options, session, dataParent);
  const { runs, leftOut } = planned.plan;
  const journals = readJournals(runs, inputs, session.warn);
  const blocks = listBlocks(runs);
  const { entries, missing } = chooseEntries(blocks, journals);
  const rows = entries.map(({ row, session }) => upgradeRow({ ...row, machine: session.machine! }));
  checkVersions(rows);
  checkMergeFolder(session.out, rows, planned.recorded.spec);
  const runByIndex = new Map(runs.map((run) => [run.index, run]));
  const joined = withholdFormerMetrics(spreadEngineChecks(rows));
  const measured = joined.map((row, i) => ({ row, run: runByIndex.get(entries[i]!.index)! }));
  const change = await findEngineChange(measured);
  if (change !== undefined) {
    throw new UsageError(
      `the shards measured ${change}; merge them where that version is installed, or measure ` +
        "them again in new folders",
    );
  }
  const outcome = collectRows(planned.plan, measured, missing.size > 0);
  const counts = { blockCount: blocks.length, missingBlockCount: missing.size };
  const summary = { ...counts, discardedFailures: listDiscardedFailures(journals, entries) };
  const provenance = entries.length > 0 ? describeOrigins(entries, summary) : undefined;
  return {
    ...planned.recorded,
    dataParent,
    diskUse: false,
    plan: { runs, leftOut },
    gaps: { ...counts, shards: listMissingShards(journals, blocks, missing) },
    describe: async () => ({ estimatedMs: 0, runs: 0, summary: [], details: [] }),
    async measure() {
      const seconds = sumSessionSeconds(provenance?.sessions ?? []);
      return { ...createMeasurement(planned, outcome, session, seconds), provenance };
    },
  };
}

/** Returns the entries that count, in planned order, and the blocks that have none. */
function chooseEntries(blocks: readonly Block[], journals: readonly ShardJournal[]) {
  const attempts = journals.map(({ entries }) => listAttempts(blocks, entries));
  const missing = new Set<Block>();
  const entries = blocks.flatMap((block) => {
    const all = attempts.flatMap((byBlock) => byBlock.get(block)!);
    const attempt = chooseAttempt(block, all);
    if (attempt === undefined) missing.add(block);
    return attempt ?? [];
  });
  return { entries: entries.sort((a, b) => a.index - b.index), missing };
}

function readJournals(
  runs: readonly ExperimentRun[],
  inputs: readonly string[],
  warn: Session["warn"],
): ShardJournal[] {
  const plan = describeShardedPlan(runs);
  const empty: string[] = [];
  const journals = inputs.flatMap((input) => {
    const isFolder = fs.statSync(input, { throwIfNoEntry: false })?.isDirectory();
    const file = isFolder ? path.join(input, JOURNAL_NAME) : input;
    // A shard that never started has no journal. Its blocks are reported as missing.
    const journal = fs.existsSync(file) ? readShardJournal(file, plan) : undefined;
    if (journal === undefined) empty.push(input);
    return journal ?? [];
  });
  const problem = `--merge found no ${JOURNAL_NAME} in ${empty.join(", ")}`;
  if (journals.length === 0) {
    throw new UsageError(`${problem}; name the --out folder of each shard, as in shards/*`);
  }
  if (empty.length > 0) warn(problem);
  return journals;
}

/** Native engines and databases are installed on each machine, and may differ within one build. */
function checkVersions(rows: readonly Row[]): void {
  const measured = rows.filter((row) => (row.failure ?? row.skipped) === undefined);
  const bySetting = Map.groupBy(measured, ({ engine, target, factors }) => {
    return JSON.stringify([engine, target, factors]);
  });
  for (const repeats of bySetting.values()) {
    const first = repeats[0]!;
    checkClientMethods(repeats);
    const other = repeats.find(({ engineVersion }) => engineVersion !== first.engineVersion);
    if (other === undefined) continue;
    throw new UsageError(
      `the shards measured different versions of ${first.engine}: ${first.engineVersion} in ` +
        `repeat ${first.run}, ${other.engineVersion} in repeat ${other.run}; install one version ` +
        "on all machines, and measure the other shards again in new folders",
    );
  }
}

/** A machine without a C compiler calls a driver from JavaScript. */
function checkClientMethods(rows: readonly Row[]): void {
  for (const [first, ...others] of Map.groupBy(rows, getConditionsKey).values()) {
    const [change] = others.flatMap((row) => {
      return describeClientChange(getClientMethod(first!), getClientMethod(row)) ?? [];
    });
    if (change === undefined) continue;
    throw new UsageError(
      `the shards measured ${first!.engine} differently: ${change}; install a compiler on all ` +
        "machines, and measure the other shards again in new folders",
    );
  }
}

/** A merge may replace its own earlier result, so that it can be repeated as shards arrive. */
function checkMergeFolder(out: string | undefined, rows: readonly Row[], spec: object): void {
  if (out === undefined) return;
  if (Journal.isIn(nodeFileSystem, out)) {
    throw new UsageError(`--out ${out} contains measured runs; merge into another folder`);
  }
  const saved = readSavedResult(out);
  const getKey = ({ machine, measuredAt, run, elapsedNs }: Row) => {
    return JSON.stringify([machine, measuredAt, run, elapsedNs]);
  };
  const keys = new Set(rows.map(getKey));
  // Rows in virtual time are equal in any experiment that has their settings.
  const getPlan = (experiment: object = {}) => {
    return { ...experiment, title: undefined, claims: undefined, gate: undefined };
  };
  const isEarlierMerge =
    saved?.merge !== undefined &&
    isSameRedacted(getPlan(saved.experiment), getPlan(spec)) &&
    saved.rows.length <= rows.length &&
    saved.rows.some((row) => keys.has(getKey(row)));
  if (isEarlierMerge) checkFolder("--out", out);
  else checkReportFolder(out);
}

function listDiscardedFailures(
  journals: readonly ShardJournal[],
  counted: readonly JournalEntry[],
): string[] {
  // A journal may be named twice, so entries are compared by value.
  const getKey = ({ index, at }: JournalEntry) => `${at} ${index}`;
  const failed = journals.flatMap(({ entries }) => entries.filter(({ row }) => row.failure));
  const byKey = new Map(failed.map((entry) => [getKey(entry), entry.row]));
  for (const entry of counted) byKey.delete(getKey(entry));
  return [...byKey.keys()].sort().map((key) => {
    const { engine, benchmark, run, failure } = byKey.get(key)!;
    return `${engine} ${benchmark}, run ${run}: ${failure}`;
  });
}

function describeOrigins(
  entries: readonly JournalEntry[],
  summary: Omit<NonNullable<Provenance["merge"]>, "machines">,
): Provenance {
  const sessions = listSessions(entries);
  // Rows in virtual time do not depend on their machine, so they describe it only as a last resort.
  const real = entries.filter(({ row }) => row.measuredAt !== undefined);
  const described = (real.length > 0 ? real : entries).map(({ session }) => session);
  const endsMs = sessions.map(({ finishedAt }) => Date.parse(finishedAt));
  const machines = entries.map(({ session }) => [session.machine!, session.environment] as const);
  return {
    startedAtMs: Date.parse(sessions[0]!.startedAt),
    finishedAtMs: Math.max(...endsMs),
    sessions,
    environment: combineEnvironments([...new Set(described)].map((each) => each.environment)),
    merge: { ...summary, machines: Object.fromEntries(machines) },
  };
}

/**
 * Sites and gates compare results whose machines have equal keys, so a result from several kinds of
 * machine must not pass for a result from one of them.
 */
function combineEnvironments(all: readonly Environment[]): Environment {
  const kindCount = new Set(all.map(getMachineKey)).size;
  const cpuModels = [...new Set(all.map(({ cpuModel }) => cpuModel))].sort().join(", ");
  // Each machine warns of its own load, so only the warning of the busiest one is kept.
  const byLoad = all.toSorted((a, b) => a.loadAverage - b.loadAverage);
  const texts = byLoad.flatMap(({ warnings }) => warnings);
  return {
    ...all[0]!,
    ...(kindCount > 1 && { cpuModel: `${kindCount} kinds of machine (${cpuModels})` }),
    warnings: [...new Map(texts.map((text) => [text.replace(/[\d.]+/g, ""), text])).values()],
  };
}

function listMissingShards(
  journals: readonly ShardJournal[],
  blocks: readonly Block[],
  missing: ReadonlySet<Block>,
): MissingShard[] {
  // Blocks do not depend on the number of shards, so journals with different numbers can be merged.
  const count = Math.max(...journals.map(({ shard }) => shard.count));
  const shards = Array.from({ length: Math.min(count, blocks.length) }, (_, i) => {
    return { number: i + 1, count };
  });
  return shards
    .filter((shard) => selectBlocks(blocks, shard).some((block) => missing.has(block)))
    .map((shard) => ({ ...shard, out: suggestFolder(shard, journals) }));
}

function suggestFolder({ number, count }: Shard, journals: readonly ShardJournal[]): string {
  const peers = journals.filter(({ shard }) => shard.count === count);
  const getFolder = ({ file }: ShardJournal) => {
    return path.basename(file) === JOURNAL_NAME ? path.dirname(file) : file.replace(/\.\w+$/, "");
  };
  const own = peers.find(({ shard }) => shard.number === number);
  if (own !== undefined) return getFolder(own);
  const [peer] = peers as [ShardJournal];
  const folder = getFolder(peer);
  const suffix = String(peer.shard.number);
  const prefix = folder.endsWith(suffix) ? folder.slice(0, -suffix.length) : `${folder}-`;
  const sibling = `${prefix}${number}`;
  return journals.map(getFolder).includes(sibling) ? `${sibling}-of-${count}` : sibling;
}
