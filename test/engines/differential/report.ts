// Reports a divergence: the seed, the failing operation, and the shortest list that reproduces it.

import { CaseRandom } from "../../../engines/conformance/bytes.ts";
import { compareEngines, type Divergence } from "./comparison.ts";
import { describeOperation, type Operation, type Write } from "./operation.ts";
import { shrink } from "./shrink.ts";
import { describeVariant, drawVariants } from "./variant.ts";

const SHRINK_RUNS_MAX = 250;
const SHRINK_WRITES_RUNS_MAX = 40;

/** Classifies a failure as a wrong result, or by its error message without paths and numbers. */
function kindOf({ problem }: Divergence): string {
  if (!problem.startsWith("threw ")) return "wrong result";
  return problem.split("\n")[0]!.replaceAll(/\/\S+|\d+/g, "");
}

/** Shrinks the list, and the batches in it, by rerunning it on the failing engine only. */
async function shrinkDivergence(
  divergence: Divergence,
  operations: readonly Operation[],
  seed: number,
): Promise<readonly Operation[]> {
  const kind = kindOf(divergence);
  const fails = async (list: readonly Operation[]): Promise<number | undefined> => {
    const found = (await compareEngines([divergence.module], list, seed)).divergence;
    return found !== undefined && kindOf(found) === kind ? found.index : undefined;
  };
  let short = await shrink(operations, fails, SHRINK_RUNS_MAX);
  for (const [i, operation] of short.entries()) {
    if (operation.kind !== "write" || operation.writes.length < 2) continue;
    const withWrites = (writes: readonly Write[]) => short.with(i, { ...operation, writes });
    const writes = await shrink(
      operation.writes,
      async (some) => ((await fails(withWrites(some))) === undefined ? undefined : some.length),
      SHRINK_WRITES_RUNS_MAX,
    );
    short = withWrites(writes);
  }
  return short;
}

export async function explainDivergence(
  divergence: Divergence,
  operations: readonly Operation[],
  seed: number,
): Promise<string> {
  const { module, index, problem, variant } = divergence;
  const short = await shrinkDivergence(divergence, operations, seed);
  const again = await compareEngines([module], short, seed);
  return [
    `${module.name} diverges from the model: seed ${seed}, operation ${index} of ` +
      `${operations.length}`,
    problem,
    `opened with ${variant}`,
    "A reopen operation uses the variant with its number, modulo the number of variants:",
    ...drawVariants(module, new CaseRandom(seed)).map(
      (one, i) => `  variant ${i}: ${describeVariant(one)}`,
    ),
    again.divergence === undefined
      ? "The failure did not recur with this engine alone."
      : `The shortest failing list follows. It fails with: ${again.divergence.problem}`,
    ...short.map((operation, i) => `  ${i}: ${describeOperation(operation)}`),
  ].join("\n");
}
