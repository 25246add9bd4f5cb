// Builds the parts of a result that follow from the answers of `quorum`. There is one answer per
// question, that is, per combination of the settings that the user listed (questions.ts). An answer
// has a headline (`text`), details (`about`) and the rejected settings (`others`).

import { withProperties } from "../../../../reports/analysis/properties.ts";
import { formatCommand } from "../../../../reports/format.ts";
import type { QuorumSizing } from "../../../../reports/model/commands/quorum.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { createNote, type Note } from "../../../../reports/model/row/row-notes.ts";
import type { ResultInputs } from "../../../measure/result.ts";
import { formatFactors } from "../../../plan/format-plan.ts";
import { mergeConfigs } from "../../../run/config.ts";
import { toClusterFactors } from "../../../stores/cluster/measured-cluster.ts";
import { isDurable } from "../advice.ts";
import {
  describeCluster,
  type Findings,
  formatQuestionLabel,
  hasRequirements,
} from "../findings.ts";
import { listRateWarnings } from "../rate.ts";
import type { QuorumValues } from "../spec.ts";
import { formatQuorumName, suggestDurable, UNCHECKED_STEPS } from "./answer.ts";
import { describeHedging } from "./hedging.ts";
import type { Sizing } from "./sizing.ts";
import { toStoredAdvice } from "./stored-advice.ts";

/** @param values the values of the complete spec, before its lists are expanded */
export function summarizeAnswers(
  values: QuorumValues,
  answers: readonly Findings[],
  sizings: readonly Sizing[],
): Pick<ResultInputs, "title" | "config" | "rows" | "answer" | "quorumAdvice" | "typedNotes"> {
  const configs = answers.map(({ question: { values, run } }) => {
    const { workload, clients, seed } = run;
    const { records, operations } = workload;
    const sizes = Object.entries({ records, operations, clients, seed });
    const { survive, ...others } = values;
    return {
      ...others,
      ...Object.fromEntries(sizes.map(([name, n]) => [name, `${n}`])),
      // A single loss is stored as a string, as in the results of earlier releases.
      ...(survive.length > 0 && { survive: survive.length === 1 ? survive[0] : survive }),
    };
  });
  const combined = answers.length === 1 ? answers[0]!.answer : combineAnswers(answers);
  const answer = addSizing(combined, sizings);
  return {
    title: formatTitle(values),
    config: mergeConfigs(configs),
    rows: answers.flatMap(labelRows),
    answer: answer && { ...answer, about: [...answer.about, ...describeHedging(answers)] },
    quorumAdvice: listStoredAdvice(answers, sizings),
    typedNotes: answers.flatMap((findings) => listQuestionNotes(findings, sizings.length > 0)),
  };
}

/** Returns the notes that do not follow from the rows. A sizing says itself what is durable. */
function listQuestionNotes(findings: Findings, isSized: boolean): Note[] {
  const { question, survey, advice } = findings;
  const { requirements, clientsNeeded, source } = question;
  const rows = survey.listRuns().map(({ row }) => row);
  const notes = listRateWarnings(rows, clientsNeeded).map((text) => createNote("bottleneck", text));
  if (source.kind === "code") notes.push(createNote("unchecked", UNCHECKED_STEPS));
  if (isSized || advice?.best === undefined || isDurable(advice.best, requirements)) return notes;
  const remedy = suggestDurable(survey.summarize(), requirements);
  const risk = `${formatQuorumName(advice.best)} can lose acknowledged writes.`;
  const label = formatQuestionLabel(question);
  return [...notes, createNote("durability", `${label && `${label}: `}${risk} ${remedy}`)];
}

/** Returns undefined unless every question has an answer, and separate reads and writes. */
function listStoredAdvice(
  answers: readonly Findings[],
  sizings: readonly Sizing[],
): ResultInputs["quorumAdvice"] {
  if (answers.some(({ answer, question }) => !answer || question.source.kind === "code"))
    return undefined;
  if (!hasRequirements(answers[0]!.question)) return undefined;
  let firstRow = 0;
  const chosen = sizings.flatMap(({ tied = [] }) => tied.map(({ question }) => question));
  return answers.map(({ question, survey, advice }) => {
    const rowIndexes: number[] = [];
    for (const { rows } of survey.listRuns()) {
      rowIndexes.push(firstRow);
      firstRow += rows.length;
    }
    const isChosen = chosen.includes(question);
    const stored = toStoredAdvice(advice!, question.requirements, rowIndexes, isChosen);
    return { ...stored, cluster: describeCluster(answers) };
  });
}

/** Adds the workload's properties to each row and, with several questions, their factors. */
function labelRows({ question: { factors }, survey }: Findings): Row[] {
  return survey.listRuns().flatMap(({ run, rows: measured }) => {
    const rows = measured.map((row) => withProperties(row, run.workload.properties));
    if (Object.keys(factors).length === 0) return rows;
    const { r, w, level } = toClusterFactors(run.cluster!);
    const quorum = level === undefined ? r && w && { r, w } : { level };
    return rows.map((row) => ({ ...row, factors: { ...factors, ...quorum } }));
  });
}

export function formatSizing({ factors, text }: Pick<QuorumSizing, "factors" | "text">): string {
  const label = formatFactors(factors);
  return label === "" ? text : `${label}: ${text}`;
}

/** The answers across engines and nodes come first, and replace a mere introduction. */
function addSizing(answer: ResultInputs["answer"], sizings: readonly Sizing[]) {
  const sizing = sizings.map(({ document }) => document);
  if (answer === undefined || sizing.length === 0) return answer;
  const lines = sizing.flatMap((each) => {
    const command = each.confirm && `To confirm: ringbench ${formatCommand(each.confirm)}`;
    return [formatSizing(each), ...each.about, ...(command ? [command] : [])];
  });
  const names = Object.keys(sizing[0]!.factors).join(" and ");
  const [text, ...about] = names === "" ? lines : [`The answer for each ${names}:`, ...lines];
  const others = sizings.flatMap(({ document: { factors }, others }) => {
    return others.map((text) => formatSizing({ factors, text }));
  });
  const opening = { text: text!, ...(names !== "" && { isList: true as const }) };
  if (answer.isList) return { ...opening, about, others };
  return { ...answer, ...opening, about: [...new Set([...about, ...answer.about])] };
}

function combineAnswers(answers: readonly Findings[]): ResultInputs["answer"] {
  const texts = answers.flatMap(({ question, answer }) => {
    return answer === undefined ? [] : [`${formatQuestionLabel(question)}: ${answer.text}`];
  });
  if (texts.length === 0) return undefined;
  const { answer } = answers[0]!;
  const isSameRefusal = (each: Findings) => {
    return (each.isWithheld || each.failedCheck) && each.answer?.text === answer?.text;
  };
  if (answers.every(isSameRefusal)) return answer;
  const names = Object.keys(answers[0]!.question.factors).join(" and ");
  return { text: `The answer for each value of ${names}:`, isList: true, about: texts, others: [] };
}

function formatTitle({ n, dc, level, readLevel, writeLevel }: QuorumValues): string {
  if (level !== undefined) return `N=${n}${dc ? ` in each of ${dc}` : ""}: consistency levels`;
  if (dc !== undefined) return `N=${n} in each of ${dc}: read and write levels`;
  const isByLevel = readLevel !== undefined || writeLevel !== undefined;
  return isByLevel ? `N=${n}: read and write levels` : `N=${n}: every R and W`;
}
