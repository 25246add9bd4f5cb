// The notes on the recommendations of `choose` and `start`.

import { listChoiceTrials } from "../../analysis/choice/metrics.ts";
import { isRanked } from "../../analysis/choice/rivals.ts";
import {
  describePendingCompaction,
  formatCountRange,
  formatCountWithNoun,
  formatNames,
  joinWithConjunction,
} from "../../format.ts";
import {
  type Choice,
  type ChoiceRow,
  P99_CALLS_MIN,
  SECONDS_WITH_SUSTAINED_RUN,
} from "../../model/choice.ts";
import type { Result } from "../../model/result.ts";
import { createNote, type Note, type NoteKind } from "../../model/row/row-notes.ts";
import { describeScaleDown } from "./growth.ts";
import { describeCompression, describeTraceShares, formatEngineLabel } from "./sentences.ts";

export function listChoiceNotes(result: Result): Note[] {
  const choices = Object.values(result.choices ?? {});
  if (choices.length === 0) return [];
  const rows = choices.flatMap((choice) => choice.rows);
  const create = (kind: NoteKind, texts: readonly (string | false | undefined)[]) => {
    return texts.flatMap((text) => (text ? createNote(kind, text) : []));
  };
  // If the choices cover several compression ratios, their names already include the ratio.
  const [ratio, ...others] = new Set(choices.map(({ compressionRatio }) => compressionRatio));
  const isTuning = result.answer !== undefined;
  const isMemory = !isTuning && choices.some(({ answer }) => answer.engines.includes("memory"));
  const unconfirmed = choices.some(
    ({ leaders, answer }) => leaders?.length === 0 && answer.engines[0],
  );
  // The offered calls count, because more time would not help an engine that is below the rate.
  const hasFewCalls = result.rows.some(({ loop, cluster, elapsedNs, keysPerCall }) => {
    if (loop.kind !== "open" || cluster) return false;
    const calls = (loop.ratePerSec * elapsedNs) / 1e9 / (keysPerCall?.expected ?? 1);
    return calls < 0.9 * P99_CALLS_MIN;
  });
  return [
    // The answer of `--try` says why each profile was ruled out.
    ...(isTuning ? [] : describeExclusions(rows)),
    ...create(
      "durability",
      describeEngines(rows, (row) => describeStrongerDurability(row, result)),
    ),
    ...describeCaching(result),
    ...create(
      "deadline",
      choices.map(({ deadline }) => deadline?.text),
    ),
    ...create(
      "workload",
      choices.map(({ scale }) => scale && describeScaleDown(scale)),
    ),
    ...create("workload", isTuning ? [] : choices.flatMap(({ rows }) => describeTraceShares(rows))),
    ...create("unsteady", describeUnsteady(choices)),
    ...create("short-run", [hasFewCalls && FEW_CALLS]),
    ...create("short-run", [unconfirmed && NO_SUSTAINED_RUN]),
    ...create("scope", describeEngines(rows, describeBacklog)),
    // The name of the `memory` engine wrongly suggests that it persists nothing.
    ...create("scope", [isMemory && "memory also persists its data; all keys stay in RAM."]),
    ...create("method", [ratio !== undefined && others.length === 0 && describeCompression(ratio)]),
    ...create("method", [describeSharedStores(choices)]),
  ];
}

const FEW_CALLS = "The trials had too few calls for a reliable p99; raise --seconds.";

const NO_SUSTAINED_RUN =
  "The trials were too short to show a late slowdown; " +
  `--seconds ${SECONDS_WITH_SUSTAINED_RUN} adds a sustained run.`;

/** Returns a sentence for each remark, with the engines that it applies to. */
function describeEngines(
  rows: readonly ChoiceRow[],
  describe: (row: ChoiceRow) => string | undefined,
): string[] {
  return [...Map.groupBy(rows, describe)].flatMap(([text, own]) => {
    const names = new Set(own.map(({ engine }) => formatEngineLabel(engine, rows)));
    return text === undefined ? [] : `${formatNames([...names])}: ${text}.`;
  });
}

/** An engine that fails in several workloads gets one note, with its first reason. */
function describeExclusions(rows: readonly ChoiceRow[]): Note[] {
  const failed = rows.filter(({ failure }) => failure !== undefined);
  return [...Map.groupBy(failed, ({ engine }) => engine)].map(([engine, own]) => {
    const { failure, notMeasured } = own[0]!;
    const isEverywhere = rows.filter((row) => row.engine === engine).length === own.length;
    const scope = isEverywhere ? "" : ` from ${formatCountWithNoun(own.length, "workload")}`;
    const outcome = notMeasured ? "was not measured" : `is excluded${scope}`;
    return createNote("failure", `${formatEngineLabel(engine, rows)} ${outcome}: ${failure}`);
  });
}

