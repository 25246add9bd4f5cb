// The output of `choose`: a single answer, or one per combination of the listed values. Each such
// combination is called a question (questions.ts).
//
// `--try` has two stages: it screens all tuning profiles (`tried`), and then confirms the best
// settings on freshly loaded stores (`proof`).

import type { EngineProfile } from "../../../engines/engine.ts";
import { readMedian } from "../../../reports/analysis/metrics/metrics.ts";
import { withProperties } from "../../../reports/analysis/properties.ts";
import { findMissedReads } from "../../../reports/analysis/validity.ts";
import { joinWithConjunction } from "../../../reports/format.ts";
import type { Choice } from "../../../reports/model/choice.ts";
import type {
  ChooseDocument,
  SkippedProfile,
  TuningDocument,
} from "../../../reports/model/commands/choose.ts";
import type { Row } from "../../../reports/model/result.ts";
import { describeScaleDown } from "../../../reports/text/choice/growth.ts";
import { describeCompression } from "../../../reports/text/choice/sentences.ts";
import type { ResultInputs } from "../../measure/result.ts";
import { formatFactors } from "../../plan/format-plan.ts";
import { mergeConfigs } from "../../run/config.ts";
import type { InstalledEngines } from "./questions/installed.ts";
import {
  describeConfig,
  formatTitle,
  pickChangedProperties,
  type Question,
} from "./questions/questions.ts";
import { listResultRows } from "./race/trials.ts";
import {
  findChallenger,
  formatProfileLines,
  formatTuningAnswer,
  getChosenCandidate,
} from "./tuning/format-tuning.ts";
import { describeSkippedProfiles } from "./tuning/skipped-profiles.ts";
import { findOutcome, formatSettingArgs, type Tuning } from "./tuning/tuning.ts";

/** A question that is ready to measure: `engines` has only installed engines, plus the servers. */
export interface PreparedQuestion extends Question, Pick<InstalledEngines, "skipped"> {
  /** With `--try`: the profiles to try, of all engines. */
  readonly profiles?: readonly OwnedProfile[];
  readonly skippedProfiles?: readonly SkippedProfile[];
  /** The stores that a dry run only lists: it builds no driver, and connects to no server. */
  readonly unreached?: readonly string[];
  /** Present if the plan was shortened to meet the deadline. */
  readonly fit?: Fit;
}

export interface OwnedProfile extends EngineProfile {
  /** The `name` of the compared engine that it applies to. */
  readonly owner: string;
}

/** The files in which `--try` has saved the recommended settings. */
export type SavedFiles = Pick<TuningDocument, "file" | "exportedFiles">;

/** How a question was shortened to meet a deadline. The smaller store is always left out. */
interface Fit {
  /** The time that is expected to remain for the trials. It determines their length. */
  readonly seconds: number;
  readonly hasCurve: boolean;
}

/** What a deadline has cut from one answer. */
export interface Cuts {
  /** One clause for each cut. */
  readonly clauses: readonly string[];
  /** Whether the answer itself lacks something, such as an engine, rather than only detail. */
  readonly isIncomplete: boolean;
}

export interface AnsweredQuestion {
  /** The question that this answers. */
  readonly asked: PreparedQuestion;
  /** The ranking of the engines, and the recommendation. */
  readonly choice: Choice;
  readonly rows: readonly Row[];
  /** Whether every engine failed. */
  readonly isAllFailed?: boolean;
  /** The outcome of `--try` for one engine. `choice` and `rows` then describe the profiles. */
  readonly tuning?: Tuning;
  /** What the deadline has cut, which `choice.deadline` then describes. */
  readonly cuts?: Cuts;
  readonly saved?: SavedFiles | undefined;
}

/** Whether the answer has no basis: every engine failed, or, with `--try`, the defaults failed. */
export function hasFailed({ tuning, isAllFailed }: AnsweredQuestion): boolean {
  return tuning === undefined ? isAllFailed === true : tuning.verdict === "failed";
}

/** Names a question by its factors: `value 400, clients 16`. Empty if it is the only question. */
export function formatQuestionName({ factors }: Pick<Question, "factors">): string {
  return formatFactors(factors);
}

/** Creates the JSON output: a single choice, or `answers` with the settings that vary. */
export function createDocument(answers: readonly AnsweredQuestion[]): ChooseDocument {
  const toBody = (each: AnsweredQuestion) => ({
    ...(each.tuning ? createTuningDocument(each) : { ...each.choice, ...each.saved }),
    skippedProfiles: each.asked.skippedProfiles,
  });
  const all = answers.map((each) => {
    return { factors: each.asked.factors, config: describeConfig(each.asked), ...toBody(each) };
  });
  const [first] = answers;
  const document: ChooseDocument =
    formatQuestionName(first!.asked) === "" ? toBody(first!) : { answers: all };
  // Drop undefined fields, so that library callers get exactly what `--json` prints.
  return JSON.parse(JSON.stringify(document));
}

