// Uses runs that were recorded with `gate ab --together`, which runs an old version (base) and a
// new one (head) concurrently on one core: twelve pairs of the same version, and twelve whose head
// was 20 % slower (scripts/slowed-engine.ts). Between the runs of one side, the rate varied by a
// factor of two.

import fs from "node:fs";
import { expect, test } from "vitest";
import { parseBaseline } from "../../../../bench/methods/gate/baseline-file.ts";
import { DEFAULT_RULES } from "../../../../bench/methods/gate/verdict/comparison.ts";
import { evaluateRunSets } from "../../../../bench/methods/gate/verdict/evaluation.ts";
import { parseMetricRequest } from "../../../../bench/methods/gate/verdict/metric-request.ts";

function evaluateRecording(name: string) {
  const [base, head] = ["base", "head"].map((side) => {
    const file = new URL(`./recorded/${name}-${side}.json`, import.meta.url);
    return parseBaseline(JSON.parse(fs.readFileSync(file, "utf8")), file.pathname);
  });
  const rules = { ...DEFAULT_RULES, isPaired: true } as const;
  const wanted = [parseMetricRequest("opsPerSec")!];
  return evaluateRunSets(base!, head!, { rules, wanted, allowDifferent: false });
}

test("the same version on both sides shows no change", () => {
  expect(evaluateRecording("same").metrics.map(({ verdict }) => verdict)).toEqual(["unchanged"]);
});

test("a head that is 20 % slower has regressed by about that much", () => {
  const { verdict, metrics } = evaluateRecording("slower");
  expect(verdict).toBe("regressed");
  expect(1 / metrics[0]!.ratio!).toBeGreaterThan(1.1);
  expect(1 / metrics[0]!.ratio!).toBeLessThan(1.3);
});
