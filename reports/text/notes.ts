// The one list of notes on results, which the terminal and the report both show.

import { z } from "zod";
import { listReportSubjects } from "../analysis/groups.ts";
import { findMeasuredBy } from "../analysis/measured-by.ts";
import type { Result, Row } from "../model/result.ts";
import { createNote, type Note, type NoteKind, sortNotes, Weight } from "../model/row/row-notes.ts";
import { getStore, listStoredNotes } from "../stored/rows.ts";
import { describeRowBindings } from "./bindings-text.ts";
import { explainCallSizes, warnOfUnusedSettings } from "./call-sizes.ts";
import { listChoiceNotes } from "./choice/notes.ts";
import { describeGrowth } from "./cost-notes.ts";
import { isExternalDatabase, nameSubjectEngines, shortenStoreNames } from "./names/store-names.ts";
import { warnOfSmallEngineShare } from "./quorum/engine-share.ts";
import { explainLostUpdates } from "./quorum/lost-updates.ts";
import { formatSettingName } from "./quorum/names.ts";
import {
  describeCostProfiles,
  NO_THROUGHPUT_NOTE,
  showsThroughput,
} from "./quorum/simulated-values.ts";
import { describePacedRuns, warnOfStaleness } from "./quorum/warnings.ts";
import { warnOfUnequalThreads } from "./thread-counts.ts";
import { describeFormerCosts, warnOfFormerClients } from "./unlike-rows.ts";
import { listRunNotes } from "./warnings.ts";

/** Returns the notes without duplicates, ordered by how much each can change the answer. */
export function listNotes(results: readonly Result[], labels: readonly string[] = []): Note[] {
  if (results.length === 0) return [];
  const own = results.flatMap((result, i) => {
    const notes = [
      ...listRunNotes(result, results.length === 1),
      ...listChoiceNotes(result),
      ...listStalenessNotes(result),
      ...warnOfSmallEngineShare(result).map((text) => createNote("bottleneck", text)),
      ...listStoredNotes(result),
      ...describeUnnamedSettings(result).map((text) => createNote("names", text)),
    ];
    const prefix = results.length > 1 ? `${labels[i]}: ` : "";
    return notes.map((note) => ({ ...note, text: prefix + note.text }));
  });
  const rows = results.flatMap((result) => result.rows);
  // Notes on the rows of several results give their advice for the first.
  const by = findMeasuredBy(results[0]!);
  const lostUpdates = explainLostUpdates(rows, by);
  const callSizes = explainCallSizes(rows);
  const all = sortNotes([
    ...own,
    ...warnOfDifferences(results).map((text) => createNote("not-comparable", text)),
    ...warnOfFormerClients(results),
    ...warnOfUnequalThreads(rows, by).map((text) => createNote("threads", text)),
    ...warnOfLogMapping(results).map((text) => createNote("not-comparable", text)),
    ...describeModels(rows).map((text) => createNote("simulation", text)),
    ...describeGrowth(rows),
    ...describeFormerCosts(rows),
    ...describeRowBindings(rows).map((text) => createNote("binding", text)),
    ...(lostUpdates === undefined ? [] : [createNote("lost-updates", lostUpdates)]),
    ...warnOfUnusedSettings(rows, by).map((text) => createNote("workload", text)),
    ...(callSizes === undefined ? [] : [createNote("method", callSizes)]),
    ...explainAbbreviations(results),
    ...describeSharedSettings(rows).map((text) => createNote("names", text)),
  ]);
  return [...Map.groupBy(all, ({ text }) => text).values()].map(([heaviest]) => heaviest!);
}

const SHOWN_MAX = 3;

/**
 * Returns the notes that the terminal prints without `--verbose`: all that can change the answer,
 * and others up to SHOWN_MAX in all.
 */
export function selectShownNotes(sorted: readonly Note[]): Note[] {
  return sorted.filter(
    ({ weight }, i) => weight >= Weight.doubt || (i < SHOWN_MAX && weight > Weight.detail),
  );
}

export function isCritical({ weight }: Note): boolean {
  return weight >= Weight.critical;
}

/** The page of the manual that explains each kind of note, and its term in a report's glossary. */
const EXPLANATIONS: Readonly<Partial<Record<NoteKind, { page: string; term: string }>>> = {
  "page-cache": { page: "docs/guides/choosing-an-engine.md", term: "Page cache" },
  durability: { page: "docs/concepts/durability.md", term: "Durability" },
  binding: { page: "docs/guides/drivers.md", term: "Binding" },
  simulation: { page: "docs/concepts/node-costs.md", term: "Simulated cluster" },
  "lost-updates": { page: "docs/guides/quorums.md", term: "Lost update" },
};

export function findExplanation({ kind }: Note) {
  return Object.hasOwn(EXPLANATIONS, kind) ? EXPLANATIONS[kind as NoteKind] : undefined;
}

function listStalenessNotes(result: Result): Note[] {
  const subjects = shortenStoreNames(listReportSubjects([result], [""]));
  const runs = subjects.flatMap((subject) => {
    const name = formatSettingName(subject);
    return [...subject.rows].map((row) => ({ name, row }));
  });
  const paced = describePacedRuns(runs);
  return [
    ...warnOfStaleness(runs, findMeasuredBy(result)).map((text) => createNote("staleness", text)),
    ...(paced === undefined ? [] : [createNote("method", paced)]),
  ];
}