/** No level is stronger than `sync`; the `durabilityNote` of a row explains a weaker one. */
function describeStrongerDurability(
  { engine, durability }: ChoiceRow,
  { rows }: Result,
): string | undefined {
  const own = rows.filter((row) => row.engine === engine && row.stats.durability === durability);
  if (own.length > 0 && own.every((row) => row.durability === "sync")) return undefined;
  const reason = "because a weaker level could lose flushed data";
  return durability && `runs at durability ${durability}, ${reason}`;
}

function describeBacklog({ compactionLeftBytes }: ChoiceRow): string | undefined {
  return compactionLeftBytes === undefined
    ? undefined
    : describePendingCompaction(compactionLeftBytes);
}

function describeUnsteady(choices: readonly Choice[]): string[] {
  const all = choices.flatMap((choice) => choice.rows);
  const rows = all.filter(({ unsteady }) => unsteady?.length);
  if (rows.length === 0) return [];
  const metrics = joinWithConjunction([...new Set(rows.flatMap(({ unsteady }) => unsteady!))]);
  const names = formatNames([...new Set(rows.map((row) => formatEngineLabel(row.engine, all)))]);
  return [`The ${metrics} of ${names} had not stabilised; raise --seconds.`];
}

/** Below this many bytes for an operation, hardly any read has reached the device. */
const DEVICE_BYTES_MIN = 40;

/** Returns undefined if the system does not count the reads from the device. */
function isCached({ deviceBytesReadPerOperation: bytes }: ChoiceRow): boolean | undefined {
  return bytes === undefined ? undefined : bytes < DEVICE_BYTES_MIN;
}

/** Says briefly where the reads were served from, as a condition of a table. */
export function formatCaching(choices: readonly Choice[]): string[] {
  const known = choices.flatMap(({ rows }) => rows.flatMap((row) => isCached(row) ?? []));
  if (known.length === 0) return [];
  if (known.every(Boolean)) return ["files in the page cache"];
  return [known.some(Boolean) ? "some engines read from the device" : "reads from the device"];
}

/**
 * Says where the reads were served from. Data beyond the engines' caches make this a matter of
 * fairness: the page cache then holds them, and counts toward no engine's memory.
 */
function describeCaching({ choices = {}, rows, environment }: Result): Note[] {
  const notes = Object.entries(choices).flatMap(([workload, choice]) => {
    const trials = listChoiceTrials(rows, workload).filter(({ cluster }) => cluster === undefined);
    const readers = choice.rows.filter((row) => row.readP99Ns !== undefined && !row.address);
    const [trial] = trials;
    if (trial === undefined || readers.length === 0) return [];
    const dataBytes = trial.dataBytes ?? trial.records * (trial.meanValueBytes ?? trial.valueBytes);
    const memoryBytes =
      trial.memoryBytes ?? environment.memoryLimitBytes ?? environment.memoryBytes;
    const cached = readers.filter((row) => isCached(row) ?? dataBytes < memoryBytes);
    const fix = `to test data that do not, ${trial.memoryBytes ? "lower" : "set"} --memory`;
    // If the data fit in `--cache`, every engine may keep them in memory, so the page cache cannot
    // change the answer.
    const kind = dataBytes > trial.cacheBytes ? "page-cache" : "method";
    if (cached.length === readers.length) {
      // Compression or a skewed load can keep the reads in less memory than the data would take.
      if (dataBytes > memoryBytes)
        return createNote(
          kind,
          "Caches served almost all reads, although the data exceed the memory.",
        );
      return createNote(kind, `All data fit in the page cache; ${fix}.`);
    }
    const names = formatNames(cached.map(({ engine }) => formatEngineLabel(engine, choice.rows)));
    if (names === "") return createNote("method", "Every engine read from the device.");
    return createNote(kind, `Only ${names} found all data in memory or the page cache.`);
  });
  // One workload that reached the device contradicts a statement about all data.
  const distinct = [...new Map(notes.map((note) => [note.text, note])).values()];
  if (distinct.length <= 1) return distinct;
  const text = "The page cache served all reads in only some comparisons.";
  return [createNote("page-cache", text)];
}

/** States the assumption that the intervals make if several trials ran on one store. */
function describeSharedStores(choices: readonly Choice[]): string | undefined {
  const rows = choices.flatMap((choice) => choice.rows.filter(isRanked));
  if (!rows.some(({ loadRounds, trials = 0 }) => loadRounds && loadRounds.length < trials))
    return undefined;
  const stores = formatCountRange(rows.flatMap(({ loadRounds }) => loadRounds?.length ?? []));
  const deviations = choices.flatMap(({ storeDeviation }) => storeDeviation ?? []);
  const percent = formatCountRange(deviations.map((each) => Math.round(100 * each)));
  const times = stores === "1" ? "once" : `or overwritten ${stores} times`;
  return (
    `Each engine was loaded ${times}, so the verdicts allow for ${percent} % of difference ` +
    "between one load and another."
  );
}
