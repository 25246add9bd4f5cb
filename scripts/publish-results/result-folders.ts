// Keeps the results of `results:publish` apart by everything that affects them. An experiment runs
// in `results/measured/NAME-KEY/COMMIT`, so a result of other conditions is neither used nor lost.
// COMMIT is there because `ringbench run` resumes a journal only at the commit that began it.

import fs from "node:fs";
import path from "node:path";
import { describeEnvironment } from "../../reports/analysis/provenance.ts";
import { hashJsonValue } from "../../reports/model/digest.ts";
import type { Environment, Result } from "../../reports/model/result.ts";

export interface MeasuringConditions {
  readonly environment: Environment;
  /** Identifies the code, the drivers and anything else that the environment lacks. */
  readonly software: unknown;
}

export interface ResultFolder {
  /** The folder with the result, or else the one in which to measure it. */
  readonly out: string;
  /** Absent unless every run has ended. */
  readonly result: Result | undefined;
  /** Whether the experiment has folders of other conditions. */
  readonly hasOthers: boolean;
}

/** The commit is no part of the key, so that committing the pages keeps the results. */
export function computeConditionsKey({ environment, software }: MeasuringConditions): string {
  const { gitCommit: _, gitChanges: __, ...machine } = environment;
  return computeKey([describeEnvironment(machine), software]);
}

export function computeKey(value: unknown): string {
  return hashJsonValue(value).slice(0, 10);
}

/** @param text the contents of the experiment file */
export function findResultFolder(
  root: string,
  name: string,
  text: string,
  conditions: MeasuringConditions,
): ResultFolder {
  const { gitCommit = "none" } = conditions.environment;
  const own = `${name}-${computeKey([computeConditionsKey(conditions), text])}`;
  const hasOthers = fs.globSync(`${name}-??????????`, { cwd: root }).some((dir) => dir !== own);
  for (const file of fs.globSync(`${own}/*/result.json`, { cwd: root })) {
    const result: Result = JSON.parse(fs.readFileSync(path.join(root, file), "utf8"));
    const out = path.join(root, path.dirname(file));
    if (!result.partial) return { out, result, hasOthers };
  }
  return { out: path.join(root, own, gitCommit.slice(0, 10)), result: undefined, hasOthers };
}
