import { expect, test } from "vitest";
import { evaluateReproduction } from "../../../../bench/addons/claims/reevaluate.ts";
import { findAgreement } from "../../../../bench/addons/claims/repeated.ts";
import { checkAgreement } from "../../../../bench/addons/publish/validate-agreement.ts";
import {
  computeClaimsExitCode,
  formatClaimsTable,
} from "../../../../bench/cli/terminal/claims-text.ts";
import { formatPublishedResult } from "../../../../reports/addons/publish/published-text.ts";
import type { Result, Row } from "../../../../reports/model/result.ts";
import { parsePublished } from "../../../../reports/stored/read.ts";
import { Random } from "../../../../workloads/random.ts";
import { drawNormal } from "../../../reports/analysis/samples.ts";
import { makeResult, makeRow } from "../../../reports/fixture.ts";

// Tests whether a repeat of a result agrees with the original, by comparing each pair of entries.
// An entry is one store configuration in the result.

const ROW = { ...makeRow({ intervals: 2 }), stats: {} };

/**
 * Operations per second, by entry: either the rate of each run, or a single rate that stands for
 * three runs within 1 % of it.
 */
type Rates = Readonly<Record<string, number | readonly number[]>>;

function makeRows(rates: Rates, override: (row: Row) => Partial<Row> = () => ({})): Row[] {
  return Object.entries(rates).flatMap(([engine, rate], at) => {
    const wobble = [0, 1, 2].map((i) => 1 + 0.002 * ((i + at) % 3));
    const runs = typeof rate === "number" ? wobble.map((factor) => rate * factor) : rate;
    return runs.map((opsPerSec, i) => {
      const row = { ...ROW, engine, run: i + 1, opsPerSec };
      return { ...row, ...override(row) };
    });
  });
}

function evaluateRerun(before: Rates | Row[], now: Rates | Row[]): Result {
  const [original, rows] = [before, now].map((value) =>
    Array.isArray(value) ? value : makeRows(value),
  );
  return { ...makeResult(rows!), ...evaluateReproduction(makeResult(original!), rows!) };
}

const formatTable = (result: Result) => formatClaimsTable(result).join("\n");

test("a reversed pair disagrees, although both entries still beat the slowest", () => {
  const result = evaluateRerun({ a: 36_800, b: 1000, c: 100 }, { a: 1000, b: 23_300, c: 100 });
  expect(result.agreement).toMatchObject({ outcome: "disagrees", counts: { disagrees: 1 } });
  expect(formatTable(result)).toMatch(
    /^a \/ b .* disagrees +36\.8x \(.* to .*\), better +0\.04\d*x \(.* to .*\), worse$/m,
  );
  expect(result.claims).toMatchObject([{ verdict: "fails", holds: "here" }]);
  // Speed depends on the machine, so the claim is marked `holds: "here"` (specific to one machine),
  // and the disagreement does not affect the exit code.
  expect(computeClaimsExitCode(result)).toBe(0);
});

test.each<[string, Rates, Rates, string | undefined]>([
  ["a machine that is twice as fast", { a: 200, b: 100 }, { a: 440, b: 200 }, "agrees"],
  ["equivalent entries", { a: 101, b: 100 }, { a: 100, b: 101 }, "agrees"],
  ["a lead that has shrunk", { a: 3600, b: 100 }, { a: 120, b: 100 }, "changed"],
  ["a lead that has grown", { a: 120, b: 100 }, { a: 3600, b: 100 }, "changed"],
  ["a lead that is gone", { a: 130, b: 100 }, { a: 100, b: 100 }, "disagrees"],
  ["a new lead", { a: 100, b: 100 }, { a: 100, b: 120 }, "disagrees"],
  ["a noisy repeat", { a: 130, b: 100 }, { a: [90, 130, 170], b: 100 }, "inconclusive"],
  ["a noisy original", { a: [90, 130, 170], b: 100 }, { a: 130, b: 100 }, undefined],
  ["a large lead after a tie", { a: [90, 100, 120], b: 100 }, { a: 3000, b: 100 }, "changed"],
  ["a missing entry", { a: 400, b: 200, c: 100 }, { a: 400, b: 200 }, "inconclusive"],
])("the outcome for %s", (_, before, now, outcome) => {
  expect(evaluateRerun(before, now).agreement!.outcome).toBe(outcome);
});

test("an inconclusive pair states how many runs would decide it", () => {
  const text = formatTable(evaluateRerun({ a: 130, b: 100 }, { a: [90, 130, 170], b: 100 }));
  expect(text).toMatch(/For the inconclusive pairs, about \d+ runs of each would decide/);
});

test("entries that were not compared are listed with the reason", () => {
  const rates = { a: 800, b: 400, broken: 200, noisy: [300, 400, 560] };
  const now = makeRows({ ...rates, added: 50 }, (row) => ({ errors: +(row.engine === "broken") }));
  const once = makeRows({ a: [2], b: [1] }, () => ({ benchmark: "once" }));
  const text = formatTable(
    evaluateRerun([...makeRows({ ...rates, gone: 10 }), ...once], [...now, ...once]),
  );
  expect(text).toContain("(in the rerun: missing): gone in workloada.");
  expect(text).toContain("(in the rerun: 1 operations failed): broken in workloada.");
  expect(text).toContain("(in the original result: missing): added in workloada.");
  expect(text).toContain("(in the original result: fewer than 3 runs): a in once and b in once.");
  expect(text).toMatch(/\(inconclusive in the original result\): .*noisy \/ b in workloada/);
});