function describeModels(rows: readonly Row[]): string[] {
  const clusters = rows.filter((row) => row.cluster !== undefined && !isExternalDatabase(row));
  const isInProcess = clusters.some(({ target = "process" }) => target === "process");
  return [
    isInProcess && "The nodes share one thread without a network, so R and W cost only CPU time.",
    showsThroughput(clusters) ? describeCostProfiles(clusters) : NO_THROUGHPUT_NOTE,
  ].filter((text) => typeof text === "string");
}

/** The names of an engine's variants leave out the settings that all of them have. */
function describeSharedSettings(rows: readonly Row[]): string[] {
  const stores = new Map(rows.flatMap((row) => (row.cluster ? [] : [[row.engine, getStore(row)]])));
  const unlabelled = [...stores.values()].filter(({ label }) => label === undefined);
  return [...Map.groupBy(unlabelled, ({ engine }) => engine)].flatMap(([engine, variants]) => {
    const shared = Object.entries(variants[0]!.settings ?? {}).flatMap(([name, value]) => {
      return variants.every(({ settings }) => settings?.[name] === value) ? `${name}=${value}` : [];
    });
    if (variants.length < 2 || shared.length === 0) return [];
    return `All variants of ${engine} have ${shared.join(" ")}.`;
  });
}

const engineSettingsSchema = z.record(z.string(), z.record(z.string(), z.unknown()));

/** An engine that is listed once has no settings in its name, and would pass for the default. */
function describeUnnamedSettings({ config, rows }: Result): string[] {
  const byEngine = engineSettingsSchema.safeParse(config.engineSettings).data ?? {};
  const stores = rows.map(getStore);
  const parts = Object.entries(byEngine).flatMap(([engine, settings]) => {
    const own = stores.filter((store) => store.engine === engine && !store.label);
    const isUnnamed = own.length > 0 && own.every((store) => !store.settings);
    const texts = Object.entries(settings).map(([name, value]) => `${name}=${value}`);
    return isUnnamed && texts.length > 0 ? `${engine} has ${texts.join(" ")}` : [];
  });
  return parts.length === 0 ? [] : [`${parts.join("; ")}.`];
}

function explainAbbreviations(results: readonly Result[]): Note[] {
  const names = nameSubjectEngines(listReportSubjects(results, []));
  const abbreviated = [...names].filter(([, { isAbbreviated }]) => isAbbreviated);
  // A single one is what the user has just typed.
  const kind = abbreviated.length > 1 ? "names" : "method";
  return abbreviated.map(([key, { name }]) => createNote(kind, `${name} is ${key}`));
}

/**
 * A memory-mapped log can double the throughput of small writes, and whether it is used depends on
 * the Node version and the file system.
 */
function warnOfLogMapping(results: readonly Result[]): string[] {
  const rows = results.flatMap((result) => result.rows);
  const writing = rows.filter((row) => row.logMapped !== undefined && row.stats.writes !== 0);
  const rowsBySettings = Map.groupBy(writing, (row) =>
    JSON.stringify([row.engine, row.benchmark, row.durability, row.valueBytes, row.concurrency]),
  );
  const mixed = [...rowsBySettings.values()].filter((each) => {
    return each.some((row) => row.logMapped) && each.some((row) => !row.logMapped);
  });
  if (results.length < 2 || mixed.length === 0) return [];
  const names = [...new Set(mixed.map(([row]) => row!.engine))].join(", ");
  return [`The log of ${names} was memory-mapped in only some runs; mapping makes writes faster.`];
}

/** Warns of conditions that should be equal in compared results but differ. */
function warnOfDifferences(results: readonly Result[]): string[] {
  if (results.length < 2) return [];
  const listDiffering = (conditions: Record<string, (result: Result) => unknown>) => {
    const differs = (name: string) => new Set(results.map(conditions[name]!)).size > 1;
    return Object.keys(conditions).filter(differs).join(", ");
  };
  const hardware = listDiffering({
    CPU: (result) => result.environment.cpuModel,
    "number of cores": (result) => result.environment.cores,
    memory: (result) => Math.round(result.environment.memoryBytes / 1024 ** 3),
    platform: (result) => result.environment.platform,
    "file system": (result) => result.environment.fileSystem,
  });
  const software = listDiffering({
    Node: (result) => result.environment.node,
    kernel: (result) => result.environment.kernel,
    "CPU governor": (result) => result.environment.governor,
    "huge pages": (result) => result.environment.hugePages,
    ringbench: (result) => result.environment.ringbench,
    "git commit": (result) => result.environment.gitCommit,
    seed: (result) => result.seed,
  });
  const machines = `The results come from different machines (differences: ${hardware})`;
  return [
    hardware && `${machines}, so stores are not ranked across results.`,
    "The results were measured one after the other, not interleaved, so any change on the " +
      "machine in between looks like a difference between the stores.",
    software && `The results differ in more than the store: ${software}.`,
  ].filter(Boolean);
}
