import { expect, test } from "vitest";
import { assessModel, describeAssessment } from "../../../../../bench/addons/trace/model/assess.ts";
import { fitModel } from "../../../../../bench/addons/trace/model/fit.ts";
import { formatModel, parseModel } from "../../../../../bench/addons/trace/model/model.ts";
import type { OperationTrace } from "../../../../../workloads/traces/operation-trace.ts";
import { parseTrace } from "../../../../../workloads/traces/parse-trace.ts";
import { OperationKind } from "../../../../../workloads/workload.ts";
import { buildSkewedTrace, buildTrace, drawSkewed } from "./synthetic-traces.ts";

const { read, update, scan } = OperationKind;

function assess(trace: OperationTrace, model = fitModel(trace)) {
  const assessment = assessModel(trace, parseModel(formatModel(model)));
  expect(JSON.parse(JSON.stringify(assessment))).toEqual(assessment);
  const text = describeAssessment(assessment).join("\n");
  expect(text).not.toMatch(/NaN|Infinity|undefined/);
  expect(text.includes("replay the trace instead")).toBe(assessment.isPoor);
  return { ...assessment, text };
}

test("a steady trace has a good model and no drift, although its first half starts cold", () => {
  const { isPoor, text, hitRatioErrorPoints, drift } = assess(buildSkewedTrace());
  expect(isPoor, text).toBe(false);
  expect(hitRatioErrorPoints).toBeLessThan(1);
  expect(drift.hitRatioPoints).toBeLessThan(2);
});

test("the model of another trace is poor", () => {
  const uniform = buildTrace(20_000, (_, random) => [random.nextBelow(1900)]);
  expect(assess(buildSkewedTrace(), fitModel(uniform)).text).toContain("hit ratio is off by");
});

test("a change of phase is drift, not an error of the hit ratio", () => {
  const phases = assess(buildTrace(20_000, (i, random) => [random.nextBelow(i < 1e4 ? 20 : 3000)]));
  expect(phases.drift.hitRatioPoints).toBeGreaterThan(80);
  expect(phases.hitRatioErrorPoints).toBeLessThan(2);
  expect(phases.text).toContain("different phases");
  const load = assess(buildTrace(4000, (i, r) => [r.nextBelow(500), i < 2000 ? update : read, 9]));
  expect(load.drift.writeSharePoints).toBe(100);
  expect(load.text).toContain("different phases");
});

test("scans that always cover the same hot range are flagged by their block misses", () => {
  const trace = buildTrace(20_000, (i, random) => {
    if (i % 2 === 0) return [random.nextBelow(8000), update, 100];
    return [random.nextBelow(300), scan, 300];
  });
  expect(assess(trace).text).toContain("block misses are off by");
});

test("one huge value that is read often is either kept or flagged", () => {
  const trace = buildTrace(20_000, (i, random) => {
    const rank = drawSkewed(random, 2000);
    return [rank, i % 7 === 0 ? update : read, rank === 40 ? 5e6 : 100];
  });
  const { isPoor, comparisons } = assess(trace);
  const { model, trace: original } = comparisons.readBytes;
  expect(original).toBeGreaterThan(1e8);
  expect(isPoor || Math.abs(model / original - 1) < 0.25).toBe(true);
  const small = buildTrace(20_000, (i, r) => [drawSkewed(r, 2000), i % 7 ? read : update, 100]);
  expect(assess(trace, fitModel(small)).text).toContain("off in the bytes read by gets");
});

test.each([
  ["one key", buildTrace(2000, () => [1])],
  ["only writes", buildTrace(2000, (i) => [i, update, 100])],
  ["only empty writes", buildTrace(2000, (i) => [i % 50, update, 0])],
  ["only misses", buildTrace(2000, (i) => [i % 50, read, 0])],
  ["only deletes", buildTrace(2000, (i) => [i % 50, OperationKind.delete])],
])("a trace of %s has a good model", (_, trace) => {
  const { isPoor, text } = assess(trace);
  expect(isPoor, text).toBe(false);
});

test("a trace of one operation is too short for a model", () => {
  expect(assess(buildTrace(1, () => [1])).text).toContain("at least 1,000 operations, got 1");
});

test("a model is poor if many reads of its trace find an expired record", () => {
  const assessWithTtl = (ttl: number) => {
    const rows = Array.from({ length: 1000 }, (_, i) => {
      return `${2 * i}.5,set,key${i},10,${ttl}\n${2 * i + 1}.5,get,key${i},,\n`;
    });
    return assess(parseTrace(Buffer.from(`time,op,key,size,ttl\n${rows.join("")}`))).text;
  };
  expect(assessWithTtl(0.5)).toContain("50.0 % of the operations read an expired record");
  expect(assessWithTtl(5)).not.toContain("expired record");
});

test("a model is poor if it reads far fewer values of unknown size than its trace", () => {
  const buildCsv = (isUnknown: boolean) => {
    const rows = Array.from({ length: 2000 }, (_, i) => `get,key${i % 50},${isUnknown ? "" : 100}`);
    return parseTrace(Buffer.from(rows.join("\n")));
  };
  expect(assess(buildCsv(true)).text).not.toContain("instead of");
  expect(assess(buildCsv(true), fitModel(buildCsv(false))).text).toContain("instead of 100.0 %");
});