/** Builds the result's fields. Each answer becomes a workload that is named after its question. */
export function describeResult(
  answers: readonly AnsweredQuestion[],
): Pick<ResultInputs, "title" | "config" | "skipped" | "rows" | "choices" | "answer"> {
  const [first] = answers as readonly [AnsweredQuestion];
  const factors = Object.keys(first.asked.factors);
  const named = answers.flatMap(listWorkloads);
  const reasons = answers.flatMap(({ asked }) => asked.skipped);
  const meanValueBytes = readMedian(first.rows, { read: (row) => row.meanValueBytes });
  return {
    title:
      factors.length === 0
        ? formatTitle({ ...first.asked, ...(meanValueBytes && { meanValueBytes }) })
        : `Engines by ${joinWithConjunction(factors)}`,
    config: mergeConfigs(answers.map(({ asked }) => describeConfig(asked))),
    skipped: reasons.filter(({ engine }, i) => {
      return reasons.findIndex((each) => each.engine === engine) === i;
    }),
    rows: named.flatMap(({ name, plainName, rows, asked }) => {
      const own = factors.length === 0 ? {} : { factors: asked.factors, plainBenchmark: plainName };
      return rows.map((row) => {
        // Check before renaming: only the original name implies that all reads should find a
        // record.
        const incomparable = findMissedReads(row);
        const renamed = { ...row, benchmark: name, ...own, ...(incomparable && { incomparable }) };
        return withProperties(renamed, pickChangedProperties(asked));
      });
    }),
    choices: Object.fromEntries(named.map(({ name, choice }) => [name, choice])),
    ...(first.tuning !== undefined && { answer: describeTunings(answers) }),
  };
}

/** Returns the report workloads of an answer: one normally, or one per stage with `--try`. */
function listWorkloads({ asked, choice, rows, tuning }: AnsweredQuestion) {
  const name = formatQuestionName(asked);
  if (tuning === undefined)
    return [{ name: name || asked.workload.name, plainName: "", asked, choice, rows }];
  const prefix = name && `${name}, `;
  const tried = { name: `${prefix}profiles`, plainName: "profiles", asked, choice, rows };
  const { proof } = tuning;
  if (proof === undefined) return [tried];
  const proved = listResultRows(proof.records, [asked.workload.name]);
  const names = { name: `${prefix}proof`, plainName: "proof" };
  return [{ ...names, asked, choice: proof.choice, rows: proved }, tried];
}

function describeTunings(answers: readonly AnsweredQuestion[]): ResultInputs["answer"] {
  const [{ asked, choice, tuning }] = answers as readonly [AnsweredQuestion];
  const others = formatProfileLines(tuning!);
  const better = answers.filter((each) => each.tuning!.verdict === "better");
  // The report workloads whose measurements confirm a gain.
  const proved = better.map((each) => listWorkloads(each)[0]!.name);
  const hasSameRatio = answers.every(
    (each) => each.asked.compressionRatio === asked.compressionRatio,
  );
  const compression = hasSameRatio ? [describeCompression(asked.compressionRatio)] : [];
  if (answers.length === 1) {
    return {
      text: formatTuningAnswer(tuning!),
      about: [...listCaveats({ asked, choice }), ...compression],
      others,
      proved,
    };
  }
  const about = answers.map((each) => {
    const sentences = [formatTuningAnswer(each.tuning!), ...listCaveats(each)];
    return `${formatQuestionName(each.asked)}: ${sentences.join(" ")}`;
  });
  return {
    text: `Tuning results of ${asked.engines[0]!.engine} for each configuration:`,
    isList: true,
    about: [...about, ...compression],
    others,
    proved,
  };
}

/** Says in which ways `--try` measured less than the user asked for. */
function listCaveats({ asked, choice }: Pick<AnsweredQuestion, "asked" | "choice">): string[] {
  return [
    ...(choice.deadline === undefined ? [] : [choice.deadline.text]),
    ...(asked.scale === undefined ? [] : [describeScaleDown(asked.scale)]),
    ...describeSkippedProfiles(asked.skippedProfiles),
  ];
}

/** Returns the settings that `--try` recommends, as command-line arguments. */
export function listSettingArgs({ asked, tuning }: AnsweredQuestion): string[] {
  const { engine } = asked.engines[0]!;
  return formatSettingArgs(getChosenCandidate(tuning!).settings).flatMap((assignment) => [
    "--setting",
    `${engine}.${assignment}`,
  ]);
}

/**
 * Creates the JSON output of `--try`. `settings` holds the recommended settings, and `gain` the
 * speed-up of the best alternative to the defaults. `flags` has the same settings as arguments, and
 * `file` and `exportedFiles` name the files in which they were saved. `tried` and `proof` list the
 * candidates of the screening and of the confirmation, with the defaults first.
 */
function createTuningDocument(answered: AnsweredQuestion): TuningDocument {
  const { asked, saved } = answered;
  const tuning = answered.tuning!;
  const { verdict, tried, proof } = tuning;
  const challenger = findChallenger(tuning);
  const chosen = getChosenCandidate(tuning);
  const defaults = (proof ?? tried).candidates[0]!;
  const compareCost = (name: "peakMemoryBytes" | "diskBytes") => {
    return { settings: chosen[name], defaults: defaults[name] };
  };
  return {
    verdict,
    outcome: findOutcome(tuning),
    text: formatTuningAnswer(tuning),
    engine: asked.engines[0]!.engine,
    settings: chosen.settings,
    flags: listSettingArgs(answered),
    ...saved,
    gain: challenger?.gain && { ...challenger.gain, settings: challenger.settings },
    cost: { peakMemoryBytes: compareCost("peakMemoryBytes"), diskBytes: compareCost("diskBytes") },
    tried: tried.candidates,
    proof: proof?.candidates,
    scale: asked.scale,
    deadline: answered.choice.deadline,
    noise: tried.noise,
    compressionRatio: asked.compressionRatio,
    // The number of trials per candidate in each stage.
    starts: { profiles: tried.choice.starts, proof: proof?.choice.starts ?? 0 },
  };
}
