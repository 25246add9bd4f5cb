// What `quorum` gives back: one answer, or one for each combination of the values that were listed.

import type {
  AdvisedQuorum,
  QuorumDocument,
  QuorumRow,
  QuorumSweep,
} from "../../../../reports/model/quorum.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { alignCells } from "../../../../reports/text/format.ts";
import type { ResultFacts } from "../../../measure/result.ts";
import {
  type Advice,
  advise,
  adviseDurable,
  isDurable,
  namesLoss,
  type QuorumWishes,
} from "../../../methods/quorum/advice.ts";
import { factorsText } from "../../../plan/plan-text.ts";
import { inCommon } from "../../../run/config.ts";
import { clusterFactors } from "../../../stores/measured-cluster.ts";
import { answerOf, listWarnings, quorumName, shortfallText } from "./answer.ts";
import type { Question, SweepFlags } from "./flags.ts";
import { partialQuorumText, QUORUM_HINT, quorumText } from "./measure.ts";
import type { QuorumSurvey } from "./survey.ts";

export interface Answered {
  readonly question: Question;
  /** Whether runs are missing or incomplete. */
  readonly partial: boolean;
  readonly survey: QuorumSurvey;
  /** Why some levels were left out. */
  readonly leftOut: readonly string[];
  readonly warnings: readonly string[];
  /** Absent for a partial one, since what was not measured to its end may be the better one. */
  readonly advice: Advice | undefined;
  /** Absent without wishes. */
  readonly answer: ResultFacts["answer"];
}

export function answeredOf(
  question: Question,
  survey: QuorumSurvey,
  leftOut: readonly string[],
): Answered {
  const { wishes, cluster } = question;
  const partial = survey.isPartial();
  const advice = partial ? undefined : advise(survey.figures(), wishes);
  const warnings = partial ? [] : listWarnings(survey.runs());
  const answer =
    advice && hasWishes(question) ? answerOf(advice, wishes, cluster, warnings) : undefined;
  return { question, partial, survey, leftOut, warnings, advice, answer };
}

export function hasWishes({ wishes }: Question): boolean {
  return Object.keys(wishes).length > 0;
}

/** `clients 16, valueBytes 100`; empty for a question alone. */
export function nameOf({ factors }: Question): string {
  return factorsText(factors);
}

export function answerText({ question, survey, warnings, advice, answer }: Answered): string {
  const name = nameOf(question);
  const text =
    advice === undefined
      ? partialQuorumText(survey.figures(true), survey.settings)
      : quorumText(advice, warnings, answer);
  return name === "" ? text : `${name}:\n${text}\n`;
}

/** The text after the last answer: a table of all, or how to get an answer. */
export function answersText(answers: readonly Answered[]): string {
  const [{ question, advice }] = answers as readonly [Answered];
  const names = Object.keys(question.factors);
  if (!hasWishes(question)) {
    if (advice === undefined) return "";
    return `${names.length === 0 ? "\n" : ""}${QUORUM_HINT}\n`;
  }
  if (names.length === 0) return "";
  const lines = answers.map(({ question: { factors, wishes }, advice }) => {
    return [...names.map((name) => String(factors[name] ?? "")), adviceText(advice, wishes)];
  });
  return `${alignCells([[...names, "answer"], ...lines]).join("\n")}\n`;
}

function adviceText(advice: Advice | undefined, wishes: QuorumWishes): string {
  if (advice === undefined) return "not measured to the end";
  if (advice.best === undefined) return "none";
  const risk = isDurable(advice.best, wishes) ? "" : " (can lose acknowledged writes)";
  return `${quorumName(advice.best)}${risk}`;
}

