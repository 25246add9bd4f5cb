// What `choose` gives back: one answer, or one for each combination of the values that were listed.

import type { EngineProfile } from "../../../../engines/engine.ts";
import { findMissedReads } from "../../../../reports/analysis/validity.ts";
import type { Choice } from "../../../../reports/model/choice.ts";
import type { ChooseDocument } from "../../../../reports/model/choose.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { scaleText } from "../../../../reports/text/choice-growth.ts";
import {
  describeCompression,
  isOpen,
  labelOf,
  listOf,
  rivalsOf,
} from "../../../../reports/text/choice-sentences.ts";
import { alignCells } from "../../../../reports/text/format.ts";
import type { ResultFacts } from "../../../measure/result.ts";
import { choiceText } from "../../../methods/choose/choice-text.ts";
import { resultRows } from "../../../methods/choose/trials.ts";
import type { Tuning } from "../../../methods/choose/tuning.ts";
import {
  profileLines,
  tuningAnswer,
  tuningCells,
  tuningText,
} from "../../../methods/choose/tuning-text.ts";
import { factorsText } from "../../../plan/plan-text.ts";
import { inCommon } from "../../../run/config.ts";
import type { Exit } from "../../../system/usage.ts";
import { configOf, type Question, titleOf } from "./flags.ts";
import { howToTake, tuningDocument } from "./settings.ts";
import type { Installed } from "./side-by-side-run.ts";

/** Its engines are installed, and its servers are among them. */
export interface Prepared extends Question, Pick<Installed, "skipped"> {
  /** Those of its one engine that are to be tried. */
  readonly profiles?: readonly EngineProfile[];
}

export interface Answered {
  readonly asked: Prepared;
  readonly choice: Choice;
  readonly rows: readonly Row[];
  readonly exit: Exit;
  /** The answer of `--try`; the choice and the rows are those of its profiles. */
  readonly tuning?: Tuning;
  /** The file with the settings of that answer. */
  readonly file?: string | undefined;
}

/** `value 400, clients 16`; empty for an answer alone. */
export function nameOf({ factors }: Pick<Question, "factors">): string {
  return factorsText(factors);
}

export function answerText(answered: Answered): string {
  const name = nameOf(answered.asked);
  const { choice, tuning } = answered;
  const text = tuning === undefined ? choiceText(choice) : tuningText(tuning, howToTake(answered));
  return `${name === "" ? "" : `${name}:\n`}${text}${name && "\n"}`;
}

/** The table at the end; empty for an answer alone. */
export function answersText(answers: readonly Answered[]): string {
  const names = Object.keys(answers[0]!.asked.factors);
  if (names.length === 0) return "";
  const lines = answers.map(({ asked, choice, tuning }) => {
    const said = tuning === undefined ? sureness(choice) : tuningCells(tuning);
    return [...Object.values(asked.factors), ...said];
  });
  return `${alignCells([[...names, "answer", "how sure"], ...lines]).join("\n")}\n`;
}

/** The best engines, and whether another may be as fast. */
function sureness(choice: Choice): [engines: string, sure: string] {
  const { answer, rows } = choice;
  const [best] = answer.engines;
  if (best === undefined) return ["none", rows.some(isOpen) ? "undecided" : "sure"];
  const labels = (names: readonly string[]) => names.map((name) => labelOf(name, rows));
  const engines = listOf(labels(answer.engines), "or");
  const rivals = rivalsOf(choice, best);
  if (rivals.length > 0) return [engines, `${listOf(labels(rivals))} may be as fast`];
  return [engines, rows.length === 1 ? "measured alone" : "sure"];
}

/** For programs: the choice alone, or `answers` with the settings in which they differ. */
export function documentOf(answers: readonly Answered[]): string {
  const bodyOf = (each: Answered) => (each.tuning ? tuningDocument(each) : each.choice);
  const all = answers.map((each) => {
    return { factors: each.asked.factors, config: configOf(each.asked), ...bodyOf(each) };
  });
  const [first] = answers;
  const document: ChooseDocument = nameOf(first!.asked) === "" ? bodyOf(first!) : { answers: all };
  return `${JSON.stringify(document)}\n`;
}

/** A report tells answers apart by their workloads, which are named by the questions. */
export function reportOf(
  answers: readonly Answered[],
): Pick<ResultFacts, "title" | "config" | "skipped" | "rows" | "choices" | "answer"> {
  const [first] = answers as readonly [Answered];
  const factors = Object.keys(first.asked.factors);
  const named = answers.flatMap(workloadsOf);
  const reasons = answers.flatMap(({ asked }) => asked.skipped);
  return {
    title: factors.length === 0 ? titleOf(first.asked) : `Engines by ${listOf(factors)}`,
    config: inCommon(answers.map(({ asked }) => configOf(asked))),
    skipped: reasons.filter(({ engine }, i) => {
      return reasons.findIndex((each) => each.engine === engine) === i;
    }),
    rows: named.flatMap(({ name, rows, asked }) => {
      const own = factors.length === 0 ? {} : { factors: asked.factors };
      return rows.map((row) => {
        // The new name no longer says that the workload reads only records that exist.
        const incomparable = findMissedReads(row);
        return { ...row, benchmark: name, ...own, ...(incomparable && { incomparable }) };
      });
    }),
    choices: Object.fromEntries(named.map(({ name, choice }) => [name, choice])),
    ...(first.tuning !== undefined && { answer: answerOfTrials(answers) }),
  };
}

/** One workload of the report for an answer, or one for each stage of a trial. */
function workloadsOf({ asked, choice, rows, tuning }: Answered) {
  const name = nameOf(asked);
  if (tuning === undefined) return [{ name: name || asked.workload.name, asked, choice, rows }];
  const prefix = name && `${name}, `;
  const tried = { name: `${prefix}profiles`, asked, choice, rows };
  const { proof } = tuning;
  if (proof === undefined) return [tried];
  const proved = resultRows(proof.records, [asked.workload.name]);
  return [{ name: `${prefix}proof`, asked, choice: proof.choice, rows: proved }, tried];
}

function answerOfTrials(answers: readonly Answered[]): ResultFacts["answer"] {
  const [{ asked, tuning }] = answers as readonly [Answered];
  const others = profileLines(tuning!);
  const better = answers.filter((each) => each.tuning!.verdict === "better");
  const proved = better.map((each) => workloadsOf(each)[0]!.name);
  const isOneRatio = answers.every(
    (each) => each.asked.compressionRatio === asked.compressionRatio,
  );
  const compression = isOneRatio ? [describeCompression(asked.compressionRatio)] : [];
  if (answers.length === 1) {
    return {
      text: tuningAnswer(tuning!),
      about: [...(asked.scale ? [scaleText(asked.scale)] : []), ...compression],
      others,
      proved,
    };
  }
  const about = answers.map((each) => {
    const scaled = each.asked.scale === undefined ? "" : ` ${scaleText(each.asked.scale)}`;
    return `${nameOf(each.asked)}: ${tuningAnswer(each.tuning!)}${scaled}`;
  });
  return {
    text: `The settings of ${asked.engines[0]!.engine} for each question:`,
    about: [...about, ...compression],
    others,
    proved,
  };
}
