// Tests the regression gate with real runs on this machine. One comparison is of a version with
// itself, the other with a copy that has a known slowdown. Exits with 0 only if the gate reports a
// regression for the slowdown, and none for the identical versions.
//
// `npm run -s gate:selftest` takes two minutes on an idle machine. `-- --slowdown 0` disables the
// slowdown and must exit with 1; `-- --pairs 30` counts the verdicts of 30 comparisons of each
// kind.

import path from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { runAbTest } from "../bench/methods/gate/ab-test.ts";
import { planMeasuring } from "../bench/methods/gate/alternation/measuring-plan.ts";
import { DEFAULT_RULES } from "../bench/methods/gate/verdict/comparison.ts";
import { formatGateText } from "../bench/methods/gate/verdict/evaluation-text.ts";
import { parseMetricRequest } from "../bench/methods/gate/verdict/metric-request.ts";
import { DataDir } from "../bench/system/data-dir.ts";
import type { GateVerdict } from "../reports/model/commands/gate.ts";

const MAX_RUNS = 20;
const ROOT = fileURLToPath(new URL("..", import.meta.url));
const ENGINE = fileURLToPath(new URL("./slowed-engine.ts", import.meta.url));
const ARGS = [
  ...["engines", "--engines", ENGINE, "--durability", "os", "--benchmarks", "readrandom"],
  ...["--records", "5000"],
];

const { values } = parseArgs({
  options: {
    slowdown: { type: "string", default: "0.2" },
    pairs: { type: "string", default: "1" },
    runs: { type: "string", default: String(MAX_RUNS) },
  },
});
const pairs = Number(values.pairs);
const maxRuns = Number(values.runs);
if (!(pairs >= 1 && maxRuns >= 6 && Number(values.slowdown) >= 0)) {
  process.stderr.write(
    "usage: [--slowdown FRACTION (>= 0)] [--pairs N (>= 1)] [--runs N (>= 6)]\n",
  );
  process.exit(64);
}
const interrupt = new AbortController();
// The folder is shared with concurrent runs; `DataDir` prevents them from removing this run's data.
const dataDir = new DataDir(path.join(ROOT, "results"));
for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => interrupt.abort());

/**
 * @param slowdown how much slower the candidate (`head`) is than the baseline (`base`); 0.2 makes
 *        it 20% slower
 */
async function runGate(slowdown: string): Promise<GateVerdict> {
  let runs = 0;
  const createRunOptions = (fraction: string) => {
    const env = { RINGBENCH_SLOWDOWN: fraction };
    return { dir: ROOT, args: ARGS, env, signal: interrupt.signal };
  };
  const wanted = [parseMetricRequest("opsPerSec")!];
  const settings = { rules: DEFAULT_RULES, wanted, allowDifferent: false };
  const { measure, isPaired } = await planMeasuring(
    { base: createRunOptions("0"), head: createRunOptions(slowdown) },
    { evaluation: settings, isBaseEmpty: false },
  );
  const evaluation = await runAbTest({
    ...settings,
    rules: { ...DEFAULT_RULES, ...(isPaired && { isPaired }) },
    maxRuns,
    measure: (sides, round) => {
      runs++;
      return measure(sides, round);
    },
  });
  if (evaluation === undefined) process.exit(130);
  if (pairs === 1) process.stdout.write(formatGateText(evaluation));
  else process.stdout.write(`slowdown ${slowdown}: ${evaluation.verdict}, ${runs} runs per side\n`);
  return evaluation.verdict;
}

const same: GateVerdict[] = [];
const slowed: GateVerdict[] = [];
for (let pair = 0; pair < pairs; pair++) {
  same.push(await runGate("0"));
  slowed.push(await runGate(values.slowdown));
}
const detected = slowed.filter((verdict) => verdict === "regressed").length;
const falseAlarms = same.filter((verdict) => verdict === "regressed").length;
process.stdout.write(
  `identical versions: ${same.at(-1)}; slowdown ${values.slowdown}: ${slowed.at(-1)}\n`,
);
if (pairs > 1) {
  process.stdout.write(
    `${detected} of ${pairs} slowdowns detected, ${falseAlarms} of ${pairs} false alarms\n`,
  );
}
process.exitCode = detected === pairs && falseAlarms === 0 ? 0 : 1;
dataDir.close();