/** For programs: the answer alone, or `answers` with the settings in which they differ. */
export function documentOf(answers: readonly Answered[]): string {
  const all = answers.map(({ question, partial, survey, leftOut, warnings, advice, answer }) => {
    const { flags, run, cluster, wishes, factors } = question;
    const { target, workload, dc } = flags;
    const document: QuorumSweep = {
      ...{ schemaVersion: 1, target, latency: cluster.latency ?? null, workload, seed: run.seed },
      ...{ rows: survey.figures(), partial },
      ...(advice && hasWishes(question) ? choiceOf(advice, wishes) : { advice: null }),
      ...(advice && namesLoss(wishes) && summarizeDurability(advice, wishes)),
      ...(warnings.length > 0 && { warnings: [...warnings] }),
      ...(answer === undefined ? {} : { answer }),
      ...(dc === undefined
        ? {}
        : { centres: cluster.nodes, wanMs: cluster.wanMs, leftOut: [...leftOut] }),
    };
    return { ...document, factors };
  });
  const [{ factors, ...first }] = all as [(typeof all)[0]];
  const isAlone = Object.keys(factors).length === 0;
  const document: QuorumDocument = isAlone ? first : { answers: all };
  return `${JSON.stringify(document)}\n`;
}

/** @param flags as they were given, with all values */
export function reportOf(
  flags: SweepFlags,
  answers: readonly Answered[],
): Pick<ResultFacts, "title" | "config" | "rows" | "answer"> {
  const configs = answers.map(({ question: { flags, run } }) => {
    const { workload, clients, seed } = run;
    const { records, operations } = workload;
    const sizes = Object.entries({ records, operations, clients, seed });
    const { survive, ...others } = flags;
    return {
      ...{ ...others, ...Object.fromEntries(sizes.map(([name, n]) => [name, `${n}`])) },
      // A single loss is a text, as in the results of earlier releases.
      ...(survive.length > 0 && { survive: survive.length === 1 ? survive[0] : survive }),
    };
  });
  return {
    title: titleOf(flags),
    config: inCommon(configs),
    rows: answers.flatMap(rowsOf),
    answer: answers.length === 1 ? answers[0]!.answer : answerToAll(answers),
  };
}

/** Rows with several answers say which they belong to. */
function rowsOf({ question: { factors }, survey }: Answered): Row[] {
  return survey.runs().map(({ run, row }) => {
    if (Object.keys(factors).length === 0) return row;
    const { r, w, level } = clusterFactors(run.cluster!);
    const quorum = level === undefined ? { r: r!, w: w! } : { level };
    return { ...row, factors: { ...factors, ...quorum } };
  });
}

function answerToAll(answers: readonly Answered[]): ResultFacts["answer"] {
  const told = answers.flatMap(({ question, answer }) => {
    return answer === undefined ? [] : [`${nameOf(question)}: ${answer.text}`];
  });
  if (told.length === 0) return undefined;
  const names = Object.keys(answers[0]!.question.factors).join(" and ");
  return { text: `The answer for each value of ${names}:`, about: told, others: [] };
}

function choiceOf(
  { best, nearest }: Advice,
  wishes: QuorumWishes,
): Pick<QuorumSweep, "advice" | "nearest"> {
  if (best !== undefined) return { advice: adviceOf(best) };
  if (nearest === undefined) return { advice: null };
  const misses = nearest.shortfalls.map((each) => shortfallText(each, wishes));
  return { advice: null, nearest: { ...adviceOf(nearest.row), misses } };
}

function summarizeDurability(
  { best, judged }: Advice,
  required: QuorumWishes,
): Pick<QuorumSweep, "durable" | "durableAdvice"> {
  const rows = judged.map(({ row }) => row);
  const cheapest = adviseDurable(rows, required).best;
  return {
    ...(best && { durable: isDurable(best, required) }),
    durableAdvice: cheapest === undefined ? null : adviceOf(cheapest),
  };
}

function adviceOf({ r, w, level, readLevel, writeLevel }: QuorumRow): AdvisedQuorum {
  if (level !== null) return { r, w, level };
  return readLevel === undefined ? { r, w } : { r, w, readLevel, writeLevel };
}

function titleOf({ n, dc, readLevel, writeLevel }: SweepFlags): string {
  if (dc !== undefined) return `N=${n} in each of ${dc}: levels of reads and writes`;
  const isByLevel = readLevel !== undefined || writeLevel !== undefined;
  return isByLevel ? `N=${n}: levels of reads and writes` : `N=${n}: every R and W`;
}
