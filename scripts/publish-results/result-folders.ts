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

/** @param text the contents of the experiment file */
export function findResultFolder(
  root: string,
  name: string,
  text: string,
  { environment, software }: MeasuringConditions,
): ResultFolder {
  // The commit is no part of the key, so that committing the pages keeps the results.
  const { gitCommit = "none", gitChanges: _, ...machine } = environment;
  const key = hashJsonValue([describeEnvironment(machine), software, text]).slice(0, 10);
  const own = `${name}-${key}`;
  const hasOthers = fs.globSync(`${name}-??????????`, { cwd: root }).some((dir) => dir !== own);
  for (const file of fs.globSync(`${own}/*/result.json`, { cwd: root })) {
    const result: Result = JSON.parse(fs.readFileSync(path.join(root, file), "utf8"));
    const out = path.join(root, path.dirname(file));
    if (!result.partial) return { out, result, hasOthers };
  }
  return { out: path.join(root, own, gitCommit.slice(0, 10)), result: undefined, hasOthers };
}