test("entries are compared by the rate that ranks them in the report", () => {
  const settle = (fraction: number) => {
    return makeRows({ lazy: 1000, eager: 100 }, ({ engine, opsPerSec }) => {
      return {
        settled: { ms: 1, opsPerSec: engine === "lazy" ? fraction * opsPerSec : opsPerSec },
      };
    });
  };
  expect(evaluateRerun(settle(0.5), settle(0.02)).agreement!.pairs).toMatchObject([
    { metric: "settledOpsPerSec", outcome: "disagrees" },
  ]);
  expect(evaluateRerun({ lazy: 1000, eager: 100 }, settle(0.5)).agreement).toMatchObject({
    outcome: "inconclusive",
    notCompared: [{ reason: "in the rerun: ranked by settledOpsPerSec instead of opsPerSec" }],
  });
});

test("open-loop entries are compared by p99, where lower is better", () => {
  const loop = { kind: "open", arrivals: "constant", ratePerSec: 100 } as Row["loop"];
  const measure = (p99: Rates) => {
    return makeRows(p99, (row) => {
      return { loop, opsPerSec: 100, latencyNs: { ...ROW.latencyNs!, p99: row.opsPerSec } };
    });
  };
  const { agreement } = evaluateRerun(measure({ a: 900, b: 300 }), measure({ a: 300, b: 900 }));
  expect(agreement!.pairs).toMatchObject([
    { metric: "p99", a: "b", before: { verdict: "better" }, now: { verdict: "worse" } },
  ]);
});

test("the table for 200 entries fits on a screen, with the disagreeing pair first", () => {
  const rates = Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`e${i}`, 1.3 ** i]));
  const result = evaluateRerun(rates, { ...rates, e70: rates.e71!, e71: rates.e70! });
  const lines = formatClaimsTable(result);
  expect(lines[1]).toMatch(/^e71 \/ e70 .* disagrees/);
  expect(lines.length).toBeLessThan(45);
  expect(lines.join("\n")).toMatch(/19.900 pairs: 1 disagrees/);
});

test.each([
  { stores: 2, runs: 3, workloads: 1, noise: 0.02, step: 1 },
  { stores: 2, runs: 5, workloads: 1, noise: 0.01, step: 1.045 },
  { stores: 7, runs: 3, workloads: 1, noise: 0.3, step: 1 },
  { stores: 2, runs: 5, workloads: 20, noise: 0.025, step: 1 },
])("unchanged stores disagree or change in at most 5 % of the repeats: %j, seed 7", (shape) => {
  const random = new Random(7);
  const drawFactor = (deviation: number) => Math.exp(deviation * drawNormal(random));
  const measure = () => {
    return Array.from({ length: shape.workloads }, (_, workload) => {
      const drift = Array.from({ length: shape.runs }, () => drawFactor(0.2));
      const rates = Array.from({ length: shape.stores }, (_, i) => {
        return [
          `s${i}`,
          drift.map((value) => 1000 * shape.step ** i * value * drawFactor(shape.noise)),
        ];
      });
      return makeRows(Object.fromEntries(rates), () => ({ benchmark: `w${workload}` }));
    }).flat();
  };
  const trials = shape.stores * shape.workloads > 2 ? 200 : 1000;
  let alarms = 0;
  for (let i = 0; i < trials; i++) {
    const { outcome } = findAgreement(makeResult(measure()), measure());
    if (outcome === "disagrees" || outcome === "changed") alarms++;
  }
  expect(alarms / trials).toBeLessThanOrEqual(0.05);
});

test("the check before publishing detects an edited outcome, claim or value", () => {
  const result = evaluateRerun({ a: 300, b: 100 }, { a: 100, b: 300 });
  const agreement = result.agreement!;
  expect(checkAgreement(JSON.parse(JSON.stringify(result)))).toEqual([]);
  const claims = [{ ...result.claims![0]!, verdict: "holds" as const }];
  expect(checkAgreement({ ...result, claims })).toEqual([expect.stringContaining("the claim")]);
  const edited = { ...result, claims, agreement: { ...agreement, outcome: "agrees" as const } };
  expect(checkAgreement(edited)).toEqual([expect.stringContaining("does not follow")]);
  expect(checkAgreement({ ...edited, agreement: { ...edited.agreement, method: 99 } })).toEqual([
    expect.stringContaining("update ringbench"),
  ]);
  expect(checkAgreement({ ...result, claims: [] })).toEqual([]);
  expect(checkAgreement({ ...result, rows: makeRows({ a: 300, b: 100 }) })).toHaveLength(2);
  expect(checkAgreement({ ...result, rows: makeRows({ a: 100, b: 200 }) })).toEqual([
    expect.stringContaining("values of b in workloada"),
  ]);
});

test("the space amplification of an earlier release is not held against a rerun", () => {
  const makeRuns = (sizes: readonly number[]) => {
    const samples = sizes.map((diskBytes, i) => {
      return { atMs: i, stats: { diskBytes, userBytesWritten: i } };
    });
    return makeRows({ a: 100 }, () => {
      return { samples, dataBytes: 100, costsRevision: 2, stats: { diskBytes: 400 } };
    });
  };
  const published = makeRows({ a: 100 }, () => ({ stats: { spaceAmplification: 3 } }));
  const listVerdicts = ({ claims }: Pick<Result, "claims">) => claims!.map((it) => it.verdict);
  const short = evaluateRerun(published, makeRuns([100, 400]));
  expect(listVerdicts(short)).toEqual([]);
  expect(formatTable(short)).toContain("defined it differently");
  const publisher = { makerOf: [], licence: "CC0-1.0" };
  const text = formatPublishedResult(makeResult(makeRuns([100, 400])), publisher);
  const current = parsePublished(text, "published.json").result;
  expect(listVerdicts(evaluateReproduction(current, makeRuns([100, 400])))).toEqual(["holds"]);
  expect(listVerdicts(evaluateReproduction(current, makeRuns([400, 400])))).toEqual(["fails"]);
});
