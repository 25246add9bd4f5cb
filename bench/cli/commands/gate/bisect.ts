// `gate ab --bisect`: the exit codes that `git bisect run` expects (git-bisect(1), "Bisect run").
// It reads every code from 1 to 127, except 125, as a bad commit, so an error must not use those.

import fs from "node:fs";
import { GateError } from "../../../methods/gate/gate-error.ts";
import { isUnresolved } from "../../../methods/gate/verdict/comparison.ts";
import type { GateEvaluation } from "../../../methods/gate/verdict/evaluation.ts";
import { isFolder } from "../../../methods/gate/versions.ts";
import { Exit, UsageError } from "../../../system/usage.ts";

/** Throws UsageError unless base stays the same while git checks out other commits. */
export function checkBisectBase(base = ""): void {
  const isCheckout = isFolder(base) && fs.realpathSync(base) === fs.realpathSync(".");
  if (!isCheckout && !/^(?:0*|(?:HEAD|@)(?:[~^@{].*)?)$/.test(base)) return;
  throw new UsageError(
    "--bisect requires a --base that does not move with the checkout, such as the good commit's id",
  );
}

/**
 * Returns the exit code and the reason for it. One commit that is wrongly called good sends the
 * search astray, so a commit is good only if a slowdown is ruled out.
 */
export function evaluateCommit(evaluation: GateEvaluation): {
  readonly exit: Exit;
  readonly reason: string;
} {
  const { verdict, metrics, rules, gaps } = evaluation;
  const skip = (why: string) => ({ exit: Exit.skipCommit, reason: `skipped, because ${why}` });
  if (verdict === "regressed") return { exit: Exit.bad, reason: "bad" };
  if (gaps.length > 0) return skip(gaps[0]!.reason);
  if (verdict === "new") return skip("the verdict is new");
  const undecided = metrics.find((metric) => metric.verdict === "insufficient");
  if (undecided !== undefined) return skip(`${undecided.name} is inconclusive`);
  if (!metrics.some((metric) => isUnresolved(metric, rules)))
    return { exit: Exit.ok, reason: "good" };
  return skip(
    "a slowdown of twice --min-change is not ruled out; raise --runs, or set --min-change to " +
      "half of the slowdown that you are looking for",
  );
}

/** Whether an error concerns this commit only. Any other would recur, and must end the search. */
export function isErrorOfCommit(error: unknown): error is GateError {
  if (!(error instanceof GateError)) return false;
  return error.code === "GATE_INCOMPARABLE" || (error.code === "GATE_RUN" && error.side === "head");
}
