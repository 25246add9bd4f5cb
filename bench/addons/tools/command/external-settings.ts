// Decides in an A/B test which labels of another tool are settings
// (reports/addons/tools/labels.ts).
//
// One run cannot show that, and a benchmark must keep its name throughout an A/B test. If there are
// labels, the first pairs are therefore measured ahead, and then handed to the test one by one.

import { identifyRuns } from "../../../../reports/addons/tools/identity.ts";
import { applySettings, findRepeatedSettings } from "../../../../reports/addons/tools/labels.ts";
import {
  DECISIVE_RUNS_MIN,
  type MeasurePair,
  SIDES,
  type Side,
} from "../../../methods/gate/round.ts";
import { type ExternalRunSet, listPlainRuns, relabelRunSet } from "../external-run-set.ts";

type Pair = Readonly<Record<Side, ExternalRunSet>>;

/** @param measure knows the benchmarks by the names that `listPlainRuns` gives them */
export function settleLabels(measure: MeasurePair): MeasurePair {
  const ahead: Pair[] = [];
  let decision: ReturnType<typeof decideLabels> | undefined;
  return async (order, step, undecided) => {
    while (decision === undefined) {
      const sides = ahead.length % 2 === 0 ? order : ([order[1], order[0]] as const);
      const next = { ...step, runs: step.runs + ahead.length };
      const pair: Pair | undefined = await measure(sides, next);
      if (pair === undefined) return undefined;
      ahead.push(pair);
      const hasLabels = SIDES.some((side) => pair[side].output !== undefined);
      if (!hasLabels || ahead.length === DECISIVE_RUNS_MIN) decision = decideLabels([...ahead]);
    }
    const { plainNames, relabel } = decision;
    const wanted = undecided && new Set([...undecided].map((name) => plainNames.get(name) ?? name));
    const pair = ahead.shift() ?? (await measure(order, step, wanted));
    return pair && { base: relabel(pair.base, 0), head: relabel(pair.head, 1) };
  };
}

function decideLabels(pairs: readonly Pair[]) {
  const versions = SIDES.map((side) => pairs.map((pair) => pair[side].output?.labelledRuns ?? []));
  const settings = findRepeatedSettings(versions);
  const plainNames = new Map<string, string>();
  for (const [index, side] of SIDES.entries()) {
    const { output } = pairs[0]![side];
    if (output === undefined) continue;
    const named = identifyRuns(applySettings(versions[index]![0]!, settings[index]!));
    for (const [position, { name }] of listPlainRuns(output).entries()) {
      plainNames.set(named[position]!.name, name);
    }
  }
  const relabel = (set: ExternalRunSet, index: number) => {
    const outputs = versions[index]!;
    return relabelRunSet(set, settings[index]!, outputs.flat(), outputs[0]);
  };
  return { plainNames, relabel };
}
