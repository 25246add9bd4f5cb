// Reports a divergence of an engine from the model: the seed, the failing operation, and the
// shortest list of operations that reproduces it. A variant is a set of options with which the
// engine is opened.

import { CaseRandom } from "../../../engines/conformance/bytes.ts";
import { compareEngines, type Divergence } from "./comparison.ts";
import { describeOperation, type Operation, type Write } from "./operation.ts";
import { shrink } from "./shrink.ts";
import { describeVariant, drawVariants } from "./variant.ts";

const SHRINK_RUNS_MAX = 250;
const SHRINK_WRITES_RUNS_MAX = 40;

/** Classifies a failure as a wrong result, or by its error message without paths and numbers. */
function classifyFailure({ problem }: Divergence): string {
  if (!problem.startsWith("threw ")) return "wrong result";
  return problem.split("\n")[0]!.replaceAll(/\/\S+|\d+/g, "");
}

/** Shrinks the list, and the batches in it, by rerunning it on the failing engine only. */
async function shrinkDivergence(
  divergence: Divergence,
  operations: readonly Operation[],
  seed: number,
): Promise<readonly Operation[]> {
  const kind = classifyFailure(divergence);
  const fails = async (list: readonly Operation[]): Promise<number | undefined> => {
    const found = (await compareEngines([divergence.module], list, seed)).divergence;
    return found !== undefined && classifyFailure(found) === kind ? found.index : undefined;
  };
  let shrunk = await shrink(operations, fails, SHRINK_RUNS_MAX);
  for (const [i, operation] of shrunk.entries()) {
    if (operation.kind !== "write" || operation.writes.length < 2) continue;
    const withWrites = (writes: readonly Write[]) => shrunk.with(i, { ...operation, writes });
    const writes = await shrink(
      operation.writes,
      async (subset) =>
        (await fails(withWrites(subset))) === undefined ? undefined : subset.length,
      SHRINK_WRITES_RUNS_MAX,
    );
    shrunk = withWrites(writes);
  }
  return shrunk;
}

export async function explainDivergence(
  divergence: Divergence,
  operations: readonly Operation[],
  seed: number,
): Promise<string> {
  const { module, index, problem, variant } = divergence;
  const shrunk = await shrinkDivergence(divergence, operations, seed);
  const rerun = await compareEngines([module], shrunk, seed);
  return [
    `${module.name} diverges from the model: seed ${seed}, operation ${index} of ` +
      `${operations.length}`,
    problem,
    `opened with ${variant}`,
    "A reopen operation uses the variant with its number, modulo the number of variants:",
    ...drawVariants(module, new CaseRandom(seed)).map(
      (drawn, i) => `  variant ${i}: ${describeVariant(drawn)}`,
    ),
    rerun.divergence === undefined
      ? "The failure did not recur with this engine alone."
      : `The shortest failing list follows. It fails with: ${rerun.divergence.problem}`,
    ...shrunk.map((operation, i) => `  ${i}: ${describeOperation(operation)}`),
  ].join("\n");
}
