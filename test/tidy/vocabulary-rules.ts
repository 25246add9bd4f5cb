// Keeps retired words out of identifiers and file names, so that a search for the usual term finds
// the code. Words that also have an ordinary use in this code, such as "turn" and "whole", are left
// to code review.

import type { DeclarationInfo, SourceFileInfo } from "./file-info.ts";
import type { Problem } from "./problem.ts";

/** Patterns for whole words in lower case, each with the terms to use instead. */
const RETIRED_WORDS: readonly (readonly [pattern: string, replacement: string])[] = [
  ["figures?", "metric, value or chart"],
  ["tells?|telling|(?:un)?told|says?|said", "report, send, notify or distinguish"],
  ["(?:un)?judg(?:e[ds]?|ing|e?ments?)", "check, evaluate, checker or verdict"],
  ["cures?", "advice or fix"],
  ["wish(?:e[ds])?", "requirement or capability"],
  ["rooms?", "free space, capacity or temp directory"],
  ["verbs?", "command"],
  ["standings?", "eligibility or ranking"],
  ["upkeep", "maintenance"],
  ["hand(?:s|ed|ing)? backs?", "hinted handoff"],
  ["still process(?:es)?", "suspended process"],
  ["mend(?:s|ed|ing)?", "fix, repair or heal"],
  ["hurts?", "inject a fault"],
  ["lives", "crash cycles or incarnations"],
  ["misfits?", "incompatibility"],
  ["go(?:es)? on", "resume or continue"],
];

const RULES = RETIRED_WORDS.map(([pattern, replacement]) => ({
  pattern: new RegExp(`\\b(?:${pattern})\\b`),
  replacement,
}));

/** A name that must keep a retired word, because users or stored data depend on it. */
export interface KeptName {
  readonly name: string;
  /** The file that declares the name. If it is absent, any object may have a field of this name. */
  readonly path?: string;
  readonly reason: string;
}

export const KEPT_NAMES: readonly KeptName[] = [
  { name: "cure", reason: "a field in the JSON of doctor and verify" },
  { name: "figure", path: "bench/addons/charts/command.ts", reason: "the flag --figure" },
  { name: "figures", reason: "a field of results, baselines and the JSON of sim" },
  { name: "isHurt", reason: "an option of ringbench/store" },
  { name: "isJudged", reason: "a field of planned runs, which --dry-run --json prints" },
  { name: "judgedLostUpdates", reason: "a column of rows.csv" },
  { name: "judgedReads", reason: "a column of rows.csv" },
  { name: "judgedStaleReads", reason: "a column of rows.csv" },
  { name: "notJudged", reason: "a field in the JSON of sim" },
  { name: "says", reason: "a field in the status of a ring change, in ringbench/cluster" },
  { name: "standings", reason: "a field in the .built.json of a site" },
  { name: "upkeepBytesPerSecond", reason: "a setting of a node" },
  { name: "wish", reason: "a field of results" },
  { name: "wishes", reason: "a field of results" },
  { name: "JudgedList", path: "cluster/checking/placement.ts", reason: "a public export" },
  { name: "JudgedRing", path: "cluster/checking/placement.ts", reason: "a public export" },
  { name: "Wish", path: "cluster/ownership/autoscale-settings.ts", reason: "a public export" },
  { name: "goOnWithout", path: "cluster/ownership/steward.ts", reason: "a public method" },
  { name: "judgedCase", path: "engines/conformance/suite.ts", reason: "a public export" },
];

/** Also reports a kept name that no longer occurs, so that the list can only shrink. */
export function checkVocabulary(
  facts: readonly SourceFileInfo[],
  kept: readonly KeptName[],
): Problem[] {
  const unused = new Set(kept);
  const problems: Problem[] = [];
  for (const { path, declarations } of facts) {
    const pathMessage = describeRetiredWord(path);
    if (pathMessage !== undefined) problems.push({ path, line: 1, message: pathMessage });
    for (const declaration of declarations) {
      const message = describeRetiredWord(declaration.name);
      if (message === undefined) continue;
      const exception = kept.find((candidate) => allows(candidate, path, declaration));
      if (exception === undefined) problems.push({ path, line: declaration.line, message });
      else unused.delete(exception);
    }
  }
  for (const { name } of unused) {
    const message = `"${name}" is no longer declared; remove it from the kept names`;
    problems.push({ path: "test/tidy/vocabulary-rules.ts", line: 1, message });
  }
  return problems;
}

function allows(kept: KeptName, path: string, { name, isField }: DeclarationInfo): boolean {
  return kept.name === name && (kept.path === undefined ? isField : kept.path === path);
}

function describeRetiredWord(name: string): string | undefined {
  const words = (name.match(/[A-Z]+(?![a-z])|[A-Z]?[a-z]+/g) ?? []).join(" ").toLowerCase();
  for (const { pattern, replacement } of RULES) {
    const word = pattern.exec(words)?.[0];
    if (word !== undefined) return `"${name}" has the retired word "${word}"; use ${replacement}`;
  }
  return undefined;
}
